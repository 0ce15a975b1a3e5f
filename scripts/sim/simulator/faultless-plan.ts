/** Plans without random faults, for runs that control every fault. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { ReconfigurationPlan } from './changes/change-plan.ts';
import { NO_NETWORK_FAULTS } from './network.ts';
import type { SimPlan } from './plan.ts';
import type { SimSnapshotPlan } from './snapshot-plan.ts';

/** Longer than any of these runs. */
const NEVER_MS = 1_000_000_000;

/** A plan with an administrator that makes only the changes that it is given. */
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

/** Leaves one client, and good disks, clocks and links. */
export function withoutFaults(drawn: SimPlan): SimPlan {
  const quick = {
    syncMsMax: 1,
    skewMs: 0,
    driftPpm: 0,
    network: NO_NETWORK_FAULTS,
    thinkMsMax: 200,
  };
  const none = { programs: 0, faultyClients: 0, etcd: null, feeds: undefined };
  return { ...drawn, ...quick, ...none, clients: 1, changes: null, snapshots: null };
}
