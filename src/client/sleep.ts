/** The client's waits, on the clock that its caller provides. */
import type { AbortSignalLike, ClientClock } from './ports.ts';

/** Resolves after `ms`, or as soon as `signal` aborts. With `until`, it sleeps again while that returns false. */
export function sleep(
  clock: ClientClock,
  ms: number,
  until: () => boolean = () => true,
  signal?: AbortSignalLike,
): Promise<void> {
  return new Promise((resolve) => {
    const end = (): void => {
      stop();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const stop = clock.every(ms, () => {
      if (until()) end();
    });
    signal?.addEventListener('abort', end);
  });
}
