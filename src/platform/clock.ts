/** The real clock and timers, and measurements of the thread. */
import { availableParallelism, loadavg } from 'node:os';
import { performance } from 'node:perf_hooks';
import process from 'node:process';
import timers from 'node:timers';
import promises from 'node:timers/promises';
import type { Clock } from '../replica/ports.ts';
import type { ThreadTimes } from '../wire/report.ts';

// These are taken at the import, because a program's tests may fake them later, and a faked timer never fires. Only the
// wall clock follows a faked `Date`: it may jump anyway.
export const setTimeout: typeof timers.setTimeout = timers.setTimeout;
export const clearTimeout: typeof timers.clearTimeout = timers.clearTimeout;
export const setInterval: typeof timers.setInterval = timers.setInterval;
export const clearInterval: typeof timers.clearInterval = timers.clearInterval;
export const setImmediate: typeof timers.setImmediate = timers.setImmediate;
export const sleep: typeof promises.setTimeout = promises.setTimeout;
export const nextTick: (callback: () => void) => void = process.nextTick.bind(process);
export const monotonicMs: () => number = performance.now.bind(performance);

/**
 * `defer` uses `setImmediate`, which runs after all sockets were read. So messages that arrived together are handled
 * together.
 */
export const systemClock: Clock = {
  now: () => ({ monotonicMs: monotonicMs(), wallMs: Date.now() }),
  defer: (callback) => void setImmediate(callback),
  every: (intervalMs, callback) => {
    const timer = setInterval(callback, intervalMs);
    return () => clearInterval(timer);
  },
};

/** One timer for many callbacks. It runs only while it has any, and keeps no process alive. */
export class SharedInterval {
  readonly #intervalMs: number;
  readonly #callbacks = new Set<() => void>();
  #timer: NodeJS.Timeout | undefined;

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs;
  }

  /** Returns a function that removes the callback. */
  add(callback: () => void): () => void {
    if (this.#callbacks.size === 0)
      this.#timer = setInterval(() => this.#runCallbacks(), this.#intervalMs).unref();
    this.#callbacks.add(callback);
    return () => {
      this.#callbacks.delete(callback);
      if (this.#callbacks.size === 0) clearInterval(this.#timer);
    };
  }

  #runCallbacks(): void {
    for (const callback of this.#callbacks) callback();
  }
}

/** The CPU time of all threads of this process; 0 in a runtime that does not report it. */
export function cpuMs(): number {
  const { user, system } = process.cpuUsage?.() ?? { user: 0, system: 0 };
  return (user + system) / 1_000;
}

export function measureThreadTimes(): ThreadTimes {
  // Bun lacks `eventLoopUtilization`.
  const { active, idle } = performance.eventLoopUtilization?.() ?? { active: 0, idle: 0 };
  const load = (loadavg()[0] ?? 0) / availableParallelism();
  return { busyMs: Math.round(active), idleMs: Math.round(idle), load };
}
