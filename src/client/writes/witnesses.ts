/**
 * C11: decides which requests go to all voters at once. Voters can time only the requests that they have (S5), but each
 * such request costs them work. So a client _shows_ requests only after slow answers, and the clients of a crowded
 * entry take turns.
 */
import type { Random } from '../../base/random.ts';
import { tickMsOf } from '../../consensus/model/configuration.ts';
import type { Parameters } from '../../consensus/model/configuration.ts';
import type { Tally } from './tally.ts';

/** An answer is slow if it takes a tick and this many round trips. A write needs two of them. */
const TOLERANCE = 3;
/**
 * The client shows requests for this many times as long as a slow answer took. So one slow answer costs few frames, and
 * a leader that delays only hidden requests gets a fifth of the time.
 */
const SHOWN_PER_SLOW = 4;
/** Larger requests would fill the client's network link. */
const SHOWN_BYTES_MAX = 32_768;
/** The weight of the newest answer in an average. */
const WEIGHT = 1 / 4;

export interface WitnessesDeps {
  readonly parameters: () => Parameters;
  /** The time within which a quorum has answered a query; Infinity if it is unknown. */
  readonly quorumRoundTripMs: () => number;
  readonly random: Random;
}

export class Witnesses {
  readonly #deps: WitnessesDeps;
  #untilMs = -Infinity;
  #quickestMs = Infinity;
  /** The average times of answers to requests that only the leader got, and to shown ones. */
  #hiddenMs: number | null = null;
  #shownMs: number | null = null;
  /** For how many requests the voters signed together with the last answer (C10). */
  #crowd = 1;

  constructor(deps: WitnessesDeps) {
    this.#deps = deps;
  }

  /** Whether to show a new request. `isAnyShown`: whether a shown request is still unanswered. */
  shows(bytes: number, isAnyShown: boolean, nowMs: number): boolean {
    if (nowMs >= this.#untilMs || bytes > SHOWN_BYTES_MAX) return false;
    // The leader may delay just those requests that the voters cannot see.
    if ((this.#hiddenMs ?? 0) > this.#limitMs(this.#shownMs ?? Infinity)) return true;
    return !isAnyShown && (this.#crowd === 1 || this.#deps.random.below(this.#crowd) === 0);
  }

  answered(wasShown: boolean, tookMs: number, tally: Tally, nowMs: number): void {
    if (wasShown) this.#shownMs = averaged(this.#shownMs, tookMs);
    else this.#hiddenMs = averaged(this.#hiddenMs, tookMs);
    this.#quickestMs = Math.min(this.#quickestMs, tookMs);
    // Nodes may have been busy when they answered the queries, and no write is quicker than a round trip.
    const roundTripMs = Math.min(this.#deps.quorumRoundTripMs(), this.#quickestMs);
    if (tookMs > this.#limitMs(roundTripMs)) {
      const slowMs = Math.min(tookMs, this.#deps.parameters().requestTimeoutMs);
      this.#untilMs = Math.max(this.#untilMs, nowMs + SHOWN_PER_SLOW * slowMs);
    }
    if (nowMs < this.#untilMs) this.#crowd = crowdOf(tally);
  }

  #limitMs(usualMs: number): number {
    return tickMsOf(this.#deps.parameters()) + TOLERANCE * usualMs;
  }
}

function averaged(averageMs: number | null, ms: number): number {
  return averageMs === null ? ms : averageMs + WEIGHT * (ms - averageMs);
}

/** The lowest count among the replies, because a faulty voter may claim any. */
function crowdOf(tally: Tally): number {
  const counts = [...tally.values()].map(({ reply: { answer } }) =>
    answer?.kind === 'shared-reply' ? answer.signed.statement.count : 1,
  );
  return Math.max(1, Math.min(...counts));
}
