/**
 * F7: paces the fetches of a node whose leader's entries arrive without a gap, but late. The leader may be withholding
 * them (F6). But if the node's link is full, fetches only bring copies, which slow the leader's entries down further.
 */
import { minOf } from '../../base/collections.ts';
import type { NodeId } from '../model/ids.ts';
import { isBlockingSet } from '../model/quorum.ts';

/** A pause lasts this many times as long as an answer took. F6 allows no more. */
const PAUSE_FACTOR = 2;
/** Bounds the pause that a faulty peer can cause before an honest one has answered. */
const PAUSE_MS_MAX = 10_000;
/** Without the leader's entries for this long, the node depends on its fetches. */
const STREAM_TIMEOUT_MS = 3_000;
/** The time of a smaller answer shows the distance, not a full link. */
const ANSWER_BYTES_MIN = 32_768;

interface Pause {
  readonly untilMs: number;
  /** The size of the answer that began the pause. */
  readonly bytes: number;
  /** The peers that were compared, of which the fastest has set the pause. */
  readonly timed: readonly NodeId[];
}

export class FetchPacer {
  /** The last request to each peer: the first index that it asks for, and its time. */
  readonly #asked = new Map<NodeId, { readonly from: number; readonly atMs: number }>();
  readonly #answers = new Map<NodeId, { readonly bytes: number; readonly ms: number }>();
  #pause: Pause = { untilMs: -Infinity, bytes: 0, timed: [] };
  #streamsUntilMs = -Infinity;

  get sizes(): Readonly<Record<'peers', number>> {
    return { peers: Math.max(this.#asked.size, this.#answers.size) };
  }

  /** F6: either the leader must be honest, so that it withholds nothing, or one of the timed peers. */
  isPaused(nowMs: number, leader: NodeId, voters: readonly NodeId[]): boolean {
    if (nowMs >= Math.min(this.#pause.untilMs, this.#streamsUntilMs)) return false;
    return isBlockingSet(voters, new Set([leader, ...this.#pause.timed]));
  }

  /** Entries of the leader have arrived without a gap. */
  onStreamed(nowMs: number): void {
    this.#streamsUntilMs = nowMs + STREAM_TIMEOUT_MS;
  }

  onGap(): void {
    this.#streamsUntilMs = -Infinity;
  }

  onRequest(peer: NodeId, from: number, nowMs: number): void {
    this.#asked.set(peer, { from, atMs: nowMs });
  }

  /**
   * The fastest peer sets the pause, so that no faulty one can lengthen it. Two kinds of answers would seem fast, and end
   * all pauses, so they do not count: one of less than half the size, and one to an earlier request.
   */
  onAnswer(peer: NodeId, from: number, bytes: number, nowMs: number): void {
    const asked = this.#asked.get(peer);
    if (asked?.from !== from) return;
    this.#asked.delete(peer);
    if (bytes < ANSWER_BYTES_MIN) return;
    this.#answers.set(peer, { bytes, ms: nowMs - asked.atMs });
    if (nowMs < this.#pause.untilMs && 2 * bytes < this.#pause.bytes) return;
    const similar = [...this.#answers].filter(([, answer]) => 2 * answer.bytes >= bytes);
    const pauseMs = Math.min(PAUSE_FACTOR * minOf(similar.map(([, { ms }]) => ms)), PAUSE_MS_MAX);
    this.#pause = { untilMs: nowMs + pauseMs, bytes, timed: similar.map(([id]) => id) };
  }
}
