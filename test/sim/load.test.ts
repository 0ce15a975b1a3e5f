/**
 * K1, K3, B1: logs stay within their bound, and the checker notices if one does not.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { randomSimPlan } from '../../scripts/sim/simulator/random-plan.ts';
import { runSeed } from '../../scripts/sim/simulator/run.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';

const LOAD = { ...NO_PLAN_OVERRIDES, mode: { name: 'load' } } as const;

test.for([
  { seed: 1, cause: 'slow snapshots', plan: { load: { partMsMax: 900 }, traitors: [] } },
  { seed: 15, cause: 'frequent backups', plan: { snapshots: { makesBackups: true } } },
  {
    seed: 11,
    cause: 'a leader that orders old checkpoint entries, and pretends to download',
    plan: { traitors: [{ attacks: [{ name: 'old-checkpoint-entries' }, { name: 'part-flood' }] }] },
  },
])('K1: the log stays bounded despite $cause', async ({ seed, plan }) => {
  expect(randomSimPlan(seed, LOAD)).toMatchObject(plan);
  const { tallies } = await runSeed(seed, NODE_RUNTIME, LOAD);
  expect(tallies['logs cut']).toBeGreaterThan(0);
});

test('negative control: a load seed fails if one node never finishes a snapshot', async () => {
  const running = runSeed(7, NODE_RUNTIME, LOAD, ({ scheduler, nodes }) =>
    scheduler.after(1, () => (nodes[3]!.directory.parts.writeMs = () => 3_600_000)),
  );
  await expect(running).rejects.toMatchObject({ checker: 'log size' });
});
