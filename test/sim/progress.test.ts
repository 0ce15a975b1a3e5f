/**
 * Progress seeds pass, and each of their checkers reports a real harm.
 *
 * @module-tag long
 */
import { beforeAll, describe, expect, test } from 'vitest';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import type { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { randomSimPlan } from '../../scripts/sim/simulator/random-plan.ts';
import { runSeed } from '../../scripts/sim/simulator/run.ts';
import type { TangaroaState } from '../../src/consensus/tangaroa/state.ts';

const FIXED = {
  ...NO_PLAN_OVERRIDES,
  mode: { name: 'progress' },
  nodes: 4,
  attacks: ['idle'],
  stormMs: 0,
  without: ['snapshots', 'programs', 'rogue-clients'],
} as const;

/** A seed in which the traitor leads first, and loses its term while a request waits. Only then do the timeouts grow (S3). */
async function findSeed() {
  for (let seed = 0; seed < 100; seed++) {
    const { traitors, progress } = randomSimPlan(seed, FIXED);
    if (traitors[0]?.node !== 0 || progress?.absent !== null || progress.slow !== null) continue;
    const { tallies } = await runSeed(seed, NODE_RUNTIME, FIXED);
    if (tallies['timeouts halved'] !== 0) return seed;
  }
  throw new Error('the timeouts fall in no seed');
}

let foundSeed: number;
beforeAll(async () => void (foundSeed = await findSeed()));

/** After every event, `harm` changes the state of each honest core. */
function run(harm: (s: TangaroaState) => unknown) {
  return runSeed(foundSeed, NODE_RUNTIME, FIXED, (world: SimCluster) => {
    world.watch = () => {
      for (const { core } of world.honestNodes)
        if (core?.protocol === 'tangaroa') harm(core.core.state);
    };
  });
}

test('S1, S3, G3: an idle traitor loses its term in both epochs, and the timeouts return', async () => {
  await expect(run(() => {})).resolves.toMatchObject({
    terms: 4,
    tallies: { 'timeouts halved': 3 },
  });
});

describe('a progress seed fails', () => {
  test.for<[string, (s: TangaroaState) => unknown, RegExp]>([
    [
      'one voter ignores heartbeats',
      (s) => s.self === 'n4' && (s.leader.freshAtMs = 0),
      /^honest terms: n4 gives up term 2 of the honest n2: silent/u,
    ],
    [
      'one voter finds a near leader slow',
      (s) =>
        s.self === 'n4' &&
        (s.timing.slowness = {
          leader: s.self,
          term: s.term,
          cause: 'ping',
          tookMs: 9,
          allowedMs: 1,
        }),
      /^honest terms: n4 gives up term 2 of the honest n2: stalled/u,
    ],
    [
      'voters never time out',
      (s) => ([s.enteredAtMs, s.timing.debtMs] = [s.now.monotonicMs, 0]),
      /^timely writes: .* more than 4000 ms/u,
    ],
    [
      'timeouts never fall',
      (s) => (s.stableSinceMs = s.now.monotonicMs),
      /^backoff: .* has kept a backoff of 1 /u,
    ],
    [
      'timeouts grow too fast',
      (s) => s.term > 1 && (s.backoff = 3),
      /^backoff: .* more than f\+1 times/u,
    ],
    [
      'nodes drop a change',
      (s) => Object.defineProperty(s, 'pendingChange', { get: () => null, set: () => {} }),
      /^timely changes: .* more than 2400 ms/u,
    ],
  ])('if %s', async ([, harm, broken]) => {
    await expect(run(harm)).rejects.toThrow(broken);
  });
});
