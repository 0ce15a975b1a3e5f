/**
 * How and where this node replies in each session. A client process can request a reply mode instead of usual replies
 * (C3): early replies (C7), replies that form a receipt (R2), or replies that share a signature (C10). The replies go
 * to the connections that have named the session (C13).
 */
import { limits } from '../../base/limits.ts';
import type { VotersAwaitingCommit } from '../../consensus/core.ts';
import type { Configuration } from '../../consensus/model/configuration.ts';
import type { Entry } from '../../consensus/model/entry.ts';
import type { ClientId, NodeId } from '../../consensus/model/ids.ts';
import type { ClientRequest } from '../../consensus/model/request.ts';
import type { RequestStatement } from '../../consensus/model/statement.ts';
import type { ReplyMode } from '../../wire/early-reply.ts';
import type { ClientConnection, ConnectionId } from '../ports.ts';

/**
 * How a voter replies to one request. 'spared' means a shared reply that is sent only if the client sent the request
 * directly to this voter.
 */
export type ReplyKind = Exclude<ReplyMode, 'early-shared' | 'early-spared'> | 'spared';

/**
 * Every open connection that has named a session, with the reply mode that it has set, if any. None displaces another,
 * because a signed message that names a session may be a replay.
 */
export type SessionConnections = ReadonlyMap<ConnectionId, ReplyMode | undefined>;

/** Undefined if no connection has set a mode. If they differ, all get usual replies, which every client accepts. */
export function modeOf(connections: SessionConnections | undefined): ReplyMode | undefined {
  let agreed: ReplyMode | undefined;
  for (const mode of connections?.values() ?? []) {
    agreed ??= mode;
    if (mode !== undefined && mode !== agreed) return 'usual';
  }
  return agreed;
}

/** The sessions of connected clients. They remain valid when the epoch changes. */
export class ReplyModeRegistry {
  /** By `keyOf` client and session. */
  readonly #sessions = new Map<string, Map<ConnectionId, ReplyMode | undefined>>();
  /** By `keyOf` client and connection: the sessions that the connection has named, the most recent last. */
  readonly #named = new Map<string, Set<string>>();
  readonly #threshold: number;
  /** C8: how many reads are waiting for this node to apply a later entry. */
  readsWaiting = 0;

  /** C10: replies share a signature if their entry has at least `threshold` requests. */
  constructor(threshold: number = limits.crowdedRequests) {
    this.#threshold = threshold;
  }

  get hasEarly(): boolean {
    for (const connections of this.#sessions.values())
      if (modeOf(connections)?.startsWith('early') === true) return true;
    return false;
  }

  /** Undefined if no open connection has named the request's session, or if the request has none. */
  connectionsOf({
    client,
    session,
  }: Pick<RequestStatement, 'client' | 'session'>): SessionConnections | undefined {
    return session === undefined ? undefined : this.#sessions.get(keyOf(client, session));
  }

  /** The kind of reply to a request, given all requests of its entry. */
  of({ statement }: ClientRequest, { length }: readonly ClientRequest[]): ReplyKind {
    const mode = modeOf(this.connectionsOf(statement));
    const isLargeBatch = length >= this.#threshold;
    if (mode === 'early-shared') return isLargeBatch ? 'shared' : 'early';
    if (mode === 'early-spared') return isLargeBatch ? 'spared' : 'early';
    return mode ?? 'usual';
  }

  /** Notes that a connection has named a session: in a request, or in the query that sets its `mode`. */
  set(from: ClientConnection, session: string, mode?: ReplyMode): void {
    const { client, connection } = from;
    const connections =
      this.#sessions.get(keyOf(client, session)) ?? new Map<ConnectionId, ReplyMode | undefined>();
    connections.set(connection, mode ?? connections.get(connection));
    this.#sessions.set(keyOf(client, session), connections);
    const named = this.#named.get(keyOf(client, connection)) ?? new Set<string>();
    named.delete(session);
    this.#named.set(keyOf(client, connection), named.add(session));
    if (named.size <= limits.sessionsPerConnectionMax) return;
    const [oldest] = named;
    named.delete(oldest as string);
    this.#leave(from, oldest as string);
  }

  /**
   * N3: which voters must learn at once that these entries are committed.
   * - All voters, if a client without early replies waits for a result, because every voter replies to it. Also all
   *   voters if a read waits for an entry, because it waits at every voter (C8).
   * - Otherwise, each node whose own client has a request in the entries, because programs read and watch that node's
   *   state (W10).
   */
  awaitedBy(entries: readonly Entry[], nodes: ReadonlyMap<ClientId, NodeId>): VotersAwaitingCommit {
    if (this.readsWaiting > 0) return 'all';
    const waiting = new Set<NodeId>();
    for (const { content } of entries) {
      if (content.kind !== 'batch') return 'all';
      for (const request of content.requests) {
        if (this.of(request, content.requests) !== 'early') return 'all';
        const node = nodes.get(request.statement.client);
        if (node !== undefined) waiting.add(node);
      }
    }
    return waiting;
  }

  disconnected(ended: ClientConnection): void {
    const key = keyOf(ended.client, ended.connection);
    for (const session of this.#named.get(key) ?? []) this.#leave(ended, session);
    this.#named.delete(key);
  }

  #leave({ client, connection }: ClientConnection, session: string): void {
    const key = keyOf(client, session);
    const connections = this.#sessions.get(key);
    connections?.delete(connection);
    if (connections?.size === 0) this.#sessions.delete(key);
  }
}

function keyOf(client: ClientId, part: string | ConnectionId): string {
  return `${client} ${part}`;
}

/** W1: maps each node's own client to that node. A client belongs to the node that has the same name. */
export function mapClientsToOwnerNodes({
  clients,
  members,
}: Configuration): ReadonlyMap<ClientId, NodeId> {
  const nodes = new Map<string, NodeId>(members.map(({ id }) => [id, id]));
  return new Map(
    clients.flatMap(({ id, name }) => {
      const node = nodes.get(name);
      return node === undefined ? [] : [[id, node] as const];
    }),
  );
}
