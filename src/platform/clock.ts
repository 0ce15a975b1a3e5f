/** The clock of a real node, and measurements of its thread. */
import { availableParallelism, loadavg } from 'node:os';
import type { Clock } from '../replica/ports.ts';
import type { ThreadTimes } from '../wire/report.ts';

/**
 * `defer` uses `setImmediate`, which runs after all sockets were read. So messages that arrived together are handled
 * together.
 */
export const systemClock: Clock = {
  now: () => ({ monotonicMs: performance.now(), wallMs: Date.now() }),
  defer: (callback) => {
    setImmediate(callback);
  },
  every: (intervalMs, callback) => {
    const timer = setInterval(callback, intervalMs);
    return () => clearInterval(timer);
  },
};

export function measureThreadTimes(): ThreadTimes {
  // Bun lacks `eventLoopUtilization`.
  const { active, idle } = performance.eventLoopUtilization?.() ?? { active: 0, idle: 0 };
  const load = (loadavg()[0] ?? 0) / availableParallelism();
  return { busyMs: Math.round(active), idleMs: Math.round(idle), load };
}
