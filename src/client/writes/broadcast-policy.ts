/**
 * C11: decides which requests a client broadcasts to all voters instead of sending them to the leader alone. Voters can
 * detect a slow leader only by timing requests that they have received (S5), but each such request costs them work. So
 * a client broadcasts only after slow answers, and clients whose requests share log entries take turns.
 */
import { maxOf, minOf } from '../../base/collections.ts';
import type { Random } from '../../base/random.ts';
import { tickIntervalMs, type ProtocolParameters } from '../../consensus/model/configuration.ts';
import type { ReplyTally } from './tally.ts';

/** An answer is slow if it takes longer than a tick plus this many round trips. A write needs two round trips. */
const TOLERANCE = 3;
/**
 * After a slow answer, the client broadcasts for this many times that answer's latency. So one slow answer causes few
 * broadcasts, and a leader that delays requests only between these periods can do so for just a fifth of the time.
 */
const BROADCAST_TIME_FACTOR = 4;
/**
 * The latency of requests to the leader alone expires after this many times its length. A client that broadcasts all
 * requests gets no new sample of it, so one stall would otherwise make it broadcast for as long as the cluster is busy.
 */
const UNICAST_EXPIRY_FACTOR = 16;
/** Larger requests are never broadcast, because the copies would saturate the client's network link. */
const BROADCAST_BYTES_MAX = 32_768;
/** C10: each client chooses `f` of the `3f` followers, so a follower answers about one request in three. */
const REQUESTS_PER_FOLLOWER_REPLY = 3;
/** The weight of the newest sample in a moving average. */
const WEIGHT = 1 / 4;

export interface BroadcastPolicyDeps {
  readonly parameters: () => ProtocolParameters;
  /** The time within which a quorum has answered a query or a write; Infinity if it is unknown. */
  readonly quorumRoundTripMs: () => number;
  readonly random: Random;
}

export class RequestBroadcastPolicy {
  readonly #deps: BroadcastPolicyDeps;
  #untilMs = -Infinity;
  /** The average latencies of requests that were sent to the leader alone, and of requests that were broadcast. */
  #unicastMs: number | null = null;
  #broadcastMs: number | null = null;
  #unicastExpiresMs = Infinity;
  /** The number of requests in the entry of the last answer. */
  #entryRequests = 1;

  constructor(deps: BroadcastPolicyDeps) {
    this.#deps = deps;
  }

  shouldBroadcast(bytes: number, isBroadcastPending: boolean, nowMs: number): boolean {
    if (nowMs >= this.#untilMs || bytes > BROADCAST_BYTES_MAX) return false;
    // If requests to the leader alone are much slower than broadcast ones, all are broadcast: the leader may be
    // delaying the requests that other voters cannot time.
    if ((this.#unicastMs ?? 0) > this.#limitMs(this.#broadcastMs ?? Infinity)) return true;
    return (
      !isBroadcastPending &&
      (this.#entryRequests === 1 || this.#deps.random.below(this.#entryRequests) === 0)
    );
  }

  answered(wasBroadcast: boolean, tookMs: number, tally: ReplyTally, nowMs: number): void {
    const { requestTimeoutMs } = this.#deps.parameters();
    if (wasBroadcast) {
      this.#broadcastMs = movingAverage(this.#broadcastMs, tookMs);
      if (nowMs > this.#unicastExpiresMs) this.#unicastMs = null;
    } else {
      this.#unicastMs = movingAverage(this.#unicastMs, tookMs);
      this.#unicastExpiresMs =
        nowMs + UNICAST_EXPIRY_FACTOR * Math.min(this.#unicastMs, requestTimeoutMs);
    }
    if (tookMs > this.#limitMs(this.#deps.quorumRoundTripMs())) {
      const slowMs = Math.min(tookMs, requestTimeoutMs);
      this.#untilMs = Math.max(this.#untilMs, nowMs + BROADCAST_TIME_FACTOR * slowMs);
    }
    if (nowMs < this.#untilMs) this.#entryRequests = requestsInEntry(tally);
  }

  #limitMs(usualMs: number): number {
    return tickIntervalMs(this.#deps.parameters()) + TOLERANCE * usualMs;
  }
}

function movingAverage(averageMs: number | null, ms: number): number {
  return averageMs === null ? ms : averageMs + WEIGHT * (ms - averageMs);
}

/**
 * Estimates the number of requests in an entry from its shared replies (C10). The leader's reply covers all of them.
 * A faulty voter may claim any number, so the lowest count limits the estimate.
 */
function requestsInEntry(tally: ReplyTally): number {
  const counts = [...tally.values()].map(({ reply: { answer } }) =>
    answer?.kind === 'shared-reply' ? answer.signed.statement.count : 0,
  );
  return Math.max(1, Math.min(maxOf(counts), REQUESTS_PER_FOLLOWER_REPLY * minOf(counts)));
}
