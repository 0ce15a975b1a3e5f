import fc from 'fast-check';
import { expect, test } from 'vitest';
import { DEFAULT_PARAMETERS, type Configuration } from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { faultsTolerated } from '../../src/consensus/model/quorum.ts';
import { QuorumTime } from '../../src/replica/quorum-time.ts';

const NOW = { monotonicMs: 5_000, wallMs: 1e12 };
const { clockDriftMs } = DEFAULT_PARAMETERS;

/** How far a node's time is moved. `peers` says how far each other clock is ahead; null if it was never heard. */
function correction(peers: readonly (number | null)[], voterCount = peers.length + 1): number {
  const voters = Array.from({ length: voterCount }, (_, at) => `n${at}` as NodeId);
  const time = new QuorumTime({
    voters,
    parameters: DEFAULT_PARAMETERS,
  } as unknown as Configuration);
  const offsets = peers.flatMap((aheadMs, at) =>
    aheadMs === null
      ? []
      : [[`n${at + 1}` as NodeId, NOW.wallMs + aheadMs - NOW.monotonicMs] as const],
  );
  time.update(new Map(offsets));
  return time.correct(NOW).wallMs - NOW.wallMs;
}

test.for<[readonly (number | null)[], number]>([
  [[60_000, 70_000, 9e9], 60_000],
  [[clockDriftMs + 1, 9e9, 9e9], clockDriftMs + 1],
  [[clockDriftMs, 9e9, 9e9], 0],
  [[9e9, 9e9, 0], 0],
  [[9e9, 9e9, null], 0],
  [[-60_000, -60_000, -60_000], 0],
  [[9e9], 0],
  [[], 0],
])('N2: beside clocks that are %j ms ahead, the time moves by %i ms', ([peers, expected]) => {
  expect(correction(peers)).toBe(expected);
});

test('N2: the clock of a node without a vote does not count', () => {
  expect(correction([9e9, 9e9, 0, 9e9], 4)).toBe(0);
});

test('N2: no f liars move the time beyond the honest clocks, or at all while these are within the drift', () => {
  const clocks = fc.array(fc.integer({ min: -3, max: 3 }), { minLength: 3, maxLength: 9 });
  fc.assert(
    fc.property(clocks, fc.constantFrom(3_000, 60_000), fc.nat(), (steps, stepMs, lieMs) => {
      const liars = faultsTolerated(steps.length + 1);
      const honest = steps.slice(liars).map((step) => step * stepMs);
      const movedMs = correction([...honest, ...Array.from({ length: liars }, () => lieMs)]);
      expect(movedMs).toBeLessThanOrEqual(stepMs === 3_000 ? 0 : Math.max(0, ...honest));
    }),
  );
});
