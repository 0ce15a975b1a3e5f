/** A node's recent throughput and latency, second by second, for the dashboard. Prometheus covers longer periods. */
import { histogramDelta, quantileMs } from '../base/durations.ts';
import { limits } from '../base/limits.ts';
import type { StatusReport } from '../wire/report.ts';

/** The measurements of the second that ended at `timeMs`. Latencies are null if nothing was executed. */
export interface PerformanceSample {
  /** Milliseconds since 1970. */
  readonly timeMs: number;
  readonly commandsPerSecond: number;
  readonly medianMs: number | null;
  readonly slowMs: number | null;
}

const P99 = 0.99;
const SAMPLE_MS = 1_000;

type SampledReport = Pick<StatusReport, 'clockMs' | 'timings' | 'counters'>;

export class PerformanceHistory {
  readonly #samples: PerformanceSample[] = [];
  #last: SampledReport | null = null;

  /** The samples after `timeMs`, the newest last. */
  after(timeMs: number): readonly PerformanceSample[] {
    const at = this.#samples.findLastIndex((sample) => sample.timeMs <= timeMs);
    return this.#samples.slice(at + 1);
  }

  /** Adds a sample if a second has passed since the last one, and otherwise does nothing. */
  record(report: SampledReport): void {
    const before = this.#last;
    const tookMs = before === null ? Infinity : report.clockMs - before.clockMs;
    // Skips reports within a second of the last one. If the clock was set back, a new interval starts with this report.
    if (before !== null && tookMs >= 0 && tookMs < SAMPLE_MS) return;
    this.#last = report;
    if (before === null || tookMs < 0) return;
    const commits = histogramDelta(report.timings.commits, before.timings.commits);
    const commands = report.counters.commands - before.counters.commands;
    this.#samples.push({
      timeMs: report.clockMs,
      commandsPerSecond: Math.round((1_000 * commands) / tookMs),
      medianMs: rounded(quantileMs(commits, 0.5)),
      slowMs: rounded(quantileMs(commits, P99)),
    });
    if (this.#samples.length > limits.adminSamplesMax) this.#samples.shift();
  }
}

/** Rounds a duration, because the histogram's buckets do not allow more precision. */
function rounded(ms: number | null): number | null {
  return ms === null ? null : ms < 10 ? Math.round(10 * ms) / 10 : Math.round(ms);
}
