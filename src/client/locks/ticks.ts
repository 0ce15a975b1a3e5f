/** Timers for locks, on the client's clock. */
import type { AbortSignalLike, ClientClock } from '../ports.ts';

declare const AbortController: new () => { readonly signal: AbortSignalLike; abort(): void };

/** How often holders read the clock. It is also the pause after a failure, which may have been immediate. */
export const LOCK_TICK_MS = 100;

/** Resolves at the first tick at which `isOver` returns true, or when `signal` aborts. */
export function untilTick(
  clock: ClientClock,
  isOver: () => boolean = () => true,
  signal?: AbortSignalLike,
): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      stop();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const stop = clock.every(LOCK_TICK_MS, () => {
      if (isOver()) end();
    });
    signal?.addEventListener('abort', end);
  });
}

/** Waits for `work`, but only until `isOver` returns true. `work` continues. */
export async function waitUnless(
  clock: ClientClock,
  isOver: () => boolean,
  work: Promise<void>,
): Promise<void> {
  const stop = new AbortController();
  await Promise.race([work, untilTick(clock, isOver, stop.signal)]).finally(() => stop.abort());
}
