/**
 * W24: a semaphore for the work of calls. Connections take turns, so one busy program delays the others little. Each
 * connection's calls go in the order of arrival, and a call whose caller has left is dropped.
 *
 * Under overload, that order would begin each call just before its caller gives up, and none would succeed. So while
 * callers give up, the newest call goes first ("adaptive LIFO"). The queue learns from them how long callers wait,
 * because many name no deadline.
 *
 * That order itself makes the callers that it passes over give up. So they must not prolong it, unless they are more
 * than a load within the capacity can have.
 */
import { assert } from '../../../base/assert.ts';
import { partitionPoint } from '../../../base/collections.ts';
import type { WaitingEtcdCaller } from '../calls.ts';
import { CALL_CANCELLED, etcdError, type EtcdError } from '../errors.ts';
import type { ServerClock } from './clock.ts';

/** How often the queue looks for callers that have left. */
const SWEEP_MS = 100;
/** A period of overload lasts as long as callers wait, within these bounds. */
const PERIOD_MS = { min: 2 * SWEEP_MS, max: 1_000 } as const;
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
  readonly hasBegun: boolean;
  readonly sinceMs: number;
  readonly untilMs: number;
  readonly resolve: () => void;
  readonly reject: (error: EtcdError) => void;
}

interface Wait {
  readonly sinceMs: number;
  readonly endedMs: number;
}

/** The waiters of one connection, oldest first. */
interface Lane {
  begun: Waiter[];
  fresh: Waiter[];
}

/** Decides from the callers that give up whether the queue is overloaded. */
class OverloadDetector {
  /** When the last period of overload ends. Calls that arrive before may be passed over. */
  untilMs = -Infinity;
  /** How long the most patient of the recent callers waited, so that one early cancellation does not set it. */
  patienceMs = 0;
  #estimatedAtMs = -Infinity;
  /** In the last period: the calls that were dropped, less those that began. */
  #excess = 0;
  /** Whether the queue was empty since the last period began. */
  hasDrained = true;

  /**
   * Another period follows if most calls were dropped. Workers that the order of arrival would serve in time cannot
   * cause that: each fails at most once in a deadline, and the server has capacity for more.
   */
  isOverloaded(nowMs: number): boolean {
    const hasJustEnded = nowMs >= this.untilMs && nowMs < this.untilMs + PERIOD_MS.max;
    if (hasJustEnded && this.#excess > 0) this.#beginPeriod(nowMs);
    return nowMs < this.untilMs;
  }

  onBegin(nowMs: number): void {
    if (this.isOverloaded(nowMs)) this.#excess--;
  }

  onDrop(sinceMs: number, nowMs: number): void {
    const waitedMs = nowMs - sinceMs;
    if (waitedMs >= this.patienceMs || nowMs - this.#estimatedAtMs > PERIOD_MS.max / 2)
      [this.patienceMs, this.#estimatedAtMs] = [waitedMs, nowMs];
    if (this.isOverloaded(nowMs)) this.#excess++;
    else if (sinceMs >= this.untilMs) this.#beginPeriod(nowMs);
  }

  /**
   * Called when a caller has left during its work. If the overload has lasted, that is its first sign. All work would be
   * wasted from now until the first caller leaves the queue itself. A caller that spent most of its time outside the queue
   * is only impatient.
   */
  onWaste({ sinceMs, endedMs }: Wait, nowMs: number): void {
    if (this.hasDrained || sinceMs < this.untilMs) return;
    if (endedMs - sinceMs > nowMs - endedMs) this.#beginPeriod(nowMs);
  }

  #beginPeriod(nowMs: number): void {
    this.hasDrained = false;
    this.untilMs = nowMs + Math.min(PERIOD_MS.max, Math.max(PERIOD_MS.min, this.patienceMs));
    this.#excess = 0;
  }
}

export class CallQueue {
  readonly #capacity: () => number;
  readonly #time: ServerClock;
  /** By connection, in the order of their turns. No lane is empty. */
  readonly #lanes = new Map<object | undefined, Lane>();
  #used = 0;
  /** The last wait of each caller whose work has begun. */
  readonly #waits = new WeakMap<WaitingEtcdCaller, Wait>();
  readonly #overload = new OverloadDetector();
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
      this.#overload.hasDrained = true;
      if (!hasBegun) this.#overload.onBegin(this.#time.now());
      return null;
    }
    this.#stopSweeping ??= this.#time.every(SWEEP_MS, () => this.#sweep());
    const lane = this.#lanes.get(caller.connection) ?? { begun: [], fresh: [] };
    this.#lanes.set(caller.connection, lane);
    return new Promise((resolve, reject) => {
      const waiter = {
        caller,
        weigh,
        hasBegun,
        sinceMs: this.#time.now(),
        untilMs,
        resolve,
        reject,
      };
      (hasBegun ? lane.begun : lane.fresh).push(waiter);
    });
  }

  /** `caller` is the one for whom work was done, if any. */
  leave(caller?: WaitingEtcdCaller, weight = 1): void {
    const wait = caller?.isOver === true ? this.#waits.get(caller) : undefined;
    if (wait !== undefined) this.#overload.onWaste(wait, this.#time.now());
    this.#used -= weight;
    while (this.#used < this.#capacity() && this.#lanes.size > 0) {
      const nowMs = this.#time.now();
      const waiter = this.#take(nowMs);
      if (this.#dropIfOver(waiter, nowMs)) continue;
      this.#used += waiter.weigh();
      if (!waiter.hasBegun) this.#overload.onBegin(nowMs);
      this.#waits.set(waiter.caller, { sinceMs: waiter.sinceMs, endedMs: nowMs });
      waiter.resolve();
    }
  }

  /** Takes the next waiter of the first lane that has a promising one, or else the newest waiter. */
  #take(nowMs: number): Waiter {
    let newest: Lane | undefined;
    for (const lane of this.#lanes.values()) {
      const waiter = this.#takePromising(lane, nowMs);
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
  #takePromising(lane: Lane, nowMs: number): Waiter | undefined {
    const { begun, fresh } = lane;
    const isOverloaded = this.#overload.isOverloaded(nowMs);
    const { patienceMs, untilMs } = this.#overload;
    const [oldest] = fresh;
    if (oldest === undefined || (!isOverloaded && oldest.sinceMs >= untilMs))
      return takeOldest(lane);
    if (begun.length > 0) return begun.shift();
    if (nowMs - oldest.sinceMs > 2 * patienceMs) return fresh.shift();
    if (isOverloaded) return nowMs - lastArrivalMs(lane) < patienceMs / 4 ? fresh.pop() : undefined;
    // The calls that an overload has left behind stay there, because their callers are about to give up.
    const firstLater = partitionPoint(fresh, ({ sinceMs }) => sinceMs < untilMs);
    return fresh.splice(firstLater, 1)[0];
  }

  #dropIfOver({ caller, sinceMs, untilMs, reject }: Waiter, nowMs: number): boolean {
    if (!caller.isOver && nowMs < untilMs) return false;
    reject(caller.isOver ? CALL_CANCELLED : TIMED_OUT);
    this.#overload.onDrop(sinceMs, nowMs);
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
