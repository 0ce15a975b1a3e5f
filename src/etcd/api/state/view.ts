/** A call's consistent view of the state, at one revision (W11). */
import type { EtcdDataQuery, EtcdAnswerOfType } from '../../machine/query.ts';
import { endOfRevision, minRevisionForWriteId } from '../../machine/write.ts';
import type { WaitingEtcdCaller } from '../calls.ts';
import { etcdError, isEtcdError, RevisionViewLostError } from '../errors.ts';
import type { MemoryPool } from '../pool.ts';
import type { BackendProgress } from '../ports.ts';
import type { EtcdServerSizes } from '../sizes.ts';

/** How up to date a read must be. */
export type ReadFreshness =
  /** Linearizable: the state contains everything that was committed before the call. */
  | 'newest'
  /** Serializable: the state contains everything that this server has returned to its clients. No quorum is needed. */
  | 'known';

interface ViewSource {
  readonly pool: MemoryPool;
  readonly sizes: EtcdServerSizes;
  readonly isGateway: boolean;
  readonly progress: BackendProgress;
  ask<Q extends EtcdDataQuery>(
    query: Q,
    freshness: ReadFreshness,
    caller?: WaitingEtcdCaller,
    hasBegun?: boolean,
  ): Promise<EtcdAnswerOfType<Q['type']>>;
  catchUp(): Promise<unknown>;
}

export class RevisionView {
  readonly #state: ViewSource;
  readonly #freshness: ReadFreshness;
  readonly #caller: WaitingEtcdCaller | undefined;
  /** How often the node had replaced its state (K6) when the view was opened. */
  readonly statesInstalled: number;
  /** 0 until the first query is answered. */
  #revision = 0;

  constructor(state: ViewSource, freshness: ReadFreshness, caller?: WaitingEtcdCaller) {
    this.#state = state;
    this.#freshness = freshness;
    this.#caller = caller;
    this.statesInstalled = state.progress.statesInstalled;
  }

  get sizes(): EtcdServerSizes {
    return this.#state.sizes;
  }

  get isGateway(): boolean {
    return this.#state.isGateway;
  }

  get pool(): MemoryPool {
    return this.#state.pool;
  }

  /**
   * Answers a query. The first query fixes the view's revision, and later range queries read at that revision. Data
   * without a history, such as leases, may be newer. @throws EtcdError, also if there is no memory for the answer
   */
  async ask<Q extends EtcdDataQuery>(query: Q): Promise<EtcdAnswerOfType<Q['type']>> {
    try {
      if (this.#revision > 0) return await this.#askLater(query);
      const answer = await this.#state.ask(query, this.#freshness, this.#caller);
      this.#revision = answer.revision;
      return answer;
    } catch (error) {
      if (this.#freshness === 'newest' || !isEtcdError(error, 'future-revision')) throw error;
      // The caller names a revision that this server does not know yet. So the server catches up, and the call starts
      // again.
      await this.#state.catchUp();
      throw new RevisionViewLostError(error);
    }
  }

  async #askLater<Q extends EtcdDataQuery>(query: Q): Promise<EtcdAnswerOfType<Q['type']>> {
    const revision = this.#revision;
    const at = query.type === 'range' ? (query.at ?? endOfRevision(revision)) : null;
    if (at !== null && minRevisionForWriteId(at) > revision) throw etcdError('future-revision');
    try {
      const pinned = at === null ? query : { ...query, at };
      const answer = await this.#state.ask(pinned, 'known', this.#caller, true);
      // K6: the node has replaced its state since the view was opened, so the view's earlier answers may have been
      // wrong.
      if (this.#state.progress.statesInstalled !== this.statesInstalled)
        throw new RevisionViewLostError(etcdError('replaced'));
      return at === null ? answer : { ...answer, revision };
    } catch (error) {
      const isLost =
        isEtcdError(error, 'compacted') && at !== null && minRevisionForWriteId(at) === revision;
      throw isLost ? new RevisionViewLostError(error) : error;
    }
  }
}
