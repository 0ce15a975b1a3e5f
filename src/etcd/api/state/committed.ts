/** Asks the cluster how far the log is committed (W11). */
import { encodeQuery } from '../../machine/query.ts';
import type { ClusterClient } from '../ports.ts';
import { REAL_TIME, TIMEOUT_MS, type Time } from './times.ts';

const NOTHING = encodeQuery({ type: 'nothing' });

export class Committed {
  readonly #client: Pick<ClusterClient, 'read'>;
  readonly #time: Time;
  /** The question that is under way, and the next one. */
  #asked: Promise<number> | null = null;
  #next: Promise<number> | null = null;
  #answeredMs: number;
  /** When the client sent the first of the questions that are still unanswered; null if there is none. */
  #unansweredMs: number | null = null;
  #endedMs = -Infinity;

  constructor(client: Pick<ClusterClient, 'read'>, time: Time = REAL_TIME) {
    this.#client = client;
    this.#time = time;
    this.#answeredMs = time.now();
  }

  /** How long the cluster has not answered any question. */
  get silentMs(): number {
    return this.#unansweredMs === null ? 0 : this.#time.now() - this.#unansweredMs;
  }

  /** Checks whether the cluster answers, unless it has answered within the last `ageMs`. */
  probe(ageMs: number): void {
    const isAsking = this.#asked !== null || this.#next !== null;
    if (isAsking || this.#time.now() - this.#answeredMs < ageMs) return;
    this.#ask().catch(() => undefined);
  }

  /**
   * Returns a log index that covers everything committed before this call. The question under way may have been
   * answered earlier, so all calls that arrive in the meantime share the next one.
   */
  index(): Promise<number> {
    return (this.#next ??= this.#askNext());
  }

  /** A question costs every voter a signature. So the server first reads the calls that have arrived, which share it. */
  async #askNext(): Promise<number> {
    if (this.#asked !== null) await this.#asked.catch(() => undefined);
    await new Promise<void>((resolve) => this.#time.defer(resolve));
    this.#next = null;
    return this.#ask();
  }

  #ask(): Promise<number> {
    const nowMs = this.#time.now();
    // Nobody knows whether the cluster was silent while nobody asked.
    if (nowMs - this.#endedMs > TIMEOUT_MS) this.#unansweredMs = null;
    this.#unansweredMs ??= nowMs;
    const asked = this.#client
      .read(NOTHING, { timeoutMs: TIMEOUT_MS })
      .then(({ index }) => {
        this.#answeredMs = this.#time.now();
        this.#unansweredMs = null;
        return Number(index);
      })
      .finally(() => {
        this.#endedMs = this.#time.now();
        this.#asked = null;
      });
    this.#asked = asked;
    return asked;
  }
}
