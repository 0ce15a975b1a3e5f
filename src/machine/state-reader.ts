/**
 * Reads the state that another thread of this process writes. That thread writes each entry and the applied position in
 * one batch. So a query is consistent if the position is the same before and after it, or if it reads a snapshot.
 */
import { equalBytes } from '../base/bytes.ts';
import { EntryExecutionBudget, RequestBudget } from './budget.ts';
import { CommandContext } from './context.ts';
import type { DatabaseWithSnapshots } from './database.ts';
import { EntryExecutionState } from './execution.ts';
import { APPLIED_POSITION_LAYOUT, APPLIED_POSITION_KEY } from './layout.ts';
import type { QueryTimeLimit } from './query-limit.ts';
import type { RequestingClient, RawQueryContext } from './raw.ts';
import { QuerySnapshot } from './snapshot.ts';

/** A function that reads the state. `stateId` is the same object for all queries that see the same state. */
export type StateQuery<T> = (context: RawQueryContext, stateId: object) => T | Promise<T>;

/**
 * The requested entry has not been applied to the state. This is also thrown for any entry while the node installs a
 * snapshot (K6).
 */
export class StateNotAppliedError extends Error {
  override readonly name = 'StateNotAppliedError';
}

const NO_POSITION = new Uint8Array();

/**
 * The objects through which queries read the database. Synchronous queries share one instance. An asynchronous query
 * keeps the instance for its snapshot, and later queries get a new one.
 */
interface Access {
  readonly snapshot: QuerySnapshot;
  readonly execution: EntryExecutionState;
}

export class CrossThreadStateReader {
  readonly #database: DatabaseWithSnapshots;
  readonly #client: RequestingClient;
  readonly #limit: QueryTimeLimit | undefined;
  /** The last record of the applied position that was read, and the log index in that record. */
  #position: Uint8Array = NO_POSITION;
  #index = -1;
  #access: Access;

  /** Without `limit`, a query may take any time (A6). */
  constructor(database: DatabaseWithSnapshots, client: RequestingClient, limit?: QueryTimeLimit) {
    this.#limit = limit;
    this.#database = database;
    this.#client = client;
    this.#access = this.#newAccess();
  }

  #newAccess(): Access {
    const snapshot = new QuerySnapshot(this.#database);
    return { snapshot, execution: new EntryExecutionState(snapshot) };
  }

  /**
   * Runs a query on a state in which the entry `index` is applied. Returns a promise only if the query scans, or has to
   * be repeated on a snapshot. The cached applied position can serve for the consistency check, because every later
   * state has a different position.
   * @throws StateNotAppliedError, QueryTimeout
   */
  ask<T>(query: StateQuery<T>, index: number): T | Promise<T> {
    const access = this.#access;
    const { snapshot } = access;
    const position = this.#index < index ? this.#positionIn(snapshot, index) : this.#position;
    const isSame = (): boolean =>
      equalBytes(position, snapshot.getSync(APPLIED_POSITION_KEY) ?? NO_POSITION);
    try {
      const answer = query(this.#contextOf(access), position);
      if (!(answer instanceof Promise)) return isSame() ? answer : this.#askSnapshot(query, index);
      // Nobody awaits the query if the state has changed, or if the database throws below.
      answer.catch(() => undefined);
      snapshot.take();
      this.#access = this.#newAccess();
      const closed = snapshot.closeAfter(answer, this.#limit);
      closed.catch(() => undefined);
      if (isSame()) return closed;
    } catch (error) {
      if (isSame()) throw error;
    }
    return this.#askSnapshot(query, index);
  }

  #askSnapshot<T>(query: StateQuery<T>, index: number): Promise<T> {
    const access = this.#newAccess();
    const { snapshot } = access;
    snapshot.take();
    const ask = async (): Promise<T> => {
      const position = this.#positionIn(snapshot, index);
      return query(this.#contextOf(access), position);
    };
    return snapshot.closeAfter(ask(), this.#limit);
  }

  #positionIn(snapshot: QuerySnapshot, index: number): Uint8Array {
    const position = snapshot.getSync(APPLIED_POSITION_KEY) ?? NO_POSITION;
    if (!equalBytes(position, this.#position)) {
      this.#index =
        position.length === 0
          ? -1
          : APPLIED_POSITION_LAYOUT.decode(APPLIED_POSITION_KEY, position).index;
      this.#position = position;
    }
    if (this.#index < index)
      throw new StateNotAppliedError(`the state has not applied entry ${index}`);
    return this.#position;
  }

  #contextOf({ snapshot, execution }: Access): RawQueryContext {
    const budget = new RequestBudget(new EntryExecutionBudget(), 1);
    return new CommandContext(execution, this.#client, budget, snapshot);
  }
}
