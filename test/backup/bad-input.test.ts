/**
 * B2: tests damaged, interrupted and foreign backups, and other things that `backup` and `restore` refuse.
 *
 * @module-tag long
 */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, beforeEach, expect, test, vi } from 'vitest';
import { openBackup } from '../../src/backup/backup-directory.ts';
import { takeBackup } from '../../src/backup/take-backup.ts';
import { nativeDigest as digest } from '../../src/platform/native-crypto.ts';
import { readGenesis } from '../../src/storage/data-directory.ts';
import { entryHasherOf } from '../../src/wire/protocol.ts';
import { decodeCompactionRecord, encodeCompactionRecord } from '../../src/wire/record.ts';
import { run } from '../cli/fake-world.ts';
import { BackupFixture } from './backup-fixture.ts';

let stage: BackupFixture;
const kv = (...names: readonly string[]): string => stage.path('kv', ...names);

beforeAll(async () => {
  stage = await BackupFixture.make();
  await stage.start('old');
  await stage.do('put', 'fruit/apple', 'ripe');
  await stage.do('increment', 'visits');
  await stage.do('backup', stage.path('good'), '--key', 'admin');
});
afterAll(() => stage[Symbol.asyncDispose]());
beforeEach(() => {
  rmSync(kv(), { recursive: true, force: true });
  cpSync(stage.path('good'), kv(), { recursive: true });
});

/** The largest part, which has the records. */
function part(): string {
  const files = readdirSync(kv('snapshots')).map((name) => kv('snapshots', name));
  const [largest = ''] = files.sort((a, b) => statSync(b).size - statSync(a).size);
  return largest;
}

function flip(file: string): void {
  const bytes = readFileSync(file);
  bytes[60] = (bytes[60] ?? 0) ^ 1;
  writeFileSync(file, bytes);
}

/** The error of a restore of the backup, which must end with `code`. */
const refused = (code: number): Promise<string> =>
  stage.fail(code, 'restore', kv(), '--to', stage.path('new'), '--key', 'admin');

/** Whether a failed restore has left nothing behind. */
const isClean = (): boolean => !readdirSync(stage.cwd).some((name) => name.startsWith('new'));

test('the error names a damaged part, no incomplete cluster remains, and the next backup repairs it', async () => {
  flip(part());
  expect(await refused(3)).toContain(`snapshots/${path.basename(part())}: is damaged`);
  expect(isClean()).toBe(true);
  await stage.fail(3, 'export', '--backup', kv());
  await stage.do('backup', kv(), '--key', 'admin');
  expect(await stage.do('export', '--backup', kv())).toContain('"fruit/apple"');
});

test('a missing part, and a damaged list of signatures', async () => {
  rmSync(part());
  await refused(3);
  flip(kv('backup'));
  expect(await refused(3)).toContain('kv/backup: ');
  expect(isClean()).toBe(true);
});

test('B2: f voters prove nothing, f+1 do', async () => {
  const genesis = await readGenesis(kv('genesis.json'));
  const { clusterId } = genesis;
  const context = { clusterId, digest, naming: entryHasherOf('tangaroa', digest) };
  const record = decodeCompactionRecord(readFileSync(kv('backup')), context);
  if (!record.ok) throw new Error(record.reason);
  const { header, checkpoints } = record.value;
  const keep = (count: number): void =>
    writeFileSync(
      kv('backup'),
      encodeCompactionRecord({ header, checkpoints: checkpoints.slice(0, count) }, digest),
    );
  keep(2);
  expect((await openBackup(kv())).manifest.header.index).toBe(header.index);
  keep(1);
  await expect(openBackup(kv())).rejects.toMatchObject({ code: 'not-proven' });
  await refused(13);
});

test('the backup of another cluster is neither replaced nor used', async () => {
  const made = await stage.run('init', stage.path('other'), '--port', '7601');
  cpSync(stage.path('other/genesis.json'), kv('genesis.json'));
  expect(await stage.fail(9, 'backup', kv(), '--key', 'admin')).toContain(
    /fingerprint \w{16}/u.exec(made.err)![0],
  );
  await refused(13);
});

test('other directories stay unchanged', async () => {
  // Many directories contain something with the name `backup`.
  mkdirSync(stage.path('home/backup'), { recursive: true });
  for (const name of ['home', 'old', 'old/node1'])
    expect(await stage.fail(8, 'backup', stage.path(name), '--key', 'admin')).toContain(
      'contains files that are not a backup, so nothing was written',
    );
  const none = await stage.fail(8, 'restore', stage.path('old'), '--to', stage.path('new'));
  expect(none).toContain("there is no file 'backup' in it (it is a cluster");
  const missing = await stage.run('restore', stage.path('nowhere'), '--to', stage.path('new'));
  expect(missing.err).toContain('nowhere: does not exist');
});

test('an interrupted first backup cannot be restored, and the next one completes it', async () => {
  rmSync(kv('backup'));
  expect(await refused(8)).toContain('again to complete it');
  const out = await stage.do('backup', kv(), '--key', 'admin', '--json');
  expect(JSON.parse(out)).toMatchObject({ directory: expect.any(String) as string });
});

test('a first backup that was killed at its first file does not prevent the next one', async () => {
  rmSync(kv(), { recursive: true });
  mkdirSync(kv());
  writeFileSync(kv('genesis.json.123.new'), '{');
  await stage.do('backup', kv(), '--key', 'admin');
  expect(readdirSync(kv())).toEqual(['backup', 'genesis.json', 'snapshots']);
  rmSync(kv('genesis.json'));
  expect(await stage.fail(3, 'backup', kv(), '--key', 'admin')).toContain(
    'genesis.json: is missing',
  );
});

test('the first backup, and a restore, may use the top folder of a new disk', async () => {
  for (const disk of ['disk', 'another'])
    mkdirSync(stage.path(disk, 'lost+found'), { recursive: true });
  await stage.do('backup', stage.path('disk'), '--key', 'admin');
  await stage.do('restore', stage.path('disk'), '--to', stage.path('another'), '--key', 'admin');
});

test("a restore reads the administrator's key from a pipe, which supplies it only once", async () => {
  const pipe = stage.path('pipe');
  execFileSync('mkfifo', ['--mode=600', pipe]);
  await Promise.all([
    stage.do('restore', kv(), '--to', stage.path('piped'), '--key', pipe),
    writeFile(pipe, readFileSync(stage.path('old/clients/admin.key'))),
  ]);
  expect(readdirSync(stage.path('piped'))).toContain('genesis.json');
});

test("a command that lost the directory's lock does not change the other command's backup", async () => {
  const before = readFileSync(kv('backup'));
  const client = await stage.client('old', 'admin');
  await client.put('fruit/fig', 'dried');
  const { signal } = new AbortController();
  const check = (): never => {
    throw new Error('it is in other hands');
  };
  const genesis = await readGenesis(kv('genesis.json'));
  const taken = takeBackup(client, genesis, kv(), { timeoutMs: 60_000, signal, check });
  await expect(taken).rejects.toThrow('it is in other hands');
  expect(readFileSync(kv('backup'))).toEqual(before);
});

test('empty names and several backups are refused', async () => {
  for (const args of [
    ['backup', ''],
    ['restore', kv(), '--to', ''],
  ])
    expect(await stage.fail(2, ...args, '--key', 'admin')).toContain('is empty: is a variable');
  const both = [kv(), stage.path('good')];
  const { err } = await stage.run('restore', ...both, '--to', stage.path('new'), '--key', 'admin');
  expect(err).toContain('is a backup: give either one backup');
});

test('a backup has a lower priority than other processes on its host', async () => {
  const goLast = vi.fn<() => void>();
  const env = { TANGAROA_CLUSTER: stage.path('old') };
  await run(['backup', kv(), '--key', 'admin'], { cwd: process.cwd(), env, goLast });
  expect(goLast).toHaveBeenCalled();
});

test('export can read a range of a backup', async () => {
  const line = '{"key":"fruit/apple","value":"ripe"}\n';
  expect(await stage.do('export', '--backup', kv(), '--prefix', 'fruit/')).toBe(line);
  expect(await stage.do('export', '--backup', kv(), '--to', 'g')).toBe(line);
  expect(await stage.do('export', '--backup', kv(), '--from', 'g')).toBe(
    '{"key":"visits","counter":"1"}\n',
  );
});

test('a client with the writer role cannot take backups, and plain Raft has none', async () => {
  const answer = await stage.fail(7, 'backup', kv(), '--key', 'writer');
  expect(answer).toContain('only the roles admin and backup');
  mkdirSync(stage.path('raft'));
  await stage.do('init', stage.path('raft'), '--protocol', 'raft', '--port', '7602');
  const args = ['backup', stage.path('r'), '--key', 'admin', '--cluster', stage.path('raft')];
  expect(await stage.fail(7, ...args)).toContain('tangaroa export');
});

test('B1: a backup whose order the nodes skip does not wait for its timeout', async () => {
  // Of four orders without a write between them, the nodes skip at least one.
  for (const name of ['a', 'b', 'c', 'd']) {
    await stage.do('backup', stage.path(`again-${name}`), '--key', 'admin', '--timeout', '1h');
    expect(readdirSync(stage.path(`again-${name}`, 'snapshots'))).not.toEqual([]);
  }
});
