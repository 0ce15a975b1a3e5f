/** A call's consistent view of the state, at one revision (W11). */
import type { Answer, Question } from '../../machine/query.ts';
import { after, revisionAt } from '../../machine/write.ts';
import type { Caller } from '../calls.ts';
import { etcdError, isError, ViewLost } from '../errors.ts';
import type { Pool } from '../pool.ts';
import type { Progress } from '../ports.ts';

export type AnswerTo<T extends Answer['type']> = Extract<Answer, { readonly type: T }>;

/** How recent the state must be that a call reads. */
export type Freshness =
  /** Linearizable: the state contains everything that was committed before the call. */
  | 'newest'
  /** Serializable: the state contains everything that this server has returned to its clients. No quorum is needed. */
  | 'known';

/** The state behind a view. */
interface ViewSource {
  readonly pool: Pool;
  readonly progress: Progress;
  ask<Q extends Question>(
    query: Q,
    freshness: Freshness,
    caller?: Pick<Caller, 'isOver'>,
  ): Promise<AnswerTo<Q['type']>>;
  catchUp(): Promise<unknown>;
}

export class View {
  readonly #state: ViewSource;
  readonly #freshness: Freshness;
  readonly #caller: Pick<Caller, 'isOver'> | undefined;
  /** How often the node had replaced its state (K6) when the view was opened. */
  readonly statesInstalled: number;
  /** 0 until the first query is answered. */
  #revision = 0;

  constructor(state: ViewSource, freshness: Freshness, caller?: Pick<Caller, 'isOver'>) {
    this.#state = state;
    this.#freshness = freshness;
    this.#caller = caller;
    this.statesInstalled = state.progress.statesInstalled;
  }

  get pool(): Pool {
    return this.#state.pool;
  }

  /**
   * The first query fixes the revision, and later range queries read at it. Data without a history, such as leases, may
   * be newer. @throws EtcdError, also if there is no memory for the answer
   */
  async ask<Q extends Question>(query: Q): Promise<AnswerTo<Q['type']>> {
    try {
      if (this.#revision > 0) return await this.#askLater(query);
      const answer = await this.#state.ask(query, this.#freshness, this.#caller);
      this.#revision = answer.revision;
      return answer;
    } catch (error) {
      if (this.#freshness === 'newest' || !isError(error, 'future-revision')) throw error;
      // The program names a revision that this server does not know yet.
      await this.#state.catchUp();
      throw new ViewLost(error);
    }
  }

  async #askLater<Q extends Question>(query: Q): Promise<AnswerTo<Q['type']>> {
    const revision = this.#revision;
    const at = query.type === 'range' ? (query.at ?? after(revision)) : null;
    if (at !== null && revisionAt(at) > revision) throw etcdError('future-revision');
    try {
      const asked = at === null ? query : { ...query, at };
      const answer = await this.#state.ask(asked, 'known', this.#caller);
      // K6: the earlier answers may have been wrong.
      if (this.#state.progress.statesInstalled !== this.statesInstalled)
        throw new ViewLost(etcdError('replaced'));
      return at === null ? answer : { ...answer, revision };
    } catch (error) {
      const isLost = isError(error, 'compacted') && at !== null && revisionAt(at) === revision;
      throw isLost ? new ViewLost(error) : error;
    }
  }
}
