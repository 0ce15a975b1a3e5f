import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { peerMessages } from '../../scripts/lib/fixtures/arbitrary-messages.ts';
import { codecs, mutatedBytes } from './codecs.ts';

const RUNS = 30;
const additionalBytes = fc.uint8Array({ minLength: 1, maxLength: 9 });

/**
 * K3, A9: Checkpoints, or the mark of a metered batch, may follow a list of requests. So one such payload can begin with
 * another. The entry's header has the digest of the whole payload.
 */
const HAS_OPTIONAL_END = 'payload of kind batch';

describe.each(codecs)('one canonical form: $name', ({ name, sample, decode }) => {
  test('an encoded value decodes to the same value, which has the same bytes; fewer or more bytes are refused', async () => {
    await fc.assert(
      fc.property(sample, fc.nat(), additionalBytes, ({ value, bytes }, cut, more) => {
        expect(decode(bytes)).toEqual({ ok: true, value: { value, bytes } });
        for (const other of [
          bytes.slice(0, cut % bytes.length),
          Uint8Array.of(...bytes, ...more),
        ]) {
          const decoded = decode(other);
          if (decoded.ok && name === HAS_OPTIONAL_END) expect(decoded.value.bytes).toEqual(other);
          else expect(decoded.ok).toBe(false);
        }
      }),
      { numRuns: RUNS },
    );
  });

  test('changed bytes are refused with a reason, or are the canonical form of another value', async () => {
    await fc.assert(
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
