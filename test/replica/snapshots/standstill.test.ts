/** K2: tests the wait for a snapshot at a standstill. `left-behind.test.ts` has the cases with several nodes. */
import { expect, test } from 'vitest';
import { Standstill } from '../../../src/replica/snapshots/standstill.ts';

test('K2: if the last entry cannot be read, the node tries again, less and less often', async () => {
  const failedAt: number[] = [];
  let step = 0;
  const standstill = new Standstill({
    applied: () => 0,
    isNeeded: () => true,
    atRest: () => Promise.reject(new Error('no disk')),
    cut: () => expect.unreachable(),
    onFailure: () => void failedAt.push(step),
  });
  while (++step <= 60) {
    standstill.step();
    await new Promise((resolve) => setImmediate(resolve));
  }
  expect(failedAt).toEqual([8, 24, 56]);
});
