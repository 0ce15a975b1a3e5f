/** Serves HTTP/1 and HTTP/2 on one port (W15). The first bytes of a connection show which protocol it uses. */
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { createServer, isIP, isIPv6, type AddressInfo, type Server, type Socket } from 'node:net';
import { Server as TlsServer, TLSSocket, type TlsOptions } from 'node:tls';
import { pushAll } from '../../../base/collections.ts';
import { limits } from '../../../base/limits.ts';
import { StrangerConnections } from '../../../network/stranger-connections.ts';
import { interceptReads } from '../../../platform/internals.ts';
import type { EtcdLogger, Endpoint } from '../ports.ts';

/** Every HTTP/2 connection begins with these bytes, and no request of HTTP/1 does. */
const HTTP2 = Buffer.from('PRI');
const SILENCE_MS = 10_000;
/** How long a draining connection still accepts requests. Closing it at once would lose requests in flight. */
const LINGER_MS = 1_000;
const KEEPALIVE_MS = 15_000;

const OVER_TLS: TlsOptions = {
  // HTTP/2 comes first, so that clients that offer both protocols can use gRPC.
  ALPNProtocols: ['h2', 'http/1.1'],
  requestCert: true,
  // Long enough for a slow computer to which all programs reconnect. Waiting strangers keep nobody out (L2).
  handshakeTimeout: limits.slowHandshakeMs,
};

export interface HttpProtocolServer {
  /** Serves a connection from its first byte on. */
  accept(connection: Socket): void;
  /** W20: starts draining. It asks clients to use other connections, and answers what they still send. */
  leave(): void;
  /** Ends each connection as soon as it has no unanswered request. */
  close(): void;
}

export interface EtcdListenerDeps {
  readonly http1: HttpProtocolServer;
  readonly http2: HttpProtocolServer;
  /** Called with each connection, before anything is read from it. Returns whether its caller has a role. */
  readonly enter: (connection: Socket) => boolean;
  readonly log: EtcdLogger;
  /** Default: the system's resolver. */
  readonly resolve?: typeof resolveName | undefined;
}

export interface EtcdListenOptions {
  readonly endpoints: readonly Endpoint[];
  /** Sets a server's certificates, now and whenever they change. Only TLS endpoints need it. */
  readonly secure: ((server: TlsServer) => void) | null;
  /** Whether TLS refuses certificates that no trusted authority has signed; default: true. */
  readonly hasAuthority?: boolean;
}

export interface EtcdListener {
  /** `host:port` of each endpoint. Port 0 is replaced by the assigned port. */
  readonly addresses: readonly string[];
  /** W20: stops accepting connections, and resolves when the open ones are answered and closed. */
  leave(): Promise<void>;
  /** Ends all connections at once. */
  close(): Promise<void>;
}

export function localEndpointOf(socket: Socket): Endpoint {
  const { localAddress = '', localPort = 0 } = socket;
  const host = localAddress.replace(/^::ffff:(?=\d+\.)/iu, '');
  return { host, port: localPort, isSecure: socket instanceof TLSSocket };
}

/** Identifies a connection. Node.js has no public link from a TLS socket to the TCP socket beneath it. */
function addressPairOf({ localAddress, localPort, remoteAddress, remotePort }: Socket): string {
  return `${localAddress} ${localPort} ${remoteAddress} ${remotePort}`;
}

/** @throws the operating system's error, with the address that could not be opened in the property `place` */
export async function openEtcdListener(
  { endpoints, secure, hasAuthority = true }: EtcdListenOptions,
  deps: EtcdListenerDeps,
): Promise<EtcdListener> {
  /** All connections, including those whose TLS handshake is not complete. */
  const open = new Set<Socket>();
  /** Connections on which nothing was sent yet. */
  const silent = new Set<Socket>();
  const connections = new ConnectionLimits(deps.log);
  let entered = 0;
  const enter = (socket: Socket): void => {
    entered++;
    open.add(socket);
    socket.once('close', () => open.delete(socket));
    connections.admit(socket);
  };
  const accept = (socket: Socket): void => {
    socket.on('error', ({ message }) => {
      deps.log('debug', 'etcd-connection-failed', message);
      // After an invalid TLS record, Node.js leaves the socket open, and buffers all further input.
      socket.destroy();
    });
    socket.setNoDelay(true);
    // Detects dead peers, as etcd does.
    socket.setKeepAlive(true, KEEPALIVE_MS);
    const hasRole = deps.enter(socket);
    silent.add(socket);
    detectProtocol(socket, (protocol) => {
      silent.delete(socket);
      if (protocol === null) return;
      if (hasRole && !connections.authenticate(socket)) return void socket.destroy();
      deps[protocol].accept(socket);
      // With an authority, TLS has verified the caller, which may be a monitor that keeps its connection for days.
      if (!hasRole && !hasAuthority && protocol === 'http2') limitStrangerInput(socket);
    });
  };
  const makeServer = (isSecure: boolean): Server => {
    const server = isSecure
      ? new TlsServer({ ...OVER_TLS, rejectUnauthorized: hasAuthority }, accept)
      : createServer(accept);
    server.prependListener('connection', enter);
    if (server instanceof TlsServer) {
      secure?.(server);
      server.on('tlsClientError', (error: Error & { readonly reason?: string }, socket) => {
        // Node.js closes a socket whose certificate it refuses, and then reports only a hang-up, without the address.
        const fault = socket.authorizationError as Error | null | undefined;
        const why = fault
          ? `its certificate cannot be verified (${String(fault)})`
          : (error.reason ?? error.message);
        const where = socket.remoteAddress === undefined ? '' : ` at ${socket.remoteAddress}`;
        const text = `refused an etcd client${where}: ${why}`;
        deps.log('info', 'etcd-program-refused', text);
        // Node.js leaves a socket open whose handshake has timed out.
        socket.destroy();
      });
    }
    return server;
  };
  const servers: Server[] = [];
  /** Stops accepting connections, and resolves when all open ones have closed. */
  const end = async (): Promise<void> => {
    await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  };
  /**
   * Resolves after a turn of the event loop without new connections. Closing the port earlier would reset the
   * connections in the kernel's accept queue.
   */
  const drainAcceptQueue = async (): Promise<void> => {
    const untilMs = performance.now() + LINGER_MS;
    for (let before = -1; before !== entered && performance.now() < untilMs;) {
      before = entered;
      for (let turn = 0; turn < 2; turn++) await new Promise((resolve) => setImmediate(resolve));
    }
  };
  const leave = async (): Promise<void> => {
    const protocols = [deps.http1, deps.http2];
    await drainAcceptQueue();
    const ended = end();
    // Clients are asked to leave only after the port has closed. Otherwise they might reconnect at once, and closing
    // the port would reset those connections.
    for (const protocol of protocols) protocol.leave();
    const timer = setTimeout(() => {
      for (const protocol of protocols) protocol.close();
      for (const socket of silent) socket.destroy();
    }, LINGER_MS);
    await ended;
    clearTimeout(timer);
  };
  const close = async (): Promise<void> => {
    const ended = end();
    for (const socket of open) socket.destroy();
    await ended;
  };
  const addresses: string[] = [];
  try {
    for (const endpoint of endpoints) {
      const bound = await bind(endpoint, deps, () => makeServer(endpoint.isSecure));
      pushAll(servers, bound.servers);
      const { port } = bound;
      addresses.push(formatEndpoint({ ...endpoint, port }));
    }
  } catch (error) {
    await close();
    throw error;
  }
  return { addresses, leave, close };
}

/**
 * L2: the limits on the connections of all endpoints together. A connection counts as a stranger's until it has a role
 * and has begun a request.
 */
class ConnectionLimits {
  readonly #log: EtcdLogger;
  readonly #strangers = new StrangerConnections(limits.apiStrangersMax);
  readonly #releaseByPair = new Map<string, () => void>();
  #authenticated = 0;

  constructor(log: EtcdLogger) {
    this.#log = log;
  }

  admit(socket: Socket): void {
    const pair = addressPairOf(socket);
    const release = this.#strangers.admit(socket);
    this.#releaseByPair.set(pair, release);
    socket.once('close', () => {
      // After a reset, a new connection may have the same addresses already.
      if (this.#releaseByPair.get(pair) === release) this.#releaseByPair.delete(pair);
    });
  }

  /** Returns false if there are too many authenticated connections. */
  authenticate(socket: Socket): boolean {
    if (this.#authenticated >= limits.apiConnectionsMax) {
      const text = `refused a connection: the limit of ${limits.apiConnectionsMax} open connections is reached`;
      this.#log('info', 'etcd-program-refused', text);
      return false;
    }
    this.#releaseByPair.get(addressPairOf(socket))?.();
    this.#authenticated++;
    socket.once('close', () => this.#authenticated--);
    return true;
  }
}

/** HTTP/1 needs no such limit, because it serves one request at a time. */
function limitStrangerInput(socket: Socket): void {
  let bytes = 0;
  socket.on('data', ({ length }: Buffer) => {
    bytes += length;
    // The connection has a deadline. Closing it now could discard the denial before the caller has read it.
    if (bytes <= limits.apiStrangerBytesMax) return;
    // A paused socket would read on until its buffer is full, and keep an object for each TLS record, however short.
    const push = interceptReads(socket.pause(), (chunk): boolean => chunk === null && push(null));
  });
}

function formatEndpoint({ host, port }: Omit<Endpoint, 'isSecure'>): string {
  return `${isIPv6(host) ? `[${host}]` : host}:${port}`;
}

async function resolveName(host: string): Promise<readonly string[]> {
  const found = await lookup(host, { all: true, order: 'ipv4first' });
  return found.map(({ address }) => address);
}

/** W14: resolves an endpoint's host. A plaintext endpoint gets only the loopback addresses of its host name. */
async function hostsOf(
  { host, isSecure }: Endpoint,
  { resolve = resolveName }: Pick<EtcdListenerDeps, 'resolve'>,
): Promise<readonly string[]> {
  if (isIP(host) !== 0) return [host];
  const hosts = [...new Set(await resolve(host))];
  return isSecure ? hosts : hosts.filter((each) => /^127\.|^::1$/u.test(each));
}

/**
 * Listens on all addresses of an endpoint. A name such as localhost has an IPv4 and an IPv6 address, and clients may
 * dial either. It skips addresses that this computer does not have, and throws if none is left.
 */
async function bind(
  endpoint: Endpoint,
  deps: Pick<EtcdListenerDeps, 'resolve'>,
  makeServer: () => Server,
): Promise<{ readonly servers: readonly Server[]; readonly port: number }> {
  const bound: Server[] = [];
  let { port } = endpoint;
  let missing: unknown = new Error('its host name does not resolve to an address of this machine');
  try {
    for (const host of await hostsOf(endpoint, deps)) {
      const server = makeServer();
      try {
        // With Node's backlog of 511, the kernel delays or resets programs that reconnect together.
        server.listen({ host, port, backlog: limits.apiStrangersMax });
        await once(server, 'listening');
      } catch (error) {
        missing = error;
        const { code } = error as NodeJS.ErrnoException;
        if (code === 'EADDRNOTAVAIL' || code === 'EAFNOSUPPORT') continue;
        throw error;
      }
      ({ port } = server.address() as AddressInfo);
      bound.push(server);
    }
    if (bound.length === 0) throw missing;
    return { servers: bound, port };
  } catch (error) {
    for (const server of bound) server.close();
    throw Object.assign(error as Error, { place: formatEndpoint(endpoint) });
  }
}

/** Calls back with null if the connection ends before its first bytes. */
function detectProtocol(socket: Socket, found: (protocol: 'http1' | 'http2' | null) => void): void {
  const timer = setTimeout(() => socket.destroy(), SILENCE_MS);
  const lost = (): void => {
    clearTimeout(timer);
    found(null);
  };
  socket.once('close', lost);
  let begun = Buffer.alloc(0);
  const sniff = (): void => {
    // Reads in a loop, because since Node 26 each `read` returns only one chunk.
    for (let chunk = readFrom(socket); chunk !== null; chunk = readFrom(socket))
      begun = Buffer.concat([begun, chunk]);
    const length = Math.min(begun.length, HTTP2.length);
    const isHttp2 = begun.subarray(0, length).equals(HTTP2.subarray(0, length));
    if (isHttp2 && length < HTTP2.length) {
      socket.once('readable', sniff);
      return;
    }
    clearTimeout(timer);
    socket.off('close', lost);
    socket.unshift(begun);
    found(isHttp2 ? 'http2' : 'http1');
  };
  socket.once('readable', sniff);
}

function readFrom(socket: Socket): Buffer | null {
  return socket.read() as Buffer | null;
}
