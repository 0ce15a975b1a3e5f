/**
 * Tests that a node that cannot start says why in one line.
 *
 * @module-tag long
 */
import {
  chmodSync,
  chownSync,
  cpSync,
  mkdirSync,
  readFileSync,
  readdirSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { spawnSync } from 'node:child_process';
import { createServer } from 'node:net';
import path from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { EXIT_CODES } from '../../src/cli/exit-codes.ts';
import { RealCluster, type CliResult } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';

const ONE_LINE = /^tangaroa: [^\n]+\n$/u;
let cluster: RealCluster;

beforeAll(async () => {
  cluster = await RealCluster.make();
});
afterAll(() => cluster[Symbol.asyncDispose]());

/** Starts a node that must fail. Returns its exit code and its last line, after the log. */
async function refused(directory: string, uid?: number): Promise<CliResult> {
  const ran = await cluster.run(['start', directory, '--log-level', 'silent'], {
    ...(uid === undefined ? {} : { uid }),
  });
  expect(ran.err).toMatch(ONE_LINE);
  return ran;
}

function addressOf(id: string): { readonly host: string; readonly port: number } {
  const address = cluster.genesis.document.voters.find((voter) => voter.id === id)?.address ?? '';
  const [host = '', port] = address.split(':');
  return { host, port: Number(port) };
}

/** A copy of a node's directory, to be damaged. */
function copyOf(id: string, name: string): string {
  const copy = path.join(cluster.cwd, name);
  cpSync(cluster.dataDirectory(id), copy, { recursive: true });
  return copy;
}

test('a port that is in use', async () => {
  const { host, port } = addressOf('node1');
  const squatter = createServer().listen(port, host);
  await new Promise((resolve) => squatter.once('listening', resolve));
  const { code, err } = await refused(cluster.dataDirectory('node1'));
  await new Promise((resolve) => squatter.close(resolve));
  expect(code).toBe(EXIT_CODES.environment);
  expect(err).toContain(`${host}:${port} is taken by another process`);
});

test('a second process on the same directory', async () => {
  await cluster.start('node1');
  const { code, err } = await refused(cluster.dataDirectory('node1'));
  await cluster.end('SIGTERM', 'node1');
  expect(code).toBe(EXIT_CODES.environment);
  expect(err).toContain('node1');
});

test('a missing or invalid directory', async () => {
  const { code, err } = await refused('nowhere');
  expect(code).toBe(EXIT_CODES.environment);
  expect(err).toContain('nowhere');
  // If the node has lost its disk, init would create another cluster, so the error must not suggest it.
  expect(err).toContain('rejoins with a new key');
  mkdirSync(path.join(cluster.cwd, 'empty'));
  expect((await refused('empty')).code).not.toBe(EXIT_CODES.internal);
});

test('a platform without a LevelDB binary', async () => {
  const args = ['start', cluster.dataDirectory('node1'), '--log-level', 'silent'];
  // node-gyp-build reads the CPU architecture from this variable.
  const { code, err } = await cluster.run(args, { env: { npm_config_arch: 'riscv64' } });
  expect(code).toBe(EXIT_CODES.environment);
  expect(err).toMatch(ONE_LINE);
  expect(err).toMatch(
    /holds no LevelDB binary for this platform .*arch=riscv64.* node-gyp rebuild/u,
  );
});

test('a corrupted key file', async () => {
  const copy = copyOf('node2', 'bad-key');
  const file = path.join(copy, readdirSync(copy).find((name) => name.endsWith('.key')) ?? '');
  writeFileSync(file, readFileSync(file, 'utf8').replace(/[0-9a-f]{8} /u, 'ffffffff '));
  const { code, err } = await refused(copy);
  expect(code).toBe(EXIT_CODES.damaged);
  expect(err).toContain(path.basename(file));
  chmodSync(file, 0o644);
  expect((await refused(copy)).err).toContain('chmod 600');
});

test('V3: the key of another node beside a log', async () => {
  await cluster.start('node1');
  await cluster.end('SIGTERM');
  const copy = copyOf('node1', 'other-key');
  cpSync(path.join(cluster.dataDirectory('node2'), 'node.key'), path.join(copy, 'node.key'));
  const { code, err } = await refused(copy);
  expect(code).toBe(EXIT_CODES.damaged);
  expect(err).toMatch(/other-key.node\.key: is the key of node 'node2'.* by node 'node1'/u);
});

test('a genesis document that does not match the data', async () => {
  await cluster.start('node2', 'node3', 'node4');
  expect((await cluster.run(['put', 'a', '1'])).code).toBe(0);
  await cluster.end('SIGTERM');
  const copy = copyOf('node2', 'other-genesis');
  const file = path.join(copy, 'genesis.json');
  const document = JSON.parse(readFileSync(file, 'utf8')) as Record<string, unknown>;
  writeFileSync(file, JSON.stringify({ ...document, nonce: 'ab'.repeat(32) }));
  const { code, err } = await refused(copy);
  expect(code).toBe(EXIT_CODES.damaged);
  expect(err).toContain('genesis');
});

test('a truncated log counts as damaged, and the error names the record or the file', async () => {
  const copy = copyOf('node3', 'truncated');
  const [file] = readdirSync(path.join(copy, 'log'))
    .filter((name) => name.endsWith('.log'))
    .map((name) => path.join(copy, 'log', name));
  if (file === undefined) throw new Error('LevelDB keeps no journal any more');
  truncateSync(file, Math.floor(statSync(file).size / 2));
  const { code, err } = await refused(copy);
  expect(code).toBe(EXIT_CODES.damaged);
  expect(err).toMatch(/the log is damaged: (entry|write) \d+ /u);
});

test('D6: a damaged state is rebuilt from the log', async () => {
  await cluster.start();
  const rows = Array.from(
    { length: 200 },
    (_, i) => `{"key":"k${i}","value":"${'v'.repeat(99)}${i}"}`,
  );
  const imported = await cluster.run(['import', '-'], { stdin: rows.join('\n') });
  expect(imported).toMatchObject({ code: 0 });
  await cluster.end('SIGTERM');
  // The database cannot be opened. A wrong byte in a table would only be noticed at the next snapshot (K7).
  writeFileSync(path.join(cluster.dataDirectory('node1'), 'state', 'CURRENT'), 'rubbish');
  await cluster.start();
  expect(cluster.log('node1')).toMatch(/"code":"state-damaged"[^]*"code":"replaying"/u);
  expect(new Set(await cluster.convergedDigests()).size).toBe(1);
  await cluster.end('SIGTERM');
});

test('D1: a missing end of the log, or a missing log and state', async () => {
  // The journal must end with a counted write. It is empty after a start, and SIGTERM may begin an election.
  await cluster.start();
  expect(await cluster.run(['put', 'last', 'write'])).toMatchObject({ code: 0 });
  await cluster.convergedDigests();
  await cluster.end('SIGKILL');
  const copy = copyOf('node3', 'cut');
  const [file = ''] = readdirSync(path.join(copy, 'log'))
    .filter((name) => name.endsWith('.log'))
    .map((name) => path.join(copy, 'log', name));
  truncateSync(file, statSync(file).size - 1);
  const cut = await refused(copy);
  expect(cut.code).toBe(EXIT_CODES.damaged);
  expect(cut.err).toMatch(/the log is damaged: write \d+ is missing/u);
  for (const name of ['log', 'state']) rmSync(path.join(copy, name), { recursive: true });
  const gone = await refused(copy);
  expect(gone.code).toBe(EXIT_CODES.damaged);
  expect(gone.err).toMatch(/the log is damaged: write 1 is missing/u);
});

/** root may write everywhere, but the user `nobody` may not. */
const NOBODY = 65_534;

test.each([
  ['', 0o500],
  ['log/LOCK', 0o400],
  ['snapshots', 0],
  ['promised', 0o400],
  ['node.next.key', 0],
])('start and doctor name a file that cannot be written or read: %s', async (part, mode) => {
  const copy = copyOf('node4', `no-access-${path.basename(part)}`);
  const isRoot = process.geteuid?.() === 0;
  if (isRoot) {
    chmodSync(cluster.cwd, 0o755);
    for (const name of readdirSync(copy, { recursive: true, encoding: 'utf8' }))
      chownSync(path.join(copy, name), NOBODY, NOBODY);
    chownSync(copy, NOBODY, NOBODY);
  }
  chmodSync(path.join(copy, part), mode);
  const { code, err } = await refused(copy, isRoot ? NOBODY : undefined);
  const examined = await cluster.run(['doctor', copy], isRoot ? { uid: NOBODY } : {});
  chmodSync(copy, 0o700);
  expect(code).toBe(EXIT_CODES.environment);
  expect(examined.code).toBe(EXIT_CODES.environment);
  for (const said of [err, `${examined.out}${examined.err}`]) {
    expect(said).toContain('this user may not read or write there');
    expect(said).toContain(path.join(path.basename(copy), part));
  }
});

const canMount = spawnSync('unshare', ['--mount', 'true']).status === 0;

test.skipIf(!canMount)('the error names a file system that is mounted read-only', () => {
  const place = path.join(cluster.cwd, 'mounted');
  mkdirSync(place);
  const mount = 'mount -t tmpfs -o ro none "$0" && exec "$@"';
  const commands = [['init'], ['join', '--name', 'n9', '--address', '127.0.0.1:1']];
  for (const [command = '', ...flags] of commands) {
    const args = [process.execPath, CLI_MAIN_PATH, command, path.join(place, 'a', 'b'), ...flags];
    const { stderr } = spawnSync('unshare', ['--mount', 'sh', '-c', mount, place, ...args]);
    expect(String(stderr)).toContain('read-only file system (EROFS)');
  }
});

test('the undamaged nodes still work', async () => {
  await cluster.start();
  expect((await cluster.run(['get', 'a'])).out).toBe('1\n');
  expect(await cluster.convergedDigests()).toHaveLength(4);
});
