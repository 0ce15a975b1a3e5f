/** Flags that come from environment variables, as people write them in files for Docker, systemd and Compose. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { CliCommand } from '../../src/cli/command.ts';
import { START_FLAGS } from '../../src/cli/flags.ts';
import { fakeEnvironment, run } from './fake-world.ts';

/** The flags with which a command runs. */
async function flagsOf(env: Readonly<Record<string, string>>, ...args: readonly string[]) {
  let found: unknown;
  const command = new CliCommand(fakeEnvironment({ env }).world, 'start')
    .flags(...START_FLAGS)
    .run((cli) => {
      found = cli.flags;
      return Promise.resolve();
    });
  await command.parseAsync(args, { from: 'user' });
  return found;
}

describe('a boolean flag', () => {
  test.each(['1', 'true', 'YES', 'on', 'y', '"true"', "'1'", ' yes\r'])(
    '%j means yes',
    async (word) => {
      expect(await flagsOf({ TANGAROA_PLAIN: word })).toMatchObject({ plain: true });
    },
  );

  test.each(['0', 'false', 'No', 'off', 'n', '', '"false"', "'0'", '""', ' " no " '])(
    '%j means no',
    async (word) => {
      expect(await flagsOf({ TANGAROA_PLAIN: word })).not.toHaveProperty('plain');
    },
  );

  test.each(['none', 'disabled', 'enabled', '2', '"false', 'false # while we move', 'null'])(
    '%j is refused, and the error names the variable',
    async (word) => {
      await expect(flagsOf({ TANGAROA_CLIENT_CERTIFICATES: word })).rejects.toThrow(
        `TANGAROA_CLIENT_CERTIFICATES is '${word}': Use 1, true`,
      );
    },
  );
});

test('quotes around a value are removed, and other quotes are kept', async () => {
  const folder = mkdtempSync(path.join(tmpdir(), 'tangaroa-quotes-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const cert = path.join(folder, "it's");
  const key = path.join(folder, '"a" and "b"');
  for (const file of [cert, key]) writeFileSync(file, '');
  const env = {
    TANGAROA_ADMIN: '"8101"',
    TANGAROA_ETCD: "'2379, 10.0.0.1:2379'",
    TANGAROA_TLS_CERT: `"${cert}"`,
    TANGAROA_TLS_KEY: key,
    TANGAROA_LISTEN: '"a" and "b"',
    TANGAROA_LOG_LEVEL: '"warn"',
  };
  expect(await flagsOf(env)).toMatchObject({
    admin: '8101',
    etcd: ['2379', '10.0.0.1:2379'],
    tlsCert: cert,
    tlsKey: key,
    listen: '"a" and "b"',
    logLevel: 'warn',
  });
});

test('a flag on the command line wins', async () => {
  expect(await flagsOf({ TANGAROA_ADMIN: '1' }, '--admin=2')).toMatchObject({ admin: '2' });
});

/** Runs `NAME=VALUE command` without a cluster. */
function runWith(line: string) {
  const [assignment = '', ...args] = line.split(' ');
  const [name = '', value] = assignment.split('=');
  return run(args, { env: { [`TANGAROA_${name}`]: value } });
}

test.each([
  ['TTL=1h put a b', 'pass --ttl'],
  ['LOCAL=1 get a', 'pass --local'],
  ['TO=new export --to=z', 'pass --to'],
  ['DRY_RUN=1 rm a', 'lists the variables'],
  ['KEY_FILE=reader put a b', 'lists the variables'],
  ['PORT=7101 init d', 'pass --port'],
  ['ALLOW_LOSS=1 restore n1 --to=new', 'pass --allow-loss'],
  ['MACHINE_VERSION=3 change set --dead-after=5m', 'pass --machine-version'],
])('%s is refused', async (line, advice) => {
  const { code, err } = await runWith(line);
  expect([code, err]).toEqual([2, expect.stringContaining(advice)]);
  expect(err).toContain(`TANGAROA_${line.split('=')[0]}`);
});

test.each([
  'TTL= put a b',
  'LOCK_TOKEN=7 put a b',
  'LISTEN=0.0.0.0:7101 put a b',
  'LOG_LEVEL=loud put a b',
  'PLAIN=perhaps put a b',
  'PORT=tcp://127.0.0.1:7101 restore n1 --to=new',
  'ETCD_SERVICE_PORT_PEERS=2379 gateway',
  'PORT_7101_TCP_ADDR=127.0.0.1 gateway',
  'TTL=1h put --help',
  'TTL=1h explain 6',
  'TTL=1h completion bash',
])('%s ignores its variable', async (line) => {
  expect(await runWith(line)).toEqual(await run(line.split(' ').slice(1)));
});

test.each(['gateway', 'doctor n1'])('%s only warns of an unknown variable', async (command) => {
  const { code, err } = await runWith(`TLS_CRET=node.pem ${command}`);
  expect(err).toMatch(/^warning: environment variable TANGAROA_TLS_CRET is unknown, and ignored/u);
  expect(code).toBe((await run(command.split(' '))).code);
});

test('TANGAROA_JSON also applies to errors', async () => {
  expect(JSON.parse((await runWith('JSON=1 get a')).err)).toHaveProperty('error.code');
});
