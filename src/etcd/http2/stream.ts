/** The server's side of an HTTP/2 stream: one request and its response. */
import { HTTP2_ERROR_CODE } from './failure.ts';
import type { OutgoingResponse } from './outgoing.ts';

export interface Http2StreamListener {
  onData(chunk: Buffer): void;
  onEnd(): void;
  /** The stream is over: the answer is sent, the client has cancelled the stream, or the connection is lost. */
  onClose(): void;
}

export interface Http2StreamOwner {
  send(stream: Http2Stream): void;
  reset(stream: Http2Stream, code: number): void;
  /** Reopens the client's flow control window by the bytes that it has sent. */
  refill(stream: Http2Stream): void;
}

const NO_RECEIVER: Http2StreamListener = {
  onData: () => undefined,
  onEnd: () => undefined,
  onClose: () => undefined,
};

export class Http2Stream {
  readonly id: number;
  readonly #link: Http2StreamOwner;
  /** Internal to the HTTP/2 server, as are the fields below except `receiver` and `isClosed`. */
  readonly outgoing: OutgoingResponse;
  receiver: Http2StreamListener = NO_RECEIVER;
  isClosed = false;
  /** Whether the client has sent its whole request. */
  hasEnded = false;
  isPaused = false;
  /** Bytes that have arrived since the client's window was last opened. */
  received = 0;
  /** How many of the bytes that `content-length` announced are still missing; null without that header. */
  expectedBytes: number | null = null;

  constructor(outgoing: OutgoingResponse, link: Http2StreamOwner) {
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

  /** Sets the headers of the answer, from `encodeHpackHeaders`. They are sent together with the next part of the answer. */
  respond(headers: Buffer): void {
    this.outgoing.headers = headers;
  }

  /** Sends a part of the body. @returns whether everything written so far was sent */
  write(pieces: readonly Uint8Array[]): boolean {
    if (!this.isClosed && !this.outgoing.isLast) {
      this.outgoing.add(pieces);
      this.#link.send(this);
    }
    return this.isFlushed;
  }

  /** Whether everything written so far was sent. The client's windows may hold it back. */
  get isFlushed(): boolean {
    return this.outgoing.bytes === 0;
  }

  /** Calls back once everything written so far was sent, or the stream has ended. */
  whenFlushed(onFlushed: () => void): void {
    if (this.isFlushed) onFlushed();
    else this.outgoing.whenFlushed(onFlushed);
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
  reset(code: number = HTTP2_ERROR_CODE.cancel): void {
    if (!this.isClosed) this.#link.reset(this, code);
  }
}
