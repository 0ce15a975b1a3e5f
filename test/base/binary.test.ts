/** Tests numbers at the limits of their layouts, and the shared buffer for bytes that are only read once. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { decode, ByteReader, DecodeError } from '../../src/base/binary.ts';
import { WRITER_BUFFER_BYTES_MAX, ByteWriter } from '../../src/base/writer.ts';

/** A reader in the middle of a larger buffer, which is the usual case. */
function within(bytes: Uint8Array): ByteReader {
  const larger = new Uint8Array(bytes.length + 7).fill(0xee);
  larger.set(bytes, 3);
  return new ByteReader(larger.subarray(3, 3 + bytes.length));
}

describe('numbers', () => {
  /** Generates the boundary values of a number up to `max`, and any other such number. */
  const upTo = (max: number): fc.Arbitrary<number> =>
    fc.oneof(
      fc.constantFrom(0, 0x7f, 0x80, (max - 1) / 2, (max + 1) / 2, max),
      fc.integer({ min: 0, max }),
    );

  test('have the layout of DataView, and are read back', async () => {
    const numbers = fc.tuple(
      upTo(0xffff),
      upTo(0xffff_ffff),
      fc.oneof(upTo(0xffff_ffff), upTo(2 ** 53 - 1)),
    );
    await fc.assert(
      fc.property(
        numbers,
        fc.bigInt({ min: -(2n ** 63n), max: 2n ** 63n - 1n }),
        ([a, b, c], d) => {
          const bytes = new ByteWriter(0).u16(a).u32(b).u53(c).i64(d).finish();
          const view = new DataView(new ArrayBuffer(22));
          view.setUint16(0, a);
          view.setUint32(2, b);
          view.setBigUint64(6, BigInt(c));
          view.setBigInt64(14, d);
          expect(bytes).toEqual(new Uint8Array(view.buffer));
          const reader = within(bytes);
          expect([reader.u16(), reader.u32(), reader.u53(), reader.i64()]).toEqual([a, b, c, d]);
        },
      ),
      { numRuns: 500 },
    );
  });

  test.each([2n ** 53n, 2n ** 63n, 2n ** 64n - 1n])('%i is above 53 bits', (value) => {
    const bytes = new ByteWriter(8).u64(value).finish();
    expect(within(bytes).u64()).toBe(value);
    expect(decode(bytes, (reader) => reader.u53())).toMatchObject({ ok: false });
  });

  test.each([
    ['u8', 256],
    ['u16', 65_536],
    ['u32', 2 ** 32],
    ['u53', 2 ** 53],
    ['u53', -1],
    ['u32', 0.5],
  ] as const)('%s refuses %d', (kind, value) => {
    expect(() => new ByteWriter()[kind](value)).toThrow(/out of range/u);
  });
});

describe('ByteWriter.withShared', () => {
  const lengthOf = (size: number): number =>
    ByteWriter.withShared(
      (writer) => writer.raw(new Uint8Array(size).fill(7)),
      (bytes) => (bytes.every((byte) => byte === 7) ? bytes.length : -1),
    );

  test('holds data larger than its buffer, and small data after it', () => {
    expect(lengthOf(2 * WRITER_BUFFER_BYTES_MAX)).toBe(2 * WRITER_BUFFER_BYTES_MAX);
    expect(lengthOf(10)).toBe(10);
  });

  test('does not keep a buffer that grew beyond its limit', () => {
    let kept: ArrayBufferLike | null = null;
    const look = (bytes: Uint8Array): void => void (kept = bytes.buffer);
    ByteWriter.withShared(
      (writer) => writer.raw(new Uint8Array(2 * WRITER_BUFFER_BYTES_MAX)),
      look,
    );
    const large = kept;
    ByteWriter.withShared((writer) => writer.u8(1), look);
    expect(kept).not.toBe(large);
    ByteWriter.withShared((writer) => writer.u8(2), look);
    const small = kept as ArrayBufferLike | null;
    expect(small?.byteLength).toBeLessThanOrEqual(WRITER_BUFFER_BYTES_MAX);
  });

  test('can be used again after a failure', () => {
    expect(() =>
      ByteWriter.withShared(
        (writer) => writer.u8(256),
        (bytes) => bytes.length,
      ),
    ).toThrow();
    expect(lengthOf(3)).toBe(3);
  });
});

test('a DecodeError takes no stack trace, and other errors still do', () => {
  expect(new DecodeError('truncated').stack).toMatch(/^\w+: truncated$/u);
  expect(new Error('bug').stack).toContain('binary.test.ts');
});
