/** Serves HTTP/1 connections: requests and WebSockets (W15). */
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex, Readable } from 'node:stream';
import { limits } from '../../../base/limits.ts';
import { createSerialHttpServer } from '../../../network/serial-http-server.ts';
import { WebSocketOnlyMessage } from '../../../platform/internals.ts';
import type { EtcdLogger } from '../ports.ts';
import type { AccessControl } from './access.ts';
import type { JsonApi } from './json-api.ts';
import type { HttpProtocolServer } from './listener.ts';
import type { HttpExchange } from './http-exchange.ts';
import type { WebSocketApi } from './web-sockets.ts';

class Http1Request implements HttpExchange {
  readonly isAlone = true;
  readonly body: Readable;
  readonly #request: IncomingMessage;
  readonly #response: ServerResponse;
  /** Whether the connection ends with this answer. */
  readonly #isLast: () => boolean;

  constructor(
    request: IncomingMessage,
    response: ServerResponse,
    body: Readable,
    isLast: () => boolean,
  ) {
    this.body = body;
    this.#request = request;
    this.#response = response;
    this.#isLast = isLast;
  }

  get socket(): Socket {
    return this.#request.socket;
  }

  get method(): string {
    return this.#request.method ?? '';
  }

  get url(): string {
    return this.#request.url ?? '/';
  }

  get headers(): IncomingMessage['headers'] {
    return this.#request.headers;
  }

  get hasBegun(): boolean {
    return this.#response.headersSent;
  }

  get isGone(): boolean {
    return this.#response.destroyed;
  }

  begin(status: number, headers: Readonly<Record<string, string>>): void {
    this.#response.statusCode = status;
    for (const [name, value] of Object.entries(headers)) this.#response.setHeader(name, value);
  }

  #send(more: Readonly<Record<string, string>> = {}): void {
    if (!this.hasBegun) this.begin(this.#response.statusCode, more);
    if (!this.hasBegun && this.#isLast()) this.#response.setHeader('connection', 'close');
  }

  write(text: string, onFlushed: () => void): void {
    this.#send();
    this.#response.write(text, onFlushed);
  }

  end(text: string): void {
    this.#send({ 'content-length': String(Buffer.byteLength(text)) });
    this.#response.end(text);
  }

  abort(): void {
    this.socket.destroy();
  }

  whenClosed(callback: () => void): void {
    this.#response.once('close', callback);
  }
}

export class Http1Server implements HttpProtocolServer {
  readonly #jsonApi: JsonApi;
  readonly #access: AccessControl;
  readonly #server: Server;
  /** L2: pipelined requests of callers without a role have their own budget. */
  readonly #strangersServer: Server;
  readonly #webSockets: WebSocketApi;
  readonly #unansweredCounts = new Map<Socket, number>();
  #isLeaving = false;
  #isClosing = false;

  constructor(jsonApi: JsonApi, webSockets: WebSocketApi, access: AccessControl, log: EtcdLogger) {
    this.#jsonApi = jsonApi;
    this.#webSockets = webSockets;
    this.#access = access;
    this.#server = this.#createServer(log);
    this.#strangersServer = this.#createServer(log);
  }

  #createServer(log: EtcdLogger): Server {
    const server = createSerialHttpServer(
      { IncomingMessage: WebSocketOnlyMessage, maxHeaderSize: limits.http2HeadersBytesMax },
      {
        log,
        onArrival: ({ socket }, response) => {
          this.#count(socket, 1);
          response.once('close', () => this.#count(socket, -1));
        },
        answer: (request, response, body) => this.#answer(request, response, body),
      },
    );
    // Keeps connections open, as etcd does, because programs reuse them. If this server closed a connection, the next
    // request on it would fail.
    server.keepAliveTimeout = 0;
    return server.on('upgrade', (request, stream, head) => this.#upgrade(request, stream, head));
  }

  accept(connection: Socket): void {
    connection.allowHalfOpen = true;
    this.#unansweredCounts.set(connection, 0);
    connection.once('close', () => this.#unansweredCounts.delete(connection));
    const server = this.#access.hasRole(connection) ? this.#server : this.#strangersServer;
    server.emit('connection', connection);
  }

  leave(): void {
    this.#isLeaving = true;
  }

  close(): void {
    this.#isClosing = true;
    for (const connection of this.#unansweredCounts.keys()) this.#count(connection, 0);
  }

  #count(connection: Socket, change: number): void {
    const unanswered = this.#unansweredCounts.get(connection);
    if (unanswered === undefined) return;
    this.#unansweredCounts.set(connection, unanswered + change);
    if (this.#isClosing && unanswered + change === 0) connection.destroySoon();
  }

  #answer(request: IncomingMessage, response: ServerResponse, body: Readable): void {
    const { socket } = request;
    // While the server drains, only the last unanswered request closes the connection, so that pipelined requests are
    // answered, too.
    const isLast = (): boolean => this.#isLeaving && this.#unansweredCounts.get(socket) === 1;
    void this.#jsonApi.answer(new Http1Request(request, response, body, isLast));
  }

  #upgrade(request: IncomingMessage, stream: Duplex, head: Buffer): void {
    const { socket } = request;
    // A WebSocket cannot share its connection with an earlier answer. Nor may its request have a body, for which newer
    // versions of Node.js wrap the socket.
    if (stream !== socket || this.#unansweredCounts.get(socket) !== 0) return void stream.destroy();
    this.#count(socket, 1);
    this.#webSockets.accept(request, socket, head);
  }
}
