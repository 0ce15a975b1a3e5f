/** B7: the holder of a log alters it. The result is a refusal, or a shorter span that says so. */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  checkpointOf,
  createEntry,
  positionOf,
  type Entry,
} from '../../../src/consensus/model/entry.ts';
import type { LogIndex } from '../../../src/consensus/model/ids.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import { writeEpochsFile } from '../../../src/storage/epochs-file.ts';
import { commitCertKeyRange, entryKey, entryKeyRange } from '../../../src/storage/log-records.ts';
import { encodeEntryContent } from '../../../src/wire/payload.ts';
import { encodeCompactionRecord, encodeEntryRecord } from '../../../src/wire/record.ts';
import { put, writtenLog, type WrittenLog } from './written-log.ts';

const ROWS = [
  '3  alpha  a  none -> "1"',
  '4  beta  a  "1" -> "2"',
  '6  beta  a  "2" -> "3"',
  '7  alpha  a  "3" -> "4"',
  '9  alpha  a  "4" -> "5"',
  '10  beta  a  "5" -> "6"',
  '11  alpha  a  "6" -> "7"',
];

/** It has snapshots after the entries 4 and 7. The log's base is at 7, and all below it is history. */
async function truncatedLog() {
  const log = await writtenLog();
  const write = async (...writes: readonly (readonly [string, string])[]) => {
    for (const [client, value] of writes) await log.write(client, put('a', value));
  };
  await write(['alpha', '1'], ['beta', '2']);
  const older = await log.snapshot();
  await write(['beta', '3'], ['alpha', '4']);
  await log.store.compact(await log.snapshot(), [], () => Promise.resolve());
  await write(['alpha', '5'], ['beta', '6'], ['alpha', '7']);
  return { ...log, older };
}

/** Stores an entry with these requests in place of the one at `index`: under its key, or under a key of its own. */
async function replace(
  log: WrittenLog,
  index: number,
  requests: readonly ClientRequest[],
  hasOwnKey: boolean,
) {
  const real = log.entries.get(index)!;
  const content = { kind: 'batch', requests } as const;
  const forged = createEntry(
    real.header,
    encodeEntryContent(content),
    content,
    log.signer.context.naming,
  );
  const batch = log.data.log.batch();
  batch.del(entryKey(positionOf(real)));
  batch.put(entryKey(positionOf(hasOwnKey ? forged : real)), encodeEntryRecord(forged));
  await batch.write();
}

const requestsOf = ({ content }: Entry) => (content.kind === 'batch' ? content.requests : []);

const LIES: Readonly<Record<string, (log: WrittenLog, index: number) => Promise<unknown>>> = {
  'alters a value': (log, at) => replace(log, at, [log.request('beta', put('a', 'x'))], false),
  'alters an author': (log, at) => replace(log, at, [log.request('admin', put('a', '3'))], true),
  'alters the order': async (log, at) => {
    await replace(log, at, requestsOf(log.entries.get(at + 1)!), true);
    await replace(log, at + 1, requestsOf(log.entries.get(at)!), true);
  },
  'drops an entry': (log, at) => log.data.log.clear(entryKeyRange(at, at)),
};

test('B7: the rows reach below the base, and --since begins at the nearest snapshot', async () => {
  const log = await truncatedLog();
  expect(await log.rows()).toMatchObject({ code: 0, rows: ROWS });
  await log.data.log.clear(entryKeyRange(0, 4));
  expect(await log.rows('--since', '7')).toMatchObject({ code: 0, rows: ROWS.slice(3) });
});

test.for(Object.keys(LIES))(
  'B7: a holder that %s in the history shortens the span',
  async (lie) => {
    const log = await truncatedLog();
    await LIES[lie]!(log, 6);
    const { code, rows, err } = await log.rows();
    expect([code, rows]).toEqual([0, ROWS.slice(4)]);
    expect(err).toContain('after entry 7');
    expect((await log.rows('--since', '6')).code).toBe(14);
    expect(await log.cli('export', '--before', '7')).toMatchObject({ code: 14, out: '' });
  },
);

test.for(Object.keys(LIES))('B7: a holder that %s above the base is refused', async (lie) => {
  const log = await truncatedLog();
  await LIES[lie]!(log, 9);
  expect(await log.rows()).toMatchObject({ code: 3, rows: [] });
});

test('B7: a holder that cuts both ends gets a span that says so', async () => {
  const log = await truncatedLog();
  await log.data.log.clear(entryKeyRange(0, 3));
  await log.data.log.clear(entryKeyRange(11));
  await log.data.log.clear(commitCertKeyRange(10));
  await replace(log, 10, [log.request('admin', put('a', 'x'))], true);
  const { rows, err } = await log.rows();
  expect(rows).toEqual([...ROWS.slice(2, 5), '10  admin  a  "5" -> "x"  (unconfirmed)']);
  expect(err).toMatch(/after entry 4 .* up to entry 9 /u);
});

test('B7: a request that its client has not signed is refused, even with a certificate', async () => {
  const log = await writtenLog();
  const { id } = log.signer.client('alpha');
  const real = log.request('alpha', put('a', '1'));
  const thief = { ...log.signer.client('beta'), id };
  await log.order([log.signer.request(thief, real.commands, true)]);
  expect(await log.rows()).toMatchObject({ code: 13, rows: [] });
});

test('B7: a damaged snapshot shortens the span, and no file brings a state of its own', async () => {
  const log = await truncatedLog();
  await log.data.log.clear(entryKeyRange(0, 3));
  const folder = join(log.node, 'snapshots');
  writeFileSync(join(folder, checkpointOf(log.older.checkpoints).snapshot), 'damaged');
  // Stolen keys sign the newest snapshot as that after entry 4.
  const { snapshot } = checkpointOf(log.store.base!.checkpoints);
  const statement = { ...checkpointOf(log.older.checkpoints), snapshot, keepsFrom: 1 as LogIndex };
  const forged = { ...log.older, checkpoints: log.signer.signedByQuorum(statement) };
  writeFileSync(join(folder, '4.kept'), encodeCompactionRecord(forged, log.signer.context.digest));
  expect(await log.rows()).toMatchObject({ code: 0, rows: ROWS.slice(4) });
  for (const name of readdirSync(folder)) rmSync(join(folder, name));
  expect(await log.rows()).toMatchObject({ code: 3, rows: [] });
});

test("B7: the auditor's own files expose another cluster, and a log that former keys have continued", async () => {
  const [log, other] = [await writtenLog(), await writtenLog()];
  expect((await log.rows('--log', other.node)).code).toBe(9);
  const { signer } = log;
  const [last, configuration] = [signer.last, signer.configuration];
  signer.change({});
  signer.records.length = 0;
  await writeEpochsFile(log.cluster, signer.proofs.splice(0));
  Object.assign(signer, { last, configuration });
  await log.write('alpha', put('a', 'forged'));
  const { code, rows, err } = await log.rows();
  expect([code, rows]).toEqual([9, []]);
  expect(err).toContain('this epoch had already ended');
});

test('B7: former keys cannot put a snapshot without a checkpoint entry under the real log', async () => {
  const log = await writtenLog();
  const { signer } = log;
  await log.write('alpha', put('a', '1'));
  const forged = await log.signSnapshot();
  signer.change({});
  signer.elect();
  await log.write('alpha', put('a', '2'));
  await log.store.compact(forged);
  expect(await log.rows()).toMatchObject({ code: 3, rows: [] });
});
