/** Computes the retransmission timeout of requests (C4) with TCP's round-trip estimator (RFC 6298), within bounds. */
import type { Random } from '../../base/random.ts';
import type { NodeId } from '../../consensus/model/ids.ts';

const FIRST_MS = 400;
const MIN_MS = 250;
const MAX_MS = 4_000;
/** The timeout covers the client's own backlog with this margin, up to a bound, because the leader may cause it. */
const BACKLOG = { factor: 1.5, maxMs: 1_500 } as const;

export class RoundTripEstimator {
  /**
   * The shortest round trip to the current leader, that is, the network latency without queueing. 0 before the first
   * sample.
   */
  leastMs = 0;
  smoothedMs = 0;
  #deviationMs = 0;
  /** The leader of the last sample; undefined if the next sample replaces `leastMs` in any case. */
  #leader: NodeId | null | undefined;
  /**
   * The minimum timeout while backing off: twice the last timeout that expired. It is reset to 0 when a request is
   * answered without a resend.
   */
  #backoffMs = 0;

  /**
   * Adds a round-trip sample. Pass only requests that were sent once, because after a resend it is unknown which
   * attempt was answered (Karn's algorithm). `leader` is the node that ordered the request; null if it is unknown.
   */
  addSample(roundTripMs: number, leader: NodeId | null): void {
    this.#backoffMs = 0;
    const isSame = leader === this.#leader && this.leastMs > 0;
    this.leastMs = isSame ? Math.min(this.leastMs, roundTripMs) : roundTripMs;
    this.#leader = leader;
    if (this.smoothedMs === 0) {
      this.smoothedMs = roundTripMs;
      this.#deviationMs = roundTripMs / 2;
      return;
    }
    const error = roundTripMs - this.smoothedMs;
    this.smoothedMs += error / 8;
    this.#deviationMs += (Math.abs(error) - this.#deviationMs) / 4;
  }

  forgetLeast(): void {
    this.#leader = undefined;
  }

  /**
   * Backs off after a timeout. New requests wait longer, too, because a slow cluster would otherwise get every request
   * twice.
   */
  onTimeout(timeoutMs: number): void {
    this.#backoffMs = Math.max(this.#backoffMs, 2 * timeoutMs);
  }

  /** Milliseconds to wait for an answer, with jitter. `backlogMs` is the time that the client's outstanding bytes need. */
  timeoutMs(random: Random, backlogMs: number): number {
    const expectedMs = this.smoothedMs + 4 * this.#deviationMs;
    const base = this.smoothedMs === 0 ? FIRST_MS : Math.max(MIN_MS, expectedMs);
    const leastMs = Math.min(BACKLOG.maxMs, BACKLOG.factor * backlogMs);
    const ms = Math.min(MAX_MS, Math.max(base, this.#backoffMs, leastMs));
    return ms + random.below(Math.ceil(ms / 4) + 1);
  }
}
