/** L1, W1: a cluster that gets its first node on another machine also gets the defaults of a new cluster there. */
import type { ClientRecord, Configuration } from '../../consensus/model/configuration.ts';
import { hasRemoteNode } from '../../wire/address.ts';

export interface RemoteDefaults {
  /** The administrator wants plain links, or the nodes have certificates, whose checks `encrypted` would end. */
  readonly unencrypted?: boolean | undefined;
  /** W27: whether leases end, and the history is compacted, although no node may write. */
  readonly hasVotedMaintenance?: boolean | undefined;
}

export function leavesLoopback(present: Configuration, next: Configuration): boolean {
  return !hasRemoteNode(present.members) && hasRemoteNode(next.members);
}

export function withRemoteDefaults(
  present: Configuration,
  next: Configuration,
  { unencrypted = false, hasVotedMaintenance = false }: RemoteDefaults,
): Configuration {
  if (!leavesLoopback(present, next)) return next;
  // The new node counts, too, because its client may have inherited the role of an old one.
  const nodes = new Set<string>([...present.members, ...next.members].map(({ id }) => id));
  const restricted = (client: ClientRecord): ClientRecord =>
    client.role === 'writer' && nodes.has(client.name) ? { ...client, role: 'reader' } : client;
  return {
    ...next,
    encrypted: next.encrypted || !unencrypted,
    clients: hasVotedMaintenance ? next.clients.map(restricted) : next.clients,
  };
}
