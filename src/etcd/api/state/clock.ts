/** The clock, timers and randomness of an etcd server. */

/** The simulator has its own implementation. */
export interface ServerClock {
  /** Monotonic milliseconds. */
  now(): number;
  /** Calls `callback` after pending I/O has been handled. */
  defer(callback: () => void): void;
  /** Calls `callback` once after `ms`, unless the returned function is called first. */
  after(ms: number, callback: () => void): () => void;
  /** Calls `callback` every `ms` until the returned function is called. */
  every(ms: number, callback: () => void): () => void;
  /** Returns a random number from 0 to 1. It jitters delays, so that servers do not all do the same work at once. */
  random(): number;
}

export const REAL_SERVER_CLOCK: ServerClock = {
  now: () => performance.now(),
  defer: (callback) => void setImmediate(callback),
  after: (ms, callback) => {
    const timer = setTimeout(callback, ms);
    return () => clearTimeout(timer);
  },
  every: (ms, callback) => {
    const timer = setInterval(callback, ms);
    return () => clearInterval(timer);
  },
  random: () => Math.random(),
};

export const CALL_TIMEOUT_MS = 7_000;

export async function raceWithTimeout<T>(
  time: ServerClock,
  timeoutMs: number,
  wait: Promise<T>,
  makeError: () => Error,
): Promise<T> {
  let stop = (): void => undefined;
  const timeout = new Promise<never>((_, reject) => {
    stop = time.after(timeoutMs, () => reject(makeError()));
  });
  try {
    return await Promise.race([wait, timeout]);
  } finally {
    stop();
  }
}

/** Resolves after pending I/O has been handled. Long work awaits it, so that other calls go on (W22). */
export function yieldToEventLoop(time: ServerClock): Promise<void> {
  return new Promise((resolve) => time.defer(resolve));
}

/** Resolves early when `signal` aborts. */
export function sleepOnClock(time: ServerClock, ms: number, signal?: AbortSignal): Promise<void> {
  if (signal?.aborted === true) return Promise.resolve();
  return new Promise((resolve) => {
    const end = (): void => {
      stop();
      signal?.removeEventListener('abort', end);
      resolve();
    };
    const stop = time.after(ms, end);
    signal?.addEventListener('abort', end);
  });
}
