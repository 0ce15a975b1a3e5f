/**
 * W24: a semaphore for the work of calls. Connections take turns, so one busy program delays the others little. Each
 * connection's calls go in the order of arrival, and a call whose caller has left is dropped.
 *
 * Under overload, that order would begin each call just before its caller gives up, and none would succeed. So while
 * callers give up, the newest call goes first ("adaptive LIFO"). The queue learns from them how long callers wait,
 * because many name no deadline.
 */
import { assert } from '../../../base/assert.ts';
import type { WaitingEtcdCaller } from '../calls.ts';
import { CALL_CANCELLED, etcdError, type EtcdError } from '../errors.ts';
import type { ServerClock } from './clock.ts';

/** How often the queue looks for callers that have left. */
const SWEEP_MS = 100;
/** The queue counts as overloaded for this long after a caller has given up. */
const OVERLOAD_MS = 1_000;
const TIMED_OUT = etcdError('timed-out');

export interface CallQueueTicket {
  /** Called when the work begins, and returns how much of the capacity it takes; default 1. */
  readonly weigh?: () => number;
  /** Whether the call has done a part of its work. Under overload it goes first, or that part would be wasted. */
  readonly hasBegun?: boolean;
  /** When the wait fails, by the server's clock; default: never. */
  readonly untilMs?: number;
}

interface Waiter {
  readonly caller: WaitingEtcdCaller;
  readonly weigh: () => number;
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly resolve: () => void;
  readonly reject: (error: EtcdError) => void;
}

/** The waiters of one connection, oldest first. */
interface Lane {
  begun: Waiter[];
  fresh: Waiter[];
}

export class CallQueue {
  readonly #capacity: () => number;
  readonly #time: ServerClock;
  /** By connection, in the order of their turns. No lane is empty. */
  readonly #lanes = new Map<object | undefined, Lane>();
  #used = 0;
  /** A caller that gave up recently: when it did, and how long it had waited. */
  #gaveUp = { atMs: -Infinity, waitedMs: 0 };
  #stopSweeping: (() => void) | null = null;

  /** Work begins while less than `capacity` is in use. The capacity may change. */
  constructor(capacity: () => number, time: ServerClock) {
    this.#capacity = capacity;
    this.#time = time;
  }

  /**
   * Returns null if the work may begin now, and otherwise a promise. `leave` must follow, unless the promise rejects.
   * @throws EtcdError if the caller has left, or the time is up
   */
  enter(
    caller: WaitingEtcdCaller,
    { weigh = () => 1, hasBegun = false, untilMs = Infinity }: CallQueueTicket = {},
  ): Promise<void> | null {
    if (this.#lanes.size === 0 && this.#used < this.#capacity()) {
      this.#used += weigh();
      return null;
    }
    this.#stopSweeping ??= this.#time.every(SWEEP_MS, () => this.#sweep());
    const lane = this.#lanes.get(caller.connection) ?? { begun: [], fresh: [] };
    this.#lanes.set(caller.connection, lane);
    return new Promise((resolve, reject) => {
      const waiter = { caller, weigh, sinceMs: this.#time.now(), untilMs, resolve, reject };
      (hasBegun ? lane.begun : lane.fresh).push(waiter);
    });
  }

  leave(weight = 1): void {
    this.#used -= weight;
    while (this.#used < this.#capacity() && this.#lanes.size > 0) {
      const nowMs = this.#time.now();
      const waiter = this.#take(nowMs);
      if (this.#dropIfOver(waiter, nowMs)) continue;
      this.#used += waiter.weigh();
      waiter.resolve();
    }
  }

  /** Takes the next waiter of the first lane that has a promising one, or else the newest waiter. */
  #take(nowMs: number): Waiter {
    const isOverloaded = nowMs - this.#gaveUp.atMs < OVERLOAD_MS;
    let newest: Lane | undefined;
    for (const lane of this.#lanes.values()) {
      const waiter = isOverloaded ? this.#takePromising(lane, nowMs) : takeOldest(lane);
      if (waiter !== undefined) return this.#endTurn(lane, waiter);
      if (newest === undefined || lastArrivalMs(lane) > lastArrivalMs(newest)) newest = lane;
    }
    const waiter = newest?.fresh.pop();
    assert(newest !== undefined && waiter !== undefined, 'no lane is empty');
    return this.#endTurn(newest, waiter);
  }

  #endTurn(lane: Lane, taken: Waiter): Waiter {
    const { connection } = taken.caller;
    this.#lanes.delete(connection);
    if (lane.begun.length + lane.fresh.length > 0) this.#lanes.set(connection, lane);
    return taken;
  }

  /** Takes a waiter whose caller will probably stay for the answer. One that has outlasted the others is patient. */
  #takePromising({ begun, fresh }: Lane, nowMs: number): Waiter | undefined {
    const { waitedMs } = this.#gaveUp;
    const [oldest] = fresh;
    if (oldest === undefined || begun.length > 0) return begun.shift();
    if (nowMs - oldest.sinceMs > 2 * waitedMs) return fresh.shift();
    return nowMs - (fresh.at(-1) ?? oldest).sinceMs < waitedMs / 4 ? fresh.pop() : undefined;
  }

  #dropIfOver({ caller, sinceMs, untilMs, reject }: Waiter, nowMs: number): boolean {
    if (!caller.isOver && nowMs < untilMs) return false;
    reject(caller.isOver ? CALL_CANCELLED : TIMED_OUT);
    const waitedMs = nowMs - sinceMs;
    // The most patient of the recent callers counts, so that one early cancellation does not set the estimate.
    if (waitedMs >= this.#gaveUp.waitedMs || nowMs - this.#gaveUp.atMs > OVERLOAD_MS / 2)
      this.#gaveUp = { atMs: nowMs, waitedMs };
    return true;
  }

  #sweep(): void {
    const nowMs = this.#time.now();
    const stays = (waiter: Waiter): boolean => !this.#dropIfOver(waiter, nowMs);
    for (const [connection, lane] of this.#lanes) {
      lane.begun = lane.begun.filter(stays);
      lane.fresh = lane.fresh.filter(stays);
      if (lane.begun.length + lane.fresh.length === 0) this.#lanes.delete(connection);
    }
    if (this.#lanes.size > 0) return;
    this.#stopSweeping?.();
    this.#stopSweeping = null;
  }
}

function lastArrivalMs({ fresh }: Lane): number {
  return fresh.at(-1)?.sinceMs ?? -Infinity;
}

function takeOldest({ begun, fresh }: Lane): Waiter | undefined {
  const isBegunOlder = (begun[0]?.sinceMs ?? Infinity) <= (fresh[0]?.sinceMs ?? Infinity);
  return (isBegunOlder ? begun : fresh).shift();
}
