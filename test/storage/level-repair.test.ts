/**
 * D6: what the check of LevelDB's files finds, and what a repair recovers. `disk-faults.test.ts` tests whole starts.
 *
 * @module-tag long
 */
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import fs from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import { describe, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { openNodeDatabase, writeDamageMarker } from '../../src/storage/databases.ts';
import { checkDatabase } from '../../src/storage/leveldb/check.ts';
import { crc32c } from '../../src/storage/leveldb/encoding.ts';
import { copyDatabaseFiles } from '../../src/storage/leveldb/files.ts';
import { recordsOfWrite } from '../../src/storage/leveldb/journal.ts';
import { checkDirectoryUnlocked } from '../../src/storage/leveldb/lock.ts';
import { scanLogRange } from '../../src/storage/log-database.ts';
import { flushMemtable } from '../../src/storage/restore-state.ts';
import { once } from '../support/wait.ts';
import { useTempDirectory } from './fixtures.ts';
import { ALL_KEYS, databaseFiles, put } from '../../scripts/lib/fixtures/records.ts';

let directory = '';
useTempDirectory((fresh) => (directory = fresh));

const inLog = (...names: string[]): string => join(directory, 'log', ...names);
const newest = (pattern: RegExp): string =>
  inLog(
    fs
      .readdirSync(inLog())
      .filter((name) => pattern.test(name))
      .sort()
      .at(-1)!,
  );
const [TABLE, JOURNAL, MANIFEST] = [/\.ldb$/u, /^\d+\.log$/u, /^MANIFEST/u];

type Write = readonly [key: string, value: string | null];

/** Opens the log, returns its content, and writes to it. LevelDB makes a table of the writes at the next opening. */
async function live(writes: readonly Write[] = [], at = directory) {
  const { database, damage } = await openNodeDatabase(at, 'log');
  await using _ = database;
  const records: Record<string, string> = {};
  for await (const [key, value] of scanLogRange(database, ALL_KEYS))
    records[Buffer.from(key).toString()] = Buffer.from(value).toString();
  for (const [key, value] of writes) {
    const batch = database.batch();
    if (value === null) batch.del(utf8(key));
    else batch.put(utf8(key), utf8(value));
    await batch.write();
  }
  return { records, damage };
}

function change(file: string, edit: (bytes: Buffer) => unknown): void {
  const bytes = fs.readFileSync(file);
  edit(bytes);
  fs.writeFileSync(file, bytes);
}

/** Records that each fill a block. Snappy compresses every second one. */
const BLOCKS = Array.from({ length: 40 }, (_, n): Write => {
  const noise = createHash('shake256', { outputLength: 4_000 }).update(`${n}`).digest('base64');
  return [`record ${100 + n}`, n % 2 === 0 ? noise : noise.slice(0, 500).repeat(10)];
});

test('the checksum is CRC-32C', () => {
  expect(crc32c(utf8('123456789'))).toBe(0xe306_9283);
});

test('a repair keeps the newest version of each key, from tables and journals, and no deleted key', async () => {
  await live([...BLOCKS, ['a', '1'], ['b', '1'], ['c', '1'], ['z', '1']]);
  await live([
    ['a', '2'],
    ['a', '3'],
    ['b', null],
    ['z', '2'],
  ]);
  await live([
    ['c', null],
    ['z', '3'],
  ]);
  await writeDamageMarker(inLog(), 'a reason');
  const records = { ...Object.fromEntries(BLOCKS), a: '3', z: '3' };
  // The second opening finds the repaired log, which still has to be checked.
  for (let starts = 0; starts < 2; starts++)
    expect(await live()).toEqual({ records, damage: 'a reason' });
});

describe('a file that the manifest has dropped', () => {
  /** Deletes `b` without a trace, and puts the files back that held it, as an open iterator or a crash leaves them. */
  async function leaveDroppedFiles(): Promise<void> {
    await live([['b', '1']]);
    const dropped = new Map([[newest(JOURNAL), fs.readFileSync(newest(JOURNAL))]]);
    await live([
      ['a', '1'],
      ['b', null],
    ]);
    dropped.set(newest(TABLE), fs.readFileSync(newest(TABLE)));
    {
      await using database = (await openNodeDatabase(directory, 'log')).database;
      await database.compactRange(ALL_KEYS.gte, ALL_KEYS.lt);
      for (const key of ['y', 'z']) {
        await put(database, utf8(key), utf8('1'));
        await flushMemtable(database);
      }
    }
    for (const [file, bytes] of dropped) fs.writeFileSync(file, bytes, { flag: 'wx' });
  }
  const flipInManifest = (fromEnd: number) => (): void =>
    change(newest(MANIFEST), (bytes) => (bytes[bytes.length - fromEnd]! ^= 1));

  test.each<[string, () => unknown, readonly string[]]>([
    ['a read has failed', () => writeDamageMarker(inLog(), 'a reason'), ['a', 'y', 'z']],
    ['a table is missing', () => fs.rmSync(newest(TABLE)), ['a', 'y']],
    ['CURRENT is missing', () => fs.rmSync(inLog('CURRENT')), ['a', 'y', 'z']],
    ['the last edit of the manifest is damaged', flipInManifest(5), ['a', 'y', 'z']],
    ['an earlier edit is damaged', flipInManifest(60), ['a', 'y', 'z']],
  ])('brings no deleted key back if %s', async (_, damage, keys) => {
    await leaveDroppedFiles();
    await damage();
    const repaired = await live();
    expect(repaired.damage).not.toBeNull();
    expect(Object.keys(repaired.records)).toEqual(keys);
  });

  test('is not read even if only an earlier manifest has listed it', async () => {
    await leaveDroppedFiles();
    const before = fs.readdirSync(inLog()).filter((name) => TABLE.test(name));
    const tables = before.map((name) => [inLog(name), fs.readFileSync(inLog(name))] as const);
    await live();
    for (const [file, bytes] of tables) fs.writeFileSync(file, bytes);
    fs.rmSync(newest(TABLE));
    expect((await live()).records).toEqual({ a: '1', y: '1' });
  });
});

test('a repair reads no unlisted table if all listed files exist', async () => {
  await live([['unlisted', '1']], join(directory, 'other'));
  await live([], join(directory, 'other'));
  await live([['a', '1']]);
  fs.copyFileSync(join(directory, 'other/log/000005.ldb'), inLog('000099.ldb'));
  await writeDamageMarker(inLog(), 'a reason');
  expect((await live()).records).toEqual({ a: '1' });
});

test.each([
  ['a table', TABLE],
  ['the manifest', MANIFEST],
  ['CURRENT', /^CURRENT$/u],
])('the check finds a flipped bit in any byte of %s', async (_, pattern) => {
  await live([
    ['a', '1'],
    ['b', '2'],
  ]);
  await live();
  const file = newest(pattern);
  const whole = fs.readFileSync(file);
  const unnoticed: number[] = [];
  for (let at = 0; at < whole.length; at++) {
    fs.writeFileSync(file, whole.with(at, whole[at]! ^ (1 << (at % 8))));
    if ((await checkDatabase(inLog(), { hasJournals: true })).damage === null) unnoticed.push(at);
  }
  // Nothing reads the padding in the footer of a table.
  const isPadding = (at: number): boolean =>
    pattern === TABLE && at >= whole.length - 44 && whole[at] === 0;
  expect(unnoticed.filter((at) => !isPadding(at))).toEqual([]);
});

test('a journal with the content of a manifest is damaged, although its checksums are right', async () => {
  await live([['a', '1']]);
  await live();
  fs.copyFileSync(newest(MANIFEST), newest(JOURNAL));
  const damage = expect.stringMatching(/\.log differs/u) as string;
  expect(await checkDatabase(inLog(), { hasJournals: true })).toEqual({ damage });
  expect(await live()).toEqual({ records: { a: '1' }, damage });
});

test.each([
  { count: 1, isIntact: true, kept: 1 },
  { count: 2, isIntact: true, kept: 0 },
  { count: 2, isIntact: false, kept: 1 },
])(
  'a write of one record that announces $count yields $kept (intact: $isIntact)',
  ({ count, isIntact, kept }) => {
    const header = Buffer.alloc(12);
    header.writeUInt32LE(count, 8);
    const deletion = Buffer.of(0, 1, 97);
    const bytes = Buffer.concat([header, deletion]);
    expect(recordsOfWrite({ bytes, isIntact })).toHaveLength(kept);
  },
);

describe('a damaged table', () => {
  test.each<[string, (table: Buffer) => unknown, number]>([
    ['the length of a key, at which LevelDB aborts', (table) => (table[1] = 1), 1],
    ['a value', (table) => (table[100]! ^= 1), 1],
    ['some blocks', (table) => table.fill(0xff, 10_000, 16_000), 4],
    ['the index', (table) => table.fill(0, table.length - 100, table.length - 60), 0],
    ['the footer and the filter', (table) => table.fill(0xff, table.length - 900), 1],
  ])('costs only the records that were hit: %s', async (_, edit, lostMax) => {
    await live(BLOCKS);
    await live();
    change(newest(TABLE), edit);
    const { records, damage } = await live();
    expect(damage).toMatch(/\.ldb differs/u);
    expect(BLOCKS.filter(([key, value]) => records[key] !== value).length).toBeLessThanOrEqual(
      lostMax,
    );
    expect(Object.keys(records).length).toBeLessThanOrEqual(BLOCKS.length);
  });

  test('keeps the other records of a damaged block', async () => {
    await live([
      ['a', 'first'],
      ['b', 'second'],
      ['c', 'third'],
    ]);
    await live();
    change(newest(TABLE), (table) => table.write('X', table.indexOf('second')));
    expect((await live()).records).toMatchObject({ a: 'first', c: 'third' });
  });

  test('loses the records of a damaged block that have no digest, like the entries of plain Raft', async () => {
    await live([
      ['a', 'first'],
      ['b', 'second'],
    ]);
    await live();
    change(newest(TABLE), (table) => table.write('X', table.indexOf('second')));
    const hasOwnDigest = (key: Uint8Array): boolean => key[0] === utf8('a')[0];
    const checks = {
      lacksWrites: () => false,
      hasOwnDigest,
      isCorrupt: () => false,
      verify: () => Promise.resolve(),
    };
    await (await openNodeDatabase(directory, 'log', checks)).database.close();
    expect((await live()).records).toEqual({ a: 'first' });
  });

  test('is no damage if a crash left it unfinished', async () => {
    await live([['a', '1']]);
    fs.writeFileSync(inLog('000099.ldb'), 'unfinished');
    expect(await live()).toEqual({ records: { a: '1' }, damage: null });
  });
});

describe('a damaged journal', () => {
  const WRITES: readonly Write[] = [
    ['a', '1'],
    ['a', '2'],
    ['b', '3'],
    ['c', '4'],
  ];

  test('loses no other write by a flipped bit in any byte of one', async () => {
    await live(WRITES);
    const [file, whole] = [newest(JOURNAL), fs.readFileSync(newest(JOURNAL))];
    const saved = join(directory, 'saved');
    fs.cpSync(inLog(), saved, { recursive: true });
    for (let at = 0; at < whole.length / WRITES.length; at++) {
      fs.rmSync(inLog(), { recursive: true });
      fs.cpSync(saved, inLog(), { recursive: true });
      change(file, (journal) => (journal[at]! ^= 4));
      const damage = expect.stringMatching(/\.log differs/u) as string;
      expect(await live(), `byte ${at}`).toMatchObject({
        records: { a: '2', b: '3', c: '4' },
        damage,
      });
    }
  });

  test('is only torn if its last write is incomplete, also where a client has forged a write in it', async () => {
    await live([['forged', '1']], join(directory, 'other'));
    const forged = fs.readFileSync(join(directory, 'other/log/000003.log'));
    {
      await using database = (await openNodeDatabase(directory, 'log')).database;
      for (const value of [utf8('1'), Buffer.concat([forged, Buffer.alloc(100)])]) {
        const batch = database.batch();
        batch.put(utf8('a'), value);
        await batch.write();
      }
    }
    fs.truncateSync(newest(JOURNAL), fs.statSync(newest(JOURNAL)).size - 50);
    expect(await live()).toEqual({ records: { a: '1' }, damage: null });
  });
});

test('a torn edit of the manifest is no damage', async () => {
  await live([['a', '1']]);
  fs.appendFileSync(newest(MANIFEST), Buffer.of(1, 2, 3, 4, 99, 0, 1, 2));
  expect(await live()).toEqual({ records: { a: '1' }, damage: null });
});

test('opening a copy changes no original, not even a table whose number LevelDB gives out again', async () => {
  await live([['a', '1']]);
  for (let number = 4; number < 9; number++)
    fs.writeFileSync(inLog(`00000${number}.ldb`), 'unlisted');
  const [before, names] = [databaseFiles(inLog()), fs.readdirSync(inLog())];
  await checkDirectoryUnlocked(directory);
  await copyDatabaseFiles(inLog(), join(directory, 'copy/log'));
  expect((await live([], join(directory, 'copy'))).records).toEqual({ a: '1' });
  expect([databaseFiles(inLog()), fs.readdirSync(inLog())]).toEqual([before, names]);
});

test('a copy on another file system keeps its links to the tables, so it needs no space for them', async () => {
  await live([['a', '1']]);
  await live([['b', '2']]);
  const [table, copy] = [newest(TABLE), join(directory, 'copy/log')];
  await copyDatabaseFiles(inLog(), copy);
  // This is what `copyDatabaseFiles` does if it cannot make a hard link.
  const linked = table.replace(inLog(), copy);
  fs.rmSync(linked);
  fs.symlinkSync(table, linked);
  expect((await live([], join(directory, 'copy'))).records).toEqual({ a: '1', b: '2' });
  expect(fs.lstatSync(linked).isSymbolicLink()).toBe(true);
});

test('the copy of a read-only journal is writable, so that its torn end can be cut off', async () => {
  await live([['a', '1']]);
  const [journal, copy] = [newest(JOURNAL), join(directory, 'copy/log')];
  fs.appendFileSync(journal, Buffer.of(1, 2, 3, 4, 99, 0, 1, 2));
  fs.chmodSync(journal, 0o400);
  await copyDatabaseFiles(inLog(), copy);
  // Root could write it anyway.
  expect(fs.statSync(journal.replace(inLog(), copy)).mode & 0o200).toBe(0o200);
  expect(await live([], join(directory, 'copy'))).toEqual({ records: { a: '1' }, damage: null });
});

test('no other process can open the log during a repair', async () => {
  await live([['a', '1']]);
  await writeDamageMarker(inLog(), 'a reason');
  const script = `new (require('classic-level').ClassicLevel)(process.argv[1]).open().catch((error) => console.log(error.cause.code))`;
  let output = '';
  const verify = async (): Promise<void> => {
    const other = spawn(process.execPath, ['-e', script, inLog()]);
    other.stdout.on('data', (chunk: Buffer) => (output += chunk.toString()));
    await once(other, 'close');
  };
  await using _ = (
    await openNodeDatabase(directory, 'log', {
      lacksWrites: () => false,
      hasOwnDigest: () => true,
      isCorrupt: () => false,
      verify,
    })
  ).database;
  expect(output).toBe('LEVEL_LOCKED\n');
});

test('a link to a disk that is not mounted is named, and stays', async () => {
  fs.symlinkSync(join(directory, 'absent'), inLog());
  await expect(live()).rejects.toThrow(/symbolic link to .*absent, which does not exist/u);
  expect(fs.lstatSync(inLog()).isSymbolicLink()).toBe(true);
});
