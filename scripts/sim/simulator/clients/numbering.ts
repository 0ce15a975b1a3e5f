/**
 * C2: assigns the sequence numbers of a simulated client's requests. In a key's default session, which earlier releases
 * use, the numbers count up within the session window. In a process's own session, they come from the process's clock,
 * which may be wrong.
 */
import type { Random } from '../../../../src/base/random.ts';
import { limits } from '../../../../src/base/limits.ts';
import type { RequestStatement } from '../../../../src/consensus/model/statement.ts';
import type { VirtualTimeScheduler } from '../scheduler.ts';

export type SimRequestNumbers = Pick<RequestStatement, 'session' | 'first' | 'acknowledged'>;

/** The greatest difference between the clocks of two clients. */
const CLOCK_MS = 300;

export class SequenceNumberAllocator {
  readonly session: string | undefined;
  readonly #scheduler: VirtualTimeScheduler;
  #next = 1n;
  #aheadMs: number;
  /** The first sequence number of each request, from the oldest outstanding request on. */
  #since: readonly bigint[] = [];

  constructor(scheduler: VirtualTimeScheduler, random: Random, isOfProcess: boolean) {
    this.#scheduler = scheduler;
    const id = Array.from({ length: 8 }, () => random.below(256).toString(16).padStart(2, '0'));
    this.session = isOfProcess ? id.join('') : undefined;
    this.#aheadMs = random.between(0, CLOCK_MS);
    if (isOfProcess) this.#next = this.#time;
  }

  get #time(): bigint {
    return BigInt(Math.floor((this.#scheduler.nowMs + this.#aheadMs) * 1_000)) + 1n;
  }

  /** Whether the client may send another request without making nodes forget the result of `oldest`. */
  hasCapacity(oldest: bigint = this.#next): boolean {
    this.#since = this.#since.filter((first) => first >= oldest);
    return this.session === undefined || this.#since.length < limits.processRequestsMax;
  }

  /**
   * Allocates sequence numbers for `count` commands, or returns null if the window is full. `oldest` is the lowest
   * outstanding number. If `leaps` is true, it skips as many numbers as the window allows.
   */
  take(count: number, oldest: bigint = this.#next, leaps: boolean): SimRequestNumbers | null {
    const acknowledged = oldest - 1n;
    const highest = acknowledged + BigInt(limits.sessionWindow - count + 1);
    if (this.session !== undefined) this.#next = later(this.#next, this.#time);
    else if (this.#next > highest) return null;
    else if (leaps) this.#next = highest;
    const first = this.#next;
    this.#since = [...this.#since, first];
    this.#next += BigInt(count);
    const numbers = { first, acknowledged };
    return this.session === undefined ? numbers : { session: this.session, ...numbers };
  }

  /** Called when a newer process with the same key has superseded this one. Moves the clock ahead of that process. */
  superseded(): void {
    this.#aheadMs += CLOCK_MS;
  }
}

function later(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}
