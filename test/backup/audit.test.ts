/**
 * B5: tests the reports of an audit about unchanged and damaged directories.
 *
 * @module-tag long
 */
import { createHash } from 'node:crypto';
import { cpSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { Point, utils } from '@noble/ed25519';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { openBackup } from '../../src/backup/backup-directory.ts';
import { readBackupItems } from '../../src/backup/items.ts';
import { backupVerifyContextFor } from '../../src/backup/proven-snapshot.ts';
import { openClusterRecovery } from '../../src/backup/recovery.ts';
import { ZERO_HASH, type ClusterId } from '../../src/consensus/model/ids.ts';
import { ByteWriter } from '../../src/base/writer.ts';
import { utf8 } from '../../src/base/bytes.ts';
import {
  APPLIED_POSITION_KEY,
  APPLIED_POSITION_LAYOUT,
  toItemDbKey,
} from '../../src/machine/layout.ts';
import { signingBytes } from '../../src/consensus/model/signing.ts';
import { bestNativeEd25519, nativeDigest } from '../../src/platform/native-crypto.ts';
import { restoreCluster } from '../../src/server/restore/restore-cluster.ts';
import { readKeyFile } from '../../src/storage/key-files.ts';
import { encodeCompactionRecord } from '../../src/wire/record.ts';
import { openNodeDatabase, type NodeDatabase } from '../../src/storage/databases.ts';
import { encodeLogRecord, TERM_RECORD } from '../../src/storage/log-records.ts';
import { SafeLevelDb } from '../../src/storage/leveldb/safe-level.ts';
import { flushMemtable } from '../../src/storage/restore-state.ts';
import { freeAddressFlags, BackupFixture } from './backup-fixture.ts';
import { scanLogRange } from '../../src/storage/log-database.ts';
import { ALL_KEYS, put } from '../../scripts/lib/fixtures/records.ts';

let stage: BackupFixture;
const node = (): string => stage.path('old/node1');
const backup = (): string => stage.path('kv');

beforeAll(async () => {
  stage = await BackupFixture.make(1);
  await stage.start('old', ['node1']);
  await stage.do('put', 'greeting', 'kia ora');
  await stage.checkpoint(backup(), () => stage.do('put', 'greeting', 'hello'));
  // The node now deletes the entries up to the first backup (K4).
  await stage.checkpoint(backup(), () => stage.do('increment', 'visits'));
  await stage.stop('old', ['node1']);
});
afterAll(() => stage[Symbol.asyncDispose]());

/** All files with their content, except those that LevelDB writes when it checks a lock. */
function contentOf(directory: string): readonly (readonly [string, string])[] {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .sort()
    .map((name) => path.join(directory, name))
    .filter((file) => statSync(file).isFile() && !/^LO(?:CK|G)/u.test(path.basename(file)))
    .map((file) => [file, readFileSync(file, 'latin1')]);
}

test('a correct node: the report lists the checks, and nothing changes', async () => {
  const before = contentOf(stage.cwd);
  const out = await stage.do('audit', node());
  expect(out).toMatch(/^verified: the log of node1, not a backup\nthe last entry that a quorum/u);
  expect(out).toMatch(/^entries \d+ to \d+ of node1, with 3 requests of clients/mu);
  expect(out).toMatch(/the state after entry \d+ is signed by node1\n/u);
  const last = /to (?<last>\d+) of/u.exec(out)?.groups?.['last'];
  expect(out).toContain(
    `the node's stored state, after entry ${last}, matches a replay of the log`,
  );
  expect(contentOf(stage.cwd)).toEqual(before);
  const json = JSON.parse(await stage.do('audit', node(), '--json')) as unknown;
  expect(json).toMatchObject({ node: 'node1', to: last, state: last, requests: 3, epoch: '0' });
});

test('a disk that has no room for the replayed state is named', async () => {
  const full = new Error('IO error: 000005.ldb: No space left on device');
  vi.spyOn(SafeLevelDb.prototype, 'compactRange').mockRejectedValue(full);
  expect(await stage.fail(8, 'audit', node())).toContain('the disk is full');
});

test('a correct backup', async () => {
  const out = await stage.do('audit', backup());
  expect(out).toMatch(/^verified: a backup of the state after entry \d+, of .* in 1 part\n/u);
  expect(out).toContain('signed by node1, 1 of 1 voters of epoch 0');
});

/** Adds the point of order 2 to R, so that only the cofactored equation accepts the signature. */
function signWithTorsion(message: Uint8Array, secretKey: Uint8Array): Uint8Array {
  const { scalar, pointBytes } = utils.getExtendedPublicKey(secretKey);
  const r = Point.BASE.add(Point.fromHex(`ec${'ff'.repeat(30)}7f`)).toBytes();
  const hash = createHash('sha512').update(r).update(pointBytes).update(message).digest();
  const s = (1n + BigInt(`0x${hash.reverse().toString('hex')}`) * scalar) % Point.CURVE().n;
  const signature = Buffer.concat([
    r,
    Buffer.from(s.toString(16).padStart(64, '0'), 'hex').reverse(),
  ]);
  expect(bestNativeEd25519().verify(signature, message, pointBytes)).toBe(false);
  return signature;
}

test('L3: an audit accepts every Checkpoint that a node accepts as relayed', async () => {
  const copy = stage.path('relayed');
  cpSync(backup(), copy, { recursive: true });
  const { genesis, last, checkpoints: strict } = await openBackup(copy);
  const { secretKey } = await readKeyFile(path.join(node(), 'node.key'), 'node');
  const checkpoints = strict.map(({ signer, statement }) => {
    const signature = signWithTorsion(
      signingBytes(genesis.clusterId, signer, statement),
      secretKey,
    );
    return { signer, statement, signature };
  });
  writeFileSync(
    path.join(copy, 'backup'),
    encodeCompactionRecord({ header: last.header, checkpoints }, nativeDigest),
  );
  expect(await stage.do('audit', copy)).toContain('signed by node1');
});

/** The report about a copy with one flipped bit, in the largest file whose name matches. */
async function flipped(source: string, folder: string, name: RegExp): Promise<string> {
  const copy = stage.path('copy');
  cpSync(source, copy, { recursive: true });
  const files = readdirSync(path.join(copy, folder))
    .filter((each) => name.test(each))
    .map((each) => path.join(copy, folder, each))
    .sort((a, b) => statSync(b).size - statSync(a).size);
  const [file = ''] = files;
  const bytes = readFileSync(file);
  bytes[100] = (bytes[100] ?? 0) ^ 1;
  writeFileSync(file, bytes);
  const answer = await stage.fail(3, 'audit', copy);
  rmSync(copy, { recursive: true });
  expect(answer).toContain(path.basename(file));
  return answer;
}

test('an audit finds a flipped bit, and names its file', async () => {
  // A truncation may have left the journal empty, and damage to its last write looks like a crash.
  await stage.start('old', ['node1']);
  for (const value of ['1', '2']) await stage.do('put', 'written', value);
  await stage.stop('old', ['node1']);
  const answer = await flipped(node(), 'log', /\.log$/u);
  expect(answer).toContain('differs from the file that was written. Start');
  for (const source of [node(), backup()]) await flipped(source, 'snapshots', /./u);
  await flipped(backup(), '', /^backup$/u);
});

test('B4: synced writes that look torn fail an audit, and a restore needs allowLoss', async () => {
  await stage.start('old', ['node1']);
  await stage.do('put', 'written', 'acknowledged');
  await stage.stop('old', ['node1']);
  const copy = stage.path('zeroed');
  cpSync(node(), copy, { recursive: true });
  const warnings = async (): Promise<readonly string[]> => {
    await using recovery = await openClusterRecovery([copy], stage.path('scratch'));
    return recovery.logs.flatMap((log) => log.warnings);
  };
  expect(await warnings()).toEqual([]);
  const name = readdirSync(path.join(copy, 'log')).find((each) => each.endsWith('.log'));
  const journal = path.join(copy, 'log', name!);
  writeFileSync(journal, readFileSync(journal).fill(0, 0, 512));
  expect(await stage.fail(3, 'audit', copy)).toContain('writes were synced');
  expect(await warnings()).toEqual([expect.stringContaining('has lost its newest writes')]);
  using warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const options = { to: stage.path('shortened'), cluster: stage.path('old') };
  await expect(restoreCluster([copy], options)).rejects.toMatchObject({ code: 'possible-loss' });
  await restoreCluster([copy], { ...options, allowLoss: true });
  expect(warn.mock.calls.map(([text]) => text)).toContainEqual(
    expect.stringContaining('node1: its log has lost'),
  );
});

test('an audit finds a damaged state', async () => {
  const copy = stage.path('damaged');
  cpSync(node(), copy, { recursive: true });
  writeFileSync(path.join(copy, 'state/CURRENT'), 'damage');
  expect(await stage.fail(3, 'audit', copy)).toContain('state: is damaged');
});

test('a state that does not follow from the log', async () => {
  const copy = stage.path('copy');
  await stage.start('old', ['node1']);
  await stage.do('put', 'greeting', 'haere ra');
  await stage.stop('old', ['node1']);
  cpSync(node(), copy, { recursive: true });
  const { database } = await openNodeDatabase(copy, 'state');
  for await (const [key, value] of scanLogRange(database, ALL_KEYS))
    if (Buffer.from(value).includes('haere ra')) await put(database, key, value.toReversed());
  // Flushes the journal of the state into its tables, because a node reads no journal when it starts.
  await flushMemtable(database);
  await database.close();
  expect(await stage.fail(3, 'audit', copy)).toContain(
    'state: differs from the result of replaying the log',
  );
  rmSync(copy, { recursive: true });
});

type DatabaseChange = (state: NodeDatabase) => Promise<unknown>;

/** Audits a copy of the node with a changed database. */
async function auditWith(change: DatabaseChange, part: 'state' | 'log' = 'state') {
  const copy = stage.path('changed');
  rmSync(copy, { recursive: true, force: true });
  cpSync(node(), copy, { recursive: true });
  const { database } = await openNodeDatabase(copy, part);
  try {
    await change(database);
    await flushMemtable(database);
  } finally {
    await database.close();
  }
  return stage.run('audit', copy, '--json');
}

function withApplied(fields: object): DatabaseChange {
  return (state) => {
    const applied = APPLIED_POSITION_LAYOUT.decode(
      APPLIED_POSITION_KEY,
      state.getSync(APPLIED_POSITION_KEY),
    );
    return put(
      state,
      APPLIED_POSITION_KEY,
      APPLIED_POSITION_LAYOUT.encode(new ByteWriter(), { ...applied, ...fields }),
    );
  };
}

function renameGreeting(state: NodeDatabase): Promise<void> {
  const [batch, key] = [state.batch(), toItemDbKey(utf8('greeting'))];
  batch.put(toItemDbKey(utf8('greetings')), state.getSync(key)!);
  batch.del(key);
  return batch.write({ sync: false });
}

test.each<[string, DatabaseChange]>([
  ['was built from a different entry', withApplied({ hash: ZERO_HASH })],
  [
    'has the same records as a replay of the log, but a different digest',
    withApplied({ digest: ZERO_HASH }),
  ],
  ['differs from the result of replaying the log', renameGreeting],
  [
    'differs from the result of replaying the log, first at record 0601',
    (state) => put(state, Uint8Array.of(6, 1), utf8('extra')),
  ],
])('an audit finds a state that %s', async (reason, change) => {
  const { code, out, err } = await auditWith(change);
  expect([code, out + err]).toEqual([3, expect.stringContaining(reason)]);
});

test.each<[string, DatabaseChange]>([
  ['is older than the snapshot', withApplied({ index: 1 })],
  ['is empty', (state) => state.clear(ALL_KEYS)],
])('an audit skips a state that %s, because the node will rebuild it', async (_, change) => {
  const { code, out } = await auditWith(change);
  expect([code, JSON.parse(out)]).toMatchObject([0, { state: null }]);
});

test('an audit names a damaged promise, and what the operator must do', async () => {
  const { err } = await auditWith((log) => put(log, TERM_RECORD.key, Uint8Array.of(1)), 'log');
  expect(err).toMatch(/"unreadable".*changed: the term record .* only with a new key/u);
});

test('E5: an audit fails for a node that has halted, although its log is valid', async () => {
  const halt = { type: 'halt', code: 'forked', text: 'Forked.', proof: [] } as const;
  const [key, value] = encodeLogRecord(halt, nativeDigest);
  const { code, err } = await auditWith((log) => put(log, key, value!), 'log');
  expect(code).not.toBe(0);
  expect(err).toContain('this node halted (forked)');
});

test('B4: a restore from a truncated log begins with its snapshot', async () => {
  const copy = stage.path('source');
  cpSync(node(), copy, { recursive: true });
  await stage.do('restore', copy, '--to', stage.path('new'), ...(await freeAddressFlags(1)));
  await stage.start('new', ['node1']);
  expect(await stage.do('get', 'visits', '--cluster', stage.path('new'))).toBe('1\n');
  await stage.stop('new', ['node1']);
});

test('sources of two clusters are not combined', async () => {
  const own = await openBackup(backup());
  const other = { ...own, genesis: { ...own.genesis, clusterId: 'c1'.repeat(32) as ClusterId } };
  expect(() => backupVerifyContextFor([own, other])).toThrow('belongs to a different cluster');
});

test('B2: a backup is refused if its header is not the signed one', async () => {
  const copy = stage.path('redated');
  cpSync(backup(), copy, { recursive: true });
  const { last, checkpoints } = await openBackup(copy);
  const header = { ...last.header, timestamp: last.header.timestamp + 1 };
  writeFileSync(
    path.join(copy, 'backup'),
    encodeCompactionRecord({ header, checkpoints }, nativeDigest),
  );
  await expect(openBackup(copy)).rejects.toThrow('is not signed by enough voters');
});

test("another state machine's records are neither read as keys, nor combined with them", async () => {
  const own = await openBackup(backup());
  const other = { ...own, machine: 'counter-1' };
  const reason = 'was written by the state machine counter-1';
  await expect(readBackupItems(other, { start: utf8(''), end: null }).next()).rejects.toThrow(
    reason,
  );
  expect(() => backupVerifyContextFor([own, other])).toThrow(reason);
});

test('an audit refuses running nodes, those of another cluster, and plain Raft, with the reason', async () => {
  const flags = ['--protocol', 'raft', ...(await freeAddressFlags(1))];
  await stage.do('init', stage.path('raft'), ...flags);
  await stage.start('raft', ['node1']);
  await stage.fail(8, 'audit', stage.path('raft/node1'));
  await stage.stop('raft', ['node1']);
  const answer = await stage.fail(7, 'audit', stage.path('raft/node1'));
  expect(answer).toMatch(/plain Raft.*tangaroa export/u);
  const copy = stage.path('copy');
  cpSync(node(), copy, { recursive: true });
  await stage.do('init', stage.path('other'), ...(await freeAddressFlags(1)));
  cpSync(stage.path('other/genesis.json'), path.join(copy, 'genesis.json'));
  expect(await stage.fail(9, 'audit', copy)).toContain('another cluster');
});
