import { setTimeout as sleep } from 'node:timers/promises';

export const START_MS = 30_000;
export const POLL_MS = 100;

/** Opens a connection to a process that may not listen yet. */
export async function patiently<T>(open: () => Promise<T>): Promise<T> {
  const untilMs = performance.now() + START_MS;
  for (;;) {
    try {
      return await open();
    } catch (error) {
      if (performance.now() > untilMs) throw error;
      await sleep(POLL_MS);
    }
  }
}
