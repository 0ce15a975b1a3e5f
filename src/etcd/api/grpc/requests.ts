/**
 * The requests of a gRPC call. Each begins with a byte that says whether it is compressed, and four bytes for its
 * length.
 */
import { appendChunk } from '../../../network/chunks.ts';
import type { Http2Stream } from '../../http2/stream.ts';
import { EtcdError } from '../errors.ts';
import { SHORT_MESSAGE_BYTES_MAX, type MemoryReservation } from '../pool.ts';

/** Etcd's limit for a request, including its overhead. */
export const GRPC_MESSAGE_BYTES_MAX = 2_097_152;
export const GRPC_PREFIX_BYTES = 5;

interface PendingRead {
  readonly resolve: (message: Buffer | null) => void;
  readonly reject: (error: EtcdError) => void;
}

export class GrpcRequestReader {
  readonly #stream: Http2Stream;
  readonly #memory: MemoryReservation;
  #waiting: PendingRead | null = null;
  /** The received bytes that are not consumed yet: the current message, and possibly later ones. */
  #chunks: Buffer[] = [];
  #bytes = 0;
  /** The length of the message that is arriving, with its prefix; 0 before that is known. */
  #length = 0;
  #hasEnded = false;
  #isStopped = false;
  /** Whether the requests ended because the server is stopping, and not because the caller had no more. */
  isInterrupted = false;

  constructor(stream: Http2Stream, memory: MemoryReservation) {
    this.#stream = stream;
    this.#memory = memory;
  }

  add(chunk: Buffer): void {
    this.#chunks.push(chunk);
    this.#bytes += chunk.length;
    this.#advance();
    // Only a chunk that stays buffered is copied.
    if (this.#chunks.at(-1) === chunk) appendChunk(this.#chunks, this.#chunks.pop() as Buffer);
  }

  /** Called when no more requests follow, or when the call is over. */
  end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#advance();
  }

  /** W20: accepts no requests beyond those that have already arrived. */
  stop(): void {
    this.#isStopped = true;
    this.#advance();
  }

  /**
   * Returns the next message, or null after the last one. Releases the memory of the previous message. @throws
   * EtcdError
   */
  next(): Promise<Buffer | null> {
    if (this.#length > 0) this.#memory.give(this.#length);
    this.#length = 0;
    return new Promise((resolve, reject) => {
      this.#waiting = { resolve, reject };
      this.#stream.resume();
      this.#advance();
    });
  }

  #advance(): void {
    const waiting = this.#waiting;
    if (waiting === null) {
      if (this.#bytes > 0 && !this.#hasEnded) this.#stream.pause();
      return;
    }
    try {
      const message = this.#read();
      if (message === undefined) return;
      this.#waiting = null;
      this.#memory.proceed();
      waiting.resolve(message);
    } catch (error) {
      this.#waiting = null;
      waiting.reject(error as EtcdError);
    }
  }

  /** Takes the next message from the received bytes: undefined while it is incomplete, null after the last one. */
  #read(): Buffer | null | undefined {
    if (this.#length === 0 && this.#bytes >= GRPC_PREFIX_BYTES) this.#begin();
    if (this.#length > 0 && this.#bytes >= this.#length) {
      const all = this.#joined();
      this.#bytes -= this.#length;
      this.#chunks = this.#bytes > 0 ? [restOf(all, this.#length)] : [];
      return all.subarray(GRPC_PREFIX_BYTES, this.#length);
    }
    if (!this.#hasEnded) {
      this.isInterrupted = this.#isStopped;
      if (this.isInterrupted) return null;
      if (this.#bytes > 0) this.#memory.awaitCaller();
      return undefined;
    }
    if (this.#bytes > 0) throw new EtcdError('INTERNAL', 'grpc: the request message is truncated');
    return null;
  }

  /** Reads the length prefix. If the message is still incomplete, the stream pauses until memory is reserved for it. */
  #begin(): void {
    const first = this.#joined();
    if (first[0] !== 0)
      throw new EtcdError('INTERNAL', 'grpc: compressed flag set with identity or empty encoding');
    const bytes = first.readUInt32BE(1);
    if (bytes > GRPC_MESSAGE_BYTES_MAX) {
      const text = `grpc: received message larger than max (${bytes} vs. ${GRPC_MESSAGE_BYTES_MAX})`;
      throw new EtcdError('RESOURCE_EXHAUSTED', text);
    }
    this.#length = GRPC_PREFIX_BYTES + bytes;
    if (this.#bytes >= this.#length || this.#length <= SHORT_MESSAGE_BYTES_MAX) {
      this.#memory.add(this.#length);
      return;
    }
    const reservation = this.#memory.take(this.#length);
    if (reservation === null) return;
    this.#stream.pause();
    reservation.then(
      () => {
        this.#memory.awaitCaller();
        this.#stream.resume();
      },
      (error: EtcdError) => this.#memory.end(error),
    );
  }

  #joined(): Buffer {
    const [first] = this.#chunks;
    if (first !== undefined && this.#chunks.length === 1) return first;
    const all = Buffer.concat(this.#chunks);
    this.#chunks = [all];
    return all;
  }
}

/** The bytes from `start` on. A short rest is copied, because it would otherwise keep a long message in memory. */
function restOf(bytes: Buffer, start: number): Buffer {
  const rest = bytes.subarray(start);
  return rest.length < start ? Buffer.from(rest) : rest;
}
