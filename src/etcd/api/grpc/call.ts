/** One gRPC call: from its headers to its status. */
import type { Socket } from 'node:net';
import { HTTP2_ERROR_CODE } from '../../http2/failure.ts';
import type { Http2StreamListener, Http2Stream } from '../../http2/stream.ts';
import {
  retryOnLostRevisionView,
  findCallHandler,
  type EtcdCaller,
  type CallStream,
} from '../calls.ts';
import { toErrorSafeFromRetry, EtcdError, etcdError } from '../errors.ts';
import type { ActiveCall } from '../active-calls.ts';
import type { ProtoMessage, RpcMethod } from '../messages/schema.ts';
import { toCallError } from '../net/failure.ts';
import type { CallDeps } from '../net/json-call.ts';
import { localEndpointOf } from '../net/listener.ts';
import type { EtcdLogger, Endpoint } from '../ports.ts';
import { SHORT_RESPONSE_BYTES_MAX, type MemoryReservation } from '../pool.ts';
import { toMessageParts, ChunkedMessage } from '../chunked-message.ts';
import { encodeMessageParts, ChunkedMessageEncoder, grpcLengthPrefix } from './encode.ts';
import { parseGrpcTimeout } from './metadata.ts';
import { GrpcResponseWriter } from './reply.ts';
import { GrpcRequestReader } from './requests.ts';

export interface GrpcCallDeps extends CallDeps {
  readonly log: EtcdLogger;
}

export class GrpcCall implements EtcdCaller, Http2StreamListener, ActiveCall {
  readonly #deps: GrpcCallDeps;
  readonly #stream: Http2Stream;
  readonly connection: Socket;
  readonly #sent: MemoryReservation;
  readonly #received: MemoryReservation;
  readonly #reply: GrpcResponseWriter;
  readonly #requests: GrpcRequestReader;
  writes = 0;
  isOver = false;
  #isCounted = false;
  #isDone = false;
  #isWithinMessage = false;
  #controller: AbortController | null = null;
  /** Null unless the call streams its responses. */
  #streaming: AbortController | null = null;
  #deadline: NodeJS.Timeout | undefined;

  constructor(stream: Http2Stream, connection: Socket, deps: GrpcCallDeps) {
    this.#deps = deps;
    this.#stream = stream;
    this.connection = connection;
    this.#received = deps.pools.requests.open((error) => this.end(error));
    this.#sent = deps.pools.answers.open(() => this.#reset());
    this.#reply = new GrpcResponseWriter(stream, this.#sent);
    this.#requests = new GrpcRequestReader(stream, this.#received);
    stream.receiver = this;
  }

  onData(chunk: Buffer): void {
    this.#requests.add(chunk);
  }

  onEnd(): void {
    this.#requests.end();
  }

  onClose(): void {
    this.#finish();
    this.#requests.end();
    this.#sent.close();
    this.#leave();
  }

  /**
   * Removes the call from the active calls once its work is done and its stream is closed. So a cancelled call still
   * counts against the limit while it runs (CVE-2023-44487).
   */
  #leave(): void {
    if (!this.#isCounted || !this.#isDone || !this.#stream.isClosed) return;
    this.#isCounted = false;
    this.#deps.calls.leave(this);
  }

  /** Created on first use, because most calls never need a signal. */
  get signal(): AbortSignal {
    this.#controller ??= new AbortController();
    if (this.isOver) this.#controller.abort();
    return this.#controller.signal;
  }

  get reached(): Endpoint {
    return localEndpointOf(this.connection);
  }

  get role(): string {
    return this.#deps.access.roleOf(this.connection);
  }

  #finish(): void {
    if (this.isOver) return;
    this.isOver = true;
    clearTimeout(this.#deadline);
    this.#controller?.abort();
    this.#streaming?.abort();
    this.#received.close();
  }

  stop(): void {
    if (this.#streaming === null) return;
    this.#requests.stop();
    this.#streaming.abort(etcdError('stopped'));
  }

  /**
   * Ends the call with an error. Messages that were already written stay buffered until the caller has received them.
   */
  end(error: EtcdError): void {
    // Some clients would treat a partial message as complete if a status followed it.
    if (this.#isWithinMessage) this.#reply.reset(HTTP2_ERROR_CODE.internal);
    else this.#reply.fail(toErrorSafeFromRetry(error, this));
    this.#finish();
  }

  /**
   * Resets a call whose caller does not read the response. W18: client libraries retry after REFUSED_STREAM, so that
   * code is only sent if nothing was executed.
   */
  #reset(): void {
    this.#reply.reset(
      this.writes === 0 ? HTTP2_ERROR_CODE.refusedStream : HTTP2_ERROR_CODE.internal,
    );
  }

  async run(method: RpcMethod, timeout: string | undefined, isGuarded: boolean): Promise<void> {
    const { access, guard, calls, log } = this.#deps;
    try {
      if (method.responseStream) this.#streaming = new AbortController();
      // W14: a caller without a role is denied before it holds a call or memory.
      access.roleOf(this.connection);
      calls.enter(this, method);
      this.#isCounted = true;
      const timeoutMs = parseGrpcTimeout(timeout);
      if (timeoutMs !== null) this.#deadline = setTimeout(() => this.#expire(), timeoutMs);
      if (!method.responseStream) {
        if (isGuarded) guard.require();
        await this.#answer(method);
      } else {
        const handled = this.#exchange(method);
        await (isGuarded ? guard.whileLeaderExists(handled) : handled);
        if (this.#requests.isInterrupted) throw etcdError('stopped');
        this.#reply.end();
      }
    } catch (error) {
      // Errors after the caller has disconnected do not count as failures.
      if (!this.isOver) this.end(toCallError(error, method.name, log));
    }
    this.#isDone = true;
    this.#leave();
  }

  #expire(): void {
    this.end(new EtcdError('DEADLINE_EXCEEDED', 'context deadline exceeded'));
  }

  async #answer(method: RpcMethod): Promise<void> {
    const { services, access } = this.#deps;
    const bytes = await this.#requests.next();
    if (bytes === null) throw new EtcdError('INTERNAL', 'grpc: the call has no request message');
    const request = decode(method, bytes);
    await access.check(this.connection, method.name, request, this);
    await retryOnLostRevisionView(this, async () => {
      const answered = await findCallHandler(method, services)(request as never, this);
      if (answered instanceof ChunkedMessage) await this.#send(method, answered);
      else this.#reply.end(encodeMessageParts(method.response, [answered as ProtoMessage]));
    });
  }

  /**
   * Reads a response to learn its length. W17: a long response must reserve memory. If none is free, the call drops
   * what it has read, and reads it again later.
   */
  async #measure({ response }: RpcMethod, message: ChunkedMessage): Promise<ChunkedMessageEncoder> {
    let reservation: Promise<void> | null = null;
    let isLong = false;
    const first = new ChunkedMessageEncoder(response, message, this.#sent);
    await first.measure((bytes) => {
      if (!isLong && bytes > SHORT_RESPONSE_BYTES_MAX) {
        isLong = true;
        reservation = this.#sent.takeLong();
      }
      return this.isOver || reservation !== null;
    });
    if (reservation === null) return first;
    first.drop();
    return this.#measureAgain(response, message, reservation);
  }

  async #measureAgain(
    response: RpcMethod['response'],
    message: ChunkedMessage,
    reservation: Promise<void>,
  ): Promise<ChunkedMessageEncoder> {
    await reservation;
    const measured = new ChunkedMessageEncoder(response, message, this.#sent);
    if (!this.isOver) await measured.measure(() => this.isOver);
    return measured;
  }

  async #send(method: RpcMethod, message: ChunkedMessage): Promise<void> {
    const measured = await this.#measure(method, message);
    if (this.isOver) return;
    const { whole } = measured;
    if (whole === null) await this.#writeInChunks(method, measured);
    this.#reply.end(whole);
  }

  /** Sends a message of a stream. Its handler has reserved the memory for a few pages, so nothing is kept. */
  async #sendOnStream(method: RpcMethod, message: ChunkedMessage): Promise<void> {
    const measured = new ChunkedMessageEncoder(method.response, message, this.#sent, 0);
    await measured.measure(() => this.isOver);
    if (!this.isOver) await this.#writeInChunks(method, measured);
  }

  /** Reads a message again, and writes it. Resets the stream if the message cannot be completed. */
  async #writeInChunks(method: RpcMethod, measured: ChunkedMessageEncoder): Promise<void> {
    let left = measured.length;
    this.#isWithinMessage = true;
    await this.#reply.write({ buffers: [grpcLengthPrefix(left)], ownBytes: 0 });
    try {
      for await (const part of measured.encoded()) {
        left -= part.length;
        if (this.isOver || left < 0) break;
        await this.#reply.write({ buffers: [part], ownBytes: part.length });
      }
    } catch (error) {
      toCallError(error, method.name, this.#deps.log);
    }
    this.#isWithinMessage = false;
    if (left !== 0) this.#reply.reset(HTTP2_ERROR_CODE.internal);
  }

  #exchange(method: RpcMethod): Promise<unknown> {
    const { services, access } = this.#deps;
    const { signal } = this.#streaming as AbortController;
    const check = (request: ProtoMessage): Promise<void> =>
      access.check(this.connection, method.name, request, this);
    const exchange: CallStream<ProtoMessage, ProtoMessage> = {
      role: this.role,
      requests: messagesOf(method, this.#requests, check),
      send: (response) =>
        response instanceof ChunkedMessage
          ? this.#sendOnStream(method, response)
          : this.#reply.write(encodeMessageParts(method.response, toMessageParts(response))),
      signal,
    };
    return findCallHandler(method, services)(exchange as never, this);
  }
}

function decode({ request }: RpcMethod, bytes: Buffer): ProtoMessage {
  try {
    return request.decode(bytes);
  } catch (error) {
    const text = `grpc: error unmarshalling request: ${(error as Error).message}`;
    throw new EtcdError('INTERNAL', text);
  }
}

/** Not a generator, which would keep the last message in memory after the pool has released it. */
function messagesOf(
  method: RpcMethod,
  requests: GrpcRequestReader,
  check: (request: ProtoMessage) => Promise<void>,
): AsyncIterable<ProtoMessage> {
  const next = async (): Promise<IteratorResult<ProtoMessage>> => {
    const bytes = await requests.next();
    if (bytes === null) return { done: true, value: undefined };
    const request = decode(method, bytes);
    await check(request);
    return { done: false, value: request };
  };
  return { [Symbol.asyncIterator]: () => ({ next }) };
}
