import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { SharedBudget } from '../../src/base/shared-budget.ts';

const [KEYS, BYTES_MAX] = [4, 100];
const STEP = fc.record({
  key: fc.nat(KEYS - 1),
  bytes: fc.integer({ min: 1, max: 60 }),
  isKept: fc.boolean(),
});

interface Item {
  readonly key: number;
  readonly bytes: number;
}

test('L2: a budget keeps its bound, evicts only from the fullest key, and always grants an equal share', async () => {
  const property = fc.property(fc.array(STEP, { minLength: 30 }), (steps) => {
    const held = new Set<Item>();
    const usage = (key?: number): number =>
      [...held].reduce((sum, item) => sum + ((key ?? item.key) === item.key ? item.bytes : 0), 0);
    let wanted = 0;
    const budget = new SharedBudget<number, Item>(BYTES_MAX, (item) => {
      expect([...held].every(({ key }) => usage(key) <= usage(item.key))).toBe(true);
      expect(usage(item.key)).toBeGreaterThan(wanted);
      held.delete(item);
    });
    for (const item of steps) {
      wanted = usage(item.key) + item.bytes;
      const mustFit = wanted <= BYTES_MAX / KEYS || usage() + item.bytes <= BYTES_MAX;
      if (budget.add(item.key, item, item.bytes)) held.add(item);
      expect(held.has(item) || !mustFit).toBe(true);
      expect(usage()).toBeLessThanOrEqual(BYTES_MAX);
      if (item.isKept) continue;
      budget.delete(item.key, item);
      held.delete(item);
    }
  });
  await fc.assert(property, { numRuns: 40 });
});

test('L2: a charge is never refused, and the fullest key loses its oldest item', () => {
  const evicted: string[] = [];
  const budget = new SharedBudget<string, string>(4, (item) => evicted.push(item));
  for (const item of ['a1', 'b1', 'b2', 'b2', 'b3']) budget.charge(item.charAt(0), item, 1);
  expect(evicted).toEqual(['b1']);
  budget.deleteAll('b');
  for (const item of ['c1', 'd1', 'e1', 'f1']) budget.charge(item.charAt(0), item, 1);
  expect(evicted).toEqual(['b1', 'a1']);
});
