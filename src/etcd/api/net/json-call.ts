/** Runs a call in JSON, as an HTTP request or over a WebSocket (W15). */
import type protobuf from 'protobufjs';
import type { Socket } from 'node:net';
import {
  retryOnLostRevisionView,
  findCallHandler,
  type EtcdCaller,
  type CallStream,
  type EtcdServices,
} from '../calls.ts';
import { asEtcdError, toErrorSafeFromRetry, EtcdError, etcdError } from '../errors.ts';
import type { ActiveCall, ActiveCalls } from '../active-calls.ts';
import { messageToJson } from '../messages/json.ts';
import type { ProtoMessage, RpcMethod } from '../messages/schema.ts';
import { SHORT_RESPONSE_BYTES_MAX, type MemoryPools, type MemoryReservation } from '../pool.ts';
import type { Endpoint } from '../ports.ts';
import { ChunkedField, ChunkedMessage, joinMessageParts } from '../chunked-message.ts';
import type { AccessControl } from './access.ts';
import { JsonRequestReader, type JsonRequestSource } from './json-requests.ts';
import type { RequireLeaderGuard } from './leader-guard.ts';
import { localEndpointOf } from './listener.ts';

const RESPONSE_CHUNK_CHARACTERS = 65_536;

export interface JsonCallTransport extends JsonRequestSource {
  readonly socket: Socket;
  /** Null for a call without a deadline. */
  readonly timeoutMs: number | null;
  /** Whether the call fails when this node has no leader. */
  readonly wantsLeader: boolean;
  /** A line break ends a message. */
  write(text: string, onFlushed: () => void): void;
  end(text: string): void;
  abort(): void;
  /** Calls back when the whole response is sent, or the client is gone. */
  whenClosed(callback: () => void): void;
}

/** What a call needs. A gRPC call needs the same. */
export interface CallDeps {
  readonly services: EtcdServices;
  readonly access: AccessControl;
  readonly guard: RequireLeaderGuard;
  readonly pools: MemoryPools;
  readonly calls: ActiveCalls;
}

export function deadlineExceededError(): EtcdError {
  return new EtcdError('DEADLINE_EXCEEDED', 'context deadline exceeded');
}

/** @throws EtcdError, unless a part of the answer was sent */
export async function runJsonCall(
  method: RpcMethod,
  peer: JsonCallTransport,
  deps: CallDeps,
): Promise<void> {
  await new JsonCall(method, peer, deps).run();
}

class JsonCall implements EtcdCaller, ActiveCall {
  readonly #method: RpcMethod;
  readonly #peer: JsonCallTransport;
  readonly #deps: CallDeps;
  readonly #requests: JsonRequestReader;
  readonly #received: MemoryReservation;
  readonly #sent: MemoryReservation;
  readonly role: string;
  readonly connection: Socket;
  readonly reached: Endpoint;
  writes = 0;
  /**
   * Aborted when the client half-closes the connection. The client can still receive a response, but a call that waits
   * for another client, such as a lock request, ends.
   */
  readonly #waiting = new AbortController();
  /** Ends the call if it streams its responses. */
  readonly #streaming = new AbortController();
  /** Resolves the pending writes. Node.js drops the callback of a write to a destroyed connection. */
  readonly #unflushed = new Set<() => void>();
  #deadline: NodeJS.Timeout | undefined;
  #isWithinMessage = false;
  readonly #failed: Promise<never>;
  #fail: (error: EtcdError) => void = () => undefined;

  constructor(method: RpcMethod, peer: JsonCallTransport, deps: CallDeps) {
    this.#method = method;
    this.#peer = peer;
    this.#deps = deps;
    this.role = deps.access.roleOf(peer.socket);
    this.connection = peer.socket;
    this.reached = localEndpointOf(peer.socket);
    this.#failed = new Promise((_, reject) => (this.#fail = reject));
    this.#failed.catch(() => undefined);
    this.#received = deps.pools.requests.open((error) => this.end(error));
    this.#sent = deps.pools.answers.open(() => peer.abort());
    this.#requests = new JsonRequestReader(peer, this.#received);
  }

  get signal(): AbortSignal {
    return this.#waiting.signal;
  }

  get isOver(): boolean {
    return this.#peer.controller.signal.aborted;
  }

  stop(): void {
    if (!this.#method.responseStream) return;
    this.#requests.stop();
    this.#streaming.abort(etcdError('stopped'));
  }

  end(error: EtcdError): void {
    this.#fail(error);
    this.#peer.controller.abort();
  }

  async run(): Promise<void> {
    const { socket, isAlone, controller, timeoutMs, wantsLeader } = this.#peer;
    const { guard, calls } = this.#deps;
    calls.enter(this, this.#method);
    const leave = (): void => {
      this.#waiting.abort();
      this.#streaming.abort();
    };
    const closed = new Promise<void>((resolve) => {
      this.#peer.whenClosed(() => {
        controller.abort();
        this.#sent.close();
        for (const onFlushed of this.#unflushed) onFlushed();
        resolve();
      });
    });
    if (isAlone) socket.once('end', leave);
    // A pipelined call may begin after the half-close.
    if (isAlone && socket.readableEnded) leave();
    controller.signal.addEventListener('abort', leave);
    if (timeoutMs !== null)
      this.#deadline = setTimeout(() => this.end(deadlineExceededError()), timeoutMs);
    let answered = Promise.resolve();
    try {
      if (wantsLeader) guard.require();
      const isStream = this.#method.responseStream;
      answered = isStream ? this.#exchange() : this.#answer();
      await Promise.race([
        isStream && wantsLeader ? guard.whileLeaderExists(answered) : answered,
        this.#failed,
      ]);
    } catch (error) {
      // An error cannot follow a partial message.
      if (this.#isWithinMessage) this.#peer.abort();
      const known = asEtcdError(error);
      // Clients do not retry a JSON request after a deadline error, so that error can be sent unchanged.
      throw known === null || known.status === 'DEADLINE_EXCEEDED'
        ? error
        : toErrorSafeFromRetry(known, this);
    } finally {
      clearTimeout(this.#deadline);
      socket.off('end', leave);
      controller.abort();
      this.#received.close();
      this.#sent.awaitCaller();
      // The call counts against the limit until its response is sent, and its remaining work, such as leaving a lock's
      // queue, is done.
      void Promise.allSettled([answered, closed]).then(() => calls.leave(this));
    }
  }

  #read(): AsyncGenerator<ProtoMessage, void, undefined> {
    const { socket } = this.#peer;
    const { name } = this.#method;
    return this.#requests.read(this.#method, (decoded) =>
      this.#deps.access.check(socket, name, decoded, this),
    );
  }

  async #exchange(): Promise<void> {
    const { response } = this.#method;
    const exchange: CallStream<ProtoMessage, ProtoMessage> = {
      signal: this.#streaming.signal,
      role: this.role,
      requests: this.#read(),
      send: (message) =>
        message instanceof ChunkedMessage
          ? this.#sendOnStream(message)
          : this.#write(
              `${JSON.stringify({ result: messageToJson(response, joinMessageParts(message)) })}\n`,
            ),
    };
    await findCallHandler(this.#method, this.#deps.services)(exchange as never, this);
    if (this.#requests.isInterrupted) throw etcdError('stopped');
    this.#finish('');
  }

  /** Sends a message of a stream in chunks. Its handler has reserved the memory for them. */
  async #sendOnStream(message: ChunkedMessage): Promise<void> {
    let text = '{"result":';
    for await (const part of streamJsonText(this.#method.response, message)) {
      if (this.isOver) return;
      text += part;
      if (text.length < RESPONSE_CHUNK_CHARACTERS) continue;
      this.#isWithinMessage = true;
      await this.#write(text);
      text = '';
    }
    this.#isWithinMessage = false;
    await this.#write(`${text}}\n`);
  }

  async #answer(): Promise<void> {
    const { access, services } = this.#deps;
    const { name, request, response } = this.#method;
    const { value } = await this.#read().next();
    const decoded = value ?? request.create();
    if (value === undefined) await access.check(this.#peer.socket, name, decoded, this);
    await retryOnLostRevisionView(this, async () => {
      const answered = await findCallHandler(this.#method, services)(decoded as never, this);
      if (answered instanceof ChunkedMessage) await this.#send(answered);
      else this.#finish(JSON.stringify(messageToJson(response, answered as ProtoMessage)));
    });
  }

  #write(text: string): Promise<void> {
    if (this.isOver) return Promise.resolve();
    // Once a response has begun, no error can be sent, so the deadline no longer applies.
    if (!this.#method.responseStream) clearTimeout(this.#deadline);
    return new Promise((resolve) => {
      this.#sent.add(text.length);
      this.#sent.awaitCaller();
      const onFlushed = (): void => {
        this.#unflushed.delete(onFlushed);
        this.#sent.give(text.length);
        if (this.#unflushed.size > 0 || this.isOver) this.#sent.awaitCaller();
        else this.#sent.proceed();
        resolve();
      };
      this.#unflushed.add(onFlushed);
      this.#peer.write(text, onFlushed);
    });
  }

  #finish(text: string): void {
    if (this.isOver) return;
    this.#sent.add(text.length);
    this.#peer.end(text);
  }

  /**
   * Sends a response in chunks. W17: a long response must reserve memory. If none is free, the call drops what it has
   * read, and reads it again later.
   */
  async #send(message: ChunkedMessage): Promise<void> {
    const { wait } = await this.#stream(message, false);
    if (wait === null) return;
    await wait;
    if (!this.isOver) await this.#stream(message, true);
  }

  /**
   * Sends the response, and reserves memory for it if it is long, unless `isReserved` says that this was done. If no
   * memory is free, nothing is sent, and the returned `wait` resolves once the memory is reserved.
   */
  async #stream(
    message: ChunkedMessage,
    isReserved: boolean,
  ): Promise<{ readonly wait: Promise<void> | null }> {
    let text = '';
    let isLong = isReserved;
    let isBegun = false;
    try {
      for await (const part of streamJsonText(this.#method.response, message)) {
        text += part;
        if (text.length < (isLong ? RESPONSE_CHUNK_CHARACTERS : SHORT_RESPONSE_BYTES_MAX)) continue;
        const wait = isLong ? null : this.#sent.takeLong();
        if (wait !== null) return { wait };
        isLong = isBegun = true;
        await this.#write(text);
        text = '';
      }
      this.#finish(text);
    } catch (error) {
      if (!isBegun) throw error;
      this.#peer.abort();
    }
    return { wait: null };
  }
}

/**
 * Produces the names and punctuation between the values of a JSON object. The items of one list may arrive in several
 * consecutive parts.
 */
class Fields {
  #list: string | null = null;
  #isEmpty = true;

  /** Returns the text that goes before the field's value or, for a list, before its next items. */
  begin(name: string, isList: boolean): string {
    if (isList && this.#list === name) return ',';
    const before = `${this.end()}${this.#isEmpty ? '' : ','}`;
    this.#isEmpty = false;
    this.#list = isList ? name : null;
    return `${before}${JSON.stringify(name)}:${isList ? '[' : ''}`;
  }

  end(): string {
    const isOpen = this.#list !== null;
    this.#list = null;
    return isOpen ? ']' : '';
  }
}

export async function* streamJsonText(
  type: protobuf.Type,
  message: ChunkedMessage,
): AsyncGenerator<string, void, undefined> {
  const fields = new Fields();
  yield '{';
  for await (const part of message.read()) {
    if (part instanceof ChunkedField) {
      const field = type.fields[part.field];
      yield fields.begin(part.field, field?.repeated === true);
      yield* streamJsonText(field?.resolvedType as protobuf.Type, part);
      continue;
    }
    let text = '';
    for (const [name, value] of Object.entries(messageToJson(type, part))) {
      const isList = Array.isArray(value);
      text += fields.begin(name, isList);
      text += isList ? JSON.stringify(value).slice(1, -1) : JSON.stringify(value);
    }
    yield text;
  }
  yield `${fields.end()}}`;
}
