/** The client's dependencies in a browser, or in another environment with the same globals. */
import { limits } from '../base/limits.ts';
import { failure, success, type Result } from '../base/result.ts';
import { typeTagOf } from '../base/shape.ts';
import { errorText } from '../base/text.ts';
import { portableDigest } from '../crypto/digest.ts';
import { portableEd25519 } from '../crypto/ed25519.ts';
import { checkArguments } from './errors.ts';
import {
  NULL_CONNECTION,
  type ClientClock,
  type ClientDeps,
  type Connection,
  type ConnectionEvents,
  type Transport,
} from './ports.ts';

/** The part of a browser's `globalThis` that is used. */
export interface BrowserGlobals {
  readonly WebSocket: WebSocketConstructor;
  readonly crypto: { getRandomValues(array: Uint8Array<ArrayBuffer>): unknown };
  readonly performance: { now(): number };
  readonly Date: { now(): number };
  readonly console?:
    { error(...values: unknown[]): void; warn?(...values: unknown[]): void } | undefined;
  queueMicrotask(callback: () => void): void;
  setInterval(callback: () => void, intervalMs: number): unknown;
  clearInterval(id: never): void;
  readonly MessageChannel?: (new () => { readonly port1: Port; readonly port2: Port }) | undefined;
}

interface Port {
  postMessage(message: null): void;
  addEventListener(type: 'message', listener: () => void): void;
  start(): void;
  close(): void;
}

/** The dependencies of a client in a browser: `new TangaroaClient(options, browserDeps(globalThis))`. */
export function browserDeps(globals: BrowserGlobals, options: WebSocketOptions = {}): ClientDeps {
  checkArguments('browserDeps', arguments);
  return {
    transport: webSocketTransport(globals.WebSocket, options),
    hasCertificates: options.scheme === 'wss',
    clock: browserClock(globals),
    randomBytes: (count) => {
      const bytes = new Uint8Array(count);
      globals.crypto.getRandomValues(bytes);
      return bytes;
    },
    digest: portableDigest,
    ed25519: portableEd25519,
    log: (_level, _code, text, { stack }) => globals.console?.error(`tangaroa: ${text}`, stack),
    warn: (_code, text) => globals.console?.warn?.(`tangaroa: ${text}`),
  };
}

/** Binds the timers now, because a program's tests may fake them later. */
function browserClock(globals: BrowserGlobals): ClientClock {
  const set = globals.setInterval.bind(globals);
  const clear = globals.clearInterval.bind(globals) as (id: unknown) => void;
  return {
    monotonicMs: globals.performance.now.bind(globals.performance),
    wallMs: () => globals.Date.now(),
    // In a hidden tab, Chrome throttles repeating and chained timers to once a minute, which would stall watches,
    // timeouts and reconnections. A timer that a message handler has set still runs once a second. So each tick posts a
    // message, whose handler sets the next timer.
    every: (intervalMs, callback) => {
      const channel = globals.MessageChannel === undefined ? null : new globals.MessageChannel();
      const tick = (): void => {
        channel?.port2.postMessage(null);
        callback();
      };
      let id = set(tick, intervalMs);
      let isStopped = false;
      channel?.port1.addEventListener('message', () => {
        clear(id);
        if (!isStopped) id = set(tick, intervalMs);
      });
      channel?.port1.start();
      return () => {
        isStopped = true;
        clear(id);
        channel?.port1.close();
      };
    },
    // Uses a microtask, because browsers delay nested timers by 4 ms. It still runs after the calling code has started
    // all its operations.
    defer: globals.queueMicrotask.bind(globals),
  };
}

export interface WebSocketLike {
  binaryType: string;
  readonly readyState: number;
  readonly bufferedAmount: number;
  // Platforms have their own types of events, so any type is accepted.
  onopen: ((event: never) => void) | null;
  onerror: ((event: never) => void) | null;
  onmessage: ((event: never) => void) | null;
  onclose: ((event: never) => void) | null;
  send(data: Uint8Array<ArrayBuffer>): void;
  close(code?: number, reason?: string): void;
}

export type WebSocketConstructor = new (url: string) => WebSocketLike;

export interface WebSocketOptions {
  /** `wss` if a TLS proxy stands in front of the nodes, which pages served over https need; default `ws`. */
  readonly scheme?: 'ws' | 'wss' | undefined;
}

const OPEN = 1;
/** Programs may only close standard WebSockets with the codes 1000 and 3000 to 4999 (WHATWG). */
const PROTOCOL_ERROR = 4002;
const UNREACHABLE = 'cannot be reached, or the connection broke';

/** A transport over standard WebSockets. In a browser, call `webSocketTransport(WebSocket)`. */
export function webSocketTransport(
  WebSocket: WebSocketConstructor,
  options: WebSocketOptions = {},
): Transport {
  checkArguments('webSocketTransport', arguments);
  const scheme = options.scheme ?? 'ws';
  const dials = new PendingDials();
  return function transport(address, events): Connection {
    checkArguments('transport', arguments);
    const opened = open(WebSocket, `${scheme}://${address}/`);
    if (!opened.ok) {
      // The event is deferred, because the caller has not received the connection yet.
      void Promise.resolve().then(() => events.closed(opened.reason));
      return NULL_CONNECTION;
    }
    const socket = opened.value;
    dials.add(socket, address);
    listen(socket, events, () => dials.remove(socket));
    const connection: Connection = {
      send: (frame) => {
        if (socket.readyState === OPEN) socket.send(frame as Uint8Array<ArrayBuffer>);
      },
      get bufferedBytes() {
        return socket.bufferedAmount;
      },
      receivedBytes: null,
      isPlain: scheme === 'ws',
      close: () => {
        dials.remove(socket);
        socket.close();
      },
    };
    // This is not enumerable. A custom transport may copy the connection, and the copy would then wait for ever.
    return Object.defineProperty(connection, 'isWaiting', { get: () => dials.isQueued(socket) });
  };
}

/**
 * L6: the sockets that are still connecting. Firefox connects one WebSocket at a time to each IP address, whatever the
 * port. If the timeout of a queued dial ran meanwhile, it would expire together with that of a hung dial before it.
 */
class PendingDials {
  /** The host of each socket, from the oldest to the newest. */
  readonly #hosts = new Map<WebSocketLike, string>();

  add(socket: WebSocketLike, address: string): void {
    this.#hosts.set(socket, address.slice(0, address.lastIndexOf(':')));
  }

  remove(socket: WebSocketLike): void {
    this.#hosts.delete(socket);
  }

  /** Whether the socket is connecting, and so is an older one to the same host. */
  isQueued(socket: WebSocketLike): boolean {
    const host = this.#hosts.get(socket);
    const oldest = [...this.#hosts].find(([, each]) => each === host);
    return oldest !== undefined && oldest[0] !== socket;
  }
}

function listen(socket: WebSocketLike, events: ConnectionEvents, onDialEnded: () => void): void {
  let isClosed = false;
  const end = (reason: string): void => {
    if (isClosed) return;
    isClosed = true;
    onDialEnded();
    events.closed(reason);
  };
  /** Closes the connection without waiting for the node to agree, because a faulty node may never do so. */
  const refuse = (reason: string): void => {
    if (isClosed) return;
    socket.close(PROTOCOL_ERROR, reason);
    end(reason);
  };
  socket.binaryType = 'arraybuffer';
  socket.onopen = () => {
    onDialEnded();
    events.opened();
  };
  socket.onmessage = ({ data }: { readonly data: unknown }) => {
    if (isClosed) return;
    if (typeTagOf(data) !== 'ArrayBuffer') return refuse('sent a frame that is not binary');
    const frame = new Uint8Array(data as ArrayBuffer);
    // The size is checked only after the whole frame has arrived, because the WebSocket API cannot limit it earlier.
    if (frame.length > limits.frameBytesMax) refuse(`sent ${frame.length} bytes in one frame`);
    else events.received(frame);
  };
  // An error ends the connection here, because some platforms send no close event after it. The error event carries no
  // reason.
  socket.onerror = () => end(UNREACHABLE);
  // Browsers do not say why a connection could not be made: the code is 1006 (RFC 6455, 7.4.1).
  socket.onclose = ({ code, reason }: { readonly code: number; readonly reason: string }) =>
    end(reason || (code === 1006 ? UNREACHABLE : `closed (${code})`));
}

/** Opens a WebSocket, or returns why it cannot. For example, a page served over https must not dial `ws`. */
function open(WebSocket: WebSocketConstructor, url: string): Result<WebSocketLike> {
  try {
    return success(new WebSocket(url));
  } catch (error) {
    return failure(`cannot connect to ${url}: ${errorText(error)}`);
  }
}
