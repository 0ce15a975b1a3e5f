/**
 * The state that this server shows: that of its node (W9), or what the nodes of the cluster say (W19). Calls see it
 * through views.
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

/** The error for a query that the machine refused. */
function refusalOf(error: unknown): unknown {
  if (error instanceof Exhausted) return refused('busy');
  return error instanceof Rejected ? refused(error.code) : error;
}

/** The most questions for a single key that are under way at once. */
const KEYS_ASKED_MAX = 32;
/** The same for all others. Each answer may have a megabyte, and would delay those for single keys. */
const LISTS_ASKED_MAX = 8;
/** Questions with small answers, which are not counted. */
const SMALL: ReadonlySet<Question['type']> = new Set(['state', 'judge']);

/** For the server's own work, which never ends early. */
const SERVER: Pick<Caller, 'isOver'> = { isOver: false };

/** Questions of one kind, of which some are under way, and the others wait. */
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

  /** Gives the place to the next waiting question, if there is one. */
  leave(): void {
    const next = this.#queue.shift();
    if (next === undefined) this.#asked--;
    else next();
  }
}

export class OwnState {
  readonly #node: OwnNode;
  readonly #committed: Pick<Committed, 'index'>;
  /** Counts the bytes that were read until programs have taken them. */
  readonly pool: Pool;
  readonly #time: Time;
  /** W21 */
  readonly sealing: Sealing;
  readonly #stop: () => void;
  /** Calls that wait until the node has applied an entry, in no particular order. */
  #waiting: Waiting[] = [];
  /**
   * A question how far the log is committed, and the moment when the node has applied that much. Calls that share the
   * question also share this wait.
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

  /** What a call sees that asks several questions. */
  view(freshness: Freshness, caller?: Pick<Caller, 'isOver'>): View {
    return new View(this, freshness, caller);
  }

  /**
   * Answers a question. If it has to wait, it is dropped once the caller has gone.
   *
   * @throws EtcdError, also if there is no memory for the answer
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

  /** Null if the question need not wait. A node answers at once for a single key, which is the most common question. */
  #lineOf(query: Question): Line | null {
    if (SMALL.has(query.type)) return null;
    if (query.type !== 'range' || query.keys.isRange) return this.#listsAsked;
    const isAtOnce = query.at === null && this.#node.newest === undefined && this.pool.hasRoom;
    return isAtOnce ? null : this.#keysAsked;
  }

  /**
   * Resolves once this server knows everything that was committed before this call. A call that shares a question may
   * first have to wait for the previous question, but not longer than other calls.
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

  /** Resolves when few enough questions are under way, and there is memory for an answer. @throws EtcdError */
  async #enter(line: Line): Promise<void> {
    for (;;) {
      if (!this.pool.hasRoom) await this.pool.take(0);
      await line.enter();
      if (this.pool.hasRoom) return;
      // Answers that arrived in the meantime have filled the memory. This call gives back its place, so that it does
      // not block other questions.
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
