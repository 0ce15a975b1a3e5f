/** Calls in JSON over WebSockets (W15). Each connection has one call. */
import { STATUS_CODES, type IncomingMessage } from 'node:http';
import type { Socket } from 'node:net';
import { createWebSocketStream, WebSocketServer, type WebSocket } from 'ws';
import { joinShortReads } from '../../../network/chunks.ts';
import { unparsedBytesOf } from '../../../platform/internals.ts';
import { GRPC_MESSAGE_BYTES_MAX } from '../grpc/requests.ts';
import type { RpcMethod } from '../messages/schema.ts';
import type { MemoryPool } from '../pool.ts';
import type { EtcdLogger } from '../ports.ts';
import { toCallError } from './failure.ts';
import { jsonErrorBody, streamErrorLine, type JsonApi } from './json-api.ts';
import { runJsonCall, type CallDeps } from './json-call.ts';

/**
 * Limits the fragments of a message, because each one keeps its whole read buffer in memory until the message is
 * complete. Go clients send fragments of 4 KiB, so their longest message stays below the limit.
 */
const FRAGMENTS_MAX = GRPC_MESSAGE_BYTES_MAX / 2_048;

export interface WebSocketDeps extends CallDeps {
  readonly jsonApi: JsonApi;
  readonly log: EtcdLogger;
}

export class WebSocketApi {
  readonly #deps: WebSocketDeps;
  readonly #server = new WebSocketServer({
    noServer: true,
    autoPong: false,
    maxPayload: GRPC_MESSAGE_BYTES_MAX,
    maxFragments: FRAGMENTS_MAX,
  });

  constructor(deps: WebSocketDeps) {
    this.#deps = deps;
  }

  /** Accepts or refuses a WebSocket upgrade. `head` holds the bytes that arrived after the upgrade request. */
  accept(request: IncomingMessage, socket: Socket, head: Buffer): void {
    const { jsonApi, access, log } = this.#deps;
    try {
      const method = jsonApi.methodOf(request);
      // W14: a caller without a role is denied before it can send messages.
      access.roleOf(socket);
      this.#server.handleUpgrade(request, socket, head, (webSocket) =>
        this.#call(method, socket, webSocket),
      );
    } catch (error) {
      const failure = toCallError(error, request.url ?? '', log);
      const [status, text] = [failure.httpStatus, JSON.stringify(jsonErrorBody(failure))];
      const lines = [
        `HTTP/1.1 ${status} ${STATUS_CODES[status]}`,
        'content-type: application/json',
        `content-length: ${Buffer.byteLength(text)}`,
        'connection: close',
      ];
      socket.end(`${lines.join('\r\n')}\r\n\r\n${text}`);
      // Nothing reads this socket any more, so it would not notice that the client closes it.
      socket.destroySoon();
    }
  }

  #call(method: RpcMethod, socket: Socket, webSocket: WebSocket): void {
    const { log, pools } = this.#deps;
    // Strings are not converted to Buffers, so each write becomes one text message.
    // W17: reading pauses as soon as a message waits, because each one keeps its whole read buffer alive.
    const options = { decodeStrings: false, readableHighWaterMark: 1 };
    const stream = createWebSocketStream(webSocket, options);
    const controller = new AbortController();
    joinShortReads(webSocket, socket);
    chargeIncompleteMessages(socket, webSocket, pools.requests);
    webSocket.on('ping', (data) => {
      // A client that does not read gets no pong, so that its pings cannot fill the memory.
      // The payload is copied, because a view keeps its whole read buffer alive.
      if (!socket.writableNeedDrain) webSocket.pong(new Uint8Array(data));
    });
    stream.on('error', ({ message }) => log('debug', 'etcd-connection-failed', message));
    let isWithinMessage = false;
    const write = (text: string, onFlushed: () => void): void => {
      isWithinMessage = !text.endsWith('\n');
      webSocket.send(
        isWithinMessage ? text : text.slice(0, -1),
        { fin: !isWithinMessage },
        onFlushed,
      );
    };
    const peer = {
      socket,
      isAlone: true,
      requests: stream,
      separator: '\n' as const,
      controller,
      // Etcd's gateway ignores the headers `grpc-timeout` and `grpc-metadata-hasleader` of a WebSocket.
      timeoutMs: null,
      wantsLeader: false,
      write,
      end: (text: string): void =>
        void (text === '' && !isWithinMessage ? stream.end() : stream.end(text)),
      abort: () => void socket.destroy(),
      whenClosed: (callback: () => void): void => void socket.once('close', callback),
    };
    runJsonCall(method, peer, this.#deps)
      .catch((error: unknown) => {
        if (webSocket.readyState !== webSocket.OPEN) return;
        const failure = toCallError(error, method.name, log);
        stream.end(
          method.responseStream ? streamErrorLine(failure) : JSON.stringify(jsonErrorBody(failure)),
        );
      })
      // Discards further messages, so that the client's Close frame is read.
      .finally(() => stream.resume());
  }
}

/** W17: `ws` buffers a message until it is complete. So its rest is read only once memory is reserved for it. */
function chargeIncompleteMessages(socket: Socket, webSocket: WebSocket, pool: MemoryPool): void {
  const abort = (): void => void socket.destroy();
  const memory = pool.open(abort);
  let waiting: Promise<void> | undefined;
  const charge = (): void => {
    const bytes = unparsedBytesOf(webSocket);
    if (bytes === 0) return memory.give(memory.bytes);
    waiting ??= memory.growTo(bytes, GRPC_MESSAGE_BYTES_MAX)?.then(() => {
      waiting = undefined;
      webSocket.resume();
      if (!socket.destroyed) charge();
    }, abort);
    if (waiting !== undefined) webSocket.pause();
  };
  webSocket.on('message', () => memory.give(memory.bytes));
  // This listener runs after the parser of `ws`.
  socket.on('data', charge).once('close', () => memory.close());
}
