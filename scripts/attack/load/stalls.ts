/**
 * Measures how long the machine held the cluster up: a process waited for a core, the disk was slow, or everything was
 * paused. A cluster that an attack has stopped is idle, and waits for none of these.
 */
import { readFileSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';

const SAMPLE_MS = 100;
/** A timer and a sync may take this long together on a machine that is not overloaded. */
const USUAL_MS = 25;

/** The total time for which the machine had stalled until `atMs`. */
export interface StallSample {
  readonly atMs: number;
  readonly stalledMs: number;
}

/** How long the main thread of a process has waited for a core. Only Linux provides this (sched-stats). */
function runQueueMs(pid: number): number {
  try {
    return Number(readFileSync(`/proc/${pid}/schedstat`, 'utf8').split(' ')[1]) / 1e6;
  } catch {
    return 0;
  }
}

export class StallMonitor {
  readonly samples: StallSample[] = [];
  /** The processes on which the service depends. */
  pids: readonly number[] = [];
  #isOver = false;

  /** Samples until `end` is called. `file` is on the disk of the nodes. */
  async run(file: string): Promise<void> {
    const probe = await open(file, 'w');
    try {
      for (let stalledMs = 0; !this.#isOver;) {
        const fromMs = performance.now();
        this.samples.push({ atMs: fromMs, stalledMs });
        const waited = this.pids.map((pid) => [pid, runQueueMs(pid)] as const);
        await sleep(SAMPLE_MS);
        await probe.write('x', 0);
        await probe.datasync();
        const tookMs = performance.now() - fromMs;
        const queuedMs = waited.map(([pid, ms]) => runQueueMs(pid) - ms);
        stalledMs += Math.min(tookMs, Math.max(0, tookMs - SAMPLE_MS - USUAL_MS, ...queuedMs));
      }
    } finally {
      await probe.close();
    }
  }

  end(): void {
    this.#isOver = true;
  }
}

/** A clock that stands still while the machine stalls. It maps `performance.now()` to its own time. */
export function netClock(samples: readonly StallSample[]): (atMs: number) => number {
  return (atMs) => {
    let [low, high] = [0, samples.length - 1];
    while (high - low > 1) {
      const middle = (low + high) >> 1;
      if ((samples[middle] as StallSample).atMs <= atMs) low = middle;
      else high = middle;
    }
    const [from, to] = [samples[low], samples[high]];
    if (from === undefined || to === undefined || from === to) return atMs;
    const share = Math.min(1, Math.max(0, (atMs - from.atMs) / (to.atMs - from.atMs)));
    return atMs - from.stalledMs - share * (to.stalledMs - from.stalledMs);
  };
}
