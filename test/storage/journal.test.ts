import { expect, test } from 'vitest';
import { readJournal } from '../../src/storage/leveldb/journal.ts';
import { maskedCrc32c } from '../../src/storage/leveldb/encoding.ts';

const [FULL, FIRST] = [1, 2];

/** A fragment with one byte of content. */
function fragment(type: number): Buffer {
  const bytes = Buffer.of(0, 0, 0, 0, 1, 0, type, 0x61);
  bytes.writeUInt32LE(maskedCrc32c(bytes.subarray(6)));
  return bytes;
}

test('an unreadable last write is torn, but it is damaged once the next write has begun', () => {
  const unreadable = fragment(FULL).fill(0, 7);
  expect(readJournal(unreadable)).toEqual({ writes: [], isTorn: true });
  expect(readJournal(Buffer.concat([unreadable, fragment(FIRST)]))).toMatchObject({
    writes: [{ isIntact: false }],
    isTorn: true,
  });
});
