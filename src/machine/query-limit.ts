/** A6: the time limit of a query. */
import { limits } from '../base/limits.ts';

export interface QueryTimeLimit {
  /** Runs `callback` every `intervalMs` until the returned function is called. */
  readonly every: (intervalMs: number, callback: () => void) => () => void;
  /** Reports a query that has exceeded the limit. */
  readonly onTimeout: (error: Error) => void;
}

export class QueryTimeout extends Error {
  override readonly name = 'QueryTimeout';

  constructor() {
    super(`a query did not end within ${limits.queryMsMax / 1_000} s, and was canceled`);
  }
}

/**
 * The time limit is counted in this many timer ticks. So a pause of the whole process costs a query only one tick,
 * however long it is.
 */
const TICKS = 10;

/** Calls `onLate` once if `answer` has not settled within the time limit. */
export function watchQueryTime(
  answer: Promise<unknown>,
  every: QueryTimeLimit['every'],
  onLate: () => void,
): void {
  let ticks = 0;
  const stop = every(limits.queryMsMax / TICKS, () => {
    if (++ticks < TICKS) return;
    stop();
    onLate();
  });
  answer.then(stop, stop);
}

/**
 * Settles like `answer`, unless the time runs out.
 *
 * @throws QueryTimeout
 */
export function withQueryTimeout<T>(
  answer: Promise<T>,
  { every, onTimeout }: QueryTimeLimit,
): Promise<T> {
  return new Promise((resolve, reject) => {
    watchQueryTime(answer, every, () => {
      const error = new QueryTimeout();
      onTimeout(error);
      reject(error);
    });
    answer.then(resolve, reject);
  });
}
