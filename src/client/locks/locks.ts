/** C15: acquires and releases the locks of one client. It uses only transactions and watches, so nodes know no locks. */
import { toHex } from '../../base/bytes.ts';
import type { Bytes, ReadableGet, Revision, Transaction, WatchOptions } from '../api.ts';
import type { CancelReason, DeadlineTracker } from '../deadlines.ts';
import { clientClosedError, clientError } from '../error-messages.ts';
import { copyError, quoteKey, TangaroaError } from '../errors.ts';
import type { AbortSignalLike, CallOptions } from '../ports.ts';
import { urgent } from '../queue.ts';
import type { Lock, LockOptions } from './lock.ts';
import { leavesTimeToRenew, LockRenewer, type LockRenewerDeps } from './renewer.ts';
import { LockTransactions } from './transactions.ts';

declare const AbortController: new () => { readonly signal: AbortSignalLike; abort(): void };

/** How often holders read the clock. It is also the pause after a failure, which may have been immediate. */
const TICK_MS = 100;
/** After so many late answers in a row, the TTL is too short for this link. */
const LATE_ANSWERS_MAX = 3;
const ID_BYTES = 16;

export interface LockManagerDeps extends LockRenewerDeps {
  readonly client: LockRenewerDeps['client'] & {
    watch(key: Bytes, options?: WatchOptions): AsyncIterable<ReadableGet>;
  };
  readonly deadlines: DeadlineTracker;
  readonly randomBytes: (count: number) => Uint8Array;
}

export class LockManager {
  readonly #deps: LockManagerDeps;
  readonly #renewers = new Set<LockRenewer>();
  /** All locks share one timer, so that their renewals can share requests. Null while no lock is held. */
  #stopTicking: (() => void) | null = null;
  #isClosed = false;

  constructor(deps: LockManagerDeps) {
    this.#deps = deps;
  }

  async tryLock(key: Bytes, options: LockOptions): Promise<Lock | null> {
    const { timeoutMs, signal } = options;
    return await this.#acquire(new LockTransactions(key, options), { timeoutMs, signal });
  }

  /** The first attempt fails like any call. After it, an outage only prolongs the wait. */
  async lock(key: Bytes, options: LockOptions): Promise<Lock> {
    const transactions = new LockTransactions(key, options);
    const { timeoutMs, signal } = options;
    const remaining: () => CallOptions =
      timeoutMs === undefined
        ? () => ({ signal })
        : this.#deps.deadlines.within({ timeoutMs, signal });
    let lock = await this.#acquire(transactions, remaining());
    while (lock === null)
      try {
        await this.#untilFree(transactions.key, remaining());
        lock = await this.#acquire(transactions, remaining());
      } catch (error) {
        if (!isOutage(error)) throw error;
        if (remaining().timeoutMs === 1) throw lockedError(transactions.key, error);
        await this.#pause();
      }
    return lock;
  }

  /** Releases nothing, because the work under a lock may still be running. */
  close(): void {
    this.#isClosed = true;
    this.#stopTicking?.();
    for (const renewer of this.#renewers)
      renewer.end('closed', 'will expire, because the client was closed');
    this.#renewers.clear();
  }

  async #acquire(transactions: LockTransactions, options: CallOptions): Promise<Lock | null> {
    const { client, clock, deadlines, randomBytes } = this.#deps;
    const { key, ttlMs } = transactions;
    const remaining = deadlines.within(options);
    for (let late = 0; late < LATE_ANSWERS_MAX; late++) {
      // Each attempt has its own id, so that undoing it cannot free a later one.
      const id = toHex(randomBytes(ID_BYTES));
      const release = transactions.release(id);
      const sentMs = clock.monotonicMs();
      let isAcquired = false;
      try {
        // This client's own queue may have made the last attempt late.
        const callOptions = late === 0 ? remaining() : urgent(remaining());
        const answer = await client.transaction(transactions.acquisition(id), callOptions);
        const [first] = answer.results;
        if (first?.type === 'get' && first.expiresAtMs === undefined) throw notALockError(key);
        if (first?.type !== 'put') return null;
        isAcquired = true;
        if (this.#isClosed) throw clientClosedError('applied');
        if (leavesTimeToRenew(clock.monotonicMs() - sentMs, ttlMs))
          return this.#hold(transactions, { token: first.revision, sentMs }, release);
        await client.transaction(release, urgent(remaining()));
      } catch (error) {
        // C6: an attempt with an unknown outcome is applied before the next write of this client, or never.
        if (isAcquired || (error instanceof TangaroaError && error.outcome === 'unknown'))
          void this.#release(release, ttlMs);
        throw error;
      }
    }
    throw grantedTooLateError(key, ttlMs);
  }

  #hold(
    transactions: LockTransactions,
    acquired: { readonly token: Revision; readonly sentMs: number },
    releaseTransaction: Transaction,
  ): Lock {
    const renewer = new LockRenewer(transactions, acquired, this.#deps);
    this.#renewers.add(renewer);
    this.#stopTicking ??= this.#deps.clock.every(TICK_MS, () => this.#tick());
    let released: Promise<void> | undefined;
    const release = (): Promise<void> => {
      renewer.end('aborted', 'was released');
      return (released ??= this.#release(releaseTransaction, transactions.ttlMs));
    };
    return {
      guard: transactions.guard(acquired.token),
      token: acquired.token,
      get signal() {
        return renewer.signal;
      },
      release,
      [Symbol.asyncDispose]: release,
    };
  }

  #tick(): void {
    for (const renewer of this.#renewers) {
      renewer.tick();
      if (renewer.signal.aborted) this.#renewers.delete(renewer);
    }
    if (this.#renewers.size > 0) return;
    this.#stopTicking?.();
    this.#stopTicking = null;
  }

  /**
   * Never throws, so that it hides no error or result of the work under the lock. After the client's timeout it returns,
   * but keeps trying until the lock must have expired.
   */
  async #release(release: Transaction, ttlMs: number): Promise<void> {
    if (!(await this.#repeat(release, {}))) void this.#repeat(release, { timeoutMs: ttlMs });
  }

  /** Repeats a transaction during an outage. Returns false if the outage outlasts the timeout. */
  async #repeat(transaction: Transaction, options: CallOptions): Promise<boolean> {
    const remaining = this.#deps.deadlines.within(options);
    while (remaining().timeoutMs > 1)
      try {
        await this.#deps.client.transaction(transaction, remaining());
        return true;
      } catch (error) {
        if (!isOutage(error)) return true;
        await this.#pause();
      }
    return false;
  }

  /** Also returns if the key gets a value that never expires, which the next attempt then reports. */
  #untilFree(key: Uint8Array, options: CallOptions): Promise<void> {
    const watch = async (signal: AbortSignalLike | undefined): Promise<void> => {
      for await (const { expiresAtMs } of this.#deps.client.watch(key, { signal }))
        if (expiresAtMs === undefined) return;
    };
    if (options.timeoutMs === undefined) return watch(options.signal);
    // The timeout of a watch covers only its first answer.
    return new Promise((resolve, reject) => {
      const stop = new AbortController();
      const leave = (why: CancelReason): TangaroaError => {
        stop.abort();
        if (why.type === 'timeout') return lockedError(key);
        const message = `the wait for the lock ${quoteKey(key)} was aborted`;
        return clientError('aborted', message, { retryable: true, cause: why.reason });
      };
      const caller = this.#deps.deadlines.begin(options, { resolve, reject, leave });
      watch(stop.signal).then(
        () => caller.resolve(),
        (error: TangaroaError) => caller.reject(error),
      );
    });
  }

  #pause(): Promise<void> {
    return new Promise((resolve) => {
      const stop = this.#deps.clock.every(TICK_MS, () => {
        stop();
        resolve();
      });
    });
  }
}

/** An error must name the call that the program made, and not a transaction or watch inside it. */
export function withoutInnerCall<T>(work: Promise<T>): Promise<T> {
  return work.catch((error: unknown) => {
    throw error instanceof TangaroaError ? copyError(error, { call: null }) : error;
  });
}

/** `too-old` is not retryable for other writes, but those of a lock are safe to repeat. */
function isOutage(error: unknown): boolean {
  if (!(error instanceof TangaroaError)) return false;
  const { code, retryable } = error;
  return code === 'too-old' || (retryable && code !== 'aborted' && code !== 'locked');
}

function lockedError(key: Uint8Array, cause?: unknown): TangaroaError {
  const message = `the lock ${quoteKey(key)} did not become free in time`;
  return clientError('locked', message, { retryable: true, cause });
}

function notALockError(key: Uint8Array): TangaroaError {
  const message = `${quoteKey(key)} holds a value that never expires, so it is no lock: give the lock a key of its own`;
  return clientError('wrong-type', message);
}

function grantedTooLateError(key: Uint8Array, ttlMs: number): TangaroaError {
  const message = `the lock ${quoteKey(key)} was granted ${LATE_ANSWERS_MAX} times, but each answer took over a third of its TTL, so it was released: raise ttlMs above ${ttlMs}`;
  return new TangaroaError('lock-lost', message, { outcome: 'not-applied', retryable: false });
}
