import { setTimeout as sleep } from 'node:timers/promises';

export const STARTUP_TIMEOUT_MS = 30_000;
export const STARTUP_POLL_MS = 100;

/** Calls `open` until it succeeds, because the process that it connects to may not listen yet. */
export async function retryDuringStartup<T>(open: () => Promise<T>): Promise<T> {
  const untilMs = performance.now() + STARTUP_TIMEOUT_MS;
  for (;;) {
    try {
      return await open();
    } catch (error) {
      if (performance.now() > untilMs) throw error;
      await sleep(STARTUP_POLL_MS);
    }
  }
}
