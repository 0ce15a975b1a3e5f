/** A request and its answer, as the server sees them. */
import { CODE } from './failure.ts';
import type { Outgoing } from './outgoing.ts';

export interface Receiver {
  onData(chunk: Buffer): void;
  /** The request is complete. */
  onEnd(): void;
  /** The stream is over: the answer is sent, the client has cancelled the stream, or the connection is lost. */
  onClose(): void;
}

export interface Link {
  send(stream: ServerStream): void;
  reset(stream: ServerStream, code: number): void;
  /** Reopens the client's flow control window by the bytes that it has sent. */
  refill(stream: ServerStream): void;
}

const DEAF: Receiver = {
  onData: () => undefined,
  onEnd: () => undefined,
  onClose: () => undefined,
};

export class ServerStream {
  readonly id: number;
  readonly #link: Link;
  /** This field and those below are for the connection only. */
  readonly outgoing: Outgoing;
  receiver: Receiver = DEAF;
  isClosed = false;
  /** Whether the client has sent its whole request. */
  hasEnded = false;
  isPaused = false;
  /** Bytes that have arrived since the client's window was last opened. */
  received = 0;
  /** How many of the bytes that `content-length` announced are still missing; null without that header. */
  promised: number | null = null;

  constructor(outgoing: Outgoing, link: Link) {
    this.id = outgoing.id;
    this.outgoing = outgoing;
    this.#link = link;
  }

  /** Applies backpressure. Up to one window of data may still arrive. */
  pause(): void {
    this.isPaused = true;
  }

  resume(): void {
    if (!this.isPaused) return;
    this.isPaused = false;
    if (!this.isClosed) this.#link.refill(this);
  }

  /** Sets the headers of the answer, from `encodeHeaders`. They are sent together with the next part of the answer. */
  respond(headers: Buffer): void {
    this.outgoing.headers = headers;
  }

  /** Sends a part of the body. @returns whether everything written so far was sent */
  write(pieces: readonly Uint8Array[]): boolean {
    if (!this.isClosed && !this.outgoing.isLast) {
      this.outgoing.add(pieces);
      this.#link.send(this);
    }
    return this.isTaken;
  }

  /** Whether everything written so far was sent. The client's windows may hold it back. */
  get isTaken(): boolean {
    return this.outgoing.bytes === 0;
  }

  /** Calls back once everything written so far was sent, or the stream has ended. */
  whenTaken(taken: () => void): void {
    if (this.isTaken) taken();
    else this.outgoing.onTaken(taken);
  }

  /** Ends the answer, with the rest of its body and its trailers if there are any. */
  end(trailers: Buffer | null = null, pieces: readonly Uint8Array[] = []): void {
    if (this.isClosed || this.outgoing.isLast) return;
    this.outgoing.add(pieces);
    this.outgoing.trailers = trailers;
    this.outgoing.isLast = true;
    this.#link.send(this);
  }

  /** Ends the stream at once. Data that was not sent is dropped. */
  reset(code: number = CODE.cancel): void {
    if (!this.isClosed) this.#link.reset(this, code);
  }
}
