/** Section 1: tests the properties of quorums and blocking sets, under both fault models. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import {
  blockingSetSize,
  highestValueOfBlockingSet,
  faultsTolerated,
  isBlockingSet,
  isQuorum,
  crashOnlyFaultModel,
  quorumSize,
  highestValueOfQuorum,
  type FaultModel,
} from '../../../src/consensus/model/quorum.ts';

const SIZES = Array.from({ length: limits.votersMax }, (_, i) => i + 1);
const MODELS: readonly (readonly [string, FaultModel])[] = [
  ['up to a third lies', faultsTolerated],
  ['nobody lies', crashOnlyFaultModel],
];

const setOf = (size: number): NodeId[] =>
  Array.from({ length: size }, (_, i) => `n${String(i).padStart(2, '0')}` as NodeId);
const valueIn = (values: readonly number[]) => (id: NodeId) => values[Number(id.slice(1))] ?? 0;

describe.each(MODELS)('%s', (_, faults) => {
  test('two quorums share an honest voter', () => {
    for (const n of SIZES) expect(2 * quorumSize(n, faults) - n).toBeGreaterThan(faults(n));
  });

  test('a smaller set would not be enough', () => {
    for (const n of SIZES)
      expect(2 * (quorumSize(n, faults) - 1) - n).toBeLessThanOrEqual(faults(n));
  });

  test('a blocking set has an honest voter', () => {
    for (const n of SIZES) expect(blockingSetSize(n, faults)).toBe(faults(n) + 1);
  });

  test('the fault model decides how many signers are enough', async () => {
    await fc.assert(
      fc.property(
        fc.constantFrom(...SIZES),
        fc.integer({ min: 0, max: limits.votersMax }),
        (n, count) => {
          const voters = setOf(n);
          const signers = new Set(setOf(count));
          const enough = (size: (voters: number, faults: FaultModel) => number): boolean =>
            Math.min(n, count) >= size(n, faults);
          expect(isQuorum(voters, signers, faults)).toBe(enough(quorumSize));
          expect(isBlockingSet(voters, signers, faults)).toBe(enough(blockingSetSize));
        },
      ),
    );
  });

  test('the values are the highest that a quorum, and a blocking set, has reached', async () => {
    await fc.assert(
      fc.property(fc.array(fc.nat(20), { minLength: 1, maxLength: limits.votersMax }), (values) => {
        const voters = setOf(values.length);
        const reaching = (value: number): ReadonlySet<NodeId> =>
          new Set(voters.filter((id) => valueIn(values)(id) >= value));
        const agreed = highestValueOfQuorum(voters, valueIn(values), faults);
        expect(isQuorum(voters, reaching(agreed), faults)).toBe(true);
        expect(isQuorum(voters, reaching(agreed + 1), faults)).toBe(false);
        const witnessed = highestValueOfBlockingSet(voters, valueIn(values), faults);
        expect(isBlockingSet(voters, reaching(witnessed), faults)).toBe(true);
        expect(isBlockingSet(voters, reaching(witnessed + 1), faults)).toBe(false);
      }),
    );
  });
});

test('if a third may lie, the honest voters alone are a quorum', () => {
  for (const n of SIZES) expect(n - faultsTolerated(n)).toBeGreaterThanOrEqual(quorumSize(n));
});

test('if no node lies, a quorum is a majority, and every voter is trusted', () => {
  const majorities = [1, 2, 2, 3, 3, 4, 4];
  expect([1, 2, 3, 4, 5, 6, 7].map((n) => quorumSize(n, crashOnlyFaultModel))).toEqual(majorities);
  for (const n of SIZES) expect(blockingSetSize(n, crashOnlyFaultModel)).toBe(1);
});

test("the default is Tangaroa's fault model", () => {
  for (const n of SIZES) {
    expect(quorumSize(n)).toBe(quorumSize(n, faultsTolerated));
    expect(blockingSetSize(n)).toBe(blockingSetSize(n, faultsTolerated));
  }
});
