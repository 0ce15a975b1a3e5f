/**
 * L2: limits how much of one link's input a client handles in a turn of the event loop. `ws` would pass on megabytes of
 * frames at once, so one node's flood would delay the other links and the client's program. A turn for each frame, as in
 * browsers, would keep the client from bundling the requests that follow a burst of replies.
 */
import type { WebSocket } from 'ws';
import { limits } from '../base/limits.ts';
import { setImmediate } from '../platform/clock.ts';

/** Verifying this many answers takes about a millisecond. */
export const FRAMES_PER_TURN = 8;
/** Each sent frame lets one answer pass uncounted, or a busy program would get few answers. A node can save up this many. */
const ANSWERS_OWED_MAX = 256;

interface WaitingFrame {
  readonly bytes: number;
  readonly handle: () => void;
}

export class ReceiveTurns {
  readonly #ws: Pick<WebSocket, 'pause' | 'resume'>;
  /** The rest of one read, because the socket is paused while frames wait. */
  readonly #waiting: WaitingFrame[] = [];
  #frames = 0;
  #bytes = 0;
  #answersOwed = 0;

  constructor(ws: Pick<WebSocket, 'pause' | 'resume'>) {
    this.#ws = ws;
  }

  onSent(): void {
    this.#answersOwed = Math.min(this.#answersOwed + 1, ANSWERS_OWED_MAX);
  }

  /** Handles a frame at once, or in order in a later turn. */
  run(bytes: number, handle: () => void): void {
    if (!this.#isOver && this.#waiting.length === 0) return this.#handle(bytes, handle);
    if (this.#waiting.push({ bytes, handle }) === 1) this.#ws.pause();
  }

  /** Calls `handle` once all earlier frames are handled. */
  afterWaiting(handle: () => void): void {
    if (this.#waiting.length === 0) handle();
    else this.#waiting.push({ bytes: 0, handle });
  }

  get #isOver(): boolean {
    return this.#frames >= FRAMES_PER_TURN || this.#bytes >= limits.turnBytes;
  }

  /** The counts restart only when they reach a bound, so that a quiet link needs no callback for each frame. */
  #handle(bytes: number, handle: () => void): void {
    if (this.#answersOwed > 0) this.#answersOwed--;
    else this.#frames++;
    this.#bytes += bytes;
    if (this.#isOver) setImmediate(() => this.#beginTurn());
    handle();
  }

  #beginTurn(): void {
    this.#frames = 0;
    this.#bytes = 0;
    while (!this.#isOver) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      if (this.#waiting.length === 0) this.#ws.resume();
      this.#handle(next.bytes, next.handle);
    }
  }
}
