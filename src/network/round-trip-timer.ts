/** S5: measures the round trip of a link, with one ping at a time. */
import { randomBytes } from 'node:crypto';
import { equalBytes } from '../base/bytes.ts';

/** Nodes distinguish the kinds of pongs by their length. The other kinds have one, two or six bytes. */
const NONCE_BYTES = 8;
/** A peer with a long send queue drops pongs (L2). So a ping counts as answered after this time. */
const ANSWER_MS_MAX = 1_000;

export class RoundTripTimer {
  #unanswered: { readonly nonce: Uint8Array; readonly sentMs: number } | null = null;
  #lastMs: number | undefined;

  /** The last round trip, or the age of the unanswered ping if that is longer; undefined before the first pong. */
  roundTripMs(nowMs: number): number | undefined {
    if (this.#unanswered === null || this.#lastMs === undefined) return this.#lastMs;
    return Math.max(this.#lastMs, nowMs - this.#unanswered.sentMs);
  }

  /** Returns the payload of a new ping, or null while one is under way. It is random, so nobody can answer early. */
  ping(nowMs: number): Uint8Array | null {
    if (this.#unanswered !== null) {
      if (nowMs - this.#unanswered.sentMs < ANSWER_MS_MAX) return null;
      this.#lastMs = ANSWER_MS_MAX;
    }
    this.#unanswered = { nonce: randomBytes(NONCE_BYTES), sentMs: nowMs };
    return this.#unanswered.nonce;
  }

  pong(payload: Uint8Array, nowMs: number): void {
    if (this.#unanswered === null || !equalBytes(payload, this.#unanswered.nonce)) return;
    this.#lastMs = nowMs - this.#unanswered.sentMs;
    this.#unanswered = null;
  }
}
