/**
 * C2: the sequence numbers that were executed since this process started, for the most recently used sessions. The node
 * neither verifies nor orders a replayed request that it finds here. A replay that is not found here is ordered once
 * more, which is harmless (N2), and is then recorded.
 */
import { limits } from '../../base/limits.ts';
import type { FinishedRequest } from '../core.ts';
import { sessionMapKey } from '../model/request.ts';
import type { RequestStatement } from '../model/statement.ts';

interface Session {
  floor: bigint;
  /**
   * The first sequence number of each executed request above `floor`, the highest number that the client has
   * acknowledged. The set must stay small, because a client can choose numbers whose hashes collide.
   */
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
    const session = this.#sessions.get(sessionMapKey(request));
    return session !== undefined && (first <= session.floor || session.used.has(first));
  }

  executed({ first, index, floor, ...request }: FinishedRequest): void {
    const isVoid = index === 0;
    if (isVoid && floor === 0n) return;
    const key = sessionMapKey(request);
    const session = this.#sessions.get(key) ?? { floor: 0n, used: new Set<bigint>() };
    this.#sessions.delete(key);
    this.#sessions.set(key, session);
    const [oldest] = this.#sessions.keys();
    if (this.#sessions.size > limits.sessionsInMemoryMax && oldest !== undefined)
      this.#sessions.delete(oldest);
    if (!isVoid && first > floor) session.used.add(first);
    if (floor > session.floor) session.floor = floor;
    // Deletes acknowledged numbers. They are usually the oldest, and so come first in the set. The loop therefore stops
    // at the first unacknowledged number, unless the set is too large.
    for (const number of session.used) {
      if (number > session.floor && session.used.size <= limits.sessionWindow) return;
      if (number <= session.floor) session.used.delete(number);
    }
    // The floor alone is no bound: it stays 0 if the state evicts the session after each request.
    const [earliest] = session.used;
    if (session.used.size > limits.sessionWindow) session.used.delete(earliest as bigint);
  }
}
