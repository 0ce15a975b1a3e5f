/**
 * D6: tests a cluster in which all nodes lose power, and return with damaged logs. Entries that one log has lost are in
 * the others.
 */
import { expect, test } from 'vitest';
import { addRandomClient } from '../../scripts/sim/simulator/changes/next-change.ts';
import { assertLiveness, hasClusterConverged } from '../../scripts/sim/simulator/liveness.ts';
import type { SimNode } from '../../scripts/sim/simulator/node/node.ts';
import type { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { positionOfKey } from '../../src/storage/log-records.ts';
import {
  reconfigurationPlanWith,
  faultlessCluster,
  FREQUENT_SNAPSHOTS,
} from './faultless-cluster.ts';

const BOUND_MS = 60_000;

/** Starts the nodes with their damaged disks, and expects that the cluster makes progress. */
async function goOn(world: SimCluster): Promise<void> {
  const { nodes, scheduler, checkers, clients } = world;
  scheduler.after(100, () => nodes.forEach((node) => node.start()));
  clients.administrator?.conclude(addRandomClient);
  await world.run(scheduler.nowMs + 2_000);
  clients.pause();
  await world.run(scheduler.nowMs + BOUND_MS, () => hasClusterConverged(world));
  assertLiveness(world, BOUND_MS);
  checkers.finished();
}

test(
  'nodes whose logs lack different entries serve these to each other, and continue',
  { tags: 'long' },
  async () => {
    const world = await faultlessCluster(reconfigurationPlanWith());
    const { nodes, random, checkers } = world;
    const { highest } = checkers.agreement;
    expect(highest).toBeGreaterThan(nodes.length + 1);
    for (const node of nodes) node.crash(random);
    nodes.forEach((node, i) => node.damageLog(random, highest - i - 1));
    await goOn(world);
    expect(checkers.tallies['logs repaired']).toBe(nodes.length);
  },
);

/** The first index of the node's log. */
async function beginningOf({ directory }: SimNode): Promise<number> {
  const positions = (await directory.log.image()).map(([key]) => positionOfKey(key)?.index ?? NaN);
  return Math.min(...positions.filter((index) => index > 1));
}

test(
  'nodes also continue if two lack an entry that both others have deleted (K4)',
  { tags: 'long' },
  async () => {
    const world = await faultlessCluster(reconfigurationPlanWith(), 2, FREQUENT_SNAPSHOTS);
    const { nodes, random, scheduler, checkers } = world;
    const [one, two, three, four] = nodes as [SimNode, SimNode, SimNode, SimNode];
    // These nodes delete old entries last.
    for (const slow of [one, two]) slow.syncMsMax = 100;
    let lost = 0;
    while (lost === 0) {
      expect(scheduler.nowMs).toBeLessThan(BOUND_MS);
      await world.run(scheduler.nextMs as number);
      const late = Math.max(await beginningOf(one), await beginningOf(two));
      if (late < Math.min(await beginningOf(three), await beginningOf(four))) lost = late;
    }
    const { highest } = checkers.agreement;
    for (const node of nodes) node.crash(random);
    for (const node of [one, two]) node.damageLog(random, lost);
    three.damageLog(random, highest - 1);
    four.damageLog(random, highest - 2);
    await goOn(world);
  },
);
