import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { MinHeap } from '../../src/base/min-heap.ts';

test('a heap yields the same items as a sorted array', async () => {
  await fc.assert(
    fc.property(fc.array(fc.option(fc.nat(20), { freq: 3 }), { size: 'medium' }), (steps) => {
      const heap = new MinHeap<number>((a, b) => a - b);
      const array: number[] = [];
      for (const step of [...steps, ...steps.map(() => null)]) {
        if (step === null) heap.removeFirst();
        else heap.add(step);
        if (step === null) array.shift();
        else array.push(step);
        expect(heap.first).toBe(array.sort((a, b) => a - b)[0]);
      }
    }),
  );
});
