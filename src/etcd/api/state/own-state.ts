/**
 * Reads the state that this server serves: its node's state (W9), or in a gateway the state on which the nodes agree
 * (W19). Calls read it through views.
 */
import { limits } from '../../../base/limits.ts';
import type { Transaction } from '../../machine/transaction-layout.ts';
import type { Question } from '../../machine/query.ts';
import { Rejected } from '../../../machine/api.ts';
import { Exhausted } from '../../../machine/raw.ts';
import type { Caller } from '../calls.ts';
import { EtcdError, etcdError, refused } from '../errors.ts';
import { Pool } from '../pool.ts';
import type { OwnNode, Progress } from '../ports.ts';
import type { Committed } from './committed.ts';
import { branchesIn } from './sealed-compares.ts';
import { Sealing } from './sealing.ts';
import { REAL_TIME, TIMEOUT_MS, within, type Time } from './times.ts';
import { View, type AnswerTo, type Freshness } from './view.ts';

interface Waiting {
  readonly index: number;
  readonly resolve: () => void;
}

function refusalOf(error: unknown): unknown {
  if (error instanceof Exhausted) return refused('busy');
  return error instanceof Rejected ? refused(error.code) : error;
}

/** The most single-key queries in flight. */
const KEYS_ASKED_MAX = 32;
/** The most other queries in flight. Each answer may be a megabyte long, and would delay single-key queries. */
const LISTS_ASKED_MAX = 8;
/** Queries with small answers, which are not limited. */
const SMALL: ReadonlySet<Question['type']> = new Set(['state', 'judge']);

/** The caller for the server's background work, which is never cancelled. */
const SERVER: Pick<Caller, 'isOver'> = { isOver: false };

/** Limits the number of queries in flight. Further queries wait in order. */
class Line {
  readonly #most: number;
  #asked = 0;
  readonly #queue: (() => void)[] = [];

  constructor(most: number) {
    this.#most = most;
  }

  async enter(): Promise<void> {
    if (this.#asked < this.#most) this.#asked++;
    else await new Promise<void>((resolve) => this.#queue.push(resolve));
  }

  /** Hands the slot to the next waiting query, if there is one. */
  leave(): void {
    const next = this.#queue.shift();
    if (next === undefined) this.#asked--;
    else next();
  }
}

export class OwnState {
  readonly #node: OwnNode;
  readonly #committed: Pick<Committed, 'index'>;
  /** Accounts for the bytes that were read until clients have received them. */
  readonly pool: Pool;
  readonly #time: Time;
  /** Seals and opens values (W21). */
  readonly sealing: Sealing;
  readonly #stop: () => void;
  /** Calls that wait until the node has applied an entry, in no particular order. */
  #waiting: Waiting[] = [];
  /**
   * A query for the commit index, and a promise that the node has applied that index. Calls that share the query also
   * share the promise.
   */
  #shared: { readonly query: Promise<number>; readonly reached: Promise<void> } | null = null;
  #lowest = Infinity;
  /** The newest entry that programs of this server know to be executed (W10). */
  #written = 0;
  #isFollowed = false;
  readonly #keysAsked = new Line(KEYS_ASKED_MAX);
  readonly #listsAsked = new Line(LISTS_ASKED_MAX);

  constructor(
    node: OwnNode,
    committed: Pick<Committed, 'index'>,
    pool: Pool = new Pool(limits.apiAnswersBytesMax),
    time: Time = REAL_TIME,
    sealing: Sealing = new Sealing(null),
  ) {
    this.#node = node;
    this.#committed = committed;
    this.pool = pool;
    this.#time = time;
    this.sealing = sealing;
    this.#stop = node.watch(({ applied }) => this.#wake(applied));
  }

  get progress(): Progress {
    return this.#node.progress;
  }

  /** Calls `listener` after each change of `progress`, until the returned function is called. */
  watch(listener: (progress: Progress) => void): () => void {
    return this.#node.watch(listener);
  }

  /** Called when a program's command was executed. Later answers come from a state that contains it. */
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
  view(freshness: Freshness, caller?: Pick<Caller, 'isOver'>): View {
    return new View(this, freshness, caller);
  }

  /**
   * Answers a query. A queued query is dropped if its caller has disconnected. @throws EtcdError, also if there is no
   * memory for the answer
   */
  async ask<Q extends Question>(
    query: Q,
    freshness: Freshness,
    caller: Pick<Caller, 'isOver'> = SERVER,
  ): Promise<AnswerTo<Q['type']>> {
    const node = this.#node;
    if (query.type === 'judge' && this.sealing.hidesFrom(query.transaction))
      return (await this.#judge(query.transaction, freshness, caller)) as AnswerTo<Q['type']>;
    if (freshness === 'newest' && node.newest === undefined) await this.catchUp();
    if (node.applied < this.#written) await this.reach(this.#written);
    const line = this.#lineOf(query);
    if (line !== null) await this.#enter(line);
    try {
      if (line !== null && caller.isOver)
        throw new EtcdError('CANCELLED', 'etcdserver: request canceled');
      const newest = freshness === 'newest' ? node.newest?.(query) : undefined;
      return this.sealing.open((await (newest ?? node.ask(query))) as AnswerTo<Q['type']>);
    } catch (error) {
      throw refusalOf(error);
    } finally {
      line?.leave();
    }
  }

  async #judge(
    transaction: Transaction,
    freshness: Freshness,
    caller: Pick<Caller, 'isOver'>,
  ): Promise<AnswerTo<'judge'>> {
    const view = this.view(freshness, caller);
    const state = await view.ask({ type: 'state' });
    return { ...state, type: 'judge', ...(await branchesIn(view, transaction)) };
  }

  /** Returns null if the query need not queue. A node answers the most common query, for a single key, at once. */
  #lineOf(query: Question): Line | null {
    if (SMALL.has(query.type)) return null;
    if (query.type !== 'range' || query.keys.isRange) return this.#listsAsked;
    const isAtOnce = query.at === null && this.#node.newest === undefined && this.pool.hasRoom;
    return isAtOnce ? null : this.#keysAsked;
  }

  /**
   * Resolves once this server knows everything that was committed before this call. Calls that share a query also share
   * its timeout, which includes the wait for the previous query.
   */
  catchUp(): Promise<unknown> {
    if (this.#node.newest !== undefined) return this.ask({ type: 'state' }, 'newest');
    const query = this.#committed.index();
    if (this.#shared?.query !== query) {
      const applied = query.then((index) => this.reach(index));
      const reached = within(this.#time, TIMEOUT_MS, applied, () => etcdError('timed-out'));
      this.#shared = { query, reached };
    }
    return this.#shared.reached;
  }

  /** Resolves when a slot is free and there is memory for an answer. @throws EtcdError */
  async #enter(line: Line): Promise<void> {
    for (;;) {
      if (!this.pool.hasRoom) await this.pool.take(0);
      await line.enter();
      if (this.pool.hasRoom) return;
      // Answers that arrived meanwhile have filled the memory. The call releases its slot, so that it does not block
      // other queries.
      line.leave();
    }
  }

  /** Resolves once the node has applied the entry `index`. @throws EtcdError if that takes too long */
  async reach(index: number, timeoutMs: number = TIMEOUT_MS): Promise<void> {
    if (this.#node.applied >= index) return;
    let resolve = (): void => undefined;
    const reached = new Promise<void>((done) => (resolve = done));
    const own = { index, resolve };
    this.#waiting.push(own);
    this.#lowest = Math.min(this.#lowest, index);
    this.#await();
    // The node may have applied the entry before it knew that this call waits.
    this.#wake(this.#node.applied);
    await within(this.#time, timeoutMs, reached, () => {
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
