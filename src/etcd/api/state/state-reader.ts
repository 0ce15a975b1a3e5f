/**
 * Reads the state that this server serves. On a node, that is the node's own state (W9). In a gateway, it is the state
 * on which the nodes agree (W19).
 */
import { limits } from '../../../base/limits.ts';
import type { EtcdTransaction } from '../../machine/transaction-layout.ts';
import type { EtcdDataQuery, EtcdAnswerOfType } from '../../machine/query.ts';
import { Rejected } from '../../../machine/api.ts';
import { ReadBudgetError, ReadBytesExceeded } from '../../../machine/raw.ts';
import type { EtcdCaller } from '../calls.ts';
import { EtcdError, etcdError, rejectionToEtcdError } from '../errors.ts';
import { MemoryPool } from '../pool.ts';
import type { EtcdBackend, BackendProgress } from '../ports.ts';
import type { CommitIndexReader } from './commit-index.ts';
import { evaluateTxnBranches } from './sealed-compares.ts';
import { EtcdValueSealer } from './sealing.ts';
import { REAL_SERVER_CLOCK, CALL_TIMEOUT_MS, raceWithTimeout, type ServerClock } from './clock.ts';
import { RevisionView, type ReadFreshness } from './view.ts';

interface ApplyWaiter {
  readonly index: number;
  readonly resolve: () => void;
}

function refusalOf(error: unknown): unknown {
  if (error instanceof ReadBytesExceeded) return rejectionToEtcdError(error.code);
  if (error instanceof ReadBudgetError) return rejectionToEtcdError('busy');
  return error instanceof Rejected ? rejectionToEtcdError(error.code) : error;
}

/** The maximum number of single-key queries in flight. */
const KEY_QUERIES_MAX = 32;
/**
 * The maximum number of queries in flight that return lists. It is low, because each answer may be a megabyte long, and
 * would delay single-key queries.
 */
const LIST_QUERIES_MAX = 8;
/** The types of queries that have small answers, and so need no limit on their concurrency. */
const SMALL: ReadonlySet<EtcdDataQuery['type']> = new Set(['state', 'judge']);

/** The caller for the server's background work, which is never cancelled. */
const SERVER: Pick<EtcdCaller, 'isOver'> = { isOver: false };

/** Limits the number of queries in flight. Further queries wait in order of arrival. */
class QuerySemaphore {
  readonly #max: number;
  #inFlight = 0;
  readonly #queue: (() => void)[] = [];

  constructor(max: number) {
    this.#max = max;
  }

  async enter(): Promise<void> {
    if (this.#inFlight < this.#max) this.#inFlight++;
    else await new Promise<void>((resolve) => this.#queue.push(resolve));
  }

  leave(): void {
    const next = this.#queue.shift();
    if (next === undefined) this.#inFlight--;
    else next();
  }
}

export class EtcdStateReader {
  readonly #node: EtcdBackend;
  readonly #committed: Pick<CommitIndexReader, 'index'>;
  /** Accounts for the bytes that were read until clients have received them. */
  readonly pool: MemoryPool;
  readonly #time: ServerClock;
  readonly sealing: EtcdValueSealer;
  readonly #stop: () => void;
  /** Calls that wait until the node has applied an entry, in no particular order. */
  #waiting: ApplyWaiter[] = [];
  /**
   * The latest query for the commit index, and a promise that resolves once the node has applied that index. Calls that
   * share the query also share the promise.
   */
  #shared: { readonly query: Promise<number>; readonly reached: Promise<void> } | null = null;
  #lowest = Infinity;
  /**
   * The log index of the newest command that this server has executed for a caller. Reads wait until the node has
   * applied it (W10).
   */
  #written = 0;
  #isFollowed = false;
  readonly #keyQueries = new QuerySemaphore(KEY_QUERIES_MAX);
  readonly #listQueries = new QuerySemaphore(LIST_QUERIES_MAX);

  constructor(
    node: EtcdBackend,
    committed: Pick<CommitIndexReader, 'index'>,
    pool: MemoryPool = new MemoryPool(limits.apiAnswersBytesMax),
    time: ServerClock = REAL_SERVER_CLOCK,
    sealing: EtcdValueSealer = new EtcdValueSealer(null),
  ) {
    this.#node = node;
    this.#committed = committed;
    this.pool = pool;
    this.#time = time;
    this.sealing = sealing;
    this.#stop = node.watch(({ applied }) => this.#wake(applied));
  }

  get progress(): BackendProgress {
    return this.#node.progress;
  }

  watch(listener: (progress: BackendProgress) => void): () => void {
    return this.#node.watch(listener);
  }

  /** Called when the cluster has executed a command of this server. Later reads then see its effects. */
  wrote(index: number, revision: number): void {
    this.#written = Math.max(this.#written, index);
    this.#node.wrote?.(index, revision);
  }

  /** Sets whether listeners are also called for each newly applied entry. */
  follow(isFollowed: boolean): void {
    this.#isFollowed = isFollowed;
    this.#await();
  }

  #await(): void {
    this.#node.await(this.#isFollowed || this.#waiting.length > 0);
  }

  /** Opens a consistent view for a call that needs several queries. */
  view(freshness: ReadFreshness, caller?: Pick<EtcdCaller, 'isOver'>): RevisionView {
    return new RevisionView(this, freshness, caller);
  }

  /**
   * Answers a query. A queued query is dropped if its caller has disconnected. @throws EtcdError, also if there is no
   * memory for the answer
   */
  async ask<Q extends EtcdDataQuery>(
    query: Q,
    freshness: ReadFreshness,
    caller: Pick<EtcdCaller, 'isOver'> = SERVER,
  ): Promise<EtcdAnswerOfType<Q['type']>> {
    const node = this.#node;
    if (query.type === 'judge' && this.sealing.comparesSealedValues(query.transaction))
      return (await this.#judge(query.transaction, freshness, caller)) as EtcdAnswerOfType<
        Q['type']
      >;
    if (freshness === 'newest' && node.newest === undefined) await this.catchUp();
    if (node.applied < this.#written) await this.reach(this.#written);
    const semaphore = this.#semaphoreFor(query);
    if (semaphore !== null) await this.#enter(semaphore);
    try {
      if (semaphore !== null && caller.isOver)
        throw new EtcdError('CANCELLED', 'etcdserver: request canceled');
      const newest = freshness === 'newest' ? node.newest?.(query) : undefined;
      return this.sealing.open((await (newest ?? node.ask(query))) as EtcdAnswerOfType<Q['type']>);
    } catch (error) {
      throw refusalOf(error);
    } finally {
      semaphore?.leave();
    }
  }

  async #judge(
    transaction: EtcdTransaction,
    freshness: ReadFreshness,
    caller: Pick<EtcdCaller, 'isOver'>,
  ): Promise<EtcdAnswerOfType<'judge'>> {
    const view = this.view(freshness, caller);
    const state = await view.ask({ type: 'state' });
    return { ...state, type: 'judge', ...(await evaluateTxnBranches(view, transaction)) };
  }

  /**
   * Returns the semaphore on which the query must wait, or null for none. On a node, a read of one key's current value
   * needs none, because it is answered at once.
   */
  #semaphoreFor(query: EtcdDataQuery): QuerySemaphore | null {
    if (SMALL.has(query.type)) return null;
    if (query.type !== 'range' || query.keys.isRange) return this.#listQueries;
    const isAtOnce = query.at === null && this.#node.newest === undefined && this.pool.hasCapacity;
    return isAtOnce ? null : this.#keyQueries;
  }

  /**
   * Resolves once this server knows everything that was committed before this call. Concurrent calls share one query
   * for the commit index, and its timeout. That timeout includes the wait for the previous query.
   */
  catchUp(): Promise<unknown> {
    if (this.#node.newest !== undefined) return this.ask({ type: 'state' }, 'newest');
    const query = this.#committed.index();
    if (this.#shared?.query !== query) {
      const applied = query.then((index) => this.reach(index));
      const reached = raceWithTimeout(this.#time, CALL_TIMEOUT_MS, applied, () =>
        etcdError('timed-out'),
      );
      this.#shared = { query, reached };
    }
    return this.#shared.reached;
  }

  /** Resolves when a slot is free and there is memory for an answer. @throws EtcdError */
  async #enter(semaphore: QuerySemaphore): Promise<void> {
    for (;;) {
      if (!this.pool.hasCapacity) await this.pool.take(0);
      await semaphore.enter();
      if (this.pool.hasCapacity) return;
      // Answers that arrived meanwhile have filled the memory. The call releases its slot, so that it does not block
      // other queries.
      semaphore.leave();
    }
  }

  /** Resolves once the node has applied the entry `index`. @throws EtcdError if that takes too long */
  async reach(index: number, timeoutMs: number = CALL_TIMEOUT_MS): Promise<void> {
    if (this.#node.applied >= index) return;
    let resolve = (): void => undefined;
    const reached = new Promise<void>((done) => (resolve = done));
    const own = { index, resolve };
    this.#waiting.push(own);
    this.#lowest = Math.min(this.#lowest, index);
    this.#await();
    // Checks again, because the node may have applied the entry before it was asked to report its progress.
    this.#wake(this.#node.applied);
    await raceWithTimeout(this.#time, timeoutMs, reached, () => {
      this.#waiting = this.#waiting.filter((one) => one !== own);
      this.#await();
      return etcdError('timed-out');
    });
  }

  #wake(applied: number): void {
    if (applied < this.#lowest) return;
    const waiting = this.#waiting;
    this.#waiting = waiting.filter(({ index }) => index > applied);
    this.#lowest = this.#waiting.reduce((lowest, { index }) => Math.min(lowest, index), Infinity);
    this.#await();
    for (const { index, resolve } of waiting) if (index <= applied) resolve();
  }

  close(): void {
    this.#stop();
  }
}
