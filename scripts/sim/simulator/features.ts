/** The optional features that a seed may turn on for its run. `npm run sim -- --list` lists them. */
import type { ReconfigurationPlan } from './changes/change-plan.ts';
import type { NetworkFaults } from './network.ts';
import type { SimPlan } from './plan.ts';
import type { ProtocolName } from '../../../src/wire/protocol.ts';

/**
 * A part of a run's plan that can be turned off. It is removed after the plan is generated, so the rest of the plan
 * stays the same.
 */
export interface SimFeature {
  /** A description for `--list`. */
  readonly what: string;
  /** The only protocol that has this feature, or null if both have it. */
  readonly protocol: ProtocolName | null;
  readonly isOn: (plan: SimPlan) => boolean;
  readonly off: (plan: SimPlan) => SimPlan;
}

function flag(
  name:
    | 'crashes'
    | 'partitions'
    | 'oneWay'
    | 'flapping'
    | 'isolations'
    | 'allHear'
    | 'slowDisks'
    | 'clockJumps'
    | 'clockStops'
    | 'diskFailures'
    | 'crashInside'
    | 'resigns'
    | 'batchesWait'
    | 'sharesKeys'
    | 'bursts'
    | 'receipts'
    | 'repliesEarly'
    | 'areBesideNodes'
    | 'expiry',
  what: string,
  protocol: ProtocolName | null = null,
): SimFeature {
  const off = (plan: SimPlan): SimPlan => ({ ...plan, [name]: false });
  return { what, protocol, isOn: (plan) => plan[name], off };
}

function amount(
  name: 'syncMsMax' | 'skewMs' | 'driftPpm' | 'faultyClients' | 'programs',
  what: string,
  protocol: ProtocolName | null = null,
): SimFeature {
  const off = (plan: SimPlan): SimPlan => ({ ...plan, [name]: 0 });
  return { what, protocol, isOn: (plan) => plan[name] > 0, off };
}

function ofNetwork(
  name: Exclude<keyof NetworkFaults, 'delayMsMin' | 'delayMsMax'>,
  what: string,
  protocol: ProtocolName | null = null,
): SimFeature {
  return {
    what,
    protocol,
    isOn: ({ network }) => network[name] > 0,
    off: (plan) => ({ ...plan, network: { ...plan.network, [name]: 0 } }),
  };
}

function ofTraitors(name: 'twin' | 'rollsBack', what: string): SimFeature {
  return {
    what,
    protocol: 'tangaroa',
    isOn: ({ traitors }) => traitors.some((traitor) => traitor[name]),
    off: (plan) => ({
      ...plan,
      traitors: plan.traitors.map((traitor) => ({ ...traitor, [name]: false })),
    }),
  };
}

function ofChanges(
  isOn: (changes: ReconfigurationPlan) => boolean,
  without: Partial<ReconfigurationPlan>,
  what: string,
): SimFeature {
  return {
    what,
    protocol: 'tangaroa',
    isOn: ({ changes }) => changes !== null && isOn(changes),
    off: (plan) => ({ ...plan, changes: plan.changes && { ...plan.changes, ...without } }),
  };
}

function ofSnapshots(
  name: 'losesStates' | 'damagesLogs' | 'makesBackups' | 'hasEnding',
  what: string,
): SimFeature {
  return {
    what,
    protocol: 'tangaroa',
    isOn: ({ snapshots }) => snapshots?.[name] === true,
    off: (plan) => ({ ...plan, snapshots: plan.snapshots && { ...plan.snapshots, [name]: false } }),
  };
}

/**
 * The longest network delay after the fault phase, normally and in a network that stays slow. The slow delay exceeds
 * the protocol's timeouts before any backoff.
 */
export const HEALED_NETWORK_DELAY_MS = 20;
export const SLOW_NETWORK_DELAY_MS = 1_000;

/** The features that no recorded seed had. A run keeps its recorded schedule if it leaves them out. */
export const FEATURES_AFTER_RECORDED_SEEDS: readonly string[] = [
  'drops',
  'bit-flips',
  'replays',
  'redirects',
  'stolen-nonces',
  'clock-stops',
  'bursts',
  'feeds',
];

export const SIM_FEATURES: Readonly<Record<string, SimFeature>> = {
  partitions: flag(
    'partitions',
    'the network is partitioned, or single links are cut, for seconds',
  ),
  flapping: flag('flapping', 'repeated partitions, each shorter than an election timeout'),
  isolations: flag(
    'isolations',
    'plain Raft: leaders are cut off while they send, so that logs fork',
    'raft',
  ),
  'all-hear': flag(
    'allHear',
    'plain Raft: every node receives and counts acknowledgements',
    'raft',
  ),
  'waiting-batches': flag(
    'batchesWait',
    'small batches wait while two entries are in flight, as they do by default (N1)',
  ),
  crashes: flag('crashes', 'one node or all nodes crash; writes that were not synced are lost'),
  'crash-inside': flag('crashInside', 'crashes happen exactly during a write or a send'),
  'clock-jumps': flag('clockJumps', 'wall clocks jump by up to an hour'),
  'clock-stops': flag(
    'clockStops',
    "a node's wall clock and timers stop for up to 8 s",
    'tangaroa',
  ),
  'disk-failures': flag(
    'diskFailures',
    'the disk is full, or a write fails half-way; the whole batch is there afterwards, or none of it',
  ),
  'slow-disks': flag('slowDisks', 'syncs take up to two seconds for a while'),
  resignations: flag('resigns', 'an operator asks a leader to hand over'),
  'one-way': flag('oneWay', 'partitions may be asymmetric: one direction of a link stays open'),
  loss: ofNetwork('lossPerMille', 'frames are lost'),
  duplicates: ofNetwork('duplicatePerMille', 'frames arrive twice, each after a delay of its own'),
  tails: ofNetwork('tailPerMille', 'a few frames take up to ten times the longest delay'),
  drops: ofNetwork(
    'dropEveryMs',
    'frames of snapshots and handshakes vanish too, although their link stays up',
    'tangaroa',
  ),
  'bit-flips': ofNetwork(
    'flipEveryMs',
    'the network flips a bit of a frame, and of most of its copies',
    'tangaroa',
  ),
  replays: ofNetwork('replayEveryMs', 'frames arrive again, up to 10 s later', 'tangaroa'),
  redirects: ofNetwork(
    'redirectEveryMs',
    "frames also arrive at other nodes or clients, or over another sender's link",
    'tangaroa',
  ),
  'stolen-nonces': ofNetwork(
    'nonceReusePerMille',
    "a faulty client asks under the nonce of a library's read, with its own key or the victim's, and the victim gets the answers",
    'tangaroa',
  ),
  'slow-for-good': {
    protocol: 'tangaroa',
    what: 'the network stays slow after the storm, and only doubled timeouts are long enough for it',
    isOn: ({ healedDelayMsMax }) => healedDelayMsMax > HEALED_NETWORK_DELAY_MS,
    off: (plan) => ({ ...plan, healedDelayMsMax: HEALED_NETWORK_DELAY_MS }),
  },
  syncs: amount('syncMsMax', 'a sync takes time'),
  skew: amount('skewMs', 'wall clocks differ'),
  drift: amount('driftPpm', 'wall clocks run at different rates'),
  processes: flag(
    'sharesKeys',
    'several processes use the key of a client, each in a session of its own (C2)',
  ),
  'early-replies': flag(
    'repliesEarly',
    'processes that share a client key get replies once a quorum has prepared an entry (C7)',
  ),
  'beside-nodes': flag(
    'areBesideNodes',
    'each client runs beside a node, which learns of its writes before the other nodes do (N3)',
    'tangaroa',
  ),
  programs: amount(
    'programs',
    'clients use the client library, and read from a quorum (C5) or by ReadIndex',
  ),
  bursts: flag(
    'bursts',
    'the client library makes the main load: concurrent calls of drawn sizes, which may time out or be aborted (C14)',
  ),
  receipts: {
    ...flag('receipts', 'some calls of the client library request a receipt (R2)', 'tangaroa'),
    isOn: ({ receipts, programs }) => receipts && programs > 0,
  },
  watches: {
    protocol: 'tangaroa',
    what: 'library clients watch keys, while traitors send false notifications or withhold true ones (C9)',
    isOn: ({ watches, programs }) => watches !== null && programs > 0,
    off: (plan) => ({ ...plan, watches: null }),
  },
  feeds: {
    protocol: null,
    what: 'library clients follow, watch and scan a prefix, while tables of recent changes overflow and traitors falsify changes (C16 to C19)',
    isOn: ({ feeds, programs }) => feeds !== undefined && programs > 0,
    off: (plan) => ({ ...plan, feeds: undefined }),
  },
  expiry: flag('expiry', 'clients put values that expire (X1)'),
  'rogue-clients': amount('faultyClients', 'a client breaks the rules', 'tangaroa'),
  changes: {
    protocol: 'tangaroa',
    what: 'an administrator replaces voters, keys and clients (G1 to G8)',
    isOn: ({ changes }) => changes !== null,
    off: (plan) => ({ ...plan, changes: null }),
  },
  newcomers: ofChanges(
    ({ newcomers }) => newcomers.length > 0,
    { newcomers: [], traitors: [] },
    'nodes join, and may be traitors',
  ),
  'lost-disks': ofChanges(
    ({ losesDisks }) => losesDisks,
    { losesDisks: false },
    'a voter loses its disk, and returns under a new key',
  ),
  exchanges: ofChanges(
    ({ replacesConvicted }) => replacesConvicted,
    { replacesConvicted: false },
    'a standby takes the place of a convicted voter (G10)',
  ),
  snapshots: {
    protocol: 'tangaroa',
    what: 'nodes take a snapshot every few entries, and truncate their logs; a node that was away needs a snapshot (K1 to K7)',
    isOn: ({ snapshots }) => snapshots !== null,
    off: (plan) => ({ ...plan, snapshots: null }),
  },
  'lost-states': ofSnapshots(
    'losesStates',
    'disks lose their state, and one of them also loses all snapshot parts',
  ),
  'damaged-logs': ofSnapshots(
    'damagesLogs',
    'while a node is down, its disk loses a committed entry or flips a bit of it (D6)',
  ),
  backups: ofSnapshots(
    'makesBackups',
    'nodes take extra snapshots for backups, which read only what has changed (B1)',
  ),
  ending: ofSnapshots(
    'hasEnding',
    'with changes: at the end a voter misses a truncation and an epoch, f voters stop permanently, and the others restart',
  ),
  etcd: {
    protocol: 'tangaroa',
    what: 'etcd clients call the servers of nodes and gateways (W1 to W21)',
    isOn: ({ etcd }) => etcd !== null,
    off: (plan) => ({ ...plan, etcd: null }),
  },
  'etcd-votes': {
    protocol: 'tangaroa',
    what: 'with etcd: nodes that may only read vote to end leases and to compact, and traitors vote at once (W27)',
    isOn: ({ etcd }) => (etcd?.readers ?? []).length > 0,
    off: (plan) => ({ ...plan, etcd: plan.etcd && { ...plan.etcd, readers: [] } }),
  },
  twins: ofTraitors(
    'twin',
    'two honest processes have one key, and each receives what the other does not',
  ),
  'old-disks': ofTraitors('rollsBack', 'a traitor restarts with an old copy of its data directory'),
};
