/**
 * For each protocol, the ranges from which a run's plan is chosen: cluster sizes, timings, attacks and tolerated
 * faults.
 */
import {
  DEFAULT_PARAMETERS,
  NEW_CLUSTER_PARAMETERS,
  type ProtocolParameters,
} from '../../../src/consensus/model/configuration.ts';
import {
  faultsTolerated,
  crashOnlyFaultModel,
  type FaultModel,
} from '../../../src/consensus/model/quorum.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import {
  ETCD_READ_ATTACKS,
  TANGAROA_ATTACKS,
  EPOCH_ATTACKS,
  SNAPSHOT_ATTACKS,
  TANGAROA_ATTACK_GROUPS,
  WATCH_ATTACKS,
} from '../../adversary/catalogue.ts';
import type { AttackCatalogue } from '../../adversary/random-plans.ts';
import { RAFT_ATTACKS, RAFT_ATTACK_GROUPS } from '../../adversary/raft/catalogue.ts';
import { ATTACK_VARIANTS } from '../../adversary/attacks/variants.ts';
import { RAFT_ATTACK_VARIANTS } from '../../adversary/raft/attacks/variants.ts';

export interface SimProtocolSettings {
  readonly title: string;
  /** The cluster sizes to pick from. A size that is listed several times is more likely. */
  readonly sizes: readonly number[];
  readonly catalogue: AttackCatalogue;
  readonly parameters: ProtocolParameters;
  /** The choices for the longest duration of the fault phase, in seconds. */
  readonly storms: readonly number[];
  /** The choices for a client's longest pause between two requests. */
  readonly thinksMsMax: readonly number[];
  readonly toleratedFaults: FaultModel;
  /** Whether the protocol tolerates faulty clients. */
  readonly hasFaultyClients: boolean;
  /** Whether the protocol's timeouts back off until they suit a slow network. */
  readonly hasBackoff: boolean;
}

export const SIM_SETTINGS_BY_PROTOCOL: Readonly<Record<ProtocolName, SimProtocolSettings>> = {
  tangaroa: {
    title: 'Tangaroa',
    sizes: [4, 4, 4, 4, 5, 7, 3, 1],
    parameters: NEW_CLUSTER_PARAMETERS,
    // Most fault phases are short, because bugs usually appear early and short runs allow more seeds.
    storms: [2, 2, 4, 4, 6, 6, 10, 10, 20],
    thinksMsMax: [60, 500, 1_500],
    catalogue: {
      attacks: TANGAROA_ATTACKS,
      groups: TANGAROA_ATTACK_GROUPS,
      hasTwins: true,
      onEpochs: EPOCH_ATTACKS,
      onSnapshots: SNAPSHOT_ATTACKS,
      onAnswers: ETCD_READ_ATTACKS,
      onWatches: WATCH_ATTACKS,
      variants: ATTACK_VARIANTS,
    },
    toleratedFaults: faultsTolerated,
    hasFaultyClients: true,
    hasBackoff: true,
  },
  raft: {
    title: 'Plain Raft',
    sizes: [3, 3, 3, 4, 5, 5, 7, 1],
    // Short timeouts, so that a fault phase has many elections.
    parameters: {
      ...DEFAULT_PARAMETERS,
      heartbeatIntervalMs: 100,
      electionTimeoutMs: 400,
      requestTimeoutMs: 600,
    },
    storms: [4, 6, 6, 10, 10, 20],
    thinksMsMax: [30, 60, 300],
    catalogue: {
      attacks: RAFT_ATTACKS,
      groups: RAFT_ATTACK_GROUPS,
      hasTwins: false,
      onEpochs: [],
      onSnapshots: [],
      onAnswers: [],
      onWatches: [],
      variants: RAFT_ATTACK_VARIANTS,
    },
    toleratedFaults: crashOnlyFaultModel,
    hasFaultyClients: false,
    hasBackoff: false,
  },
};
