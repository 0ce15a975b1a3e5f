/**
 * Node loads this before a node's own program (`--import`). It reports the worst delay of the event loop to the
 * benchmark on request, and ends the node if the benchmark has ended.
 */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import process from 'node:process';

/** The period of the monitor's timer. It counts any longer time as delay. */
const RESOLUTION_MS = 10;

const delay = monitorEventLoopDelay({ resolution: RESOLUTION_MS });
delay.enable();

if (process.send !== undefined) {
  process.on('message', (message: unknown) => {
    if (message !== 'loop-delay') return;
    const worstMs = delay.count === 0 ? 0 : Math.max(0, delay.max / 1e6 - RESOLUTION_MS);
    delay.reset();
    process.send?.({ type: 'loop-delay', worstMs });
  });
  process.once('disconnect', () => process.kill(process.pid, 'SIGTERM'));
  // The IPC channel must not keep a stopped node's process alive.
  process.channel?.unref();
}
