/** A histogram of durations. The difference between two readings shows how long the operations between them took. */

/** The longest delay that a timer supports, about 25 days. With a longer one, it fires after a millisecond. */
export const TIMER_DELAY_MS_MAX = 2_147_483_647;

/** Upper bounds of the buckets in milliseconds; one more bucket counts longer durations. */
export const HISTOGRAM_BUCKETS_MS = [
  1, 2, 3, 5, 7, 10, 15, 20, 30, 50, 70, 100, 150, 200, 300, 500, 700, 1_000, 2_000, 5_000,
] as const;

/** A reading of a histogram: the count in each bucket and the sum of all durations, since the process started. */
export interface HistogramCounts {
  readonly counts: readonly number[];
  readonly sumMs: number;
}

export class DurationHistogram {
  readonly #counts: number[] = Array.from({ length: HISTOGRAM_BUCKETS_MS.length + 1 }, () => 0);
  #sumMs = 0;

  /** Counts a negative duration as 0. A wall clock that is set back can produce one. */
  add(ms: number, times = 1): void {
    const took = Math.max(0, ms);
    let at = 0;
    while (at < HISTOGRAM_BUCKETS_MS.length && took > (HISTOGRAM_BUCKETS_MS[at] as number)) at++;
    this.#counts[at] = (this.#counts[at] as number) + times;
    this.#sumMs += took * times;
  }

  read(): HistogramCounts {
    return { counts: [...this.#counts], sumMs: this.#sumMs };
  }
}

/** The durations counted between two readings; all of `later` if the process restarted in between. */
export function histogramDelta(later: HistogramCounts, earlier: HistogramCounts): HistogramCounts {
  const counts = later.counts.map((count, at) => count - (earlier.counts[at] ?? 0));
  if (counts.some((count) => count < 0)) return later;
  return { counts, sumMs: Math.max(0, later.sumMs - earlier.sumMs) };
}

export function sampleCount({ counts }: HistogramCounts): number {
  return counts.reduce((sum, count) => sum + count, 0);
}

export function meanMs(durations: HistogramCounts): number | null {
  const count = sampleCount(durations);
  return count === 0 ? null : durations.sumMs / count;
}

/**
 * The quantile `share` (0 to 1), interpolated within its bucket; null for an empty histogram. Durations beyond the last
 * bound count as that bound.
 */
export function quantileMs(durations: HistogramCounts, share: number): number | null {
  const rank = share * sampleCount(durations);
  if (rank === 0) return null;
  let below = 0;
  for (const [at, count] of durations.counts.entries()) {
    const [from, to] = [HISTOGRAM_BUCKETS_MS[at - 1] ?? 0, HISTOGRAM_BUCKETS_MS[at]];
    if (to === undefined) return from;
    if (below + count >= rank) return from + ((rank - below) / count) * (to - from);
    below += count;
  }
  return null;
}
