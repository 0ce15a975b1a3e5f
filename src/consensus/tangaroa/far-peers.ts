/**
 * F8: the peers to which a leader sends only heartbeats. They are so far behind that they would drop new entries (F7),
 * and need their links for fetches and snapshots. Only a peer's own fetch adds it, so a liar starves only itself.
 */
import { limits } from '../../base/limits.ts';
import type { LogIndex, NodeId } from '../model/ids.ts';

/**
 * The stream resumes at this lag. The peer buffers the new entries until it has fetched the gap (F7). If writes use 80 % of
 * the link, the stream brings four times the lag meanwhile.
 */
const NEAR_BYTES = limits.earlyAppendsBytesMax / 4;

/** The bytes that an AppendEntries with one entry has on the wire, at least, beside the entry's payload. */
const ENVELOPE_BYTES = 256;
/** A link's queue can hold 100,000 small entries, so it is measured in this many steps instead. */
export const QUEUE_STEPS = 64;
const STEP_BYTES = limits.peerQueueBytesMax / QUEUE_STEPS;

export class FarPeers {
  readonly #far = new Set<NodeId>();
  readonly #base: number;
  /** The last entry that each peer may have missed or dropped. It is the term's base unless it is listed. */
  readonly #missedUpTo = new Map<NodeId, number>();
  #tip: number;
  /** The memory of all proposals of this term, and that sum before each of the newest ones. */
  #proposedBytes = 0;
  readonly #offsets: number[] = [];
  /** The entries that completed the newest steps of wire bytes, and the bytes since then. */
  readonly #steps: number[] = [];
  #stepBytes = 0;
  /** The queue of a peer that lacks this entry has overflowed. */
  #overflowIndex = 0;

  constructor(base: LogIndex) {
    this.#base = base;
    this.#tip = base;
  }

  get sizes(): Readonly<Record<'peers' | 'offsets' | 'steps', number>> {
    return {
      peers: this.#missedUpTo.size,
      offsets: this.#offsets.length,
      steps: this.#steps.length,
    };
  }

  /** Counts the next entry, and returns the peers that must not get it. */
  onProposed(memoryBytes: number, payloadBytes: number): readonly NodeId[] {
    this.#tip++;
    this.#offsets.push(this.#proposedBytes);
    this.#proposedBytes += memoryBytes;
    while (this.#proposedBytes - (this.#offsets[1] ?? Infinity) > limits.earlyAppendsBytesMax)
      this.#offsets.shift();
    this.#stepBytes += ENVELOPE_BYTES + payloadBytes;
    for (; this.#stepBytes >= STEP_BYTES; this.#stepBytes -= STEP_BYTES)
      if (this.#steps.push(this.#tip) > QUEUE_STEPS) this.#overflowIndex = this.#steps.shift() ?? 0;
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
    const hasGap = from <= (this.#missedUpTo.get(peer) ?? this.#base);
    if (!hasGap && from > this.#overflowIndex) return;
    this.#missedUpTo.set(peer, this.#tip);
    if (this.#bytesAbove(from - 1) > limits.earlyAppendsBytesMax) this.#far.add(peer);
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
