import fc from 'fast-check';
import { expect, test } from 'vitest';
import { fromUtf8 } from '../../src/base/bytes.ts';
import {
  loadRecordKey,
  parseLoadRecordKey,
  LOAD_KEY_PREFIX,
  loadRecordValue,
} from '../../scripts/attack/load/write-log.ts';

const client = fc.stringMatching(/^[a-z0-9]{1,12}$/u);
const number = fc.integer({ min: 0, max: 999_999_999 });

test('a key encodes the client and the number of its record', () => {
  fc.assert(
    fc.property(client, number, (name, at) => {
      const key = loadRecordKey(name, at);
      expect(key.startsWith(LOAD_KEY_PREFIX)).toBe(true);
      expect(parseLoadRecordKey(key)).toEqual({ client: name, number: at });
    }),
  );
});

test.each(['lab/', 'lab/load1', 'lab/load1/12', 'lab/Load1/000000012', 'lab/a/000000012/x', 'x'])(
  '%s is not a key of the workload',
  (key) => {
    expect(parseLoadRecordKey(key)).toBeNull();
  },
);

test('all records differ, and have the same size', () => {
  fc.assert(
    fc.property(client, number, client, number, (a, m, b, n) => {
      const [one, other] = [fromUtf8(loadRecordValue(a, m)), fromUtf8(loadRecordValue(b, n))];
      expect(one === other).toBe(a === b && m === n);
      expect(one).toHaveLength(other!.length);
    }),
  );
});
