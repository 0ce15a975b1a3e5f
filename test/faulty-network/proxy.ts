/** A TCP proxy on loopback with the faults of real networks: it hangs, drops, resets and throttles connections. */
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { once } from '../support/wait.ts';

const HOST = '127.0.0.1';
/** A throttled connection delivers its bytes in this many pieces a second. */
const PIECES_PER_SECOND = 20;

interface ProxiedConnection {
  readonly sockets: readonly Socket[];
  isDropped: boolean;
}

export class FaultyProxy implements AsyncDisposable {
  /** The port to which new connections are forwarded. */
  target: number;
  /** What happens to new connections. One that hangs is accepted, and never gets a byte. */
  mode: 'forward' | 'hang' | 'reset' = 'forward';
  /** The speed of each direction of each connection. */
  bytesPerSecond: number = Infinity;
  /** How many connections have arrived. */
  accepted = 0;
  /** Whether a connection that begins with anything but an HTTP request gets status 400, as from nginx. */
  isHttpOnly = false;
  /** The bytes that were forwarded to the target, and from it. */
  readonly bytes: { up: number; down: number } = { up: 0, down: 0 };
  readonly #server: Server = createServer({ allowHalfOpen: true }, (near) => this.#accept(near));
  readonly #connections = new Set<ProxiedConnection>();

  private constructor(target: number) {
    this.target = target;
  }

  /** By default, the system chooses the proxy's port. */
  static async open(target: number, port = 0, host: string = HOST): Promise<FaultyProxy> {
    const proxy = new FaultyProxy(target);
    await once(proxy.#server.listen({ host, port }), 'listening');
    return proxy;
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  /**
   * Forgets the present connections, as a NAT does. Neither end gets another byte, or learns that the other has closed.
   * New connections work.
   */
  drop(): void {
    for (const connection of this.#connections) connection.isDropped = true;
  }

  /** Ends the present connections with a TCP reset to both ends. */
  reset(): void {
    for (const connection of this.#connections) this.#reset(connection);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.reset();
    await once(this.#server.close(), 'close');
  }

  #accept(near: Socket): void {
    this.accepted++;
    if (this.mode === 'reset') return void near.resetAndDestroy();
    const far =
      this.mode === 'hang' ? null : connect({ host: HOST, port: this.target, allowHalfOpen: true });
    const connection = { sockets: far === null ? [near] : [near, far], isDropped: far === null };
    this.#connections.add(connection);
    for (const socket of connection.sockets)
      socket
        .setNoDelay(true)
        .on('error', () => connection.isDropped || this.#reset(connection))
        .on('close', () => {
          if (connection.sockets.every(({ destroyed }) => destroyed))
            this.#connections.delete(connection);
        });
    if (far === null) return;
    near.once('data', (first: Buffer) => {
      if (!this.isHttpOnly || first.toString().startsWith('GET ')) return;
      connection.isDropped = true;
      far.destroy();
      near.end('HTTP/1.1 400 Bad Request\r\nConnection: close\r\n\r\n', () => near.destroy());
    });
    this.#forward(connection, near, far, 'up');
    this.#forward(connection, far, near, 'down');
  }

  #reset({ sockets }: ProxiedConnection): void {
    for (const socket of sockets)
      // A socket cannot be reset before it has connected, or after it has sent its FIN.
      if (socket.connecting || socket.destroyed || socket.writableEnded) socket.destroy();
      else socket.resetAndDestroy();
  }

  #forward(connection: ProxiedConnection, from: Socket, to: Socket, way: 'up' | 'down'): void {
    const deliver = async (chunk: Buffer): Promise<void> => {
      for (let at = 0; at < chunk.length;) {
        const piece = chunk.subarray(at, at + Math.ceil(this.bytesPerSecond / PIECES_PER_SECOND));
        at += piece.length;
        if (this.bytesPerSecond < Infinity)
          await sleep((1_000 * piece.length) / this.bytesPerSecond);
        if (connection.isDropped || !to.writable) return;
        this.bytes[way] += piece.length;
        await new Promise((resolve) => to.write(piece, resolve));
      }
    };
    let delivered: Promise<unknown> = Promise.resolve();
    from.on('data', (chunk: Buffer) => {
      from.pause();
      delivered = deliver(chunk).then(() => connection.isDropped || from.resume());
    });
    from.on('end', () => void delivered.then(() => connection.isDropped || to.end()));
  }
}
