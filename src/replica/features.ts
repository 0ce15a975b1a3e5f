/**
 * Features that nodes of earlier releases do not support. Each node announces its features over each link. Nodes of
 * earlier releases announce none.
 */
import type { Configuration, GatedFeature } from '../consensus/model/configuration.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import { isQuorum } from '../consensus/model/quorum.ts';
import type { ReplicatedMachine } from '../machine/machine.ts';
import type { Links, PeerFeature } from './ports.ts';

type Voting = Pick<Configuration, 'voters'> & { readonly self: NodeId };

interface Deps {
  readonly links: Pick<Links, 'peers'>;
}

export function linkedPeersWithout(feature: PeerFeature, { links }: Deps): readonly NodeId[] {
  return [...links.peers()].flatMap(([id, { connected, knows }]) =>
    connected && knows?.has(feature) === false ? [id] : [],
  );
}

export function linkedPeersWith(feature: PeerFeature, { links }: Deps): readonly NodeId[] {
  return [...links.peers()].flatMap(([id, { connected, knows }]) =>
    connected && knows?.has(feature) !== false ? [id] : [],
  );
}

/**
 * Whether the first entry that uses the feature may be appended. All connected nodes must support the feature, and they
 * must form a quorum. A node that was offline needs the new release when it returns.
 */
export function isSupportedByAll(
  feature: PeerFeature,
  { self, voters }: Voting,
  deps: Deps,
): boolean {
  const linked = [...deps.links.peers()].filter(([, { connected }]) => connected);
  return (
    linkedPeersWithout(feature, deps).length === 0 &&
    isQuorum(voters, new Set([self, ...linked.map(([id]) => id)]))
  );
}

/**
 * C2: whether to accept per-process sessions. Once the log has a request in such a session, all nodes that follow the
 * log can read further ones.
 */
export function acceptsProcessSessions(
  voting: Voting,
  deps: Deps & { readonly machine: Pick<ReplicatedMachine, 'hasProcesses'> },
): boolean {
  return deps.machine.hasProcesses || isSupportedByAll('sessions', voting, deps);
}

const OUTDATED_OR_OFFLINE =
  'a node of this cluster is of an earlier release or away, and could not read';
/** Why a node refuses a change whose feature not all nodes support. */
export const UNSUPPORTED_FEATURE_TEXT: Readonly<Record<GatedFeature, string>> = {
  prefixes: `${OUTDATED_OR_OFFLINE} prefixes in roles and limits`,
  exchanges: `${OUTDATED_OR_OFFLINE} that standbys replace convicted voters`,
  sealing: `${OUTDATED_OR_OFFLINE} which keys have sealed values`,
  encryption: `${OUTDATED_OR_OFFLINE} that links are encrypted`,
  duties: `${OUTDATED_OR_OFFLINE} the roles signer, backup and compactor`,
  parameters: `${OUTDATED_OR_OFFLINE} a change of timeouts`,
};
