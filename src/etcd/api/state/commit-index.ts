/** Asks the cluster how far the log is committed (W11). */
import { encodeEtcdQuery } from '../../machine/query.ts';
import type { ClusterClient } from '../ports.ts';
import { REAL_SERVER_CLOCK, CALL_TIMEOUT_MS, yieldToEventLoop, type ServerClock } from './clock.ts';

const NOTHING = encodeEtcdQuery({ type: 'nothing' });

export class CommitIndexReader {
  readonly #client: Pick<ClusterClient, 'read'>;
  readonly #time: ServerClock;
  #inFlight: Promise<number> | null = null;
  #next: Promise<number> | null = null;
  #answeredMs: number;
  /** When the oldest unanswered query was sent; null if there is none. */
  #unansweredMs: number | null = null;
  #endedMs = -Infinity;

  constructor(client: Pick<ClusterClient, 'read'>, time: ServerClock = REAL_SERVER_CLOCK) {
    this.#client = client;
    this.#time = time;
    this.#answeredMs = time.now();
  }

  /** How long queries to the cluster have gone unanswered. */
  get silentMs(): number {
    return this.#unansweredMs === null ? 0 : this.#time.now() - this.#unansweredMs;
  }

  /**
   * Sends a query to test whether the cluster answers, unless one is pending or was answered within the last `ageMs`.
   */
  probe(ageMs: number): void {
    const isQuerying = this.#inFlight !== null || this.#next !== null;
    if (isQuerying || this.#time.now() - this.#answeredMs < ageMs) return;
    this.#query().catch(() => undefined);
  }

  /**
   * Returns a log index that covers everything committed before this call. The answer to a query in flight may predate
   * the call, so all calls that arrive meanwhile share the next query.
   */
  index(): Promise<number> {
    return (this.#next ??= this.#queryNext());
  }

  /**
   * Waits for the query in flight and for pending I/O, so that as many calls as possible share the next query. Each
   * query costs every voter a signature.
   */
  async #queryNext(): Promise<number> {
    if (this.#inFlight !== null) await this.#inFlight.catch(() => undefined);
    await yieldToEventLoop(this.#time);
    this.#next = null;
    return this.#query();
  }

  #query(): Promise<number> {
    const nowMs = this.#time.now();
    // After a long time without queries, `silentMs` starts again from 0, because old failures say nothing about the
    // cluster now.
    if (nowMs - this.#endedMs > CALL_TIMEOUT_MS) this.#unansweredMs = null;
    this.#unansweredMs ??= nowMs;
    const query = this.#client
      .read(NOTHING, { timeoutMs: CALL_TIMEOUT_MS })
      .then(({ index }) => {
        this.#answeredMs = this.#time.now();
        this.#unansweredMs = null;
        return Number(index);
      })
      .finally(() => {
        this.#endedMs = this.#time.now();
        this.#inFlight = null;
      });
    this.#inFlight = query;
    return query;
  }
}
