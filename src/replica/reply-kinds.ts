/**
 * The reply modes that client processes can request instead of usual replies (C3): early replies (C7), replies that
 * form a receipt (R2), or replies that share a signature (C10).
 */
import { limits } from '../base/limits.ts';
import type { WaitingVoters } from '../consensus/core.ts';
import type { Configuration } from '../consensus/model/configuration.ts';
import type { Entry } from '../consensus/model/entry.ts';
import type { ClientId, NodeId } from '../consensus/model/ids.ts';
import type { ClientRequest } from '../consensus/model/request.ts';
import type { ReplyMode } from '../wire/early-reply.ts';

/** How a voter replies to one request. With `spared`, it replies only if the client sent the request to this voter. */
export type ReplyKind = Exclude<ReplyMode, 'early-shared' | 'early-spared'> | 'spared';

/** The reply modes of connected clients, by session. They remain valid when the epoch changes. */
export class ReplyModeRegistry {
  readonly #modes = new Map<ClientId, Map<string, ReplyMode>>();
  readonly #threshold: number;
  /** C8: how many queries wait until this node has applied more entries. */
  readsWaiting = 0;

  /** C10: replies share a signature if their entry has at least `threshold` requests. */
  constructor(threshold: number = limits.crowdedRequests) {
    this.#threshold = threshold;
  }

  get hasEarly(): boolean {
    return [...this.#modes.values()].some((ofClient) =>
      [...ofClient.values()].some((mode) => mode.startsWith('early')),
    );
  }

  /** The kind of reply to a request, given all requests of its entry. */
  of(
    { statement: { client, session } }: ClientRequest,
    { length }: readonly ClientRequest[],
  ): ReplyKind {
    const mode = session === undefined ? undefined : this.#modes.get(client)?.get(session);
    const isLargeBatch = length >= this.#threshold;
    if (mode === 'early-shared') return isLargeBatch ? 'shared' : 'early';
    if (mode === 'early-spared') return isLargeBatch ? 'spared' : 'early';
    return mode ?? 'usual';
  }

  set(client: ClientId, session: string, mode: ReplyMode): void {
    const ofClient = this.#modes.get(client) ?? new Map<string, ReplyMode>();
    this.#modes.set(client, ofClient);
    // Running processes repeat their mode, so the oldest entries belong to processes that have ended.
    ofClient.delete(session);
    if (mode !== 'usual') ofClient.set(session, mode);
    const [oldest] = ofClient.keys();
    if (ofClient.size > limits.connectionsPerClientMax) ofClient.delete(oldest as string);
  }

  /**
   * N3: which voters must learn at once that entries are committed.
   * - All voters, if a client without early replies waits for the result, because all voters reply to it. Queries that
   *   wait for an entry also wait at all voters (C8).
   * - Otherwise, each node whose own client has written something: programs on that node read and watch its state
   *   (W10).
   */
  awaitedBy(entries: readonly Entry[], nodes: ReadonlyMap<ClientId, NodeId>): WaitingVoters {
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

  /** The last connection of the client has ended. */
  disconnected(client: ClientId): void {
    this.#modes.delete(client);
  }
}

/** W1: a node's own client has the node's name. */
export function nodesByOwnClient({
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
