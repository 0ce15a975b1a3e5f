/**
 * Features that nodes of earlier releases do not know. Each node names its features over each link. Nodes of earlier
 * releases name none.
 */
import type { Configuration } from '../consensus/model/configuration.ts';
import type { NodeId } from '../consensus/model/ids.ts';
import { isQuorum } from '../consensus/model/quorum.ts';
import type { ReplicatedMachine } from '../machine/machine.ts';
import type { Links, Feature } from './ports.ts';

type Voting = Pick<Configuration, 'voters'> & { readonly self: NodeId };

interface Deps {
  readonly links: Pick<Links, 'peers'>;
}

/** The linked peers that do not know a feature. */
export function lacking(feature: Feature, { links }: Deps): readonly NodeId[] {
  return [...links.peers()].flatMap(([id, { connected, knows }]) =>
    connected && knows?.has(feature) === false ? [id] : [],
  );
}

/** The linked peers that know a feature. */
export function knowing(feature: Feature, { links }: Deps): readonly NodeId[] {
  return [...links.peers()].flatMap(([id, { connected, knows }]) =>
    connected && knows?.has(feature) !== false ? [id] : [],
  );
}

/**
 * Whether the log may take the first entry that uses the feature. This requires that all linked nodes know it, and that
 * they are a quorum. A node that was away needs the new release when it returns.
 */
export function isKnownToAll(feature: Feature, { self, voters }: Voting, deps: Deps): boolean {
  const linked = [...deps.links.peers()].filter(([, { connected }]) => connected);
  return (
    lacking(feature, deps).length === 0 &&
    isQuorum(voters, new Set([self, ...linked.map(([id]) => id)]))
  );
}

/**
 * C2: whether to accept sessions of single processes. Once the log has a request in such a session, all nodes that
 * follow the log can read further ones.
 */
export function takesSessions(
  voting: Voting,
  deps: Deps & { readonly machine: Pick<ReplicatedMachine, 'hasProcesses'> },
): boolean {
  return deps.machine.hasProcesses || isKnownToAll('sessions', voting, deps);
}
