/**
 * Medians of rounds, and percentiles of operations by the nearest-rank method, which always returns a measured value.
 */

/** `ascending` must not be empty, and 0 < `percent` ≤ 100. */
export function percentile(ascending: ArrayLike<number>, percent: number): number {
  const rank = Math.max(1, Math.ceil((percent / 100) * ascending.length));
  return ascending[rank - 1] as number;
}

/** For an even number of values, returns the mean of the two in the middle. `values` must not be empty. */
export function median(values: readonly number[]): number {
  const ascending = [...values].sort((a, b) => a - b);
  const middle = ascending.length / 2;
  const [low, high] = [
    ascending[Math.ceil(middle) - 1] ?? NaN,
    ascending[Math.floor(middle)] ?? NaN,
  ];
  return (low + high) / 2;
}

/** A percentile above the median is reported only if at least this many samples lie beyond it. */
const TAIL_SAMPLES_MIN = 5;

export function hasEnoughSamples(samples: number, percent: number): boolean {
  if (percent <= 50 || percent === 100) return samples > 0;
  return samples >= Math.round((100 * TAIL_SAMPLES_MIN) / (100 - percent));
}

export interface MedianAndRange {
  median: number;
  min: number;
  max: number;
}

/** `values` has one value for each round, and must not be empty. */
export function medianAndRange(values: readonly number[]): MedianAndRange {
  return { median: median(values), min: Math.min(...values), max: Math.max(...values) };
}

/** The percentiles that a latency curve shows: dense at the end, where the slow operations are. */
export const LATENCY_CURVE_PERCENTILES = Object.freeze([
  1, 5, 10, 20, 30, 40, 50, 60, 70, 80, 85, 90, 92.5, 95, 97, 98, 99, 99.5, 99.9, 99.99, 100,
]);

/** All values are milliseconds. */
export interface LatencySummary {
  /** The number of latencies. Results of earlier releases lack it. */
  samples?: number;
  p50: number;
  p90: number;
  p99: number;
  p999: number;
  max: number;
  /** The latency at each of `LATENCY_CURVE_PERCENTILES`. */
  curve: readonly number[];
}

/** Sorts `latenciesMs` in place. It must not be empty. */
export function summarizeLatency(latenciesMs: Float64Array | number[]): LatencySummary {
  latenciesMs.sort((a, b) => a - b);
  const at = (percent: number) => percentile(latenciesMs, percent);
  return {
    samples: latenciesMs.length,
    p50: at(50),
    p90: at(90),
    p99: at(99),
    p999: at(99.9),
    max: at(100),
    curve: LATENCY_CURVE_PERCENTILES.map(at),
  };
}
