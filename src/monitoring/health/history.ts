/** A node's recent throughput and latency, second by second, for the dashboard. Prometheus covers longer periods. */
import { countedBetween, quantileMs } from '../../base/durations.ts';
import { limits } from '../../base/limits.ts';
import type { Report } from '../../wire/report.ts';

/** The measurements of the second that ended at `timeMs`. Latencies are null if nothing was executed. */
export interface Sample {
  /** Milliseconds since 1970. */
  readonly timeMs: number;
  readonly commandsPerSecond: number;
  readonly medianMs: number | null;
  readonly slowMs: number | null;
}

const SLOW = 0.99;
const SAMPLE_MS = 1_000;

type Counted = Pick<Report, 'clockMs' | 'timings' | 'counters'>;

export class History {
  readonly #samples: Sample[] = [];
  #last: Counted | null = null;

  /** Samples after that time, the newest last. */
  after(timeMs: number): readonly Sample[] {
    const at = this.#samples.findLastIndex((sample) => sample.timeMs <= timeMs);
    return this.#samples.slice(at + 1);
  }

  /** Adds a sample if a second has passed. It may be called at any time. */
  look(report: Counted): void {
    const before = this.#last;
    const tookMs = before === null ? Infinity : report.clockMs - before.clockMs;
    // If the clock was set back, counting starts again.
    if (before !== null && tookMs >= 0 && tookMs < SAMPLE_MS) return;
    this.#last = report;
    if (before === null || tookMs < 0) return;
    const commits = countedBetween(report.timings.commits, before.timings.commits);
    const commands = report.counters.commands - before.counters.commands;
    this.#samples.push({
      timeMs: report.clockMs,
      commandsPerSecond: Math.round((1_000 * commands) / tookMs),
      medianMs: rounded(quantileMs(commits, 0.5)),
      slowMs: rounded(quantileMs(commits, SLOW)),
    });
    if (this.#samples.length > limits.adminSamplesMax) this.#samples.shift();
  }
}

/** Rounds a duration, because the histogram's buckets do not allow more precision. */
function rounded(ms: number | null): number | null {
  return ms === null ? null : ms < 10 ? Math.round(10 * ms) / 10 : Math.round(ms);
}
