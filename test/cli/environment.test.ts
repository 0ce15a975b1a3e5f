/** Flags that come from environment variables, as people write them in files for Docker, systemd and Compose. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { Option } from 'commander';
import { describe, expect, onTestFinished, test } from 'vitest';
import { CliCommand } from '../../src/cli/command.ts';
import { START_FLAGS, VALUE_ENCODING_FLAGS } from '../../src/cli/flags.ts';
import { parseSpaceLimits } from '../../src/cli/input/values.ts';
import { fakeEnvironment } from './fake-world.ts';

/** The flags with which a command runs. */
async function flagsOf(env: Readonly<Record<string, string>>, ...args: readonly string[]) {
  let found: unknown;
  const command = new CliCommand(fakeEnvironment({ env }).world, 'test')
    .flags(
      ...START_FLAGS,
      ...VALUE_ENCODING_FLAGS,
      new Option('--limit <sizes>').argParser(parseSpaceLimits),
    )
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
    TANGAROA_LIMIT: '"8GiB, acme/=2GiB"',
  };
  expect(await flagsOf(env)).toMatchObject({
    admin: '8101',
    etcd: ['2379', '10.0.0.1:2379'],
    tlsCert: cert,
    tlsKey: key,
    listen: '"a" and "b"',
    logLevel: 'warn',
    limit: [
      { prefix: '', bytes: 8 * 1024 ** 3 },
      { prefix: 'acme/', bytes: 2 * 1024 ** 3 },
    ],
  });
});

test('a flag on the command line takes precedence over variables that it excludes', async () => {
  expect(await flagsOf({ TANGAROA_HEX: '1' }, '--base64')).toMatchObject({ base64: true });
  expect(await flagsOf({ TANGAROA_HEX: '1' }, '--base64')).not.toHaveProperty('hex');
  expect(await flagsOf({ TANGAROA_HEX: '1', TANGAROA_BASE64: '0' })).toMatchObject({ hex: true });
  await expect(flagsOf({ TANGAROA_HEX: '1', TANGAROA_BASE64: '1' })).rejects.toThrow(
    'TANGAROA_HEX and TANGAROA_BASE64 cannot be used together',
  );
});
