import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { concatBytes, utf8 } from '../../src/base/bytes.ts';
import {
  SEAL_PADDING_BYTES,
  formatSealed,
  isSealed,
  SEAL_NONCE_BYTES,
  parseSealed,
} from '../../src/base/sealed-value.ts';

const TAG_BYTES = 16;
const bytes = (length: number) => fc.uint8Array({ minLength: length, maxLength: length });
const parts = fc.integer({ min: 1, max: 4 }).chain((blocks) =>
  fc.record({
    keyId: fc.integer({ min: 0, max: 0xffff_ffff }).map((id) => id.toString(16).padStart(8, '0')),
    nonce: bytes(SEAL_NONCE_BYTES),
    box: bytes(blocks * SEAL_PADDING_BYTES + TAG_BYTES),
  }),
);

test('a sealed value has a recognizable format, whatever it contains', async () => {
  await fc.assert(
    fc.property(parts, (sealed) => {
      const value = formatSealed(sealed);
      expect(isSealed(value)).toBe(true);
      expect(parseSealed(value)).toEqual(sealed);
    }),
  );
});

test('a value with another length or header is not sealed', async () => {
  await fc.assert(
    fc.property(parts, fc.integer({ min: 1, max: SEAL_PADDING_BYTES - 1 }), (sealed, more) => {
      const value = formatSealed(sealed);
      for (const other of [concatBytes(value, new Uint8Array(more)), value.subarray(0, -more)]) {
        expect(isSealed(other)).toBe(false);
        expect(parseSealed(other)).toBeNull();
      }
    }),
  );
  const value = formatSealed({
    keyId: '0123abcd',
    nonce: new Uint8Array(SEAL_NONCE_BYTES),
    box: new Uint8Array(SEAL_PADDING_BYTES + TAG_BYTES),
  });
  expect(isSealed(value)).toBe(true);
  for (const head of [
    'sealed2:0123abcd:',
    'sealed1:0123ABCD:',
    'sealed1:0123abcd ',
    'sealed1:0123abc\n:',
  ]) {
    const other = Uint8Array.from(value);
    other.set(utf8(head));
    expect(isSealed(other), head).toBe(false);
  }
  // These lengths hold the header without a ciphertext. Even an empty value is longer once it is sealed.
  for (const length of [0, 17, 17 + SEAL_NONCE_BYTES + TAG_BYTES])
    expect(isSealed(value.subarray(0, length))).toBe(false);
});
