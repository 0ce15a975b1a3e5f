/** D6: tests the check of LevelDB's files with damage that no checksum shows. */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { checkDatabase } from '../../src/storage/leveldb/check.ts';
import { LevelDbDecoder } from '../../src/storage/leveldb/encoding.ts';
import { readJournal, recordsOfWrite } from '../../src/storage/leveldb/journal.ts';
import { FRAGMENT_TYPE, journalFragment } from '../support/awkward-values.ts';

let directory: string;

/** Two tables of different sizes, and a journal with three writes. */
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), 'tangaroa-check-'));
  for (const keys of [['a'], ['b', 'c'], ['d', 'e', 'f']]) {
    const database = new ClassicLevel(directory);
    for (const key of keys) await database.put(key, 'value');
    await database.close();
  }
});
afterEach(() => rmSync(directory, { recursive: true }));

function fileLike(part: string, at = 0): string {
  return join(directory, readdirSync(directory).filter((name) => name.includes(part))[at]!);
}

async function damage(hasJournals = true): Promise<string | null> {
  return (await checkDatabase(directory, { hasJournals })).damage;
}

function withWrite(content: Buffer): (file: Buffer) => Buffer {
  return (file) => Buffer.concat([file, journalFragment(FRAGMENT_TYPE.full, content)]);
}

function withoutSecondWrite(file: Buffer): Buffer {
  const [first, second] = readJournal(file).writes;
  return Buffer.concat([file.subarray(0, first!.end), file.subarray(second!.end)]);
}

test.each<[string, string, (file: Buffer) => Buffer]>([
  ['another intact table', '.ldb', () => readFileSync(fileLike('.ldb', 1))],
  ['a journal that lacks a whole write', '.log', withoutSecondWrite],
  [
    'a write with fewer records than it announces',
    '.log',
    withWrite(Buffer.alloc(12).fill(1, 8, 9)),
  ],
  ['an edit with an unknown tag', 'MANIFEST', withWrite(Buffer.of(8))],
  ['an edit that ends within a number', 'MANIFEST', withWrite(Buffer.of(2, 128))],
  ['a name that is no manifest', 'CURRENT', () => Buffer.from('LOG\n')],
])('D6: %s is damage', async (_, name, change) => {
  expect(await damage()).toBeNull();
  const file = fileLike(name);
  writeFileSync(file, change(readFileSync(file)));
  expect(await damage()).toBe(`${file} differs from the file that was written`);
});

test('D6: a lost journal is damage, unless journals are discarded anyway', async () => {
  rmSync(fileLike('.log'));
  expect(await damage()).toMatch(/\.log is missing/u);
  expect(await damage(false)).toBeNull();
});

test('a field must be complete, and a number not padded with zeros', () => {
  expect(() => new LevelDbDecoder(Buffer.of(2, 0)).string()).toThrow('truncated');
  expect(() => new LevelDbDecoder(Buffer.of(1)).uint(2)).toThrow('truncated');
  expect(() => new LevelDbDecoder(Buffer.of(129, 0)).varint()).toThrow('padded');
});

test('D6: a torn manifest whose journal is gone has lost an edit', async () => {
  const manifest = fileLike('MANIFEST');
  writeFileSync(manifest, withWrite(Buffer.of(2, 99))(readFileSync(manifest)).subarray(0, -1));
  expect(await damage(false)).toBeNull();
  rmSync(fileLike('.log'));
  expect(await damage(false)).toBe(`${manifest} differs from the file that was written`);
});

test('D6: a journal that the manifest has dropped is not read', async () => {
  writeFileSync(join(directory, '000001.log'), withoutSecondWrite(readFileSync(fileLike('.log'))));
  expect(await damage()).toBeNull();
});

test('D6: a gap in a journal that will be discarded is no damage', async () => {
  writeFileSync(fileLike('.log'), withoutSecondWrite(readFileSync(fileLike('.log'))));
  expect(await damage(false)).toBeNull();
});

/** The sequence number, and a count of one record. */
const BATCH_HEADER = Buffer.alloc(12).fill(1, 8, 9);

test.each([
  { record: 'a deletion', bytes: [0, 1, 0x61], writes: 2 },
  { record: 'of an unknown type', bytes: [2, 1, 0x61], writes: 0 },
  { record: 'zeros', bytes: [0, 0], writes: 0 },
])(
  'D6: after a damaged length, $writes writes are found if the record is $record',
  ({ bytes, writes }) => {
    const write = withWrite(Buffer.concat([BATCH_HEADER, Buffer.from(bytes)]));
    const file = write(write(Buffer.alloc(0)));
    file.writeUInt16LE(1_000, 4);
    expect(readJournal(file).writes).toHaveLength(writes);
  },
);

test('D6: what follows zeros in a damaged write is not taken as records', () => {
  const bytes = Buffer.concat([BATCH_HEADER, Buffer.of(0, 1, 0x61, 0, 0, 0, 1, 0x62)]);
  expect(recordsOfWrite({ bytes, isIntact: false }).map(({ key }) => String(key))).toEqual(['a']);
});
