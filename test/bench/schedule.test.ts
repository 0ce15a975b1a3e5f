/** @module-tag long */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { countOperationsDue, operationDueMs } from '../../bench/load/open.ts';

test('the first operation is due at once, then one every 1/rate seconds', () => {
  expect(countOperationsDue(1_000, -0.1)).toBe(0);
  expect(countOperationsDue(1_000, 0)).toBe(1);
  expect(countOperationsDue(1_000, 0.999)).toBe(1);
  expect(countOperationsDue(1_000, 1)).toBe(2);
  expect(countOperationsDue(3, 1_000)).toBe(4);
  expect(operationDueMs(500, 3)).toBe(6);
});

test('countOperationsDue counts exactly the operations that were due by then', async () => {
  await fc.assert(
    fc.property(
      fc.integer({ min: 1, max: 1_000_000 }),
      fc.double({ min: 0, max: 100_000, noNaN: true }),
      (rate, elapsedMs) => {
        const due = countOperationsDue(rate, elapsedMs);
        expect(operationDueMs(rate, due - 1)).toBeLessThanOrEqual(elapsedMs);
        expect(operationDueMs(rate, due)).toBeGreaterThan(elapsedMs);
      },
    ),
  );
});
