import { expect, test } from 'vitest';
import { Random } from '../../src/base/random.ts';
import { crc32c } from '../../src/storage/leveldb/encoding.ts';
import { readJournal, readWrites, recordsOfWrite } from '../../src/storage/leveldb/journal.ts';
import {
  forceChecksum,
  FRAGMENT_TYPE,
  journalFragment,
  journalWrite,
} from '../support/awkward-values.ts';

const { full: FULL, first: FIRST, last: LAST } = FRAGMENT_TYPE;
const WRITE = journalWrite(new Random(1));

const fragment = (type: number): Buffer => journalFragment(type, Buffer.of(0x61));

/** A batch of one record. Its value has `length` zeros, and begins at byte 18. */
function batchOf(length: number): Buffer {
  const varint = [length | 128, (length >> 7) | 128, length >> 14];
  return Buffer.concat([
    Buffer.alloc(8),
    Buffer.of(1, 0, 0, 0, 1, 1, 0x61, ...varint),
    Buffer.alloc(length),
  ]);
}

test('an unreadable last write is torn, but it is damaged once the next write has begun', () => {
  const unreadable = fragment(FULL).fill(0, 7);
  expect(readJournal(unreadable)).toEqual({ writes: [], isTorn: true });
  expect(readJournal(Buffer.concat([unreadable, fragment(FIRST)]))).toMatchObject({
    writes: [{ isIntact: false }],
    isTorn: true,
  });
});

test('D6: a checksum that fits early does not end a torn write, in a journal or a manifest', () => {
  const checked = Buffer.concat([Buffer.of(FULL), batchOf(20_000)]);
  checked.set(WRITE, 100);
  forceChecksum(checked, crc32c(checked.subarray(0, 100)));
  const torn = journalFragment(FULL, checked.subarray(1)).subarray(0, -1);
  for (const read of [readJournal, readWrites])
    expect(read(torn)).toEqual({ writes: [], isTorn: true });
});

test('D6: a lost sector that shortens the length of a fragment does not lead into its value', () => {
  const batch = batchOf(20_150);
  batch.set(WRITE, batch.length & 0xff00);
  expect(readJournal(journalFragment(FULL, batch).fill(0, 0, 5)).writes).toEqual([]);
});

test('D6: nor does one that shortens the length of the value', () => {
  const checked = Buffer.concat([Buffer.of(FULL), batchOf(20_000)]);
  const end = 19 + (20_000 % 16_384);
  checked.set(WRITE, end);
  forceChecksum(checked, crc32c(checked.subarray(0, end).with(18, 0)));
  expect(
    readJournal(journalFragment(FULL, checked.subarray(1)).fill(0, 24, 24 + 512)).writes,
  ).toEqual([]);
});

test('D6: a flipped bit in the length of any fragment costs no record', () => {
  const batch = batchOf(40_000);
  const whole = Buffer.concat([
    journalFragment(FIRST, batch.subarray(0, 32_761)),
    journalFragment(LAST, batch.subarray(32_761)),
    WRITE,
  ]);
  for (const at of [4, 32_768 + 4])
    for (let bit = 0; bit < 16; bit++) {
      const file = Buffer.from(whole);
      file.writeUInt16LE(file.readUInt16LE(at) ^ (1 << bit), at);
      const { writes } = readJournal(file);
      expect(writes.map(({ isIntact }) => isIntact)).toEqual([false, true]);
      expect(writes[0]?.bytes.equals(batch)).toBe(true);
    }
});

test('D6: the rest of a write without its beginning has no records', () => {
  const { writes } = readJournal(Buffer.concat([journalFragment(LAST, batchOf(20_000)), WRITE]));
  expect(writes.map((write) => recordsOfWrite(write).length)).toEqual([0, 1]);
});

test.each([
  ['is damaged', FIRST, LAST, 40_000],
  ['is lost', FRAGMENT_TYPE.middle, LAST, 39_000],
  ['is followed by an unknown fragment', FIRST, 9, 39_000],
])('D6: a write whose beginning %s does not show where it ends', (_, before, type, written) => {
  const beginning = journalFragment(before, batchOf(written).subarray(0, 32_761));
  beginning.set(batchOf(39_000).subarray(0, 18), 7);
  // The value has a forged write where the beginning says that it ends, and the checksum fits there.
  const checked = Buffer.concat([Buffer.of(type), batchOf(40_000).subarray(32_761)]);
  const end = 1 + 39_018 - 32_761;
  checked.set(WRITE, end);
  forceChecksum(checked, crc32c(checked.subarray(0, end)));
  const torn = journalFragment(type, checked.subarray(1)).subarray(0, -1);
  expect(readJournal(Buffer.concat([beginning, torn]))).toEqual({ writes: [], isTorn: true });
});
