/**
 * F1: measures how long one peer takes to answer. Only answers lengthen the wait for a peer, and silence never does.
 * So a slow link gets the time that it needs, and an outage leaves no backoff behind.
 */

/** How many different unanswered requests are remembered. */
export const UNANSWERED_REQUESTS_MAX = 64;

/** `Id` is what a request and its answer have in common. */
export class AnswerTimer<Id> {
  /** Oldest first: when each request was last sent, and how many of its copies have no answer. */
  readonly #unanswered = new Map<Id, { readonly atMs: number; copies: number }>();
  #latencyMs = 0;

  get size(): number {
    return this.#unanswered.size;
  }

  onRequest(id: Id, nowMs: number): void {
    const copies = (this.#unanswered.get(id)?.copies ?? 0) + 1;
    this.#unanswered.delete(id);
    this.#unanswered.set(id, { atMs: nowMs, copies });
    const [oldest = id] = this.#unanswered.keys();
    if (this.#unanswered.size > UNANSWERED_REQUESTS_MAX) this.#unanswered.delete(oldest);
  }

  awaits(id: Id): boolean {
    return this.#unanswered.has(id);
  }

  onAnswer(id: Id, nowMs: number): void {
    const request = this.#unanswered.get(id);
    if (request === undefined) return;
    // The answer may be to any copy of the request, so the time since the last one is only a lower bound.
    this.#latencyMs = Math.max(nowMs - request.atMs, request.copies > 1 ? this.#latencyMs : 0);
    // A peer answers in order, so earlier requests were lost.
    for (const earlier of this.#unanswered.keys()) {
      if (earlier === id) break;
      this.#unanswered.delete(earlier);
    }
    if (--request.copies === 0) this.#unanswered.delete(id);
  }

  /** For how long an answer may still be on its way; 0 before the first answer. */
  get transitMs(): number {
    return 2 * this.#latencyMs;
  }
}

/** A longer time between two steps of a transfer means that this process was suspended. */
const STEP_GAP_MS_MAX = 1_000;

/** Times answers outside the core, which has a clock of its own (S1). A suspension says nothing about the links. */
export class TransferClock {
  #lastMs: number | null = null;
  #suspendedMs = 0;

  /** Converts the system's monotonic time into one that skips suspensions. Must be called at each step. */
  read(systemMs: number): number {
    this.#suspendedMs += Math.max(0, systemMs - (this.#lastMs ?? systemMs) - STEP_GAP_MS_MAX);
    this.#lastMs = systemMs;
    return systemMs - this.#suspendedMs;
  }
}
