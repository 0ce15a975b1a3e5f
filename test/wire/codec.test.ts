import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { peerMessages } from '../../scripts/lib/fixtures/arbitrary-messages.ts';
import { codecs, mutatedBytes } from './codecs.ts';

const RUNS = 30;
const additionalBytes = fc.uint8Array({ minLength: 1, maxLength: 9 });

describe.each(codecs)('one canonical form: $name', ({ sample, decode }) => {
  test('an encoded value decodes to the same value, which has the same bytes; fewer or more bytes are refused', () => {
    fc.assert(
      fc.property(sample, fc.nat(), additionalBytes, ({ value, bytes }, cut, more) => {
        expect(decode(bytes)).toEqual({ ok: true, value: { value, bytes } });
        expect(decode(bytes.subarray(0, cut % bytes.length)).ok).toBe(false);
        expect(decode(Uint8Array.of(...bytes, ...more)).ok).toBe(false);
      }),
      { numRuns: RUNS },
    );
  });

  test('changed bytes are refused with a reason, or are the canonical form of another value', () => {
    fc.assert(
      fc.property(mutatedBytes(sample), (bytes) => {
        const decoded = decode(bytes);
        if (decoded.ok) expect(decoded.value.bytes).toEqual(bytes);
        else expect(decoded.reason).toMatch(/^\S.{4,300}$/su);
      }),
      { numRuns: RUNS },
    );
  });
});

test('the codecs cover every kind of message between peers', () => {
  const names = codecs.map(({ name }) => name);
  expect(names).toEqual(expect.arrayContaining(Object.keys(peerMessages)));
});
