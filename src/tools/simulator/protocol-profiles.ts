/**
 * The ranges from which a seed draws, for each protocol: the sizes of its clusters, and the faults that it tolerates.
 */
import type { Parameters } from '../../consensus/model/configuration.ts';
import { DEFAULT_PARAMETERS } from '../../consensus/model/configuration.ts';
import { faultsTolerated, noByzantineFaults } from '../../consensus/model/quorum.ts';
import type { Faults } from '../../consensus/model/quorum.ts';
import type { ProtocolName } from '../../wire/protocol.ts';
import {
  ANSWER_ATTACKS,
  ATTACKS,
  EPOCH_ATTACKS,
  SNAPSHOT_ATTACKS,
  TANGAROA_PLOTS,
  WATCH_ATTACKS,
} from './adversary/catalogue.ts';
import type { Arsenal } from './adversary/drawing.ts';
import { RAFT_ATTACKS, RAFT_PLOTS } from './raft/adversary/catalogue.ts';

export interface ProtocolProfile {
  readonly title: string;
  /** The cluster sizes to draw from. A size that is listed several times is more likely. */
  readonly sizes: readonly number[];
  readonly arsenal: Arsenal;
  readonly parameters: Parameters;
  /** The upper limits for the fault phase in seconds, of which one is drawn. */
  readonly storms: readonly number[];
  /** The longest pauses of a client between two requests, of which one is drawn. */
  readonly thinksMsMax: readonly number[];
  /** How many of the voters may be faulty. */
  readonly liars: Faults;
  /** Whether the protocol tolerates rogue clients. */
  readonly hasRogueClients: boolean;
  /** Whether the protocol's timeouts back off until they suit a slow network. */
  readonly outwaits: boolean;
}

export const PROFILES: Readonly<Record<ProtocolName, ProtocolProfile>> = {
  tangaroa: {
    title: 'Tangaroa',
    sizes: [4, 4, 4, 4, 5, 7, 3, 1],
    parameters: DEFAULT_PARAMETERS,
    // Most fault phases are short, because bugs usually appear early and short runs allow more seeds.
    storms: [2, 2, 4, 4, 6, 6, 10, 10, 20],
    thinksMsMax: [60, 500, 1_500],
    arsenal: {
      attacks: ATTACKS,
      plots: TANGAROA_PLOTS,
      hasTwins: true,
      onEpochs: EPOCH_ATTACKS,
      onSnapshots: SNAPSHOT_ATTACKS,
      onAnswers: ANSWER_ATTACKS,
      onWatches: WATCH_ATTACKS,
    },
    liars: faultsTolerated,
    hasRogueClients: true,
    outwaits: true,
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
    arsenal: {
      attacks: RAFT_ATTACKS,
      plots: RAFT_PLOTS,
      hasTwins: false,
      onEpochs: [],
      onSnapshots: [],
      onAnswers: [],
      onWatches: [],
    },
    liars: noByzantineFaults,
    hasRogueClients: false,
    outwaits: false,
  },
};
