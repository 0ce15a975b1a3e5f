/** Timers for locks, on the client's clock. */
import type { AbortSignalLike, ClientClock } from '../ports.ts';
import { sleep } from '../sleep.ts';

declare const AbortController: new () => { readonly signal: AbortSignalLike; abort(): void };

/** How often holders read the clock. It is also the pause after a failure, which may have been immediate. */
export const LOCK_TICK_MS = 100;

/** Waits for `work`, but only until `isOver` returns true. `work` continues. */
export async function waitUnless(
  clock: ClientClock,
  isOver: () => boolean,
  work: Promise<void>,
): Promise<void> {
  const stop = new AbortController();
  await Promise.race([work, sleep(clock, LOCK_TICK_MS, isOver, stop.signal)]).finally(() =>
    stop.abort(),
  );
}
