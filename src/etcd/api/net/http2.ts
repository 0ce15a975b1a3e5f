/** Serves HTTP/2 connections: gRPC calls, and the same JSON calls and status pages as over HTTP/1 (W15). */
import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import { Readable } from 'node:stream';
import { limits } from '../../../base/limits.ts';
import { appendChunk } from '../../../network/chunks.ts';
import { serveHttp2 } from '../../http2/accept.ts';
import type { Http2Connection, Http2ConnectionOptions } from '../../http2/connection.ts';
import { HTTP2_ERROR_CODE } from '../../http2/failure.ts';
import { encodeHpackHeaders } from '../../http2/hpack.ts';
import type { Http2Headers } from '../../http2/request.ts';
import type { Http2StreamListener, Http2Stream } from '../../http2/stream.ts';
import { isGrpc, type GrpcDispatcher } from '../grpc/calls.ts';
import type { EtcdLogger } from '../ports.ts';
import type { JsonApi } from './json-api.ts';
import type { HttpProtocolServer } from './listener.ts';
import type { HttpExchange } from './http-exchange.ts';

const CONTINUE = encodeHpackHeaders({ ':status': '100' });
const TOO_LONG = encodeHpackHeaders({ ':status': '431' });

class Http2Request implements HttpExchange, Http2StreamListener {
  readonly isAlone = false;
  readonly socket: Socket;
  readonly method: string;
  url: string;
  headers: IncomingHttpHeaders;
  readonly body: Readable;
  hasBegun = false;
  #head: Readonly<Record<string, string>> = {};
  readonly #stream: Http2Stream;
  /** W17: what has arrived while `body` is full; null while it is not. */
  #backlog: Buffer[] | null = null;
  #closed: () => void = () => undefined;

  constructor(stream: Http2Stream, headers: Http2Headers, socket: Socket) {
    this.socket = socket;
    this.method = headers.get(':method') ?? '';
    this.url = headers.get(':path') ?? '';
    this.headers = { host: headers.get(':authority'), ...Object.fromEntries(headers) };
    this.body = new Readable({ highWaterMark: 1, read: () => this.#read() });
    this.#stream = stream;
    stream.receiver = this;
    if (headers.get('expect') !== '100-continue') return;
    stream.respond(CONTINUE);
    stream.write([]);
  }

  onData(chunk: Buffer): void {
    if (this.#backlog !== null) appendChunk(this.#backlog, chunk);
    else if (!this.body.push(chunk)) {
      this.#backlog = [];
      this.#stream.pause();
    }
  }

  #read(): void {
    const backlog = this.#backlog ?? [];
    this.#backlog = null;
    this.#stream.resume();
    if (backlog.length > 0) this.onData(Buffer.concat(backlog));
  }

  onEnd(): void {
    for (const chunk of this.#backlog?.splice(0) ?? []) this.body.push(chunk);
    this.body.push(null);
  }

  onClose(): void {
    this.#closed();
  }

  whenClosed(callback: () => void): void {
    this.#closed = callback;
  }

  get isGone(): boolean {
    return this.#stream.isClosed;
  }

  begin(status: number, headers: Readonly<Record<string, string>>): void {
    this.#head = { ':status': String(status), date: new Date().toUTCString(), ...headers };
    // W17: no pool counts these, and the stream may stay open for long.
    this.url = '';
    this.headers = {};
  }

  #send(more: Readonly<Record<string, string>> = {}): void {
    if (!this.hasBegun) this.#stream.respond(encodeHpackHeaders({ ...this.#head, ...more }));
    this.hasBegun = true;
  }

  write(text: string, onFlushed: () => void): void {
    this.#send();
    this.#stream.write([Buffer.from(text)]);
    this.#stream.whenFlushed(onFlushed);
  }

  end(text: string): void {
    const bytes = Buffer.from(text);
    this.#send({ 'content-length': String(bytes.length) });
    this.#stream.end(null, this.method === 'HEAD' ? [] : [bytes]);
  }

  abort(): void {
    this.#stream.reset(HTTP2_ERROR_CODE.internal);
  }
}

export interface Http2ServerDeps {
  readonly grpc: GrpcDispatcher;
  readonly jsonApi: JsonApi;
  readonly log: EtcdLogger;
}

export class Http2Server implements HttpProtocolServer {
  readonly #deps: Http2ServerDeps;
  readonly #connections = new Set<Http2Connection>();
  #isLeaving = false;

  constructor(deps: Http2ServerDeps) {
    this.#deps = deps;
  }

  accept(socket: Socket): void {
    const { grpc, jsonApi, log } = this.#deps;
    // W17: calls have their own limit. This one is for status pages, and for refusals that the client does not read.
    const ifWithinLimit =
      (begin: Http2ConnectionOptions['serve']): Http2ConnectionOptions['serve'] =>
      (stream, headers) => {
        if (connection.openStreams - grpc.callsOf(socket) > limits.http2OtherStreamsMax)
          stream.reset(HTTP2_ERROR_CODE.refusedStream);
        else begin(stream, headers);
      };
    const connection = serveHttp2(socket, {
      streamsMax: limits.apiCallsMax,
      serve: ifWithinLimit((stream, headers) => {
        if (isGrpc(headers)) grpc.begin(stream, headers, socket);
        else void jsonApi.answer(new Http2Request(stream, headers, socket));
      }),
      refuse: ifWithinLimit((stream, headers) => {
        if (isGrpc(headers)) return grpc.refuse(stream, socket);
        stream.respond(TOO_LONG);
        stream.end();
      }),
      onFailure: ({ message }) => log('debug', 'etcd-connection-failed', message),
    });
    this.#connections.add(connection);
    socket.once('close', () => this.#connections.delete(connection));
    if (this.#isLeaving) connection.leave();
  }

  leave(): void {
    this.#isLeaving = true;
    for (const connection of this.#connections) connection.leave();
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }
}
