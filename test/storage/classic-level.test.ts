/** D7: what `safe-level.ts` assumes about classic-level and its LevelDB. Check these first after an update. */
import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { expect, test } from 'vitest';
import {
  SafeLevelDb,
  LEVELDB_WRITE_BUFFER_BYTES,
  type RawLevelDb,
} from '../../src/storage/leveldb/safe-level.ts';
import { filesOf, openLevel } from './levels.ts';
import { ALL_KEYS } from '../../scripts/lib/fixtures/records.ts';

const KEY = Uint8Array.of(1);
const VALUE_BYTES = 100_000;
const BEYOND = Uint8Array.of(0xff);

/** Writes a second version of the key, and returns how many versions a full compaction keeps. */
async function versionsKept(level: RawLevelDb): Promise<number> {
  await level.put(KEY, randomBytes(VALUE_BYTES));
  await level.compactRange(ALL_KEYS.gte, ALL_KEYS.lt);
  return Math.round((await level.approximateSize(ALL_KEYS.gte, ALL_KEYS.lt)) / VALUE_BYTES);
}

async function withOneTable(): Promise<RawLevelDb> {
  const level = await openLevel();
  await level.put(KEY, randomBytes(VALUE_BYTES));
  await level.compactRange(BEYOND, BEYOND);
  return level;
}

test('a compaction keeps an old version for a snapshot, also for that of a plain iterator', async () => {
  for (const hold of [(of: RawLevelDb) => of.snapshot(), (of: RawLevelDb) => of.iterator()]) {
    const level = await withOneTable();
    hold(level);
    expect(await versionsKept(level)).toBe(2);
  }
});

test('a guarded iterator holds no snapshot, and reads and seeks in its own state after a compaction', async () => {
  const level = await withOneTable();
  const before = level.getSync(KEY);
  const iterator = new SafeLevelDb(level, Infinity).iterator(ALL_KEYS);
  expect(await versionsKept(level)).toBe(1);
  for (let round = 0; round < 2; round++) {
    expect((await iterator.nextv(2)).map(([, value]) => value)).toEqual([before]);
    expect(await iterator.nextv(2)).toEqual([]);
    iterator.seek(KEY);
  }
});

test('getSync and a chained batch take no snapshot', () => {
  const source = sourceOf('binding.cc');
  const bodyOf = (name: string): string =>
    new RegExp(`^ ?${name}[^]*?^\\}`, 'mu').exec(source)?.[0] ?? 'NewSnapshot';
  for (const name of ['NAPI_METHOD\\(db_get_sync\\)', 'struct BatchWriteWorker'])
    expect(bodyOf(name), name).not.toContain('NewSnapshot');
});

test('LevelDB accepts the size of the write buffer, and flushes nothing below it', async () => {
  const [, bits] =
    /ClipToRange\(&result\.write_buffer_size,\s+64<<10,\s+1<<(\d+)\)/u.exec(
      sourceOf('deps/leveldb/leveldb-1.20/db/db_impl.cc'),
    ) ?? [];
  expect(2 ** Number(bits)).toBe(LEVELDB_WRITE_BUFFER_BYTES);
  const level = await openLevel();
  const journals = filesOf(level, '.log');
  // More than LevelDB's default of 4 MiB.
  for (let n = 0; n < 12; n++) await level.put(KEY, Buffer.alloc(1_048_576));
  expect([filesOf(level, '.log'), filesOf(level, '.ldb')]).toEqual([journals, []]);
});

test('each compaction starts a journal with a higher number, and flushes the memtable whatever its range', async () => {
  const level = await openLevel();
  const journal = (): number => Math.max(...filesOf(level, '.log').map((name) => parseInt(name)));
  for (const tables of [0, 1]) {
    if (tables > 0) await level.put(KEY, KEY);
    const before = journal();
    await level.compactRange(BEYOND, BEYOND);
    expect(journal()).toBeGreaterThan(before);
    expect(filesOf(level, '.ldb')).toHaveLength(tables);
  }
});

test('D8: each opening changes CURRENT, and nothing else does', async () => {
  const level = await withOneTable();
  const current = (): string => readFileSync(join(level.location, 'CURRENT'), 'utf8');
  const before = current();
  await versionsKept(level);
  await level.close();
  expect(current()).toBe(before);
  await level.open();
  expect(current()).not.toBe(before);
});

function sourceOf(file: string): string {
  const folder = dirname(createRequire(import.meta.url).resolve('classic-level'));
  return readFileSync(join(folder, file), 'utf8');
}
