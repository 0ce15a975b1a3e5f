/**
 * A node's port for peers and clients. Until it has authenticated (L1), a connection has a fixed deadline and may send
 * few bytes. Excess connections are refused before anything is allocated for them (L2).
 */
import { once } from 'node:events';
import { Server as HttpServer } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { Server as NetServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { TLSSocket } from 'node:tls';
import type { Server as TlsServer } from 'node:tls';
import './no-addons.ts';
import { WebSocketServer } from 'ws';
import type { WebSocket } from 'ws';
import { limits } from '../base/limits.ts';
import { messageOf } from '../base/text.ts';
import type { HandshakeFrame, Hello, Reject } from '../consensus/model/handshake.ts';
import type { LinkRole } from '../consensus/model/statement.ts';
import type { PublicKey } from '../consensus/model/ids.ts';
import { reject } from '../crypto/handshake.ts';
import type { AcceptorStep } from '../crypto/acceptor.ts';
import type { Log } from '../replica/ports.ts';
import { Admission } from './admission.ts';
import { formatAddress, listenError, originOf } from './address.ts';
import type { Address } from './address.ts';
import { CLOSE, Connection } from './connection.ts';
import { handshakeHandlers, sendAll } from './handshakes.ts';
import type { Handshakes } from './handshakes.ts';
import { channelOf, isKeyed, KEYED_PROTOCOL } from './tls/channel.ts';
import { beginsTls, Door, peekRecord } from './tls/door.ts';
import type { DoorDeps, NodeTls } from './tls/door.ts';
import { keyedServer } from './tls/keyed-server.ts';
import { ENCRYPTION_HEADER, LOG_TIME_HEADER, WEB_SOCKET_OPTIONS } from './web-socket.ts';

export interface ServerDeps extends Pick<Handshakes, 'accept' | 'context'> {
  readonly log: Log;
  readonly nowMs: () => number;
  /** Null while this node has no certificate. */
  readonly tls: () => NodeTls | null;
  readonly ownerOf: DoorDeps['ownerOf'];
  /** Whether the newest known configuration demands encrypted links. */
  readonly isEncrypted: () => boolean;
  /** G5: the public files of the cluster that have this fingerprint; null for any other text. */
  readonly filesFor?: ((fingerprint: string) => Uint8Array | null) | undefined;
  /** Whether a disconnected peer last connected from this source address. */
  readonly isPeerMissing: (origin: string) => boolean;
  /** N1: the log's time if it is ahead of this node's clock; otherwise null. */
  readonly logAheadUntilMs?: () => number | null;
  /** Explains why an authenticated node or client gets no link now; null if it gets one. */
  readonly whyNot: (role: LinkRole, id: string) => Reject | null;
  /**
   * Called when the link is up. The remote end has authenticated with `key`. The callee takes ownership of the
   * connection.
   */
  readonly authenticated: (
    connection: Connection,
    role: LinkRole,
    id: string,
    key: PublicKey,
  ) => void;
}

interface Stranger {
  readonly sinceMs: number;
  /** The TLS socket, once its handshake is complete. */
  socket: Socket;
  /** Refunds the admission charge once the other end has authenticated. */
  readonly authenticated: () => void;
  /** Null until the other end has asked for a WebSocket. */
  connection: Connection | null;
  /** The name that the other end claims. */
  hello: Hello | null;
  /** Whether the other end has sent `ENCRYPTION_HEADER`. */
  knowsEncryption: boolean;
}

/** RFC 9112, 2.1. */
const HEAD_END = Buffer.from('\r\n\r\n');

const ENCRYPTED = reject('version', 'the links of this cluster are encrypted');
const UPGRADE = reject(
  'version',
  'the links of this cluster are encrypted: upgrade to release 0.4.0 or later. A browser needs wss, and a node with a certificate',
);
const NOT_ENCRYPTED = reject('certificate', 'this node accepts only links with certificates');

export class LinkServer {
  readonly #deps: ServerDeps;
  readonly #listener: NetServer;
  /** This server does not listen itself. It gets the admitted connections. */
  readonly #http: HttpServer;
  readonly #upgrader = new WebSocketServer({
    ...WEB_SOCKET_OPTIONS,
    noServer: true,
    clientTracking: false,
    autoPong: false,
  });
  readonly #admission = new Admission();
  /** Created once this node has a certificate. */
  #door: Door | null = null;
  /** Created on first use, and only while this node has no certificate. */
  #keyed: TlsServer | null = null;
  readonly #strangers = new Map<Socket, Stranger>();

  constructor(deps: ServerDeps) {
    this.#deps = deps;
    // Paused, so that nothing is read from a refused connection.
    const options = { pauseOnConnect: true };
    this.#listener = new NetServer(options, (socket) => this.#arrive(socket));
    this.#http = new HttpServer({ maxHeaderSize: limits.handshakeBytesMax });
    this.#http.on('request', ({ socket, url = '' }, response) => {
      const files = isKeyed(socket) ? deps.filesFor?.(url.slice(1)) : null;
      if (files) response.writeHead(200, { connection: 'close' }).end(files);
      else response.writeHead(426, { connection: 'close', upgrade: 'websocket' }).end();
    });
    // Lets other nodes compare clocks before they have a link.
    this.#upgrader.on('headers', (headers) => {
      headers.push(`Date: ${new Date().toUTCString()}`);
      const untilMs = deps.logAheadUntilMs?.() ?? null;
      if (untilMs !== null) headers.push(`${LOG_TIME_HEADER}: ${untilMs}`);
    });
    this.#http.on('clientError', (_error, socket) => socket.destroy());
    this.#upgrader.on('wsClientError', (_error, socket) => socket.destroy());
    this.#http.on('upgrade', (request, socket, head) => this.#upgrade(request, socket, head));
  }

  /** Null while this node has no certificate. */
  get #doorNow(): Door | null {
    const { tls, ownerOf } = this.#deps;
    const options = tls();
    const secured = (socket: Socket): void => this.#secured(socket);
    return (this.#door ??= options && new Door(options, { ownerOf, secured }));
  }

  /** @throws ListenError if it cannot listen on the address */
  async listen(at: Address): Promise<void> {
    this.#listener.listen({ host: at.host, port: at.port, exclusive: true });
    await once(this.#listener, 'listening').catch((error: Error) => {
      throw listenError(formatAddress(at), error);
    });
    this.#listener.on('error', (error) => this.#deps.log('error', 'listen', messageOf(error)));
  }

  /** The port on which this node listens. If any free port was requested, this is the real one. */
  get port(): number {
    return (this.#listener.address() as AddressInfo).port;
  }

  get strangers(): number {
    return this.#strangers.size;
  }

  /** Called once a second, to let admission charges decay. */
  sweep(): void {
    this.#admission.expire();
  }

  /** Called every second. Ends slow handshakes, but allows more time while few connections are unauthenticated. */
  check(): void {
    const isFull = this.#strangers.size > limits.strangersMax;
    const boundMs = isFull ? limits.handshakeTimeoutMs : limits.slowHandshakeMs;
    const nowMs = this.#deps.nowMs();
    for (const stranger of [...this.#strangers.values()])
      if (nowMs - stranger.sinceMs >= boundMs) this.#late(stranger);
  }

  /**
   * Stops listening, and ends unauthenticated connections. Established links stay open, because their owners close
   * them.
   */
  close(): void {
    this.#listener.close();
    for (const socket of this.#strangers.keys()) socket.destroy();
  }

  #arrive(socket: Socket): void {
    const { log, isPeerMissing } = this.#deps;
    const address = originOf(socket.remoteAddress);
    const authenticated = this.#admission.arrive(address, () => isPeerMissing(address));
    if (authenticated === null) {
      log('debug', 'refused', 'too many connections that did not authenticate', { address });
      // A reset also frees the kernel's state of the connection.
      socket.resetAndDestroy();
      return;
    }
    const sinceMs = this.#deps.nowMs();
    const stranger: Stranger = {
      sinceMs,
      socket,
      authenticated,
      connection: null,
      hello: null,
      knowsEncryption: false,
    };
    this.#strangers.set(socket, stranger);
    socket.on('error', () => socket.destroy());
    socket.once('close', () => this.#strangers.delete(stranger.socket));
    socket
      .once('data', (first: Buffer) => {
        socket.pause();
        if (!beginsTls(first)) {
          // Node's http server expects this setting.
          socket.allowHalfOpen = true;
          socket.unshift(first);
          this.#readHead(socket);
        } else peekRecord(socket, first, (record) => this.#beginTls(socket, record));
      })
      .resume();
  }

  #beginTls(socket: Socket, record: Buffer): void {
    if (this.#doorNow !== null) return this.#doorNow.enter(socket, record);
    if (!record.includes(KEYED_PROTOCOL)) return void socket.destroy();
    this.#keyed ??= keyedServer((secure) => this.#secured(secure));
    this.#keyed.emit('connection', socket);
  }

  /** Called when the TLS handshake on an admitted socket is complete. */
  #secured(secure: Socket): void {
    const { remoteAddress, remotePort } = secure;
    const stranger = [...this.#strangers.values()].find(
      ({ socket }) => socket.remoteAddress === remoteAddress && socket.remotePort === remotePort,
    );
    if (stranger === undefined) return void secure.destroy();
    this.#strangers.delete(stranger.socket);
    this.#strangers.set(secure, stranger);
    stranger.socket = secure;
    secure.on('error', () => secure.destroy());
    this.#readHead(secure);
  }

  /**
   * Passes only the header of one request to the HTTP server, which would otherwise create an object for each of
   * thousands of pipelined requests. An honest sender waits for the response before it sends more.
   */
  #readHead(socket: Socket): void {
    let head = Buffer.alloc(0);
    const read = (chunk: Buffer): void => {
      const from = Math.max(0, head.length + 1 - HEAD_END.length);
      head = Buffer.concat([head, chunk]);
      const end = head.indexOf(HEAD_END, from);
      if (end < 0 && head.length <= limits.handshakeBytesMax) return;
      // The head is too long, or data follows it.
      if (end + HEAD_END.length !== head.length) return void socket.destroy();
      socket.off('data', read).off('end', leave).pause();
      socket.unshift(head);
      this.#http.emit('connection', socket);
      socket.resume();
    };
    const leave = (): void => void socket.destroy();
    socket.on('data', read).on('end', leave).resume();
  }

  #upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const stranger = this.#strangers.get(request.socket);
    if (stranger === undefined) return void socket.destroy();
    stranger.knowsEncryption = ENCRYPTION_HEADER in request.headers;
    this.#upgrader.handleUpgrade(request, socket, head, (ws) => this.#greet(ws, stranger));
  }

  #greet(ws: WebSocket, stranger: Stranger): void {
    const acceptor = this.#deps.accept(channelOf(stranger.socket));
    const handlers = handshakeHandlers(
      acceptor,
      this.#deps.context,
      (frame) => {
        if (frame.kind === 'hello') stranger.hello ??= frame;
        this.#answer(stranger, connection, acceptor.receive(frame));
      },
      (reason) => this.#refuse(stranger, connection, reject('malformed', reason)),
    );
    const connection = new Connection(ws, stranger.socket, handlers, this.#deps.nowMs);
    stranger.connection = connection;
  }

  #answer(stranger: Stranger, connection: Connection, step: AcceptorStep): void {
    if (step.type === 'rejected')
      return this.#refuse(stranger, connection, step.reject, step.frames);
    const outdated = this.#outdatedWay(stranger);
    const fault =
      outdated ?? (stranger.hello && this.#doorNow?.refusal(stranger.socket, stranger.hello));
    // The remote end may have missed a configuration change. It first gets the epoch proofs, and then redials with the
    // right transport.
    if (fault && (outdated === null || outdated === UPGRADE))
      return this.#refuse(stranger, connection, fault);
    if (fault && step.type === 'accepted') {
      const proofs = step.frames.filter(({ kind }) => kind === 'epoch');
      return this.#refuse(stranger, connection, fault, [...proofs, fault]);
    }
    const refusal = step.type === 'accepted' ? this.#deps.whyNot(step.role, step.id) : null;
    if (refusal !== null) return this.#refuse(stranger, connection, refusal);
    sendAll(connection, step.frames);
    if (step.type === 'challenge') return;
    this.#strangers.delete(stranger.socket);
    stranger.authenticated();
    this.#deps.authenticated(connection, step.role, step.id, step.key);
  }

  /** L1: explains why this kind of connection does not fit the newest configuration; null if it does. */
  #outdatedWay({ socket, knowsEncryption }: Stranger): Reject | null {
    if (this.#deps.isEncrypted()) {
      if (!(socket instanceof TLSSocket)) return knowsEncryption ? ENCRYPTED : UPGRADE;
      // An earlier release could not read the proofs. Browsers also omit the header, but are recognised by their
      // missing channel binding.
      return knowsEncryption || channelOf(socket) === null ? null : UPGRADE;
    }
    // An upgrade must not disable the certificate checks on which an operator relies.
    return isKeyed(socket) && this.#deps.tls()?.plain === false ? NOT_ENCRYPTED : null;
  }

  #late(stranger: Stranger): void {
    const reason = 'the handshake took too long';
    if (stranger.connection === null) stranger.socket.destroy();
    else this.#refuse(stranger, stranger.connection, reject('timeout', reason));
  }

  /** Does nothing if the connection was refused before, or has authenticated. */
  #refuse(
    { socket }: Stranger,
    connection: Connection,
    frame: Reject,
    frames: readonly HandshakeFrame[] = [frame],
  ): void {
    if (!this.#strangers.delete(socket)) return;
    const { code, reason } = frame;
    this.#deps.log('info', 'handshake-rejected', reason, { code, remote: connection.remote });
    sendAll(connection, frames);
    connection.close(CLOSE.policy, `${code}: ${reason}`);
  }
}
