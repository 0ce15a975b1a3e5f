/** A few whole seeds with all checkers. `npm run check` runs many. */
import { expect, test } from 'vitest';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { runSeed } from '../../scripts/sim/simulator/run.ts';

const SOME: unknown = expect.anything();

test.each([
  ['a traitor and the etcd service', 1, {}, { traitors: [SOME], etcd: SOME }, 'etcd answers'],
  ['membership changes and snapshots', 3, {}, { changes: SOME, snapshots: SOME }, 'logs cut'],
  ['a calm cluster', 9, { mode: { name: 'calm' } }, { traitors: [] }, 'answered'],
  ['plain Raft', 1, { protocol: 'raft' }, { protocol: 'raft' }, 'answered'],
] as const)('a seed with %s breaks no guarantee', async (_, seed, fixed, plan, event) => {
  const result = await runSeed(seed, NODE_RUNTIME, { ...NO_PLAN_OVERRIDES, ...fixed });
  expect(result).toMatchObject({ plan });
  expect(event === 'answered' ? result.answered : result.tallies[event]).toBeGreaterThan(0);
});
