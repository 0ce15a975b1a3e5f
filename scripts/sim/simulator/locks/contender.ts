/**
 * C15: a program that competes for a lock. It ignores the lock's signal, so only the guard protects its writes. While it
 * holds the lock, it may be paused beyond the TTL, or crash.
 */
import type { Random } from '../../../../src/base/random.ts';
import { TangaroaError } from '../../../../src/client/errors.ts';
import type { Lock } from '../../../../src/client/locks/lock.ts';
import type { ClientId } from '../../../../src/consensus/model/ids.ts';
import { logUniform } from '../calm/parameters.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import { GUARDED_KEY, LOCK_KEY, type LockChecker } from '../checkers/locks.ts';
import type { HonestSimClient } from '../clients/client.ts';
import type { SimClientEnvironment } from '../clients/environment.ts';
import { isStranded } from '../clients/library.ts';
import { PausableProcess } from './pausable-process.ts';

const TTL_MS = 5_000;
const WRITES_MAX = 3;
/** A call with the shortest timeouts often ends with an unknown outcome, which the library must undo. */
const TIMEOUT_MS_MIN = 5;
/** C6: a new process voids earlier writes only once its clock has passed their sequence numbers. */
const THINK_MS_MIN = 10;
const THINK_MS_MAX = 1_500;

export class LockContender implements HonestSimClient {
  readonly id: ClientId;
  readonly #world: SimClientEnvironment;
  readonly #checker: LockChecker;
  readonly #random: Random;
  #process: PausableProcess | null = null;
  /** Aborts when the load is paused; null while it is. */
  #load: AbortController | null = null;
  #isRunning = false;
  #calls = 0;
  answered = 0;

  constructor(id: ClientId, world: SimClientEnvironment, checker: LockChecker) {
    this.id = id;
    this.#world = world;
    this.#checker = checker;
    this.#random = world.random.fork();
  }

  get idle(): boolean {
    if (!this.#isRunning) return true;
    return this.#process !== null && isStranded(this.#process.library, this.#world);
  }

  pause(): void {
    this.#load?.abort();
    this.#load = null;
  }

  resume(): void {
    this.#load ??= new AbortController();
    if (this.#isRunning) return;
    // Rethrow in a scheduler event, so that the run fails instead of leaving an unhandled rejection.
    this.#run().catch((error: unknown) =>
      this.#world.scheduler.after(0, () => {
        throw error;
      }),
    );
  }

  /** `follow` and `receive` do nothing, because the library handles epochs and replies itself. */
  follow(): void {}
  receive(): void {}

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#load !== null) {
      await this.#contend(this.#load.signal).catch(requireExpected);
      await this.#think();
    }
    this.#isRunning = false;
  }

  async #contend(loadPaused: AbortSignal): Promise<void> {
    const random = this.#random;
    const process = (this.#process ??= new PausableProcess(this.id, this.#world));
    const name = `${this.id.slice(0, 8)}/${++this.#calls}`;
    const options = {
      value: name,
      ttlMs: TTL_MS,
      timeoutMs: random.chance(1, 3) ? logUniform(random, TIMEOUT_MS_MIN, TTL_MS) : undefined,
      signal: mayLockOutliveHolder(this.#world) ? loadPaused : undefined,
    };
    const lock = await process.library[random.chance(1, 4) ? 'tryLock' : 'lock'](LOCK_KEY, options);
    this.answered++;
    if (lock === null) return;
    this.#checker.granted(name, lock.token);
    try {
      await this.#work(process, lock, name);
    } finally {
      if (random.chance(1, 8)) {
        this.#process = null;
        await process.library.close();
      } else await lock.release();
    }
  }

  async #work(process: PausableProcess, { guard }: Lock, name: string): Promise<void> {
    const random = this.#random;
    for (let left = random.between(1, WRITES_MAX); left > 0; left--) {
      if (random.chance(1, 5))
        await process.pause(random.between(TTL_MS / 2, 1.5 * TTL_MS), random.chance(1, 2));
      const put = { type: 'put', key: GUARDED_KEY, value: name } as const;
      await process.library.transaction({ if: [guard], then: [put] });
      this.answered++;
      await this.#think();
    }
  }

  #think(): Promise<void> {
    const ms = logUniform(this.#random, THINK_MS_MIN, THINK_MS_MAX);
    return new Promise((resolve) => this.#world.scheduler.after(ms, resolve));
  }
}

/**
 * X1: a faulty leader can stop the log's time, and so can clocks that have returned from the future. In all other seeds,
 * each waiter must get the lock before the run can end.
 */
function mayLockOutliveHolder({ plan }: SimClientEnvironment): boolean {
  return plan.traitors.length > 0 || (plan.changes?.traitors.length ?? 0) > 0 || plan.clockJumps;
}

function requireExpected(error: unknown): void {
  if (!(error instanceof TangaroaError)) throw error;
  if (!error.retryable && error.code !== 'lock-lost' && error.outcome !== 'unknown')
    throw new InvariantViolation('answers', `${error.call} fails: ${error.message}`);
}
