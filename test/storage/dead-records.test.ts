/** K9: the disk space of deleted records comes back, in steps. */
import { randomBytes } from 'node:crypto';
import { expect, test, vi } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { APPLIED_POSITION_KEY, STATE_RECORDS_RANGE } from '../../src/machine/layout.ts';
import { freeDeadRecords } from '../../src/storage/dead-records.ts';
import { SafeLevelDb } from '../../src/storage/leveldb/safe-level.ts';
import { databaseBytes } from '../../src/storage/leveldb/files.ts';
import { openLevel } from './levels.ts';

const [KEYS, VALUE_BYTES] = [100, 100_000];
const SIZES = { toleratedBytes: 1_000_000, stepBytes: 2_000_000 };
const { gte, lt } = STATE_RECORDS_RANGE;

/** A state in which all keys were deleted, except every `keptOneIn`th. */
async function stateAfterDeletions(keptOneIn: number, prefix = 'file/') {
  const level = await openLevel();
  const database = new SafeLevelDb(level, 4_000_000);
  const keys = Array.from({ length: KEYS }, (_, at) => utf8(`${prefix}${at}`));
  const write = (key: Uint8Array, value: Uint8Array | null): Promise<void> => {
    const batch = database.batch();
    batch.put(APPLIED_POSITION_KEY, key);
    if (value === null) batch.del(key);
    else batch.put(key, value);
    return batch.write();
  };
  for (const key of keys) await write(key, randomBytes(VALUE_BYTES));
  await database.compactRange(gte, lt);
  const kept = keys.filter((_, at) => at % keptOneIn === 0);
  for (const key of keys) if (!kept.includes(key)) await write(key, null);
  const compact = database.compactRange.bind(database);
  const steps: number[] = [];
  vi.spyOn(database, 'compactRange').mockImplementation(async (start, end) => {
    // An empty range only flushes the memtable.
    if (start !== APPLIED_POSITION_KEY && start !== end)
      steps.push(await database.approximateSize(start, end));
    return compact(start, end);
  });
  return {
    path: level.location,
    database,
    keys,
    kept,
    steps,
    liveBytes: kept.length * VALUE_BYTES,
  };
}

test.for([1, 600])('K9: only live records stay, if keys share %i bytes', async (length) => {
  const { database, keys, kept, liveBytes } = await stateAfterDeletions(10, 'k'.repeat(length));
  await freeDeadRecords(database, liveBytes, () => false, SIZES);
  expect(await database.approximateSize(gte, lt)).toBeLessThan(1.1 * liveBytes);
  expect(keys.filter((key) => database.getSync(key) !== undefined)).toEqual(kept);
});

test('K9: a node that stops waits for one step at most', async () => {
  const { database, liveBytes, steps } = await stateAfterDeletions(10);
  await freeDeadRecords(database, liveBytes, () => steps.length > 0, SIZES);
  expect(steps).toHaveLength(1);
  expect(steps[0]).toBeLessThanOrEqual(SIZES.stepBytes);
});

test('K9: tables of which half is live are left to LevelDB', async () => {
  const { database, liveBytes, steps } = await stateAfterDeletions(2);
  await freeDeadRecords(database, liveBytes, () => false, SIZES);
  expect(steps).toEqual([]);
});

test('K9: tables that another snapshot has pinned are deleted after that one', async () => {
  const { path, database, liveBytes } = await stateAfterDeletions(10);
  const snapshot = database.iterator({ gte, lt });
  await freeDeadRecords(database, liveBytes, () => false, SIZES);
  await snapshot.close();
  await freeDeadRecords(database, liveBytes, () => false, SIZES);
  expect(await databaseBytes(path)).toBeLessThan(1.1 * liveBytes);
});
