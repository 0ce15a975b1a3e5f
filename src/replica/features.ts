/**
 * Finds out whether the peers support a feature that earlier releases lack. A link's version proves them (L5). Before
 * 0.7.0, nodes announced them, and a feature that such a node does not announce counts as unsupported.
 */
import { formatList } from '../base/text.ts';
import type { Configuration, ReleaseGatedFeature } from '../consensus/model/configuration.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import { isQuorum } from '../consensus/model/quorum.ts';
import type { ReplicatedStateMachine } from '../machine/machine.ts';
import type { Links, PeerFeature } from './ports.ts';

type Voting = Pick<Configuration, 'voters'> & { readonly self: NodeId };

interface Deps {
  readonly links: Pick<Links, 'peers'>;
}

/**
 * The features of release 0.6.0. A link of version 1 proves them for a peer (L5), and a metered entry for every node
 * that can follow the log (A9). Never add one: a later feature needs a proof of its own.
 */
export const BASELINE_FEATURES: readonly PeerFeature[] = [
  'snapshots',
  'sessions',
  'prefixes',
  'exchanges',
  'sealing',
  'checkpoint-entries',
  'encryption',
  'privileges',
  'parameters',
  'capacity',
  'snapshot-schedule',
  'read-index',
  'metering',
];

export interface MeteredLogDeps {
  readonly machine: Pick<ReplicatedStateMachine, 'hasMeteredEntries'>;
}

/** A9: whether the log proves a feature, so that no peer can deny it by posing as an earlier release. */
export function logProvesFeature(feature: PeerFeature, { machine }: MeteredLogDeps): boolean {
  return machine.hasMeteredEntries && BASELINE_FEATURES.includes(feature);
}

/** Removed nodes do not count: they get no new entries, and no administrator can make them disconnect. */
export function peersWithoutFeature(feature: PeerFeature, { links }: Deps): readonly NodeId[] {
  return [...links.peers()].flatMap(([id, { connected, knows, isRemoved = false }]) =>
    connected && !isRemoved && knows?.has(feature) === false ? [id] : [],
  );
}

export function peersWithFeature(feature: PeerFeature, { links }: Deps): readonly NodeId[] {
  return [...links.peers()].flatMap(([id, { connected, knows }]) =>
    connected && knows?.has(feature) !== false ? [id] : [],
  );
}

/**
 * Whether the cluster may begin to use a feature. Unless the log proves it, all connected nodes must support it, and
 * they must form a quorum. A node that is offline now must be upgraded before it can follow the log again.
 */
export function clusterSupportsFeature(
  feature: PeerFeature,
  { self, voters }: Voting,
  deps: Deps & MeteredLogDeps,
): boolean {
  if (logProvesFeature(feature, deps)) return true;
  const linked = [...deps.links.peers()].filter(([, { connected }]) => connected);
  return (
    peersWithoutFeature(feature, deps).length === 0 &&
    isQuorum(voters, new Set([self, ...linked.map(([id]) => id)]))
  );
}

/**
 * C2: whether this node's status offers per-process sessions. A release without them can read neither such a request in
 * the log, nor a genesis with a format version above 1. So either proves them, whatever a peer claims.
 */
export function acceptsProcessSessions(
  voting: Voting,
  deps: Deps & {
    readonly machine: Pick<ReplicatedStateMachine, 'hasProcesses' | 'hasMeteredEntries'>;
    readonly formatVersion?: number | undefined;
  },
): boolean {
  const isProven = (deps.formatVersion ?? 1) > 1 || deps.machine.hasProcesses;
  return isProven || clusterSupportsFeature('sessions', voting, deps);
}

const GATED_FEATURE_TEXT: Readonly<Record<ReleaseGatedFeature, string>> = {
  prefixes: 'prefixes in roles and limits',
  exchanges: 'standbys that replace faulty voters',
  sealing: 'sealed prefixes',
  encryption: 'encrypted links',
  privileges: 'the roles signer, backup and compactor',
  parameters: 'a change of timeouts',
  capacity: 'such a small capacity with this many voters',
};

/**
 * The reason for refusing a change with this feature. It names the peers, because a faulty one can pose as an earlier
 * release on its links, while its status shows the newest.
 */
export function describeUnsupportedFeature(
  feature: ReleaseGatedFeature,
  { self, voters }: Voting,
  deps: Deps,
): string {
  const peers = deps.links.peers();
  const offline = voters.filter((id) => id !== self && peers.get(id)?.connected !== true);
  const old = peersWithoutFeature(feature, deps);
  const causes = [
    ...(old.length > 0 ? [`an earlier release at ${formatList(old)} (upgrade or remove)`] : []),
    ...(offline.length > 0 ? [`${formatList(offline)} as offline (start or reconnect)`] : []),
  ];
  return `some nodes may not support ${GATED_FEATURE_TEXT[feature]}: ${self} sees ${causes.join(', and ')}`;
}
