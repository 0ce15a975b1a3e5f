/** The answer to a gRPC call: headers, messages, and a status in the trailers. */
import { encodeHpackHeaders } from '../../http2/hpack.ts';
import type { Http2Stream } from '../../http2/stream.ts';
import type { EtcdError } from '../errors.ts';
import type { MemoryReservation } from '../pool.ts';
import { GRPC_STATUS } from '../status.ts';
import type { EncodedMessage } from './encode.ts';
import { encodeStatusMessage } from './metadata.ts';

const HEADERS = encodeHpackHeaders({ ':status': '200', 'content-type': 'application/grpc' });
const SUCCESS = encodeHpackHeaders({ 'grpc-status': String(GRPC_STATUS.OK) });

export class GrpcResponseWriter {
  readonly #stream: Http2Stream;
  readonly #memory: MemoryReservation;
  #hasBegun = false;
  /** The number of writes that flow control still holds back. */
  #unflushed = 0;
  #isOver = false;

  constructor(stream: Http2Stream, memory: MemoryReservation) {
    this.#stream = stream;
    this.#memory = memory;
  }

  get #isGone(): boolean {
    return this.#isOver || this.#stream.isClosed;
  }

  /** Sends a message, or a part of one. Resolves once it is flushed, or the call has ended. */
  write({ buffers, ownBytes }: EncodedMessage): Promise<void> {
    if (this.#isGone) return Promise.resolve();
    this.#begin();
    return this.#stream.write(buffers) ? Promise.resolve() : this.#flushed(ownBytes);
  }

  #begin(): void {
    if (!this.#hasBegun) this.#stream.respond(HEADERS);
    this.#hasBegun = true;
  }

  /** Resolves when the pending writes are flushed. Until then, `bytes` count against the call's memory. */
  #flushed(bytes: number): Promise<void> {
    this.#memory.add(bytes);
    if (this.#unflushed++ === 0) this.#memory.awaitCaller();
    return new Promise((resolve) => {
      this.#stream.whenFlushed(() => {
        this.#memory.give(bytes);
        if (--this.#unflushed === 0) this.#memory.proceed();
        else this.#memory.awaitCaller();
        resolve();
      });
    });
  }

  end(last: EncodedMessage | null = null): void {
    if (this.#isGone) return;
    this.#isOver = true;
    this.#begin();
    this.#stream.end(SUCCESS, last?.buffers);
    if (last !== null && !this.#stream.isFlushed) void this.#flushed(last.ownBytes);
  }

  /** Ends a call that failed. The error status is sent after all messages that were already written. */
  fail({ code, message }: EtcdError): void {
    if (this.#isGone) return;
    this.#isOver = true;
    const status = encodeHpackHeaders({
      'grpc-status': String(code),
      'grpc-message': encodeStatusMessage(message),
    });
    if (!this.#hasBegun) this.#stream.respond(Buffer.concat([HEADERS, status]));
    this.#stream.end(this.#hasBegun ? status : null);
  }

  /**
   * Resets the stream of a caller that does not read. An error status would never arrive, because it would be queued
   * behind the unsent bytes.
   */
  reset(code: number): void {
    this.#isOver = true;
    this.#stream.reset(code);
  }
}
