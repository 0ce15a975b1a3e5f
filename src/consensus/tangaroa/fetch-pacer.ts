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

export class FetchPacer {
  /** The last request to each peer: the first index that it asks for, and its time. */
  readonly #asked = new Map<NodeId, { readonly from: number; readonly atMs: number }>();
  readonly #answers = new Map<NodeId, { readonly bytes: number; readonly ms: number }>();
  #pausedUntilMs = -Infinity;
  #streamsUntilMs = -Infinity;

  get sizes(): Readonly<Record<'peers', number>> {
    return { peers: Math.max(this.#asked.size, this.#answers.size) };
  }

  /** F6: either the leader must be honest, so that it withholds nothing, or one of the timed peers. */
  isPaused(nowMs: number, leader: NodeId, voters: readonly NodeId[]): boolean {
    if (nowMs >= Math.min(this.#pausedUntilMs, this.#streamsUntilMs)) return false;
    return isBlockingSet(voters, new Set([leader, ...this.#answers.keys()]));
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
   * The fastest peer sets the pause, so that no faulty one can lengthen it. An answer to an earlier request is not timed,
   * because it would seem fast, and end all pauses.
   */
  onAnswer(
    peer: NodeId,
    from: number,
    bytes: number,
    nowMs: number,
    voters: readonly NodeId[],
  ): void {
    const asked = this.#asked.get(peer);
    if (asked?.from !== from) return;
    this.#asked.delete(peer);
    if (bytes < ANSWER_BYTES_MIN) return;
    this.#answers.set(peer, { bytes, ms: nowMs - asked.atMs });
    // Much smaller answers are faster on any link. They are ignored once f+1 voters have sent one of at least half this size.
    const similar = new Map([...this.#answers].filter(([, answer]) => 2 * answer.bytes >= bytes));
    const compared = isBlockingSet(voters, new Set(similar.keys())) ? similar : this.#answers;
    const pauseMs = PAUSE_FACTOR * minOf([...compared.values()].map(({ ms }) => ms));
    this.#pausedUntilMs = nowMs + Math.min(pauseMs, PAUSE_MS_MAX);
  }
}
