/**
 * Node loads this before a node's own program (`--import`), and the load generator imports it. It serves the
 * benchmark's `ControlRequest`s, and ends the process if the benchmark has ended.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import process from 'node:process';

export type ControlRequest = keyof typeof HANDLERS;

/** The period of the monitor's timer. It counts any longer time as delay. */
const RESOLUTION_MS = 10;

const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });

// All timeouts of nodes and clients read this clock. It stands still while their cluster is paused, because they would
// otherwise drop their silent links and elect a new leader.
const systemMs = performance.now.bind(performance);
let stoppedAtMs: number | null = null;
let pausedMs = 0;
performance.now = () => (stoppedAtMs ?? systemMs()) - pausedMs;

const HANDLERS = {
  /** Returns the worst delay of the event loop since the previous request. */
  'loop-delay'(): number {
    const worstMs = delay.count === 0 ? 0 : Math.max(0, delay.max / 1e6 - RESOLUTION_MS);
    delay.reset();
    delay.enable();
    return worstMs;
  },
  'stop-clock'(): void {
    stoppedAtMs ??= systemMs();
  },
  'start-clock'(): void {
    if (stoppedAtMs !== null) pausedMs += systemMs() - stoppedAtMs;
    stoppedAtMs = null;
  },
};

if (process.send !== undefined) {
  process.on('message', (type: ControlRequest | object) => {
    if (typeof type === 'string') process.send?.({ type, value: HANDLERS[type]() });
  });
  process.once('disconnect', () => process.kill(process.pid, 'SIGTERM'));
  // The IPC channel must not keep a stopped node's process alive.
  process.channel?.unref();
}
