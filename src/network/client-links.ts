/**
 * The links from clients to this node. A client may have several links. When a limit is reached, a new link replaces an
 * idle one (L2).
 */
import { limits } from '../base/limits.ts';
import type { ClientId } from '../consensus/model/ids.ts';
import { toPrintableAscii } from '../crypto/handshake.ts';
import type { ConnectionId, Logger } from '../replica/ports.ts';
import {
  CLOSE_CODES,
  type Connection,
  type ConnectionHandlers,
  type KeepaliveOptions,
} from './connection.ts';

export interface ClientLinkHandlers extends Pick<ConnectionHandlers, 'read'> {
  readonly frame: (bytes: Uint8Array, from: ConnectionId) => void;
  readonly disconnected: (ended: ConnectionId) => void;
}

const KEEPALIVE: KeepaliveOptions = { pingIntervalMs: 10_000, silenceMs: 30_000 };

export class ClientLinks {
  readonly #log: Logger;
  /** The connections of each client, in order of arrival. Clients without a connection are not here. */
  readonly #clients = new Map<ClientId, Map<ConnectionId, Connection>>();
  #lastId = 0;
  connections = 0;

  constructor(deps: { readonly log: Logger }) {
    this.#log = deps.log;
  }

  has(client: ClientId, among?: readonly ConnectionId[]): boolean {
    const connections = this.#clients.get(client);
    return connections !== undefined && (among?.some((id) => connections.has(id)) ?? true);
  }

  ofEarlierReleases(client: ClientId): ConnectionId[] {
    const ids: ConnectionId[] = [];
    for (const [id, { session }] of this.#clients.get(client) ?? [])
      if (session?.revision === 0) ids.push(id);
    return ids;
  }

  /** Those of the client's connections `ids` that are open; by default all. */
  #select(client: ClientId, ids?: readonly ConnectionId[]): Connection[] {
    const connections = this.#clients.get(client);
    if (connections === undefined) return [];
    return ids?.flatMap((id) => connections.get(id) ?? []) ?? [...connections.values()];
  }

  add(client: ClientId, connection: Connection, handlers: ClientLinkHandlers): void {
    const connections = this.#clients.get(client) ?? new Map<ConnectionId, Connection>();
    if (connections.size >= limits.connectionsPerClientMax) evictLongestIdle(connections);
    else if (this.connections >= limits.clientConnectionsMax)
      evictLongestIdle([...this.#clients.values()].reduce((a, b) => (a.size < b.size ? b : a)));
    const id = ++this.#lastId as ConnectionId;
    connections.set(id, connection);
    this.#clients.set(client, connections);
    this.connections++;
    connection.handlers = {
      frame: (bytes) => handlers.frame(bytes, id),
      read: handlers.read,
      malformed: (reason) => this.close(client, reason, id),
      closed: (reason) => {
        connections.delete(id);
        this.connections--;
        const text = `connection ended: ${toPrintableAscii(reason)}`;
        this.#log('debug', 'client-down', text, { client });
        if (connections.size === 0) this.#clients.delete(client);
        handlers.disconnected(id);
      },
    };
    this.#log('debug', 'client-up', 'client connected', { client, remote: connection.remote });
  }

  /**
   * Sends a frame over these connections of the client, by default all, and returns how many queued it. The queues of all
   * clients together hold at most `queuesBytesMax`, plus one frame per connection, because an empty queue accepts a
   * frame of any size.
   */
  send(client: ClientId, frame: Uint8Array, to?: readonly ConnectionId[]): number {
    const share = Math.floor(limits.queuesBytesMax / Math.max(1, this.connections));
    const bound = Math.max(frame.length, Math.min(share, limits.clientQueueBytesMax));
    return this.#select(client, to).filter((connection) => connection.send(frame, bound)).length;
  }

  retainOnly(clients: ReadonlySet<ClientId>): void {
    for (const client of [...this.#clients.keys()])
      if (!clients.has(client)) this.close(client, 'this client was removed');
  }

  /** Closes one connection of the client, by default all. */
  close(client: ClientId, reason: string, id?: ConnectionId): void {
    const connections = this.#select(client, id === undefined ? undefined : [id]);
    if (connections.length === 0) return;
    this.#log('info', 'client-closed', reason, { client });
    for (const connection of connections)
      connection.close(CLOSE_CODES.policy, toPrintableAscii(reason));
  }

  /** Called every second. If connections hold too many bytes of incomplete frames, it ends the slowest ones. */
  check(): void {
    const all = this.all();
    for (const connection of all) connection.check(KEEPALIVE);
    let partial = all.reduce((sum, { partialBytes }) => sum + partialBytes, 0);
    if (partial <= limits.partialBytesMax) return;
    all.sort((one, other) => secondsHeld(other) - secondsHeld(one));
    for (const connection of all) {
      if (partial <= limits.partialBytesMax) return;
      partial -= connection.partialBytes;
      connection.terminate('too much buffered data in incomplete frames');
    }
  }

  all(): Connection[] {
    return [...this.#clients.values()].flatMap((connections) => [...connections.values()]);
  }
}

/** Ends the connection that has been idle longest, because it may be half open. */
function evictLongestIdle(connections: ReadonlyMap<ConnectionId, Connection>): void {
  [...connections.values()]
    .reduce((a, b) => (a.lastHeardMs <= b.lastHeardMs ? a : b))
    .terminate('replaced by a newer connection');
}

/**
 * Measures how slowly a connection delivers a frame: the bytes of its incomplete frame, divided by the bytes that
 * arrived in the last second.
 */
function secondsHeld({ partialBytes, progressBytes }: Connection): number {
  return partialBytes / (progressBytes + 1);
}
