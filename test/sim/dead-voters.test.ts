/**
 * G9: tests which voters count as dead, based on the links of the hosts, and which standby replaces one.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import type { ConfigurationChanger } from '../../scripts/sim/simulator/changes/next-change.ts';
import { addNodeAsStandby } from '../../scripts/sim/simulator/changes/next-node-change.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { reconfigurationPlanWith, faultlessCluster, leaderOf } from './faultless-cluster.ts';

const DEAD_AFTER_MS = 1_000;

test('G9: without a standby, voters with working links do not count as dead', async () => {
  const world = await faultlessCluster(reconfigurationPlanWith());
  const callDead: ConfigurationChanger = () => ({ deadAfterMs: DEAD_AFTER_MS });
  world.clients.administrator?.conclude(callDead);
  await world.run(world.scheduler.nowMs + 5 * DEAD_AFTER_MS);
  expect(world.history.configuration.deadAfterMs).toBe(DEAD_AFTER_MS);
  expect(world.nodes.map(({ status }) => status.dead)).toEqual([[], [], [], []]);
});

test.for([
  { hung: ['n5'], voter: 'n6' },
  { hung: ['n6'], voter: 'n5' },
  { hung: ['n5', 'n6'], voter: expect.stringMatching(/n[56]/u) as string },
])(
  'G9: the most advanced standby gets the vote if the disks of $hung hang',
  async ({ hung, voter }) => {
    const standbys = ['n5', 'n6'] as NodeId[];
    const world = await faultlessCluster(reconfigurationPlanWith(...standbys));
    const run = (ms: number): Promise<void> => world.run(world.scheduler.nowMs + ms);
    for (const id of standbys) {
      world.clients.administrator?.conclude((present, deps) => ({
        ...addNodeAsStandby(id)(present, deps),
        deadAfterMs: DEAD_AFTER_MS,
      }));
      await run(1_500);
    }
    expect(world.history.configuration.standbys).toEqual(standbys);
    for (const id of hung) world.node(id as NodeId).syncMsMax = 1e9;
    await run(500);
    expect(leaderOf(world).id).not.toBe('n4');
    world.node('n4' as NodeId).crash(world.random);
    await run(3 * DEAD_AFTER_MS);
    expect(world.history.configuration.voters).toEqual(['n1', 'n2', 'n3', voter]);
  },
);
