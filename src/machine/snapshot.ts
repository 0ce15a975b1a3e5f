/** A consistent view of the database for a query or a batch. It takes a database snapshot only if a query has to wait. */
import type {
  DatabaseIterator,
  DatabaseReader,
  DatabaseSnapshot,
  DatabaseKeyRange,
  DatabaseWithSnapshots,
} from './database.ts';
import { QueryTimeout, withQueryTimeout, type QueryTimeLimit } from './query-limit.ts';
import { isStackOverflow } from './stack.ts';

export class QuerySnapshot implements DatabaseReader {
  readonly #database: DatabaseWithSnapshots;
  #snapshot: DatabaseSnapshot | null = null;
  readonly #iterators: DatabaseIterator[] = [];
  #hasFailed = false;

  constructor(database: DatabaseWithSnapshots) {
    this.#database = database;
  }

  /**
   * Takes the database snapshot, just before the query first yields to the event loop. Nothing else has run since the
   * query began, so the snapshot matches its earlier reads.
   */
  take(): void {
    try {
      this.#snapshot ??= this.#database.snapshot();
    } catch (error) {
      this.#fail(error);
    }
  }

  get isTaken(): boolean {
    return this.#snapshot !== null;
  }

  /** Whether the database has thrown an error. Only its origin distinguishes such an error from a bug. */
  get hasFailed(): boolean {
    return this.#hasFailed;
  }

  #fail(error: unknown): never {
    this.#hasFailed ||= !isStackOverflow(error);
    throw error;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    try {
      // Without a snapshot the read takes half the time, and most queries never need one.
      if (this.#snapshot === null) return this.#database.getSync(key);
      return this.#database.getSync(key, { snapshot: this.#snapshot });
    } catch (error) {
      return this.#fail(error);
    }
  }

  iterator(range: DatabaseKeyRange): DatabaseIterator {
    const snapshot = this.#snapshot;
    const fail = (error: unknown): never => this.#fail(error);
    try {
      const iterator = this.#database.iterator(snapshot === null ? range : { ...range, snapshot });
      this.#iterators.push(iterator);
      return {
        nextv: (size) => iterator.nextv(size).catch(fail),
        close: () => iterator.close().catch(fail),
      };
    } catch (error) {
      return fail(error);
    }
  }

  /**
   * Waits for the answer of the query, and closes the snapshot. Later reads fail.
   *
   * @throws QueryTimeout
   */
  async closeAfter<T>(answer: Promise<T>, limit: QueryTimeLimit | undefined): Promise<T> {
    try {
      return await (limit === undefined ? answer : withQueryTimeout(answer, limit));
    } catch (error) {
      // The iterators of a timed-out query are closed, because an open iterator keeps LevelDB from deleting its table
      // files.
      if (error instanceof QueryTimeout)
        await Promise.all(this.#iterators.map((iterator) => iterator.close()));
      throw error;
    } finally {
      await this.#snapshot?.close();
    }
  }
}
