/** The plan of a censorship seed: the first leader is a traitor, and all clients but one are its accomplices. */
import { limits } from '../../../../src/base/limits.ts';
import type { Random } from '../../../../src/base/random.ts';
import { logUniform } from '../calm/parameters.ts';
import { NO_NETWORK_FAULTS } from '../network.ts';
import type { SimPlan } from '../plan.ts';

/** Turns a plan without traitors into that of a censorship seed. */
export function toCensorshipPlan(plan: SimPlan, random: Random): SimPlan {
  return {
    ...plan,
    censorship: {
      distanceMs: random.between(10, 40),
      valueBytes: logUniform(random, 1, limits.valueBytesMax),
      smallVoidRequests: logUniform(random, 1, limits.pendingPerClientMax),
      displacesSessions: random.chance(2, 3),
      fillsShares: random.chance(1, 4),
    },
    // The traitor runs the usual code. `runCensorship` decides which of its frames are dropped.
    traitors: [{ node: 0, attacks: [], twin: false, rollsBack: false }],
    network: { ...NO_NETWORK_FAULTS, delayMsMax: 1 },
    syncMsMax: 1,
    skewMs: 0,
    driftPpm: 0,
    clients: 1,
    programs: 0,
    faultyClients: random.between(2, 4),
    areBesideNodes: false,
    batchesWait: true,
    changes: null,
    snapshots: null,
    etcd: null,
    watches: null,
  };
}
