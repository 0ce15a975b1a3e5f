/**
 * L2: an HTTP/1 server that begins a request only when the connection has taken the previous answer. Node's own server
 * begins all pipelined requests at once and buffers their answers.
 */
import {
  createServer,
  type IncomingMessage,
  type Server,
  type ServerOptions,
  type ServerResponse,
} from 'node:http';
import type { Socket } from 'node:net';
import { PassThrough, type Readable } from 'node:stream';
import { limits } from '../base/limits.ts';
import { SharedBudget } from '../base/shared-budget.ts';
import { allowHalfOpen, whenFirstInPipeline } from '../platform/internals.ts';

/** The memory of Node's objects for a request, a header's name or value, and a part of a body. */
const OVERHEAD_BYTES = { request: 2_048, header: 32, chunk: 256 } as const;

export interface SerialHttpHandlers {
  readonly log: (level: 'info', code: string, text: string) => void;
  /** Called when a request arrives, which may be long before its turn. */
  readonly onArrival?: (request: IncomingMessage, response: ServerResponse) => void;
  /** Answers a request, whose content must be read from `body`. `response` always emits `close`. */
  readonly answer: (request: IncomingMessage, response: ServerResponse, body: Readable) => void;
}

export function createSerialHttpServer(
  options: ServerOptions,
  { log, onArrival, answer }: SerialHttpHandlers,
): Server {
  const pipelined = new PipelinedRequests(log);
  const inTurn =
    (handle: SerialHttpHandlers['answer']) =>
    (request: IncomingMessage, response: ServerResponse): void => {
      // The parser continues to the end of the bytes that it has read.
      if (request.socket.destroyed) return;
      onArrival?.(request, response);
      const begin = (body: Readable): void => {
        if (request.httpVersion === '1.1' && request.headers.host === undefined)
          response.writeHead(400, { connection: 'close' }).end();
        else handle(request, response, body);
      };
      if (response.socket === null) pipelined.hold(request, response, begin);
      else begin(request);
    };
  // By default, Node answers `Expect` and a missing `Host` itself, and such requests would wait without being counted.
  const server = createServer({ ...options, requireHostHeader: false }, inTurn(answer));
  server.on(
    'checkContinue',
    inTurn((request, response, body) => {
      response.writeContinue();
      answer(request, response, body);
    }),
  );
  server.on(
    'checkExpectation',
    inTurn((_request, response, body) => {
      response.writeHead(417).end();
      body.resume();
    }),
  );
  return allowHalfOpen(server);
}

/** The requests that wait for their turn. When they need too much memory, the connection that holds most is closed. */
class PipelinedRequests {
  readonly #budget: SharedBudget<Socket, IncomingMessage>;
  readonly #observed = new WeakSet<Socket>();

  constructor(log: SerialHttpHandlers['log']) {
    this.#budget = new SharedBudget(limits.pipelinedBytesMax, ({ socket }) => {
      const text = `closed a connection from ${socket.remoteAddress} to port ${socket.localPort}, because pipelined requests exceed ${limits.pipelinedBytesMax / 2 ** 20} MiB: let that program wait for its answers`;
      log('info', 'pipeline-limit', text);
      this.#budget.deleteAll(socket.destroy());
    });
  }

  hold(request: IncomingMessage, response: ServerResponse, begin: (body: Readable) => void): void {
    const { socket, rawHeaders, url = '' } = request;
    if (!this.#observed.has(socket)) socket.once('close', () => this.#budget.deleteAll(socket));
    this.#observed.add(socket);
    const charge = (bytes: number): void => {
      if (!socket.destroyed) this.#budget.charge(socket, request, bytes);
    };
    const headers = rawHeaders.reduce((sum, { length }) => sum + length + OVERHEAD_BYTES.header, 0);
    charge(OVERHEAD_BYTES.request + url.length + headers);
    // The body is read without backpressure, because a paused socket does not notice that its connection has ended.
    const chunks: Buffer[] = [];
    const keep = (chunk: Buffer): void => {
      chunks.push(chunk);
      charge(OVERHEAD_BYTES.chunk + chunk.length);
    };
    request.on('data', keep);
    const release = (): void => {
      if (socket.destroyed) return;
      this.#budget.delete(socket, request);
      const body = new PassThrough();
      for (const chunk of chunks.splice(0)) body.write(chunk);
      begin(request.off('data', keep).pipe(body));
    };
    // One answer in each turn of the event loop, so that a long pipeline does not stall the thread.
    whenFirstInPipeline(response, () => setImmediate(release));
  }
}
