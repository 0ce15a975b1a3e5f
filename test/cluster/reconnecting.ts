/**
 * Clients that use the etcd API of several servers as client libraries do. They leave a server that asks them to, retry
 * a call only if it was not executed, and resume a watch where it ended.
 */
import { Agent, request } from 'node:http';
import { connect, constants, type ClientHttp2Session, type IncomingHttpHeaders } from 'node:http2';
import { text as textOf } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { grpcFrame } from '../etcd/api/grpc-client.ts';
import { fromWire, methodOf, toWire } from '../etcd/api/etcd-client.ts';
import { once } from '../support/wait.ts';

const PAUSE_MS = 50;
const UNAVAILABLE = 14;

/** Whether a call was not sent, because the server refused the connection. */
function isRefused(error: unknown): boolean {
  return (error as NodeJS.ErrnoException).code === 'ECONNREFUSED';
}

/** How a call ended: with a status, or with a reset of its stream. */
interface End {
  readonly status: number | null;
  readonly text: string;
  readonly wasRefused: boolean;
}

/** A gRPC client for several servers, of which it uses one at a time. */
export class FailoverGrpcClient {
  readonly #addresses: readonly string[];
  #at = 0;
  #session: ClientHttp2Session | null = null;
  /** Calls that connect at the same time each open a session, and a watch may stay on any of them. */
  readonly #sessions: ClientHttp2Session[] = [];

  constructor(addresses: readonly string[]) {
    this.#addresses = addresses;
  }

  async #connected(): Promise<ClientHttp2Session> {
    while (this.#session === null) {
      const session = connect(`http://${this.#addresses[this.#at++ % this.#addresses.length]}`);
      this.#sessions.push(session);
      const leave = (): void => {
        if (this.#session === session) this.#session = null;
      };
      session.on('goaway', leave).on('close', leave);
      const reached = await once(session, 'connect').then(() => true, isRefused);
      session.on('error', () => undefined);
      if (!reached) throw new Error('a connection failed without being refused');
      if (session.destroyed) await sleep(PAUSE_MS);
      else this.#session = session;
    }
    return this.#session;
  }

  /** Sends requests, and calls back with each answer. */
  async #send(
    name: string,
    requests: readonly object[],
    onAnswer: (answer: unknown) => void,
  ): Promise<End> {
    const { path, encode, decode } = methodOf(name);
    const session = await this.#connected();
    if (session.closed) return { status: null, text: 'the session was closed', wasRefused: true };
    const stream = session.request({
      ':method': 'POST',
      ':path': path,
      te: 'trailers',
      'content-type': 'application/grpc',
    });
    let [status, text]: [number | null, string] = [null, ''];
    const note = (headers: IncomingHttpHeaders): void => {
      if (headers['grpc-status'] === undefined) return;
      status = Number(headers['grpc-status']);
      text = decodeURIComponent(String(headers['grpc-message'] ?? ''));
    };
    stream.on('response', note).on('trailers', note);
    stream.on('error', (error: Error) => {
      text ||= error.message;
    });
    let bytes = Buffer.alloc(0);
    stream.on('data', (chunk: Buffer) => {
      bytes = Buffer.concat([bytes, chunk]);
      for (;;) {
        const end = bytes.length < 5 ? Infinity : 5 + bytes.readUInt32BE(1);
        if (bytes.length < end) return;
        onAnswer(decode(bytes.subarray(5, end)));
        bytes = bytes.subarray(end);
      }
    });
    for (const one of requests) stream.write(grpcFrame(encode(one)));
    if (name !== 'Watch') stream.end();
    await new Promise((resolve) => stream.once('close', resolve));
    return { status, text, wasRefused: stream.rstCode === constants.NGHTTP2_REFUSED_STREAM };
  }

  /** Returns the answer to a unary call. @throws Error if it may have been executed and has no answer */
  async call<T>(name: string, asked: object): Promise<T> {
    for (;;) {
      let answer: unknown = null;
      const { status, text, wasRefused } = await this.#send(name, [asked], (one) => (answer = one));
      if (status === 0) return answer as T;
      if (status !== null || !wasRefused) throw new Error(`${name} ended with ${status} ${text}`);
    }
  }

  /** Calls back with each event of a range, until `isOver`. */
  async watch(
    range: object,
    onEvent: (event: EtcdWatchEvent) => void,
    isOver: () => boolean,
  ): Promise<void> {
    let next = 1;
    while (!isOver()) {
      const create_request = { ...range, start_revision: next };
      const { status, text } = await this.#send('Watch', [{ create_request }], (one) => {
        const { header, events = [], canceled = false } = one as WatchResponse;
        if (canceled) throw new Error(`a watch was cancelled: ${JSON.stringify(one)}`);
        for (const event of events) onEvent(event);
        if (events.length > 0) next = Number(header.revision) + 1;
      });
      if (status !== null && status !== UNAVAILABLE)
        throw new Error(`a watch ended: ${status} ${text}`);
    }
  }

  close(): void {
    for (const session of this.#sessions) session.destroy();
  }
}

export interface EtcdWatchEvent {
  readonly type?: 'DELETE';
  readonly kv: { readonly key: string; readonly version: string };
}

interface WatchResponse {
  readonly header: { readonly revision: string };
  readonly canceled?: boolean;
  readonly events?: readonly EtcdWatchEvent[];
}

/** Posts JSON to one of several servers, on persistent connections. */
export class FailoverJsonClient {
  readonly #addresses: readonly string[];
  readonly #agent = new Agent({ keepAlive: true });
  #at = 0;

  constructor(addresses: readonly string[]) {
    this.#addresses = addresses;
  }

  /** @throws Error if the call may have been executed and has no answer */
  async call(path: string, body: object): Promise<unknown> {
    for (;;) {
      const url = `http://${this.#addresses[this.#at % this.#addresses.length]}/v3/${path}`;
      const asked = request(url, { method: 'POST', agent: this.#agent });
      asked.end(JSON.stringify(toWire(body)));
      try {
        const [answer] = (await once(asked, 'response')) as [
          Parameters<typeof textOf>[0] & { statusCode: number },
        ];
        const text = await textOf(answer);
        if (answer.statusCode !== 200)
          throw new Error(`${path} ended with ${answer.statusCode} ${text}`);
        return fromWire(JSON.parse(text));
      } catch (error) {
        if (!isRefused(error)) throw error;
        this.#at++;
        await sleep(PAUSE_MS);
      }
    }
  }

  close(): void {
    this.#agent.destroy();
  }
}
