/** Sends messages to peers. A message that vouches for stored data is held until that data is durable (N3). */
import { limits } from '../../base/limits.ts';
import type { Effect, DiskWriteTicket } from '../../consensus/core.ts';
import { ALL_PEERS, type NodeId } from '../../consensus/model/ids.ts';
import type { PeerMessageCodec } from '../protocol.ts';
import type { ReplicaComponentDeps } from '../replica-deps.ts';

type Send<M> = Extract<Effect<M>, { type: 'send' }>;

interface OutboxDeps<M> extends Pick<ReplicaComponentDeps, 'links' | 'counters'> {
  readonly wire: Pick<PeerMessageCodec<M>, 'encode'>;
}

export class PeerOutbox<M> {
  #broadcastPeers: readonly NodeId[];
  readonly #deps: OutboxDeps<M>;
  /** Messages that wait for the disk, in the order in which the core sent them. */
  #held: Send<M>[] = [];
  #isOpen = true;

  constructor(options: { readonly others: readonly NodeId[] }, deps: OutboxDeps<M>) {
    this.#broadcastPeers = options.others;
    this.#deps = deps;
  }

  send(effect: Send<M>, durable: DiskWriteTicket): void {
    if (effect.after !== null && effect.after > durable) this.#hold(effect);
    else this.#transmit(effect);
  }

  /**
   * Adds a newly linked peer to the recipients of broadcasts. If this node is behind, the peer may be a member of a
   * later epoch.
   */
  addPeer(peer: NodeId): void {
    if (!this.#broadcastPeers.includes(peer))
      this.#broadcastPeers = [...this.#broadcastPeers, peer];
  }

  get waiting(): number {
    return this.#held.length;
  }

  /**
   * Holds a message until its write is durable. A slow disk must not fill the memory, so a repeated message (M3) is
   * held only once, and messages beyond a limit are dropped. The limit is per recipient, so a peer that asks for much
   * loses only its own answers.
   */
  #hold(effect: Send<M>): void {
    let ahead = 0;
    for (const { to, message } of this.#held) {
      if (to !== effect.to) continue;
      if (message === effect.message) return;
      ahead++;
    }
    if (ahead < limits.heldSendsMax) this.#held.push(effect);
    else this.#deps.counters.framesDropped++;
  }

  /** Sends the messages that waited for tickets up to `durable`, in order. */
  release(durable: DiskWriteTicket): void {
    const held = this.#held;
    this.#held = held.filter(({ after }) => after !== null && after > durable);
    for (const effect of held)
      if (effect.after === null || effect.after <= durable) this.#transmit(effect);
  }

  /** Stops sending. Held messages are dropped, because the data that they vouch for may never become durable. */
  close(): void {
    this.#isOpen = false;
    this.#held = [];
  }

  #transmit({ to, except, message }: Send<M>): void {
    if (!this.#isOpen) return;
    const { links, counters, wire } = this.#deps;
    const frame = wire.encode(message);
    const peers = to === ALL_PEERS ? this.#broadcastPeers : [to];
    for (const peer of peers)
      if (except?.includes(peer) !== true && links.sendToPeer(peer, frame)) counters.framesOut++;
  }
}
