/** C15: frees locks, also through an outage, and while the client closes. */
import type { Transaction } from '../api.ts';
import { hasExpired, type DeadlineTracker } from '../deadlines.ts';
import type { CallOptions } from '../ports.ts';
import { urgent } from '../queue.ts';
import { sleep } from '../sleep.ts';
import { mayRepeat, type LockRenewerDeps } from './renewer.ts';
import { LOCK_TICK_MS, waitUnless } from './ticks.ts';

/** How long a program waits for a release that may never succeed, or for the cleanup of `close`. */
const CLEANUP_MS = 2_000;

export interface LockReleaserDeps extends LockRenewerDeps {
  readonly deadlines: DeadlineTracker;
  readonly hasQuorum: () => boolean;
}

export class LockReleaser {
  readonly #deps: LockReleaserDeps;
  /** The acquisitions and releases under way, for which `close` waits. */
  readonly #work = new Set<Promise<unknown>>();
  #isClosed = false;

  constructor(deps: LockReleaserDeps) {
    this.#deps = deps;
  }

  /** Makes `close` wait for `work`, such as an acquisition that it may have to undo. */
  track<T>(work: Promise<T>): Promise<T> {
    this.#work.add(work);
    return work.finally(() => this.#work.delete(work));
  }

  /**
   * Never throws, so that it hides no error or result of the work under the lock. It returns after the client's timeout,
   * or after `CLEANUP_MS` in which the lock is lost or no quorum is connected. But it keeps trying until the lock must
   * have expired.
   */
  async release(transaction: Transaction, ttlMs: number, isLost = false): Promise<void> {
    const { clock, hasQuorum } = this.#deps;
    const work = this.#repeat(transaction, {}).then((isDone) => {
      if (!isDone) void this.track(this.#repeat(transaction, { timeoutMs: ttlMs }));
    });
    let hopefulMs = clock.monotonicMs();
    const isHopeless = (): boolean => {
      if (!isLost && hasQuorum()) hopefulMs = clock.monotonicMs();
      return clock.monotonicMs() - hopefulMs >= CLEANUP_MS;
    };
    await waitUnless(clock, isHopeless, this.track(work));
  }

  /** Call this once the client has failed all calls. Returns null if there is nothing to wait for. */
  close(): Promise<void> | null {
    this.#isClosed = true;
    if (this.#work.size === 0) return null;
    const { clock } = this.#deps;
    const endMs = clock.monotonicMs() + CLEANUP_MS;
    return waitUnless(clock, () => clock.monotonicMs() >= endMs, this.#drain());
  }

  async #drain(): Promise<void> {
    while (this.#work.size > 0) await Promise.allSettled(this.#work);
  }

  /** Repeats a transaction during an outage. Returns false if the outage outlasts the timeout. */
  async #repeat(transaction: Transaction, options: CallOptions): Promise<boolean> {
    const { client, clock, deadlines } = this.#deps;
    const remaining = deadlines.within(options);
    while (!hasExpired(remaining())) {
      // A closing client fails all calls, and then sends only urgent ones.
      const wasClosed = this.#isClosed;
      try {
        await client.transaction(transaction, wasClosed ? urgent(remaining()) : remaining());
        return true;
      } catch (error) {
        if (this.#isClosed && !wasClosed) continue;
        if (!mayRepeat(error)) return true;
        await sleep(clock, LOCK_TICK_MS);
      }
    }
    return false;
  }
}
