/** What a call of a program sees: the state at one revision (W11). */
import type { Answer, Question } from '../../machine/query.ts';
import { after, revisionAt } from '../../machine/write.ts';
import type { Caller } from '../calls.ts';
import { etcdError, isError, ViewLost } from '../errors.ts';
import type { Pool } from '../pool.ts';
import type { Progress } from '../ports.ts';

export type AnswerTo<T extends Answer['type']> = Extract<Answer, { readonly type: T }>;

/** How new the state must be that a call sees. */
export type Freshness =
  /** It contains everything that was committed before the call. */
  | 'newest'
  /** It contains everything that this server has told its programs, and needs no quorum. */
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
  /** 0 until the first question is answered. */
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
   * The first question determines the revision. Later ones read ranges at this revision. What has no history is as new
   * as that, or newer.
   *
   * @throws EtcdError, also if there is no memory for the answer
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
