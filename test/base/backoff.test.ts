import { expect, test } from 'vitest';
import { backoffMs } from '../../src/base/backoff.ts';

test('a backoff doubles up to its maximum, and stays there after any number of failures', () => {
  const delays = [0, 1, 2, 3, 4, 5_000].map((n) => backoffMs({ minMs: 100, maxMs: 1_000 }, n));
  expect(delays).toEqual([100, 200, 400, 800, 1_000, 1_000]);
});
