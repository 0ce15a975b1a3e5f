/** The plan of a run: its nodes, clients, faults and traitors. */
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { KeyValueFormatVersion } from '../../../src/key-value/value.ts';
import type { RecentChangesSizes } from '../../../src/machine/recent-changes/table.ts';
import type { AttackPlan } from '../../adversary/attack.ts';
import type { TraitorPlan } from '../../adversary/random-plans.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';
import type { ReconfigurationPlan } from './changes/change-plan.ts';
import type { NetworkFaults } from './network.ts';
import type { SimEtcdPlan } from './etcd-plan.ts';
import type { SimSnapshotPlan } from './snapshot-plan.ts';
import type { Schedule } from './terms/schedule.ts';
import type { ProtocolParameters } from '../../../src/consensus/model/configuration.ts';

export interface SimPlan {
  readonly protocol: ProtocolName;
  readonly nodes: number;
  readonly clients: number;
  /** A client's longest pause between two requests. */
  readonly thinkMsMax: number;
  /** C2: several processes may use the key of one client. */
  readonly sharesKeys: boolean;
  /** C7: whether clients with their own sessions ask for early replies. */
  readonly repliesEarly: boolean;
  /** N3: whether each client belongs to a node, like the client of a node's etcd server. */
  readonly areBesideNodes: boolean;
  /** The duration of the fault phase. */
  readonly stormMs: number;
  readonly network: NetworkFaults;
  /** The longest network delay after the fault phase. In some runs it stays high, to test the backoff of S3 and F1. */
  readonly healedDelayMsMax: number;
  readonly crashes: boolean;
  readonly partitions: boolean;
  readonly oneWay: boolean;
  /** Whether partitions come and go within a few election timeouts. */
  readonly flapping: boolean;
  /** Whether leaders of plain Raft are isolated for about as long as an election takes. */
  readonly isolations: boolean;
  /**
   * Plain Raft only: whether every node receives and counts Responses itself, instead of using the leader's commit
   * index.
   */
  readonly allHear: boolean;
  /** Plain Raft: how many committed entries stay in memory. Followers further behind get entries from the store. */
  readonly cacheEntries: number;
  /**
   * N1: whether leaders delay small batches, as they do by default. If false, leaders fill their window of entries in
   * flight, which exposes more bugs.
   */
  readonly batchesWait: boolean;
  /** The longest sync in milliseconds, and whether single disks are slow for a while. */
  readonly syncMsMax: number;
  readonly slowDisks: boolean;
  /** How far the nodes' wall clocks differ, how fast they drift, and whether they jump or stop. */
  readonly skewMs: number;
  readonly driftPpm: number;
  readonly clockJumps: boolean;
  readonly clockStops: boolean;
  /** Whether writes sometimes fail, after which the node stops and is started again. */
  readonly diskFailures: boolean;
  /** Whether nodes also crash during a write or a send, and not only between events. */
  readonly crashInside: boolean;
  readonly resigns: boolean;
  readonly traitors: readonly TraitorPlan[];
  /** How many clients use the client library, besides the others. */
  readonly programs: number;
  /** Whether these clients make the main load, in bursts of concurrent calls. */
  readonly bursts: boolean;
  /** Whether they also race for a key. They do beside a user's script, which may lie about the winner. */
  readonly races?: true;
  /** R2: whether the library's clients ask for receipts in some calls. */
  readonly receipts: boolean;
  /** How many faulty clients there are, besides the others. */
  readonly faultyClients: number;
  /** The configuration changes (protocol.md section 8), or null for none. */
  readonly changes: ReconfigurationPlan | null;
  /** The plan for snapshots and log truncation (K1 to K7), or null if logs keep everything. */
  readonly snapshots: SimSnapshotPlan | null;
  /** The etcd servers and clients; null for none. */
  readonly etcd: SimEtcdPlan | null;
  /** X1: whether clients put values that expire. */
  readonly expiry: boolean;
  /** C9: the attacks that every traitor runs against watches; null if no client watches keys. */
  readonly watches: readonly AttackPlan[] | null;
  /** C18, C19: set if programs follow, watch and scan a prefix. Every traitor runs these attacks. */
  readonly feeds?:
    { readonly attacks: readonly AttackPlan[]; readonly sizes: RecentChangesSizes } | undefined;
  /** Set in a calm seed, which has no fault phase: the parameters of its genesis, and the size of its largest values. */
  readonly calm?: { readonly parameters: ProtocolParameters; readonly valueBytesMax: number };
  /** Set in a load seed, which has no fault phase either. */
  readonly load?: SimLoadPlan;
  /** Set in a censorship seed, which has no fault phase either. */
  readonly censorship?: SimCensorshipPlan;
  /** Set in a catch-up seed, which has no fault phase either. */
  readonly catchUp?: SimCatchUpPlan;
  /** Set in a progress seed, whose network is timely after the fault phase, if it has one. */
  readonly progress?: SimProgressPlan;
  /** Set in a seed that plays schedules by term in place of a fault phase. */
  readonly terms?: SimTermsPlan;
  /** Set in a covert seed. */
  readonly covert?: SimCovertPlan;
  /** Set in a seed that switches between versions of a custom state machine (A11). */
  readonly versions?: SimVersionsPlan;
}

export interface SimVersionsPlan {
  /** Whether single honest nodes get a program that lacks versions, for a while. */
  readonly rollsBack: boolean;
  /** What traitors do: report versions that nobody has, report none, report both, or execute version 1 as each one. */
  readonly lie: 'claims' | 'denies' | 'wavers' | 'runs other code' | null;
}

export interface SimCovertPlan {
  /** What the fault phase may have, besides the traitors. */
  readonly faults: 'none' | 'crashes' | 'all';
  readonly formatVersion: KeyValueFormatVersion;
  /** When the clients begin. The traitors begin at once. */
  readonly firstCallMs: number;
  /** In a fault phase with crashes: how long a starting node may take to read its log. */
  readonly startMsMax: number;
  /** How many of the `programs` run as one short process after another. */
  readonly restartingPrograms: number;
}

export interface SimTermsPlan {
  /** The name of the pending operation, and which of its entries is pending, from 1. */
  readonly operation: string;
  readonly step: number;
  /** The voter that a change concerns. */
  readonly subject: NodeId;
  readonly minority: readonly NodeId[];
  /** Whether the minority restarts between the terms. */
  readonly restarts: boolean;
}

export interface SimCensorshipPlan {
  /** The delay of frames between the honest client and the nodes. */
  readonly distanceMs: number;
  /** The size of the values that the honest client writes. */
  readonly valueBytes: number;
  /** How many small void requests each faulty client sends, besides its large ones. */
  readonly smallVoidRequests: number;
  /** Whether the faulty clients displace the honest client's session from the memory of the pools. */
  readonly displacesSessions: boolean;
  /** Whether they fill the followers' shares while the leader ignores the honest client. */
  readonly fillsShares: boolean;
}

export interface SimProgressPlan {
  /** What frames between honest nodes take longer than those of traitors. */
  readonly distanceMs: number;
  /** An honest voter with slow links and a slow disk. */
  readonly slow: NodeId | null;
  /** An honest voter that is down until the network is timely, and then catches up. */
  readonly absent: NodeId | null;
  /** Whether a further client writes several MB a second for a while. */
  readonly hasLargeWrites: boolean;
  /** A node that the administrators add as a standby at the start. */
  readonly standby: NodeId | null;
  /** Whether the traitors do nothing but leave a long uncommitted chain behind. */
  readonly hasLongChain: boolean;
}

export interface SimCatchUpPlan {
  /** The bandwidth and the one-way delay of the returning node's link, and the share of it that writes use. */
  readonly linkBytesPerMs: number;
  readonly distanceMs: number;
  readonly loadPercent: number;
  /** Whether each peer gets an equal share of a full link, as with TCP. Otherwise all frames wait in one queue. */
  readonly isFair: boolean;
  readonly valueBytes: number;
  /** Writes overwrite earlier values once the state has this size. */
  readonly stateBytes: number;
  readonly absence: 'crash' | 'partition' | 'new learner' | 'new standby';
  readonly absenceMs: number;
  readonly backupEveryMs: number | null;
  /** What happens while the node catches up. */
  readonly incident: 'silent peer' | 'election' | 'crash of another voter' | null;
}

export interface SimLoadPlan {
  readonly parameters: ProtocolParameters;
  /** The longest time that a disk takes to write a part of a snapshot. */
  readonly partMsMax: number;
}

/** What kind of run a seed is. `modes.ts` defines each. */
export type SimMode =
  | {
      readonly name:
        | 'storm'
        | 'calm'
        | 'load'
        | 'censorship'
        | 'catch-up'
        | 'progress'
        | 'covert'
        | 'locks'
        | 'versions';
    }
  /** Searches the schedules of up to so many terms, or plays this one. */
  | { readonly name: 'terms'; readonly terms: number | Schedule };

/** Values that the caller fixes; null leaves them to the seed. */
export interface SimPlanOverrides {
  readonly protocol: ProtocolName;
  readonly nodes: number | null;
  /** The number of traitors. With more than f, nothing is guaranteed. */
  readonly traitors: number | null;
  /** Names of attacks that every traitor has. */
  readonly attacks: readonly string[] | null;
  readonly stormMs: number | null;
  readonly healedDelayMs: number | null;
  /** Whether every seed changes its configuration. Otherwise only some do. */
  readonly changes: boolean;
  /** Whether every seed takes snapshots. Otherwise only some do. */
  readonly snapshots: boolean;
  /** Whether every seed runs etcd servers. Otherwise only some do. */
  readonly etcd: boolean;
  /** Whether every seed watches keys whose values expire. Otherwise only some do. */
  readonly watches: boolean;
  /** Whether every seed has feeds and scans. Otherwise only some do. */
  readonly feeds: boolean;
  readonly mode: SimMode;
  /** The names of features and attacks to remove from the generated plan. */
  readonly without: readonly string[];
}

export const NO_PLAN_OVERRIDES: SimPlanOverrides = {
  protocol: 'tangaroa',
  nodes: null,
  traitors: null,
  attacks: null,
  stormMs: null,
  healedDelayMs: null,
  changes: false,
  snapshots: false,
  etcd: false,
  watches: false,
  feeds: false,
  mode: { name: 'storm' },
  without: [],
};

/** In the order of a configuration, where n10 comes before n2. A plan refers to a node by its position here. */
export function genesisNodeNames(count: number): readonly NodeId[] {
  return Array.from({ length: count }, (_, i) => `n${i + 1}` as NodeId).sort();
}
