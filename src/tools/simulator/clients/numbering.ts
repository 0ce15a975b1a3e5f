/**
 * C2: how a simulated client numbers its requests. In the session of a key, which clients of earlier releases use, the
 * numbers follow each other within the window. In the session of a process, the numbers are times of a clock that may
 * be wrong.
 */
import type { Random } from '../../../base/random.ts';
import { limits } from '../../../base/limits.ts';
import type { RequestStatement } from '../../../consensus/model/statement.ts';
import type { Scheduler } from '../scheduler.ts';

export type Numbers = Pick<RequestStatement, 'session' | 'first' | 'acknowledged'>;

/** The greatest difference between the clocks of two clients. */
const CLOCK_MS = 300;

export class Numbering {
  readonly session: string | undefined;
  readonly #scheduler: Scheduler;
  #next = 1n;
  #aheadMs: number;
  /** The first numbers of its requests, from the oldest outstanding request on. */
  #since: readonly bigint[] = [];

  constructor(scheduler: Scheduler, random: Random, isOfProcess: boolean) {
    this.#scheduler = scheduler;
    const id = Array.from({ length: 8 }, () => random.below(256).toString(16).padStart(2, '0'));
    this.session = isOfProcess ? id.join('') : undefined;
    this.#aheadMs = random.between(0, CLOCK_MS);
    if (isOfProcess) this.#next = this.#time;
  }

  get #time(): bigint {
    return BigInt(Math.floor((this.#scheduler.nowMs + this.#aheadMs) * 1_000)) + 1n;
  }

  /** Whether nodes remember one request more than those since `oldest`. */
  hasRoom(oldest: bigint = this.#next): boolean {
    this.#since = this.#since.filter((first) => first >= oldest);
    return this.session === undefined || this.#since.length < limits.processRequestsMax;
  }

  /**
   * Takes numbers for `count` commands; null if the window has no room. `oldest`: the lowest outstanding number.
   * `leaps`: whether to skip as many numbers as allowed.
   */
  take(count: number, oldest: bigint = this.#next, leaps: boolean): Numbers | null {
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

  /** Another process with the key has begun since, or its clock is ahead of this one. */
  superseded(): void {
    this.#aheadMs += CLOCK_MS;
  }
}

function later(a: bigint, b: bigint): bigint {
  return a > b ? a : b;
}
