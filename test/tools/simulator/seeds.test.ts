/** A few whole seeds with all checkers. `npm run check` runs many. */
import { expect, test } from 'vitest';
import { NODE_RUNTIME } from '../../../scripts/sim/node-runtime.ts';
import { NO_PLAN_OVERRIDES, type SimPlanOverrides } from '../../../src/tools/simulator/plan.ts';
import { runSeed } from '../../../src/tools/simulator/run.ts';

test.each<[number, Partial<SimPlanOverrides>]>([
  [2, {}],
  [3, {}],
  [9, { calm: true }],
  [1, { protocol: 'raft' }],
])('seed %i with %j breaks no guarantee', async (seed, fixed) => {
  await expect(
    runSeed(seed, NODE_RUNTIME, { ...NO_PLAN_OVERRIDES, ...fixed }),
  ).resolves.toBeDefined();
});
