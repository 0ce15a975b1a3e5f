/**
 * N1: decides when a leader proposes its next batch. An entry costs the voters about the same whatever its size. So
 * while many clients write, the leader accumulates their requests. With few clients, requests hardly ever wait.
 */
import { maxOf } from '../../base/collections.ts';
import type { ProtocolParameters } from '../model/configuration.ts';
import type { ClientId, Hash } from '../model/ids.ts';
import type { ClientRequest } from '../model/request.ts';

/** The number of recent entries from which the number of active clients is estimated. */
const RECENT = 4;
/** With fewer active clients than this, the leader does not wait for more clients to fill an entry. */
const ACTIVE_CLIENTS_MIN = 8;

interface Batch {
  readonly first: Hash;
  readonly clients: ReadonlySet<ClientId>;
  readonly madeAtMs: number;
}

export class BatchScheduler {
  #recent: readonly Batch[] = [];
  /** The number of clients in the recent entries. */
  #clients = 0;
  /** How long the most recently executed entry took from its proposal to its execution. */
  #tookMs = 0;
  /** Since when requests have waited for the next entry; null if none waits. */
  #sinceMs: number | null = null;

  get sizes(): Readonly<Record<string, number>> {
    const clients = this.#recent.map((each) => each.clients.size);
    return { recent: this.#recent.length, clients: maxOf(clients, 0) };
  }

  made(requests: readonly ClientRequest[], nowMs: number): void {
    const [first] = requests;
    if (first === undefined) return;
    const clients = new Set(requests.map(({ statement }) => statement.client));
    const batch = { first: first.digest, clients, madeAtMs: nowMs };
    this.#recent = [...this.#recent.slice(1 - RECENT), batch];
    this.#clients = new Set(this.#recent.flatMap((each) => [...each.clients])).size;
    this.#sinceMs = null;
  }

  /** Records how long an entry took to execute. The entry is identified by `first`, the digest of its first request. */
  executed(first: Hash, nowMs: number): void {
    const batch = this.#recent.find((each) => each.first === first);
    if (batch !== undefined) this.#tookMs = nowMs - batch.madeAtMs;
  }

  /**
   * Whether the next entry is due even if it is small. `waiting` counts the clients with unordered requests. `isEager`
   * is true if few enough entries are in flight.
   */
  isDue(
    waiting: number,
    isEager: boolean,
    nowMs: number,
    { heartbeatIntervalMs, requestTimeoutMs }: ProtocolParameters,
  ): boolean {
    if (waiting === 0) return isEager;
    this.#sinceMs ??= nowMs;
    const idleMs = nowMs - (this.#recent.at(-1)?.madeAtMs ?? -Infinity);
    if (idleMs >= requestTimeoutMs) this.#clearRecent();
    const shortestMs = isEager ? 0 : heartbeatIntervalMs / 4;
    if (this.#clients < ACTIVE_CLIENTS_MIN) return idleMs >= shortestMs;
    const isHalf = 2 * waiting >= this.#clients;
    // Waits for more clients about as long as the last entry took, because on a busy computer clients need that long to
    // send their next requests. The wait is capped so that no voter suspects the leader as `stalled` (S1).
    const longestMs = Math.max(shortestMs, Math.min(this.#tookMs, requestTimeoutMs / 4));
    return (isEager && isHalf) || nowMs - this.#sinceMs >= longestMs;
  }

  #clearRecent(): void {
    this.#recent = [];
    this.#clients = 0;
  }
}
