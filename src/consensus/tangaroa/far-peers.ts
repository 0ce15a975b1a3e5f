/**
 * F8: the peers to which a leader sends only heartbeats. They are so far behind that they would drop new entries (F7),
 * and need their links for fetches and snapshots. Only a peer's own fetch adds it, so a liar starves only itself.
 */
import { limits } from '../../base/limits.ts';
import type { LogIndex, NodeId } from '../model/ids.ts';

/** The stream resumes at this lag. It slows the peer's fetches down, so the lag may grow again for a while. */
const NEAR_BYTES = limits.earlyAppendsBytesMax / 2;

export class FarPeers {
  readonly #far = new Set<NodeId>();
  readonly #base: number;
  /** The last entry that each peer may have missed or dropped. It is the term's base unless it is listed. */
  readonly #missedUpTo = new Map<NodeId, number>();
  #tip: number;
  /** The memory of all proposals of this term, and that sum before each of the newest ones. */
  #proposedBytes = 0;
  readonly #offsets: number[] = [];

  constructor(base: LogIndex) {
    this.#base = base;
    this.#tip = base;
  }

  get sizes(): Readonly<Record<'peers' | 'offsets', number>> {
    return { peers: this.#missedUpTo.size, offsets: this.#offsets.length };
  }

  /** Counts the next entry, and returns the peers that must not get it. */
  onProposed(memoryBytes: number): readonly NodeId[] {
    this.#tip++;
    this.#offsets.push(this.#proposedBytes);
    this.#proposedBytes += memoryBytes;
    while (this.#proposedBytes - (this.#offsets[1] ?? Infinity) > limits.peerQueueBytesMax)
      this.#offsets.shift();
    for (const peer of this.#far) this.#missedUpTo.set(peer, this.#tip);
    return [...this.#far];
  }

  onConnected(peer: NodeId): void {
    this.#missedUpTo.set(peer, this.#tip);
  }

  /**
   * A peer that is merely slow fetches, too, but its link will still deliver all entries, unless its queue has
   * overflowed. It keeps its stream, because fetches move only one answer per round trip.
   */
  onFetch(peer: NodeId, from: LogIndex): void {
    this.onProgress(peer, from - 1);
    const lagBytes = this.#bytesAbove(from - 1);
    const hasGap = from <= (this.#missedUpTo.get(peer) ?? this.#base);
    if (!hasGap && lagBytes <= limits.peerQueueBytesMax) return;
    this.#missedUpTo.set(peer, this.#tip);
    if (lagBytes > limits.earlyAppendsBytesMax) this.#far.add(peer);
  }

  /** Records that the peer holds the entries up to `index`. */
  onProgress(peer: NodeId, index: number): void {
    if (this.wouldResume(peer, index)) this.#far.delete(peer);
  }

  wouldResume(peer: NodeId, index: number): boolean {
    return this.#far.has(peer) && this.#bytesAbove(index) <= NEAR_BYTES;
  }

  /** Entries of earlier terms do not count, because they do not displace this term's from the peer's memory. */
  #bytesAbove(index: number): number {
    const at = Math.max(0, this.#offsets.length - (this.#tip - index));
    return this.#proposedBytes - (this.#offsets[at] ?? this.#proposedBytes);
  }
}
