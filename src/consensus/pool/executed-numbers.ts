/**
 * C2: the sequence numbers that were executed since this process started, for the most recently used sessions. The node
 * neither verifies nor orders a replayed request that it finds here. Any other replay is harmlessly ordered once more
 * (N2), and is then recorded here.
 */
import { limits } from '../../base/limits.ts';
import type { FinishedRequest } from '../core.ts';
import { sessionKeyOf } from '../model/request.ts';
import type { RequestStatement } from '../model/statement.ts';

interface Session {
  floor: bigint;
  /** The first sequence number of each executed request above the floor. */
  readonly used: Set<bigint>;
}

export class ExecutedSequenceNumbers {
  /** Least recently used first. */
  readonly #sessions = new Map<string, Session>();

  get sizes(): Readonly<Record<'sessions' | 'numbers', number>> {
    let numbers = 0;
    for (const { used } of this.#sessions.values()) numbers += used.size;
    return { sessions: this.#sessions.size, numbers };
  }

  has({ first, ...request }: Pick<RequestStatement, 'client' | 'session' | 'first'>): boolean {
    const session = this.#sessions.get(sessionKeyOf(request));
    return session !== undefined && (first <= session.floor || session.used.has(first));
  }

  executed({ first, index, floor, ...request }: FinishedRequest): void {
    const isVoid = index === 0;
    if (isVoid && floor === 0n) return;
    const key = sessionKeyOf(request);
    const session = this.#sessions.get(key) ?? { floor: 0n, used: new Set<bigint>() };
    this.#sessions.delete(key);
    this.#sessions.set(key, session);
    const [oldest] = this.#sessions.keys();
    if (this.#sessions.size > limits.sessionsInMemoryMax && oldest !== undefined)
      this.#sessions.delete(oldest);
    if (!isVoid && first > floor) session.used.add(first);
    if (floor > session.floor) session.floor = floor;
    // Numbers at or below the floor are usually the oldest, so they come first in the set.
    for (const number of session.used) {
      if (number > session.floor && session.used.size <= limits.sessionWindow) return;
      if (number <= session.floor) session.used.delete(number);
    }
  }
}
