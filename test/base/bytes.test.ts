import { expect, test } from 'vitest';
import { toBinaryString } from '../../src/base/bytes.ts';

test.each([0, 1, 256, 4_096, 4_097, 1_000_001])('%i bytes become as many characters', (length) => {
  const bytes = Uint8Array.from({ length: length + 1 }, (_, at) => at * 7).subarray(1);
  expect(toBinaryString(bytes)).toBe(Buffer.from(bytes).toString('latin1'));
});
