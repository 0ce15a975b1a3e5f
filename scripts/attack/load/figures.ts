/** Computes throughput and latency for a time interval. Times are `performance.now()` in the load process. */
import { percentile } from '../../lib/figures/statistics.ts';
import type { LoadClient } from './client.ts';

/** The parts of a client that the figures need. */
type Operations = Pick<LoadClient, 'done' | 'failedAtMs' | 'liedToAtMs'>;

export const THROUGHPUT_BIN_MS = 100;

/** The phases of a round, in order. */
export const ROUND_PHASES = ['before', 'during', 'after'] as const;
export type RoundPhase = (typeof ROUND_PHASES)[number];

export interface TimeInterval {
  readonly fromMs: number;
  readonly toMs: number;
}

/** The figures of all clients together, or of one. */
export interface PhaseStatistics {
  readonly acknowledged: number;
  readonly perSecond: number;
  /** Milliseconds; null if nothing was acknowledged. */
  readonly p50Ms: number | null;
  readonly p99Ms: number | null;
  readonly failed: number;
  /** Answers that the client accepted although they were wrong. */
  readonly lies: number;
  /** The longest time without an acknowledged operation. It may have begun before the interval. */
  readonly gapMs: number;
}

export function computePhaseStatistics(
  clients: readonly Operations[],
  interval: TimeInterval,
): PhaseStatistics {
  const { fromMs, toMs } = interval;
  const isWithin = (atMs: number): boolean => atMs >= fromMs && atMs < toMs;
  const done = clients.flatMap((client) => client.done.filter(({ atMs }) => isWithin(atMs)));
  const tookMs = Float64Array.from(done, (one) => one.tookMs).sort();
  const count = (of: (client: Operations) => readonly number[]): number =>
    clients.reduce((sum, client) => sum + of(client).filter(isWithin).length, 0);
  return {
    acknowledged: done.length,
    perSecond: (1_000 * done.length) / (toMs - fromMs),
    p50Ms: done.length === 0 ? null : percentile(tookMs, 50),
    p99Ms: done.length === 0 ? null : percentile(tookMs, 99),
    failed: count((client) => client.failedAtMs),
    lies: count((client) => client.liedToAtMs),
    gapMs: longestGap(
      clients.flatMap((client) => client.done.map(({ atMs }) => atMs)),
      interval,
    ),
  };
}

export function longestGap(atMs: readonly number[], { fromMs, toMs }: TimeInterval): number {
  const ends = [...atMs].filter((end) => end < toMs).sort((a, b) => a - b);
  let last = ends.findLast((end) => end < fromMs) ?? fromMs;
  let longest = 0;
  for (const end of [...ends.filter((one) => one >= fromMs), toMs]) {
    longest = Math.max(longest, end - last);
    last = end;
  }
  return longest;
}

/** Acknowledged operations per second, for each tenth of a second from `fromMs` on. */
export function throughputCurve(
  clients: readonly Operations[],
  fromMs: number,
  toMs: number,
): readonly number[] {
  const bins = Array.from(
    { length: Math.max(1, Math.floor((toMs - fromMs) / THROUGHPUT_BIN_MS)) },
    () => 0,
  );
  for (const { done } of clients)
    for (const { atMs } of done) {
      const bin = Math.floor((atMs - fromMs) / THROUGHPUT_BIN_MS);
      if (bin >= 0 && bin < bins.length) bins[bin] = (bins[bin] ?? 0) + 1_000 / THROUGHPUT_BIN_MS;
    }
  return bins;
}
