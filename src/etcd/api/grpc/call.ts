/** One gRPC call: from its headers to its status. */
import type { Socket } from 'node:net';
import { CODE } from '../../http2/failure.ts';
import type { Headers } from '../../http2/request.ts';
import type { Receiver, ServerStream } from '../../http2/stream.ts';
import { answerWhole, callOf, type Caller, type Exchange, type Services } from '../calls.ts';
import { endOf, EtcdError, etcdError } from '../errors.ts';
import type { LiveCall, LiveCalls } from '../live-calls.ts';
import type { Message, Method } from '../messages/schema.ts';
import { toFailure } from '../net/failure.ts';
import type { Access } from '../net/access.ts';
import { placeOf } from '../net/listener.ts';
import type { LeaderGuard } from '../net/leader-guard.ts';
import type { Log, Place } from '../ports.ts';
import { SHORT_BYTES_MAX, type Pools, type Share } from '../pool.ts';
import { partsOf, Portions } from '../portions.ts';
import { encodeParts, Measured, prefix } from './encode.ts';
import { readTimeout } from './metadata.ts';
import { Reply } from './reply.ts';
import { Requests } from './requests.ts';

export interface CallDeps {
  readonly services: Services;
  readonly access: Access;
  readonly guard: LeaderGuard;
  readonly pools: Pools;
  readonly calls: LiveCalls;
  readonly log: Log;
}

export class GrpcCall implements Caller, Receiver, LiveCall {
  readonly #deps: CallDeps;
  readonly #stream: ServerStream;
  readonly #connection: Socket;
  readonly #sent: Share;
  readonly #received: Share;
  readonly #reply: Reply;
  readonly #requests: Requests;
  writes = 0;
  isOver = false;
  #isCounted = false;
  #isDone = false;
  #controller: AbortController | null = null;
  /** Null unless the call streams its responses. */
  #streaming: AbortController | null = null;
  #deadline: NodeJS.Timeout | undefined;

  constructor(stream: ServerStream, connection: Socket, deps: CallDeps) {
    this.#deps = deps;
    this.#stream = stream;
    this.#connection = connection;
    this.#received = deps.pools.requests.open((error) => this.end(error));
    this.#sent = deps.pools.answers.open(() => this.#cut());
    this.#reply = new Reply(stream, this.#sent);
    this.#requests = new Requests(stream, this.#received);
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
   * A call counts against the limit until the caller has received its response. A cancelled call counts until its work
   * is done (CVE-2023-44487).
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

  get reached(): Place {
    return placeOf(this.#connection);
  }

  get role(): string {
    return this.#deps.access.roleOf(this.#connection);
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
    this.#reply.fail(endOf(error, this));
    this.#finish();
  }

  /**
   * Resets a call whose caller does not read the response. W18: client libraries retry after REFUSED_STREAM, so that
   * code is only sent if nothing was executed.
   */
  #cut(): void {
    this.#reply.reset(this.writes === 0 ? CODE.refusedStream : CODE.internal);
  }

  async run(method: Method, headers: Headers): Promise<void> {
    const { guard, calls, log } = this.#deps;
    try {
      if (method.responseStream) this.#streaming = new AbortController();
      calls.enter(this);
      this.#isCounted = true;
      const timeoutMs = readTimeout(headers.get('grpc-timeout'));
      if (timeoutMs !== null) this.#deadline = setTimeout(() => this.#expire(), timeoutMs);
      const isGuarded = headers.get('hasleader') === 'true';
      if (!method.responseStream) {
        if (isGuarded) guard.require();
        await this.#answer(method);
      } else {
        const handled = this.#exchange(method);
        await (isGuarded ? guard.whileLed(handled) : handled);
        if (this.#requests.isCut) throw etcdError('stopped');
        this.#reply.end();
      }
    } catch (error) {
      // Errors after the caller has disconnected do not count as failures.
      if (!this.isOver) this.end(toFailure(error, method.name, log));
    }
    this.#isDone = true;
    this.#leave();
  }

  #expire(): void {
    this.end(new EtcdError('DEADLINE_EXCEEDED', 'context deadline exceeded'));
  }

  async #answer(method: Method): Promise<void> {
    const { services, access } = this.#deps;
    const bytes = await this.#requests.next();
    if (bytes === null) throw new EtcdError('INTERNAL', 'grpc: the call has no request');
    const request = decode(method, bytes);
    await access.check(this.#connection, method.name, request);
    await answerWhole(this, async () => {
      const answered = await callOf(method, services)(request as never, this);
      if (answered instanceof Portions) await this.#send(method, answered);
      else this.#reply.end(encodeParts(method.response, [answered as Message]));
    });
  }

  /**
   * Reads a response to learn its length. W17: a long response must reserve memory. If none is free, the call drops
   * what it has read, and reads it again later.
   */
  async #measure({ response }: Method, portions: Portions): Promise<Measured> {
    let room: Promise<void> | null = null;
    let isLong = false;
    const first = new Measured(response, portions, this.#sent);
    await first.measure((bytes) => {
      if (!isLong && bytes > SHORT_BYTES_MAX) {
        isLong = true;
        room = this.#sent.takeLong();
      }
      return this.isOver || room !== null;
    });
    if (room === null) return first;
    first.drop();
    return this.#measureAgain(response, portions, room);
  }

  async #measureAgain(
    response: Method['response'],
    portions: Portions,
    room: Promise<void>,
  ): Promise<Measured> {
    await room;
    const measured = new Measured(response, portions, this.#sent);
    if (!this.isOver) await measured.measure(() => this.isOver);
    return measured;
  }

  async #send(method: Method, portions: Portions): Promise<void> {
    const measured = await this.#measure(method, portions);
    if (this.isOver) return;
    const { whole, length } = measured;
    if (whole !== null) {
      this.#reply.end(whole);
      return;
    }
    let left = length;
    await this.#reply.write({ buffers: [prefix(length)], ownBytes: 0 });
    try {
      for await (const part of measured.encoded()) {
        left -= part.length;
        if (this.isOver || left < 0) break;
        await this.#reply.write({ buffers: [part], ownBytes: part.length });
      }
    } catch (error) {
      // The response breaks off within a message. No status is sent, because some clients would treat the partial
      // message as complete.
      toFailure(error, method.name, this.#deps.log);
    }
    if (left === 0) this.#reply.end();
    else this.#reply.reset(CODE.internal);
  }

  #exchange(method: Method): Promise<unknown> {
    const { services, access } = this.#deps;
    const { signal } = this.#streaming as AbortController;
    const check = (request: Message): Promise<void> =>
      access.check(this.#connection, method.name, request);
    const exchange: Exchange<Message, Message> = {
      role: this.role,
      requests: messagesOf(method, this.#requests, check),
      send: (response) => this.#reply.write(encodeParts(method.response, partsOf(response))),
      signal,
    };
    return callOf(method, services)(exchange as never, this);
  }
}

function decode({ request }: Method, bytes: Buffer): Message {
  try {
    return request.decode(bytes);
  } catch (error) {
    const text = `grpc: error unmarshalling request: ${(error as Error).message}`;
    throw new EtcdError('INTERNAL', text);
  }
}

async function* messagesOf(
  method: Method,
  requests: Requests,
  check: (request: Message) => Promise<void>,
): AsyncGenerator<Message, void> {
  for (;;) {
    const bytes = await requests.next();
    if (bytes === null) return;
    const request = decode(method, bytes);
    await check(request);
    yield request;
  }
}
