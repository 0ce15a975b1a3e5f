import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { END_OF_KEYS, RangeIndex } from '../../../src/etcd/api/watch/range-index.ts';

const key = fc.string({ unit: fc.constantFrom('\0', 'a', 'b', '\u00ff'), maxLength: 2 });
const range = fc.record({ start: key, end: fc.oneof(key, fc.constant(END_OF_KEYS)) });

test('W22: after any additions and deletions, the index finds exactly the ranges that contain a key', async () => {
  const steps = fc.array(fc.tuple(range, key), { maxLength: 200, size: 'max' });
  await fc.assert(
    fc.property(steps, fc.iterator(fc.nat(), { minLength: Infinity }), (changes, priorities) => {
      const index = new RangeIndex<string>(() => priorities.next().value as number);
      const model = new Map<string, (typeof changes)[number][0]>();
      for (const [changed, asked] of changes) {
        const name = JSON.stringify(changed);
        expect(index.get(changed)).toBe(model.has(name) ? name : undefined);
        if (model.delete(name)) index.delete(changed);
        else {
          model.set(name, changed);
          index.add(changed, name);
        }
        const expected = [...model].filter(([, { start, end }]) => start <= asked && asked < end);
        expect(index.containing(asked).toSorted()).toEqual(expected.map(([id]) => id).toSorted());
      }
    }),
    { numRuns: 40 },
  );
});
