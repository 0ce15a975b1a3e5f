/** Clusters without random faults, so that a test controls every fault. */
import { Random } from '../../src/base/random.ts';
import type { TraitorPlan } from '../../scripts/adversary/random-plans.ts';
import type { ReconfigurationPlan } from '../../scripts/sim/simulator/changes/change-plan.ts';
import {
  reconfigurationPlanWith,
  withoutFaults,
} from '../../scripts/sim/simulator/faultless-plan.ts';
import type { SimNode } from '../../scripts/sim/simulator/node/node.ts';
import { NO_PLAN_OVERRIDES, type SimPlan } from '../../scripts/sim/simulator/plan.ts';
import { randomSimPlan } from '../../scripts/sim/simulator/random-plan.ts';
import type { SimSnapshotPlan } from '../../scripts/sim/simulator/snapshot-plan.ts';
import { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { VersionOperator } from '../../scripts/sim/simulator/versions/operator.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';

export {
  FREQUENT_SNAPSHOTS,
  reconfigurationPlanWith,
} from '../../scripts/sim/simulator/faultless-plan.ts';

/** Four nodes and one client. */
export function faultlessPlan(): SimPlan {
  const drawn = randomSimPlan(1, { ...NO_PLAN_OVERRIDES, nodes: 4, traitors: 0 });
  return withoutFaults(drawn);
}

/** Starts four nodes, and their clients. */
export async function faultlessCluster(
  changes: ReconfigurationPlan,
  clients = 1,
  snapshots: SimSnapshotPlan | null = null,
  traitors: readonly TraitorPlan[] = [],
): Promise<SimCluster> {
  const plan = { ...faultlessPlan(), clients, traitors, changes, snapshots };
  const world = new SimCluster(plan, new Random(1), NODE_RUNTIME);
  for (const node of world.nodes) node.start();
  world.clients.resume();
  await world.run(1_500);
  return world;
}

/** A11: the same with a custom state machine in several versions, and a program that uses it. */
export async function versionedCluster(
  more: Partial<SimPlan> = {},
): Promise<[SimCluster, VersionOperator]> {
  const versions = { rollsBack: false, lie: null };
  const plan = { ...faultlessPlan(), changes: reconfigurationPlanWith(), versions, ...more };
  const world = new SimCluster(plan, new Random(1), NODE_RUNTIME);
  const operator = new VersionOperator(world);
  for (const node of world.nodes) node.start();
  world.clients.resume();
  await world.run(1_500);
  return [world, operator];
}

export function leaderOf({ nodes }: SimCluster): SimNode {
  const leader = nodes.find(({ status }) => status.role === 'leader');
  if (leader === undefined) throw new Error('nobody leads');
  return leader;
}
