/** Sends the responses of streams, as far as flow control and the transport allow. */
import { limits } from '../../base/limits.ts';
import {
  HTTP2_FRAME_FLAG,
  HTTP2_PAYLOAD_BYTES_MAX,
  HTTP2_FRAME_TYPE,
  type Http2FrameWriter,
} from './frames.ts';

/** The initial window of RFC 9113, section 6.9.2, until a peer sets another one. */
export const HTTP2_INITIAL_WINDOW_BYTES = 65_535;

/** The part of an answer that is still to be sent: headers, a body and trailers. Each of them may be missing. */
export class OutgoingResponse {
  readonly id: number;
  headers: Buffer | null = null;
  trailers: Buffer | null = null;
  /** Whether the response ends with the buffered content. */
  isLast = false;
  /** The difference between the stream's window and the initial window. Sending data makes it negative. */
  windowChange = 0;
  readonly #pieces: Uint8Array[] = [];
  /**
   * The index of the first piece that is not completely sent. `#sentOfPiece` is the number of its bytes already sent.
   */
  #at = 0;
  #sentOfPiece = 0;
  bytes = 0;
  /** Callbacks, each with the number of bytes to send before it is called. */
  readonly #taken: { left: number; readonly taken: () => void }[] = [];

  constructor(id: number) {
    this.id = id;
  }

  get hasContent(): boolean {
    return this.bytes > 0 || this.headers !== null || this.isLast;
  }

  add(pieces: readonly Uint8Array[]): void {
    for (const piece of pieces) {
      this.#pieces.push(piece);
      this.bytes += piece.length;
    }
  }

  whenFlushed(taken: () => void): void {
    this.#taken.push({ left: this.bytes, taken });
  }

  moveBodyTo(length: number, writer: Http2FrameWriter): void {
    let left = length;
    while (left > 0) {
      const piece = this.#pieces[this.#at] as Uint8Array;
      const end = Math.min(piece.length, this.#sentOfPiece + left);
      writer.put(
        this.#sentOfPiece === 0 && end === piece.length
          ? piece
          : piece.subarray(this.#sentOfPiece, end),
      );
      left -= end - this.#sentOfPiece;
      this.#sentOfPiece = end;
      if (end < piece.length) break;
      this.#sentOfPiece = 0;
      this.#at++;
    }
    this.bytes -= length;
    if (this.bytes === 0) {
      this.#pieces.length = 0;
      this.#at = 0;
    }
    if (this.#taken.length > 0) this.#notifySent(length);
  }

  #notifySent(length: number): void {
    for (const one of this.#taken) one.left -= length;
    while ((this.#taken[0]?.left ?? 1) <= 0) this.#taken.shift()?.taken();
  }

  drop(): void {
    this.#pieces.length = this.bytes = 0;
    for (const { taken } of this.#taken.splice(0)) taken();
  }
}

export class Http2SendScheduler {
  readonly writer: Http2FrameWriter;
  readonly #transportBacklog: () => number;
  readonly #onSent: (stream: OutgoingResponse) => void;
  /** The connection's flow control window: how many more bytes the peer accepts on all streams together. */
  window: number = HTTP2_INITIAL_WINDOW_BYTES;
  initialWindow: number = HTTP2_INITIAL_WINDOW_BYTES;
  /** Streams that can send now, in round-robin order. */
  readonly #ready = new Set<OutgoingResponse>();
  /** Streams that are blocked only by the connection's flow control window. */
  readonly #starved = new Set<OutgoingResponse>();

  constructor(
    writer: Http2FrameWriter,
    deps: { readonly backlog: () => number; readonly onSent: (stream: OutgoingResponse) => void },
  ) {
    this.writer = writer;
    this.#transportBacklog = deps.backlog;
    this.#onSent = deps.onSent;
  }

  /** How much the peer accepts on this stream, or on all streams together if `stream` is undefined. */
  windowOf(stream: OutgoingResponse | undefined): number {
    return stream === undefined ? this.window : this.initialWindow + stream.windowChange;
  }

  /** Called when a stream has something new to send, or its window has opened. */
  send(stream: OutgoingResponse): void {
    this.#starved.delete(stream);
    this.#ready.add(stream);
    this.advance();
  }

  drop(stream: OutgoingResponse): void {
    this.#ready.delete(stream);
    this.#starved.delete(stream);
    stream.drop();
  }

  /** Streams take turns of one frame each, so that a long answer does not delay the others. */
  advance(): void {
    while (this.#transportBacklog() + this.writer.length < limits.http2BacklogBytesMax) {
      const [next] = this.#ready.size > 0 || this.window <= 0 ? this.#ready : this.#starved;
      if (next === undefined) return;
      this.#ready.delete(next);
      this.#starved.delete(next);
      this.#turn(next);
    }
  }

  #turn(stream: OutgoingResponse): void {
    const { writer } = this;
    const isShort = stream.isLast && stream.trailers === null;
    if (stream.headers !== null) {
      const isAll = isShort && stream.bytes === 0;
      writer.headers(stream.id, stream.headers, isAll ? HTTP2_FRAME_FLAG.endStream : 0);
      stream.headers = null;
      if (isAll) return this.#onSent(stream);
    }
    if (stream.bytes > 0) {
      const own = this.windowOf(stream);
      const length = Math.min(stream.bytes, HTTP2_PAYLOAD_BYTES_MAX, own, this.window);
      if (length <= 0) {
        if (own > 0) this.#starved.add(stream);
        return undefined;
      }
      this.window -= length;
      stream.windowChange -= length;
      const isAll = isShort && length === stream.bytes;
      writer.begin(
        HTTP2_FRAME_TYPE.data,
        isAll ? HTTP2_FRAME_FLAG.endStream : 0,
        stream.id,
        length,
      );
      stream.moveBodyTo(length, writer);
      if (isAll) return this.#onSent(stream);
    }
    if (stream.bytes > 0) this.#ready.add(stream);
    else if (stream.isLast) {
      if (stream.trailers === null)
        writer.begin(HTTP2_FRAME_TYPE.data, HTTP2_FRAME_FLAG.endStream, stream.id, 0);
      else writer.headers(stream.id, stream.trailers, HTTP2_FRAME_FLAG.endStream);
      this.#onSent(stream);
    }
    return undefined;
  }
}
