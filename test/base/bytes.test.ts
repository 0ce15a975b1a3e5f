import { expect, test } from 'vitest';
import { fromUtf8, toBinaryString, toHex } from '../../src/base/bytes.ts';
import { heapBytes } from '../../scripts/fuzz/oracles.ts';

test.each([0, 1, 256, 4_096, 4_097, 1_000_001])('%i bytes become as many characters', (length) => {
  const bytes = Uint8Array.from({ length: length + 1 }, (_, at) => at * 7).subarray(1);
  expect(toBinaryString(bytes)).toBe(Buffer.from(bytes).toString('latin1'));
});

test.each([0, 1, 12, 13, 32, 2_048, 2_049, 100_001])(
  '%i bytes become hexadecimal and text',
  (length) => {
    const bytes = Uint8Array.from({ length }, (_, at) => at * 7);
    expect(toHex(bytes)).toBe(Buffer.from(bytes).toString('hex'));
    const ascii = bytes.map((byte) => byte & 0x7f);
    expect(fromUtf8(ascii)).toBe(Buffer.from(ascii).toString());
  },
);

test.each([fromUtf8, toHex, toBinaryString])('the text of %o takes about its length', (toText) => {
  const bytes = new Uint8Array(10_000).fill(0x61);
  const before = heapBytes();
  const kept = Array.from({ length: 100 }, () => toText(bytes));
  expect((heapBytes() - before) / kept.length).toBeLessThan(8 * bytes.length);
});
