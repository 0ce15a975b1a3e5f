/**
 * Finds out whether the peers support a feature that earlier releases lack. Each node announces its features over each
 * link, and a feature that is not announced counts as unsupported.
 */
import type { Configuration, ReleaseGatedFeature } from '../consensus/model/configuration.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import { isQuorum } from '../consensus/model/quorum.ts';
import type { ReplicatedStateMachine } from '../machine/machine.ts';
import type { Links, PeerFeature } from './ports.ts';

type Voting = Pick<Configuration, 'voters'> & { readonly self: NodeId };

interface Deps {
  readonly links: Pick<Links, 'peers'>;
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
 * Whether the cluster may begin to use a feature. All connected nodes must support it, and they must form a quorum. A
 * node that is offline now must be upgraded before it can follow the log again.
 */
function clusterSupportsFeature(
  feature: PeerFeature,
  { self, voters }: Voting,
  deps: Deps,
): boolean {
  const linked = [...deps.links.peers()].filter(([, { connected }]) => connected);
  return (
    peersWithoutFeature(feature, deps).length === 0 &&
    isQuorum(voters, new Set([self, ...linked.map(([id]) => id)]))
  );
}

/**
 * C2: whether to accept requests in per-process sessions. Peers need not be checked once the log contains such a
 * request, because every node that follows the log must then support them.
 */
export function acceptsProcessSessions(
  voting: Voting,
  deps: Deps & { readonly machine: Pick<ReplicatedStateMachine, 'hasProcesses'> },
): boolean {
  return deps.machine.hasProcesses || clusterSupportsFeature('sessions', voting, deps);
}

/**
 * G3: whether to accept a change that begins to use a feature. An ordinary fifth voter needs `capacity`, so no single
 * peer may deny it for long. Every release that can follow metered entries (A9) has that feature.
 */
export function acceptsChangeWith(
  feature: ReleaseGatedFeature,
  voting: Voting,
  deps: Deps & { readonly machine: Pick<ReplicatedStateMachine, 'hasMeteredEntries'> },
): boolean {
  if (feature === 'capacity' && deps.machine.hasMeteredEntries) return true;
  return clusterSupportsFeature(feature, voting, deps);
}

const OUTDATED_OR_OFFLINE =
  'a node of this cluster is offline or runs an earlier release, and may not support';
/**
 * For each feature, the reason given when a configuration change is refused because some node may not support the
 * feature.
 */
export const UNSUPPORTED_FEATURE_TEXT: Readonly<Record<ReleaseGatedFeature, string>> = {
  prefixes: `${OUTDATED_OR_OFFLINE} prefixes in roles and limits`,
  exchanges: `${OUTDATED_OR_OFFLINE} standbys that replace faulty voters`,
  sealing: `${OUTDATED_OR_OFFLINE} sealed prefixes`,
  encryption: `${OUTDATED_OR_OFFLINE} encrypted links`,
  privileges: `${OUTDATED_OR_OFFLINE} the roles signer, backup and compactor`,
  parameters: `${OUTDATED_OR_OFFLINE} a change of timeouts`,
  capacity: `${OUTDATED_OR_OFFLINE} such a small capacity with this many voters`,
};
