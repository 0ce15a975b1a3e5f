/** A6: the time limit of a query. */
import { limits } from '../base/limits.ts';

export interface QueryTimeLimit {
  /** Runs `callback` every `intervalMs` until the returned function is called. */
  readonly every: (intervalMs: number, callback: () => void) => () => void;
  readonly onTimeout: (error: QueryTimeout) => void;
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

/**
 * Settles like `answer`, unless the time runs out. `isCounted` says whether the current tick counts against the limit.
 *
 * @throws QueryTimeout
 */
export function withQueryTimeout<T>(
  answer: Promise<T>,
  { every, onTimeout }: QueryTimeLimit,
  isCounted: () => boolean = () => true,
): Promise<T> {
  return new Promise((resolve, reject) => {
    let ticks = 0;
    const stop = every(limits.queryMsMax / TICKS, () => {
      if (!isCounted() || ++ticks < TICKS) return;
      stop();
      const error = new QueryTimeout();
      onTimeout(error);
      reject(error);
    });
    answer.finally(stop).then(resolve, reject);
  });
}
