/** Clusters without random faults, so that a test controls every fault. */
import { Random } from '../../src/base/random.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import type { TraitorPlan } from '../../scripts/adversary/random-plans.ts';
import type { ReconfigurationPlan } from '../../scripts/sim/simulator/changes/change-plan.ts';
import { NO_NETWORK_FAULTS } from '../../scripts/sim/simulator/network.ts';
import type { SimNode } from '../../scripts/sim/simulator/node/node.ts';
import { NO_PLAN_OVERRIDES, type SimPlan } from '../../scripts/sim/simulator/plan.ts';
import { randomSimPlan } from '../../scripts/sim/simulator/random-plan.ts';
import type { SimSnapshotPlan } from '../../scripts/sim/simulator/snapshot-plan.ts';
import { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';

/** Longer than any of these runs. */
const NEVER_MS = 1_000_000_000;

/** A plan with an administrator that makes only the changes of the test. */
export function reconfigurationPlanWith(...newcomers: readonly string[]): ReconfigurationPlan {
  return {
    pauseMsMax: NEVER_MS,
    newcomers: newcomers as readonly NodeId[],
    losesDisks: false,
    traitors: [],
    attacks: [],
    replacesConvicted: false,
  };
}

/** Nodes make a snapshot every few entries, and no disk loses anything. */
export const FREQUENT_SNAPSHOTS: SimSnapshotPlan = {
  sizes: { spacingBytesMin: 512, spacingOfState: 0, partBytesMin: 64, partBytesMax: 128 },
  losesStates: false,
  damagesLogs: false,
  makesBackups: false,
  hasEnding: false,
  attacks: [],
  liesAlone: false,
};

/** Four nodes and one client. */
export function faultlessPlan(): SimPlan {
  const drawn = randomSimPlan(1, { ...NO_PLAN_OVERRIDES, nodes: 4, traitors: 0 });
  const quick = {
    syncMsMax: 1,
    skewMs: 0,
    driftPpm: 0,
    network: NO_NETWORK_FAULTS,
    thinkMsMax: 200,
  };
  const none = { programs: 0, faultyClients: 0, etcd: null };
  return { ...drawn, ...quick, ...none, clients: 1, changes: null, snapshots: null };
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

export function leaderOf({ nodes }: SimCluster): SimNode {
  const leader = nodes.find(({ status }) => status.role === 'leader');
  if (leader === undefined) throw new Error('nobody leads');
  return leader;
}
