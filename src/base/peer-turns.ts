/**
 * F2: chooses the peer for each request of a fetch. Peers take turns by time, and no answer extends a turn. So a peer
 * that answers slowly or sparsely holds the fetch for at most two timeouts, where a silent one holds it for one.
 */
import { AnswerTimer } from './answer-timer.ts';
import { backoffMs, type Backoff } from './backoff.ts';
import { maxOf, minOf } from './collections.ts';

/** F1: for how long the times of a peer outlast a complete fetch, counted from its last request or answer. */
const FORGET_AFTER_MS = 10_000;

class PeerRequests {
  /** Requests are identified by the first index that they ask for. */
  readonly timer: AnswerTimer<number> = new AnswerTimer();
  /** The last request, until it is answered. */
  pending: { readonly from: number; readonly atMs: number } | null = null;
  /** The number of the peer's last turn; 0 if it has had none. */
  lastTurn = 0;
  usedAtMs = -Infinity;
}

export class PeerTurns<Peer> {
  readonly #timeout: Backoff;
  readonly #peers = new Map<Peer, PeerRequests>();
  #turn: { readonly peer: Peer; readonly sinceMs: number } | null = null;
  #turns = 0;
  /** When the request in flight was sent; null if none is. */
  #askedAtMs: number | null = null;
  /** F1: turns that have failed since the awaited peer last gave a useful answer. Late answers of others do not reset it. */
  #failures = 0;
  /** The last peer that gave a useful answer in time, unless it has failed since. */
  #lastUseful: Peer | null = null;

  /** `timeout.maxMs` is the longest wait that an outage can leave behind. */
  constructor(timeout: Backoff) {
    this.#timeout = timeout;
  }

  get sizes(): Readonly<Record<'peers' | 'unanswered', number>> {
    const unanswered = [...this.#peers.values()].map(({ timer }) => timer.size);
    return { peers: this.#peers.size, unanswered: maxOf(unanswered, 0) };
  }

  /** The peer that has the request in flight. */
  get awaited(): Peer | null {
    return this.#askedAtMs === null ? null : (this.#turn?.peer ?? null);
  }

  /** Whether the peer owes an answer that begins at this index, however late. */
  owes(peer: Peer, from: number): boolean {
    return this.#peers.get(peer)?.timer.awaits(from) === true;
  }

  /** Whether an answer that begins at this index ends the request in flight. The answer to an earlier request does not. */
  isAwaited(peer: Peer, from: number): boolean {
    if (peer !== this.awaited) return false;
    return this.#of(peer).pending?.from === from || !this.owes(peer, from);
  }

  /** Whether the request in flight has timed out, or its link is gone. */
  isOverdue(connected: readonly Peer[], nowMs: number): boolean {
    if (this.#turn === null || this.#askedAtMs === null) return false;
    return (
      !connected.includes(this.#turn.peer) || nowMs - this.#askedAtMs >= this.#timeoutMs(connected)
    );
  }

  /** The peers that may be asked now, the one whose turn it is first. `isReceiving` is as in `Links.peers`. */
  candidates(
    connected: readonly Peer[],
    nowMs: number,
    isReceiving: (peer: Peer) => boolean = () => false,
  ): readonly Peer[] {
    for (const [peer, requests] of this.#peers)
      if (!connected.includes(peer)) requests.pending = null;
    if (this.#turn !== null && nowMs - this.#turn.sinceMs >= this.#timeoutMs(connected))
      this.#turn = null;
    // A failed turn passes back to the last useful peer, which may be the only one that has the data.
    const first = this.#turn?.peer ?? (this.#failures > 0 ? this.#lastUseful : null);
    const rankOf = (peer: Peer): number => (peer === first ? -1 : this.#of(peer).lastTurn);
    // F1: a repeated request would only queue a copy behind an answer that is still on its way.
    const isFree = (peer: Peer): boolean => {
      const { pending, timer } = this.#of(peer);
      return pending === null || (nowMs - pending.atMs >= timer.transitMs && !isReceiving(peer));
    };
    return connected.filter(isFree).sort((a, b) => rankOf(a) - rankOf(b));
  }

  onRequest(peer: Peer, from: number, nowMs: number): void {
    const requests = this.#of(peer);
    if (this.#turn?.peer !== peer) {
      this.#turn = { peer, sinceMs: nowMs };
      requests.lastTurn = ++this.#turns;
    }
    this.#askedAtMs = nowMs;
    requests.pending = { from, atMs: nowMs };
    requests.usedAtMs = nowMs;
    requests.timer.onRequest(from, nowMs);
  }

  /** Records an answer that begins at the index `from`, also a late one. */
  onAnswer(peer: Peer, from: number, isUseful: boolean, nowMs: number): void {
    const requests = this.#of(peer);
    const isAwaited = this.isAwaited(peer, from);
    requests.timer.onAnswer(from, nowMs);
    requests.usedAtMs = nowMs;
    if (requests.pending?.from === from) requests.pending = null;
    if (!isAwaited) return;
    if (!isUseful) return this.fail();
    this.#failures = 0;
    this.#askedAtMs = null;
    this.#lastUseful = peer;
  }

  /**
   * Nothing is missing. On a full link, the next gap opens while answers are still on their way, so recent times and
   * requests remain. Older ones and the backoff end, because a faulty leader could use them to delay later fetches.
   */
  onComplete(nowMs: number): void {
    this.#turn = null;
    this.#failures = 0;
    for (const [peer, { usedAtMs }] of this.#peers)
      if (nowMs - usedAtMs >= FORGET_AFTER_MS) this.#peers.delete(peer);
  }

  /** Gives up the request in flight, and ends the turn. */
  fail(): void {
    if (this.#lastUseful === this.awaited) this.#lastUseful = null;
    this.#turn = null;
    this.#askedAtMs = null;
    this.#failures++;
  }

  /**
   * The fastest peer sets the timeout, so that no faulty one can lengthen it. Peers that have never answered count as
   * the fastest only in their own turns, once most peers have answered. Otherwise one silent peer would make each slow
   * answer overdue, and fill the link with copies.
   */
  #timeoutMs(connected: readonly Peer[]): number {
    const transits = connected.map((peer) => this.#of(peer).timer.transitMs);
    const measured = transits.filter((ms) => ms > 0);
    const isMeasured = this.#turn !== null && this.#of(this.#turn.peer).timer.transitMs > 0;
    const fastestMs = isMeasured && 2 * measured.length > transits.length ? minOf(measured) : 0;
    return Math.max(backoffMs(this.#timeout, this.#failures), fastestMs);
  }

  #of(peer: Peer): PeerRequests {
    const requests = this.#peers.get(peer) ?? new PeerRequests();
    this.#peers.set(peer, requests);
    return requests;
  }
}
