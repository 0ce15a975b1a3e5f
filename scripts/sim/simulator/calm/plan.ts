/** The plan of a calm seed: all nodes are honest, and network, disks and clocks are good. */
import { limits } from '../../../../src/base/limits.ts';
import type { Random } from '../../../../src/base/random.ts';
import { NO_NETWORK_FAULTS } from '../network.ts';
import type { SimPlan } from '../plan.ts';
import { randomParameters, randomSize } from './parameters.ts';
import type { SnapshotSizeSettings } from '../../../../src/replica/snapshots/ports.ts';

/** The administrator of a calm seed changes nothing on its own, because `runCalmCluster` decides when it acts. */
const NEVER_MS = 2 ** 32;

/** Larger than in other seeds, because faulty clients write much more. */
const SNAPSHOT_SIZES: SnapshotSizeSettings = {
  spacingBytesMin: 8_192,
  spacingOfState: 1,
  partBytesMin: 65_536,
  partBytesMax: 131_072,
};

/** Turns a plan with changes and without traitors into a calm one. */
export function toCalmPlan(plan: SimPlan, random: Random): SimPlan {
  const parameters = randomParameters(random, plan.nodes);
  return {
    ...plan,
    calm: { parameters, valueBytesMax: randomSize(random, limits.valueBytesMax) },
    thinkMsMax: Math.min(1_500, 10 * parameters.heartbeatIntervalMs),
    clients: 1,
    programs: Math.min(1, plan.programs),
    network: NO_NETWORK_FAULTS,
    skewMs: 0,
    driftPpm: 0,
    faultyClients: 1,
    changes: plan.changes && { ...plan.changes, pauseMsMax: NEVER_MS, losesDisks: false },
    snapshots: plan.snapshots && { ...plan.snapshots, sizes: SNAPSHOT_SIZES },
    etcd: null,
  };
}
