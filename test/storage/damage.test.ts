/**
 * D1, D6: tests damaged records. For damaged files, `level-repair.test.ts` tests what can be recovered, and
 * `lost-promises.test.ts` whether the node may start.
 */
import * as fc from 'fast-check';
import { beforeEach, describe, expect, test } from 'vitest';
import { createEntry, positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import type { LogIndex } from '../../src/consensus/model/ids.ts';
import { raftHasher } from '../../src/consensus/raft/entry-hash.ts';
import { DamageError } from '../../src/storage/log-errors.ts';
import {
  ACCEPTED_POSITION_RECORD,
  commitCertKey,
  encodeWriteCount,
  entryKey,
  LOG_METADATA_RECORD,
  PREPARE_CERTIFICATE_RECORD,
  VOTER_CHECKSUMS_RECORD,
  TERM_RECORD,
  WRITE_COUNT_RECORD,
} from '../../src/storage/log-records.ts';
import {
  acceptedRecord,
  chain,
  commitRecord,
  entryRecords,
  memory,
  open,
  LOG_OPTIONS,
  preparedRecord,
  forkOn,
  termRecord,
  openWhole,
  type Database,
} from './fixtures.ts';

const entries = chain(10);
const at = (index: number): Entry => entries[index - 1]!;
const COMMITTED = 7;
/** The accepted position. No other node relies on this one for the entries above it. */
const PROMISED = 11;

/** All records of a log, and the names that errors must give for damage to them. */
const records: readonly (readonly [string, Uint8Array])[] = [
  ['the first record', LOG_METADATA_RECORD.key],
  ['the write counter', WRITE_COUNT_RECORD.key],
  ['the checksums of the voter records', VOTER_CHECKSUMS_RECORD.key],
  ['the term record', TERM_RECORD.key],
  ['the accepted position', ACCEPTED_POSITION_RECORD.key],
  ['the highest certificate', PREPARE_CERTIFICATE_RECORD.key],
  ['commit certificate 4', commitCertKey(4 as LogIndex)],
  ['commit certificate 7', commitCertKey(7 as LogIndex)],
  ...entries
    .slice(0, PROMISED)
    .map((entry) => [`entry ${entry.header.index}`, entryKey(positionOf(entry))] as const),
];

let database: Database;
beforeEach(async () => {
  database = await filled();
});

async function filled(): Promise<Database> {
  const made = memory();
  const { store } = await open(made);
  await store.write([
    ...entryRecords(entries.slice(1)),
    termRecord(1),
    acceptedRecord(at(11)),
    preparedRecord(entries.slice(8, 10)),
    commitRecord(entries.slice(3, 5)),
    commitRecord(entries.slice(COMMITTED - 1, COMMITTED + 1)),
  ]);
  return made;
}

async function damage(made: Database): Promise<string> {
  try {
    await open(made, positionOf(at(3)));
    return 'none';
  } catch (error) {
    if (error instanceof DamageError) return error.record;
    throw error;
  }
}

describe('D1: a node finds damage when it starts, and names it', () => {
  test('an undamaged log opens', async () => {
    expect(await damage(database)).toBe('none');
  });

  test.each(records)('%s: any flipped bit', async (name, key) => {
    const whole = (await database.get(key))!;
    await fc.assert(
      fc.property(fc.nat(whole.length - 1), fc.nat(7), async (byte, bit) => {
        const flipped = Uint8Array.from(whole);
        flipped[byte]! ^= 1 << bit;
        await database.put(key, flipped);
        expect(await damage(database)).toBe(name);
      }),
      { numRuns: 40 },
    );
  });

  test.each(records)('%s: truncated', async (name, key) => {
    const whole = Uint8Array.from((await database.get(key))!);
    for (const length of [0, 1, whole.length >> 1, whole.length - 1]) {
      await database.put(key, whole.subarray(0, length));
      expect(await damage(database)).toBe(name);
    }
  });

  const whole = records.filter(([name]) => /^entry|first|term/u.test(name));
  test.each(whole)('%s is missing', async (name, key) => {
    await database.del(key);
    expect(await damage(database)).toBe(name);
  });

  test('D6: a damaged entry that the node never promised to hold is left out', async () => {
    await database.put(entryKey(positionOf(at(12))), new Uint8Array(40));
    const { recovered } = await open(database, positionOf(at(3)));
    expect(recovered.tail.at(-1)).toEqual(at(PROMISED));
  });

  test('D6: the error names the lost entries from the lowest to the highest, whose hash is known', async () => {
    for (const index of [3, 4, 5]) await database.del(entryKey(positionOf(at(index))));
    await expect(open(database)).rejects.toMatchObject({ from: 3, to: positionOf(at(5)) });
  });

  const promises = records.filter(([, key]) =>
    [TERM_RECORD.key, ACCEPTED_POSITION_RECORD.key, PREPARE_CERTIFICATE_RECORD.key].includes(key),
  );
  test.each(promises)('D6: damage that rolls %s back to an older one', async (name, key) => {
    const { store } = await open(database);
    const older = Uint8Array.from((await database.get(key))!);
    await store.write([
      termRecord(2),
      acceptedRecord(at(10)),
      preparedRecord(entries.slice(9, 11)),
    ]);
    expect(await damage(database)).toBe('none');
    await database.put(key, older);
    expect(await damage(database)).toBe(name);
  });

  test('D6: a damaged log whose last write was of an earlier release proves no promise', async () => {
    const mark = { writes: 1, advance: () => undefined };
    const damaged = { ...LOG_OPTIONS, mark, damage: 'a file' };
    await openWhole(database, damaged);
    await database.put(WRITE_COUNT_RECORD.key, encodeWriteCount(2, LOG_OPTIONS.context.digest));
    await openWhole(database, { ...LOG_OPTIONS, mark });
    await expect(openWhole(database, damaged)).rejects.toMatchObject({
      record: 'the checksums of the voter records',
    });
  });

  test('D6: a damaged log works without certificates that cannot be read', async () => {
    const newest = commitCertKey(COMMITTED as LogIndex);
    await database.put(newest, new Uint8Array(40));
    const mark = { writes: 1, advance: () => undefined };
    const { recovered } = await openWhole(database, { ...LOG_OPTIONS, mark, damage: 'a file' });
    expect(recovered.committed).toEqual(positionOf(at(4)));
    expect(await database.get(newest)).toBeUndefined();
    expect(await damage(database)).toBe('none');
  });

  test.each([1, 2, 5])('D6: any flipped bit in the key of entry %i is damage', async (index) => {
    const key = entryKey(positionOf(at(index)));
    const value = Uint8Array.from((await database.get(key))!);
    await database.del(key);
    for (let byte = 0; byte < key.length; byte++) {
      const flipped = key.with(byte, key[byte]! ^ (1 << (byte % 8)));
      await database.put(flipped, value);
      expect(await damage(database), `byte ${byte}`).toBe(`entry ${index}`);
      await database.del(flipped);
    }
  });

  test('an entry under the key of another', async () => {
    await database.put(
      entryKey(positionOf(at(5))),
      (await database.get(entryKey(positionOf(at(6)))))!,
    );
    expect(await damage(database)).toBe('entry 5');
  });

  test('a certificate for an entry that is not on the chain', async () => {
    const { store } = await open(database);
    await store.write([commitRecord([forkOn(at(4), 70n)])]);
    expect(await damage(database)).toBe('commit certificate 5');
  });

  test('writes that were synced are missing, or the whole log is', async () => {
    const mark = {
      writes: 0,
      advance(writes: number): void {
        this.writes = writes;
      },
    };
    const short = memory();
    const { store } = await openWhole(short, { ...LOG_OPTIONS, mark });
    await store.write(entryRecords(entries.slice(1, 4)));
    await store.write([termRecord(1)]);
    expect(mark.writes).toBe(2);
    await openWhole(short, { ...LOG_OPTIONS, mark });
    // The power failed before the write counter was on the disk.
    const older = { ...mark, writes: 1 };
    await openWhole(short, { ...LOG_OPTIONS, mark: older });
    expect(older.writes).toBe(2);
    for (const [made, record] of [
      [short, 'write 3'],
      [memory(), 'write 1'],
    ] as const)
      await expect(
        openWhole(made, { ...LOG_OPTIONS, mark: { ...mark, writes: 5 } }),
      ).rejects.toMatchObject({ record });
  });

  test('nothing is deleted from a log that is damaged', async () => {
    const { store } = await open(database);
    const sibling = forkOn(at(5), 70n);
    await store.write(entryRecords([sibling]));
    await database.del(entryKey(positionOf(at(2))));
    expect(await damage(database)).toBe('entry 2');
    expect(await database.get(entryKey(positionOf(sibling)))).toBeDefined();
  });

  test('damage that happens while the node runs is reported when the record is read', async () => {
    const { store } = await open(database);
    await database.put(entryKey(positionOf(at(5))), new Uint8Array(40));
    const tip = positionOf(at(COMMITTED));
    await expect(store.readCommitted(1 as LogIndex, tip, 100, 1e9)).rejects.toMatchObject({
      record: 'entry 5',
    });
    await expect(store.readHeaders(5 as LogIndex, tip)).rejects.toMatchObject({
      record: 'entry 5',
    });
    await database.del(entryKey(positionOf(at(6))));
    await expect(store.readCommitted(6 as LogIndex, tip, 100, 1e9)).rejects.toMatchObject({
      record: 'entry 6',
    });
  });

  test('plain Raft, which hashes no payloads, reports a damaged request when it reads the committed entry', async () => {
    const context = { ...LOG_OPTIONS.context, naming: raftHasher };
    const log: Entry[] = [];
    for (const { header, payload, content } of entries.slice(0, 4)) {
      const parent = log.at(-1)?.hash ?? header.parent;
      log.push(createEntry({ ...header, parent }, payload, content, raftHasher));
    }
    const made = memory();
    const { store } = await openWhole(made, { ...LOG_OPTIONS, context, genesis: log[0]! });
    await store.write(entryRecords(log.slice(1)));
    const read = (): Promise<unknown> =>
      store.readCommitted(3 as LogIndex, positionOf(log[3]!), 100, 1e9);
    await expect(read()).resolves.toHaveLength(2);
    const key = entryKey(positionOf(log[2]!));
    const record = Buffer.from((await made.get(key))!);
    const { payload } = log[2]!;
    record[record.indexOf(payload) + payload.length - 1]! ^= 1;
    await made.put(key, record);
    await expect(read()).rejects.toMatchObject({ record: 'entry 3' });
  });

  test('the message says what to do', () => {
    expect(new DamageError('entry 5', 'is missing').message).toMatch(/entry 5 .*new key/u);
  });
});
