/** G9: tests which voters count as dead, based on the links of the hosts. */
import { expect, test } from 'vitest';
import type { ConfigurationChanger } from '../../scripts/sim/simulator/changes/next-change.ts';
import { reconfigurationPlanWith, faultlessCluster } from './faultless-cluster.ts';

const DEAD_AFTER_MS = 1_000;

test('G9: without a standby, voters with working links do not count as dead', async () => {
  const world = await faultlessCluster(reconfigurationPlanWith());
  const callDead: ConfigurationChanger = () => ({ deadAfterMs: DEAD_AFTER_MS });
  world.clients.administrator?.conclude(callDead);
  await world.run(world.scheduler.nowMs + 5 * DEAD_AFTER_MS);
  expect(world.history.configuration.deadAfterMs).toBe(DEAD_AFTER_MS);
  expect(world.nodes.map(({ status }) => status.dead)).toEqual([[], [], [], []]);
});
