/** D7: compares the real LevelDB with a map, under the accesses of a node, and tests when writes wait. */
import { createHash } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { Random } from '../../src/base/random.ts';
import type { DatabaseIterator, DatabaseKeyRange } from '../../src/machine/database.ts';
import { STATE_RECORDS_RANGE } from '../../src/machine/layout.ts';
import { openFrozenState } from '../../src/storage/frozen-state.ts';
import { SafeLevelDb, type RawLevelDb } from '../../src/storage/leveldb/safe-level.ts';
import { SafeLevelDbReader } from '../../src/storage/leveldb/safe-reader.ts';
import { LevelDbSnapshotTracker } from '../../src/storage/leveldb/open-snapshots.ts';
import type { StateDatabase } from '../../src/storage/restore-state.ts';
import { filesOf, openLevel } from './levels.ts';
import { put } from '../../scripts/lib/fixtures/records.ts';

const [TABLE_BYTES, KEYS, STEPS] = [262_144, 200, 500];
/** Values are large and cannot be compressed, so that a few hundred writes cause many compactions. */
const FILLING = createHash('shake256', { outputLength: 100_000 }).digest();
const keyOf = (n: number): Buffer => Buffer.from(`k${String(n).padStart(3, '0')}`);
const stepIn = (value?: Uint8Array): number | undefined =>
  value && Buffer.from(value.subarray(0, 4)).readUInt32BE();

/** The step in which each key was written. */
type Model = Map<number, number>;

async function contentOf(iterator: DatabaseIterator): Promise<readonly [number, number][]> {
  const content: [number, number][] = [];
  for (let rows = await iterator.nextv(64); rows.length > 0; rows = await iterator.nextv(64))
    for (const [key, value] of rows)
      content.push([Number(Buffer.from(key).toString().slice(1)), stepIn(value) ?? -1]);
  await iterator.close();
  return content;
}

const sorted = (model: Model): readonly [number, number][] => [...model].sort(([a], [b]) => a - b);

/**
 * Finds a key with which one table ends and the next one of its level begins. Such a split appears long before a wrong
 * read.
 */
function splitKey(level: RawLevelDb): string | undefined {
  const [, , ...sortedLevels] = level.getProperty('leveldb.sstables').split(/--- level \d ---\n/u);
  return sortedLevels.flatMap((tables) => /\.\. '(\w+)'.*\n.*\['\1'/u.exec(tables)?.[1] ?? [])[0];
}

/** Entries that rewrite a few keys, while queries, snapshots (K1), compactions and deletions of ranges run. */
async function exercise(database: StateDatabase, level: RawLevelDb, seed: number): Promise<void> {
  const random = new Random(seed);
  const model: Model = new Map();
  const background: Promise<unknown>[] = [];
  const meanwhile = (work?: Promise<unknown>): void =>
    void background.push(Promise.resolve(work).catch((error: unknown) => error));
  const query = async (n: number, ms: number): Promise<void> => {
    const [snapshot, expected] = [database.snapshot(), model.get(n)];
    await sleep(ms);
    const found = stepIn(database.getSync(keyOf(n), { snapshot }));
    await snapshot.close();
    expect(found).toBe(expected);
  };
  const beginSnapshot = (): (() => Promise<void>) => {
    const [frozen, expected] = [openFrozenState(database, TABLE_BYTES), sorted(model)];
    const read = (range: Partial<DatabaseKeyRange>) =>
      contentOf(frozen.iterator({ ...STATE_RECORDS_RANGE, ...range }));
    return async () => {
      const found = [...(await read({ lt: keyOf(100) })), ...(await read({ gte: keyOf(100) }))];
      await frozen.close();
      expect(found).toEqual(expected);
    };
  };
  let [hot, endSnapshot] = [0, beginSnapshot()];
  try {
    for (let step = 0; step < STEPS; step++) {
      if (random.chance(1, 6)) hot = random.below(KEYS);
      const value = Buffer.from(FILLING);
      value.writeUInt32BE(step);
      const batch = database.batch();
      batch.put(Uint8Array.of(0), value.subarray(0, 4));
      const isDeleted = random.chance(1, 8);
      if (isDeleted) batch.del(keyOf(hot));
      else batch.put(keyOf(hot), value);
      await batch.write();
      if (isDeleted) model.delete(hot);
      else model.set(hot, step);
      if (random.chance(1, 20)) meanwhile(query(hot, random.below(80)));
      if (random.chance(1, 100)) meanwhile(database.compactRange?.(keyOf(hot), keyOf(hot + 20)));
      if (random.chance(1, 200)) {
        await database.clear({ gte: keyOf(hot), lt: keyOf(hot + 10) });
        for (let n = hot; n < hot + 10; n++) model.delete(n);
      }
      if (random.chance(1, 150)) {
        await endSnapshot();
        endSnapshot = beginSnapshot();
      }
      expect(splitKey(level), 'a key is split between two tables').toBeUndefined();
      if (step % 50 !== 49) continue;
      for (let n = 0; n < KEYS; n++) expect(stepIn(database.getSync(keyOf(n)))).toBe(model.get(n));
      expect(await contentOf(database.iterator(STATE_RECORDS_RANGE))).toEqual(sorted(model));
    }
    await endSnapshot();
  } finally {
    await Promise.all(background);
  }
  expect((await Promise.all(background)).filter((error) => error !== undefined)).toEqual([]);
}

describe('D7: under the accesses of a node', () => {
  async function exerciseGuarded(seed: number): Promise<void> {
    const level = await openLevel();
    await exercise(new SafeLevelDb(level, TABLE_BYTES), level, seed);
  }

  test('the guarded database behaves like a map', () => exerciseGuarded(1));
  test('it does so with another seed', { tags: 'long' }, () => exerciseGuarded(2));

  // If this fails after an update, check whether classic-level has both fixes: 20fb601 and 13e3c4e of google/leveldb.
  test('LevelDB without the guard splits a key across tables', async () => {
    const runs = async (): Promise<void> => {
      // The timing of compactions is not seeded, so one run might miss the bug.
      for (let seed = 1; seed <= 5; seed++) {
        const level = await openLevel(TABLE_BYTES);
        await exercise(level, level, seed);
      }
    };
    await expect(runs()).rejects.toThrow('a key is split between two tables');
  });
});

describe('D7: flushes', () => {
  const TABLE = Buffer.alloc(TABLE_BYTES);
  async function openGuarded(): Promise<{ level: RawLevelDb; database: SafeLevelDb }> {
    const level = await openLevel();
    return { level, database: new SafeLevelDb(level, TABLE_BYTES) };
  }
  async function writeTables(database: SafeLevelDb, count: number): Promise<void> {
    for (let n = 0; n < count; n++) await put(database, keyOf(n), TABLE);
  }

  test.for(['this thread', 'another thread'])(
    'a snapshot of %s postpones them, and writes wait only at 16 tables',
    async (owner) => {
      const { level, database } = await openGuarded();
      const other = new SafeLevelDbReader(
        level,
        new LevelDbSnapshotTracker(database.addReader().buffer),
      );
      const snapshot = (owner === 'this thread' ? database : other).snapshot();
      const journals = filesOf(level, '.log');
      await writeTables(database, 16);
      const compaction = database.compactRange(keyOf(0), keyOf(1));
      const write = put(database, keyOf(0), TABLE).then(() => 'written');
      expect(await Promise.race([write, sleep(200, 'waits')])).toBe('waits');
      expect(filesOf(level, '.log')).toEqual(journals);
      await snapshot.close();
      await Promise.all([write, compaction]);
      expect(filesOf(level, '.ldb')).not.toEqual([]);
    },
  );

  test('an iterator, a snapshot with all writes, and the snapshot of an ended thread postpone none', async () => {
    const { level, database } = await openGuarded();
    const ended = database.addReader();
    new LevelDbSnapshotTracker(ended.buffer).register();
    const iterator = database.iterator(STATE_RECORDS_RANGE);
    await writeTables(database, 1);
    ended.remove();
    database.snapshot();
    await database.compactRange(keyOf(0), keyOf(1));
    expect(filesOf(level, '.ldb')).toHaveLength(1);
    expect(await contentOf(iterator)).toEqual([]);
  });

  test.for([
    ['.log', 'cannot create a new journal'],
    ['.ldb', 'Is a directory'],
  ] as const)('one that cannot create its %s file fails', async ([ending, reason]) => {
    const { level, database } = await openGuarded();
    await writeTables(database, 1);
    // LevelDB numbers the new journal first, and then the table.
    mkdirSync(join(level.location, ending === '.log' ? '000004.log' : '000005.ldb'));
    await expect(database.compactRange(keyOf(0), keyOf(1))).rejects.toThrow(reason);
  });

  test('writes fail if no flush can create a journal, before the memtable outgrows its bound', async () => {
    const { level, database } = await openGuarded();
    mkdirSync(join(level.location, '000004.log'));
    await writeTables(database, 15);
    await expect(writeTables(database, 3)).rejects.toThrow('cannot create a new journal');
  });

  test('a closed snapshot cannot be read', async () => {
    const { database } = await openGuarded();
    const snapshot = database.snapshot();
    await snapshot.close();
    expect(() => database.getSync(keyOf(0), { snapshot })).toThrow('not open');
    expect(() => database.iterator({ ...STATE_RECORDS_RANGE, snapshot })).toThrow('not open');
  });

  test('D1: the first synced write to each journal syncs the directory', async () => {
    const { level, database } = await openGuarded();
    await using handle = await open(level.location);
    const sync = vi.spyOn(Object.getPrototypeOf(handle) as typeof handle, 'sync');
    const syncsOfWrite = async (value: Uint8Array): Promise<number> => {
      sync.mockClear();
      const batch = database.batch();
      batch.put(keyOf(0), value);
      await batch.write({ sync: true });
      return sync.mock.calls.length;
    };
    const small = Uint8Array.of(1);
    const syncs: number[] = [];
    for (const value of [small, small, TABLE, small, small]) syncs.push(await syncsOfWrite(value));
    await database.compactRange(keyOf(0), keyOf(1));
    expect([...syncs, await syncsOfWrite(small)]).toEqual([1, 0, 0, 1, 0, 1]);
  });
});

describe('D9: a read that skips an unreadable block', () => {
  const RANGE = { ...STATE_RECORDS_RANGE, highWaterMarkBytes: 1_000_000 };
  async function openDamaged(): Promise<{ level: RawLevelDb; database: SafeLevelDb }> {
    const level = await openLevel();
    for (let n = 0; n < 20; n++) await level.put(keyOf(n), Buffer.alloc(5_000, n));
    await level.compactRange(keyOf(0), keyOf(1));
    await level.close();
    const table = join(level.location, filesOf(level, '.ldb')[0]!);
    writeFileSync(table, readFileSync(table).fill(0xff, 600, 1_100));
    await level.open();
    return { level, database: new SafeLevelDb(level, TABLE_BYTES) };
  }

  test('goes unnoticed by classic-level unless it reaches its end', async () => {
    const iterator = (await openDamaged()).level.iterator(RANGE);
    expect((await iterator.nextv(10)).at(-1)?.[0]).not.toEqual(keyOf(9));
    await iterator.close();
  });

  test.for([false, true])(
    'fails when it is closed, and so do later writes (reverse: %s)',
    async (reverse) => {
      const { database } = await openDamaged();
      const iterator = database.iterator({ ...RANGE, lt: keyOf(reverse ? 8 : 20), reverse });
      await iterator.nextv(reverse ? 5 : 3);
      await expect(iterator.close()).rejects.toThrow('Corruption');
      await expect(put(database, keyOf(0), keyOf(0))).rejects.toThrow('Corruption');
    },
  );

  test('fails its query, even if the first error is caught, and no other query', async () => {
    const { database } = await openDamaged();
    const query = async (gte: Uint8Array): Promise<void> => {
      const snapshot = database.snapshot();
      const iterator = database.iterator({ ...RANGE, gte, snapshot });
      await iterator.nextv(5);
      await iterator.close().catch(() => undefined);
      await snapshot.close();
    };
    await expect(query(keyOf(0))).rejects.toThrow('Corruption');
    await query(keyOf(10));
  });

  test('fails a snapshot (K1) that reads only some ranges', async () => {
    const frozen = openFrozenState((await openDamaged()).database, 1);
    await contentOf(frozen.iterator({ gte: keyOf(0), lt: keyOf(10) }));
    await expect(frozen.close()).rejects.toThrow('Corruption');
  });

  test('does not seem to have ended when it is repeated', async () => {
    const iterator = (await openDamaged()).database.iterator(RANGE);
    for (let reads = 0; reads < 2; reads++)
      await expect(iterator.nextv(99)).rejects.toThrow('Corruption');
  });
});
