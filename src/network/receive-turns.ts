/**
 * L2: limits how much of one link's input a client handles in a turn of the event loop. `ws` would pass on megabytes of
 * frames at once, so one node's flood would delay the other links and the client's program. A turn for each frame, as in
 * browsers, would keep the client from bundling the requests that follow a burst of replies.
 *
 * A busy program has few turns, so a link earns further frames and bytes while the program computes. The time that frames
 * take earns nothing, or a flood would lengthen its own turns. That holds only while the handlers of unrequested frames
 * are synchronous: work that they defer would count as the program's.
 */
import type { WebSocket } from 'ws';
import { limits } from '../base/limits.ts';
import { monotonicMs, setImmediate } from '../platform/clock.ts';

/** Verifying this many answers takes about a millisecond. */
export const FRAMES_PER_TURN = 8;
/** Each sent frame lets one answer pass uncounted, or a busy program would get few answers. A node can save up this many. */
const ANSWERS_OWED_MAX = 256;
/** What a link earns in a millisecond. Either takes about an eighth of that time. */
const EARNED_PER_MS = { frames: 1, bytes: 16_384 } as const;
const EARNING_MS_MAX = 1_024;

/** A program's event loop, as all its links see it. */
export class ProgramClock {
  readonly #nowMs: () => number;
  readonly defer: (callback: () => void) => void;
  #handlingMs = 0;

  constructor(nowMs: () => number, defer: (callback: () => void) => void) {
    this.#nowMs = nowMs;
    this.defer = defer;
  }

  /** Stands still while any link handles a frame. */
  get programMs(): number {
    return this.#nowMs() - this.#handlingMs;
  }

  exclude(handle: () => void): void {
    const { programMs } = this;
    handle();
    this.#handlingMs = this.#nowMs() - programMs;
  }
}

const THIS_PROGRAM = new ProgramClock(monotonicMs, (callback) => void setImmediate(callback));

interface WaitingFrame {
  readonly bytes: number;
  readonly handle: () => void;
}

export class ReceiveTurns {
  readonly #ws: Pick<WebSocket, 'pause' | 'resume'>;
  readonly #clock: ProgramClock;
  /** The rest of one read, because the socket is paused while frames wait. */
  readonly #waiting: WaitingFrame[] = [];
  #framesLeft = FRAMES_PER_TURN;
  #bytesLeft: number = limits.turnBytes;
  #answersOwed = 0;
  #turnBeganMs: number;

  constructor(ws: Pick<WebSocket, 'pause' | 'resume'>, clock: ProgramClock = THIS_PROGRAM) {
    this.#ws = ws;
    this.#clock = clock;
    this.#turnBeganMs = clock.programMs;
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
    return this.#framesLeft <= 0 || this.#bytesLeft <= 0;
  }

  /** The counts restart only when they reach a bound, so that a quiet link needs no callback for each frame. */
  #handle(bytes: number, handle: () => void): void {
    if (this.#answersOwed > 0) this.#answersOwed--;
    else this.#framesLeft--;
    this.#bytesLeft -= bytes;
    if (this.#isOver) {
      const overMs = this.#clock.programMs;
      this.#clock.defer(() => this.#beginTurn(overMs));
    }
    this.#clock.exclude(handle);
  }

  #beginTurn(overMs: number): void {
    const { programMs } = this.#clock;
    const sinceMs = (atMs: number): number =>
      Math.min(Math.trunc(programMs - atMs), EARNING_MS_MAX);
    // Only waiting earns frames, or a pause before a flood would. Bytes count from the last turn, because too few large
    // frames wait to outlast the program's timers.
    this.#framesLeft = FRAMES_PER_TURN + EARNED_PER_MS.frames * sinceMs(overMs);
    this.#bytesLeft = limits.turnBytes + EARNED_PER_MS.bytes * sinceMs(this.#turnBeganMs);
    this.#turnBeganMs = programMs;
    while (!this.#isOver) {
      const next = this.#waiting.shift();
      if (next === undefined) return;
      if (this.#waiting.length === 0) this.#ws.resume();
      this.#handle(next.bytes, next.handle);
    }
  }
}
