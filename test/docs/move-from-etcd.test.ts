/**
 * Follows "Move from etcd" with a real etcd that requires client certificates. Each test continues the last.
 *
 * @module-tag long
 */
import { randomBytes } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import process from 'node:process';
import { afterAll, beforeAll, describe, expect, test, vi } from 'vitest';
import { Etcd } from '../../examples/move-from-etcd/etcd.js';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { RealGateway } from '../../scripts/lib/cluster/real-gateway.ts';
import { ProcessSupervisor } from '../../scripts/lib/processes/supervisor.ts';
import { CLI_MAIN_PATH, REPO_ROOT } from '../../scripts/lib/repository.ts';
import { run } from '../../scripts/lib/run.mjs';
import { findTool } from '../../scripts/test/tools.mjs';
import { limits } from '../../src/base/limits.ts';
import { generateTlsKeyPair, issueCertificate } from '../../src/network/certificates/x509.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { sized } from '../support/size.ts';
import { BLOCKS } from './blocks.ts';

const KEYS = sized(1_000, 100_000);
const RECIPE = BLOCKS.find(({ text }) => text.includes('move.js'))!
  .text.trim()
  .replace('/opt/tangaroa', `'${REPO_ROOT}'`);
const FUNCTIONS = `move() { ${RECIPE}; }
  old() { etcdctl --command-timeout=2m --endpoints=$OLD --cacert ca.crt --cert client.crt --key client.key "$@"; }
  new() { etcdctl --command-timeout=2m --endpoints=$NEW "$@"; }`;

const children = new ProcessSupervisor(new AbortController().signal);
let cluster: RealCluster;
let env: Record<'OLD' | 'NEW', string>;

const file = (name: string): string => path.join(cluster.cwd, name);
const shell = (script: string) =>
  run('bash', ['-ec', `${FUNCTIONS}\n${script}`], { cwd: cluster.cwd, env });

async function type(script: string, expectedStatus = 0): Promise<string> {
  const { status, output } = await shell(script);
  expect(status, output).toBe(expectedStatus);
  return output;
}

async function start(name: 'old' | 'new', program: string, args: readonly string[]): Promise<void> {
  children.spawn(name, program, args, { logFile: file(`${name}.log`) });
  await vi.waitFor(() => type(`${name} get none`), { timeout: 120_000, interval: 500 });
}

/** One certificate serves as the authority, and for both ends. */
async function startEtcd(peerPort: number): Promise<void> {
  const { key, publicKey } = generateTlsKeyPair();
  const fields = { subject: 'etcd', hosts: ['127.0.0.1'], uri: 'test:etcd', days: 1, publicKey };
  const certificate = await issueCertificate({ type: 'end', ...fields }, { key });
  for (const name of ['ca.crt', 'client.crt']) writeFileSync(file(name), certificate);
  writeFileSync(file('client.key'), key);
  await start('old', 'etcd', [
    `--data-dir=${file('etcd')}`,
    `--listen-peer-urls=http://127.0.0.1:${peerPort}`,
    `--listen-client-urls=${env.OLD}`,
    `--advertise-client-urls=${env.OLD}`,
    '--client-cert-auth',
    `--trusted-ca-file=${file('ca.crt')}`,
    `--cert-file=${file('client.crt')}`,
    `--key-file=${file('client.key')}`,
  ]);
}

/** Writes binary keys. Most are direct successors of each other, which a wrong paging would skip. */
async function fill(keys: number, prefix: string): Promise<void> {
  const etcd = new Etcd(
    env.OLD,
    ['ca.crt', 'client.crt', 'client.key'].map((name) => readFileSync(file(name))),
  );
  for (let first = 0; first < keys; first += 100)
    await etcd.put(
      Array.from({ length: 100 }, (_, at) => ({
        key: Buffer.from(`${prefix}/${first}\xff${'\0'.repeat(at)}`, 'latin1'),
        value: randomBytes(1_000),
        lease: 0,
        modRevision: 0,
      })),
    );
}

/** Stops the script when it begins to copy, and runs a command meanwhile. */
const moveDuring = (command: string): string => `new del '' --prefix; rm -f out; mkfifo out
  ${RECIPE} > out & exec < out
  read line; kill -STOP $!; ${command}; kill -CONT $!; wait $!`;

describe.skipIf(findTool('etcd') === null || findTool('etcdctl') === null)(
  'the move',
  { timeout: 540_000 },
  () => {
    beforeAll(async () => {
      cluster = await RealCluster.make(sized(1, 4), ['--service', 'etcd']);
      const [port, oldPort, peerPort] = await findFreePorts('127.0.0.1', 3);
      env = {
        OLD: `https://127.0.0.1:${oldPort}`,
        NEW: `http://127.0.0.1:${port}`,
      };
      await Promise.all(
        cluster.nodes.map(
          (id, at) => cluster.spawn(id, undefined, at === 0 ? ['--etcd', `${port}`] : []).ready,
        ),
      );
      await startEtcd(peerPort!);
      await fill(1_000, 'first');
    });
    afterAll(async () => {
      await children.end();
      await cluster[Symbol.asyncDispose]();
    });

    test('refuses lower revisions, until the empty cluster is restored', async () => {
      expect(await type('move', 1)).toMatch(/nothing was copied.*Raise the revisions/u);
      expect(await type("new get '' --prefix")).toBe('');
      expect(await cluster.run(['backup', 'backup', '--key=admin', '--timeout=2m'])).toMatchObject({
        code: 0,
      });
      await cluster.end('SIGTERM');
      const address = `--address=node1=${cluster.genesis.configuration.members[0]!.address}`;
      expect(
        await cluster.run(['restore', 'backup', '--to=new', '--key=admin', address]),
      ).toMatchObject({ code: 0 });
      await start('new', process.execPath, [
        CLI_MAIN_PATH,
        'start',
        file('new/node1'),
        '--etcd',
        new URL(env.NEW).port,
      ]);
      expect(await type("move; new del '' --prefix")).toContain('equal');
    });

    test('names all that is too large, before it writes', async () => {
      const long = 'k'.repeat(limits.keyBytesMax + 1);
      await type(
        `head -c ${limits.valueBytesMax + 1} /dev/zero | old put $'z\\xff'; old put ${long} 1`,
      );
      expect(await type('move', 1)).toMatch(
        /too large: kkk.*too large: z\\xff .*nothing was copied/su,
      );
      expect(await type("new get '' --prefix")).toBe('');
      await type(`old del $'z\\xff'; old del ${long}`);
    });

    test('names the remedy for a server that may only read', async () => {
      await using reader = await RealGateway.start({ directory: file('new') }, 'reader');
      await vi.waitFor(() => reader.get('none'), { timeout: 120_000, interval: 500 });
      const output = await type(`NEW=http://${reader.address} move`, 1);
      expect(output).toContain('tangaroa gateway --key writer');
    });

    test('does not trust an unknown certificate', async () => {
      expect(await type(RECIPE.replace('--cacert ca.crt', ''), 1)).toMatch(
        /failed at https.*certificate/u,
      );
    });

    test.for([
      ['old put late 1', 'a program has written late'],
      ['new put a 1', 'the clusters differ at a:'],
      ['new put z 1', 'the clusters differ at z:'],
    ] as const)('fails after a concurrent %s', async ([command, message]) => {
      expect(await type(moveDuring(command), 1)).toContain(message);
    });

    test('fails after a write that no list shows', async () => {
      expect(await type(moveDuring('old put zz 1; old del zz'), 1)).toContain(
        'a program has written zz',
      );
    });

    test('passes although a lease ends, and etcd compacts its history', async () => {
      const lease = (await type("old lease grant 3600 | cut -d' ' -f2")).trim();
      await type(`old put lock me --lease=${lease}`);
      const compact = "old compact $(old get a -w fields | grep -m1 Revision | cut -d' ' -f3)";
      await type(moveDuring(`old lease revoke ${lease}; ${compact}`));
    });

    test.for([
      ['$OLD $OLD', 'the same cluster'],
      ['$NEW $NEW', 'the same cluster'],
      ['$NEW $OLD', 'does not answer as Tangaroa'],
    ] as const)('advises no deletion for the addresses %s', async ([urls, message]) => {
      const flags = '--dest-cacert ca.crt --dest-cert client.crt --dest-key client.key';
      const output = await type(`${RECIPE.replace('"$OLD" "$NEW"', urls)} ${flags}`, 1);
      expect(output).toContain(message);
      expect(output).not.toMatch(/empty it|etcdctl/u);
    });

    test('does not repeat a secret that stands for the path of a key', async () => {
      const output = await type(`${RECIPE} --dest-key some-secret`, 1);
      expect([output.includes('--dest-key'), output.includes('some-secret')]).toEqual([
        true,
        false,
      ]);
    });

    test('refuses a cluster that has keys, and prints the command that empties it', async () => {
      const [refusal, command] = (await type('move', 1)).split('\n');
      expect(refusal).toContain('has keys already');
      await type(command!);
      expect(await type("new get '' --prefix")).toBe('');
    });

    test('copies all keys without a lease, and leaves etcd unchanged', async () => {
      await fill(KEYS, 'second');
      const dump = "get '' --prefix > dump; cksum < dump";
      await type(
        `old put empty ''; head -c ${limits.valueBytesMax} /dev/urandom | old put ${'k'.repeat(limits.keyBytesMax)}`,
      );
      const expected = await type(`old ${dump}`);
      await type("old put lock me --lease=$(old lease grant 3600 | cut -d' ' -f2)");
      // The header has the revision, which any write would raise.
      const before = await type('old get lock -w json');
      expect(await type('move')).toContain(
        `leaving out 1 with a lease\nequal: ${KEYS + 1_003} keys`,
      );
      expect(await type(`new ${dump}`)).toBe(expected);
      expect(await type('old get lock -w json')).toBe(before);
    });

    test('W16: revisions of etcd pass no comparison, and start no watch', async () => {
      expect(await type(`printf 'mod("late") < "1000000000"\\n\\n\\n\\n' | new txn`)).toContain(
        'FAILURE',
      );
      expect((await shell('new watch late --rev 999999999')).output).toContain(
        'has been compacted',
      );
    });

    test('takes a password from either variable, and renews its token', async () => {
      await type('old user add root:se:cret; old user grant-role root root; old auth enable');
      expect(await type('ETCDCTL_USER=root move', 1)).toContain('set ETCDCTL_PASSWORD');
      expect(await type('ETCDCTL_USER=root:wrong move', 1)).toContain('authentication failed');
      expect(await type('ETCDCTL_USER=root:se:cret move', 1)).toContain('has keys already');
      // etcd revokes a user's tokens when its password is set.
      const revoke = 'echo se:cret | old user passwd root --interactive=false';
      await type(`export ETCDCTL_USER=root ETCDCTL_PASSWORD=se:cret\n${moveDuring(revoke)}`);
    });
  },
);
