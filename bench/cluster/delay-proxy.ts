/** A TCP port that forwards connections to another port with a delay, as over a long distance. */
import { connect, createServer, type Server, type Socket } from 'node:net';

/** How much data the proxy buffers for a slow reader, like the buffers of a real network path. */
const BUFFERED_BYTES_MAX = 2 ** 24;

/** Forwards each chunk after the delay and in order, no matter how much data is in transit. */
function forward(from: Socket, to: Socket, delayMs: () => number): void {
  /** A null marks the end of the stream. */
  const inTransit: (Buffer | null)[] = [];
  // Timers may fire out of order, so each one delivers the oldest chunk.
  const deliver = () => {
    const chunk = inTransit.shift() ?? null;
    if (chunk === null) return void to.end();
    to.write(chunk);
    if (to.writableLength <= BUFFERED_BYTES_MAX || from.isPaused()) return undefined;
    from.pause();
    return void to.once('drain', () => from.resume());
  };
  const later = (arrive: () => void) =>
    delayMs() === 0 ? arrive() : void setTimeout(arrive, delayMs());
  const send = (chunk: Buffer | null) => {
    inTransit.push(chunk);
    later(deliver);
  };
  from.setNoDelay(true);
  from.on('data', send);
  from.on('end', () => send(null));
  from.on('error', () => later(() => to.resetAndDestroy()));
}

/** The proxy listens only on loopback. The delay applies in each direction. */
export function openDelayProxy(
  port: number,
  target: number,
  delayMs: () => number,
): Promise<Server> {
  const server = createServer({ allowHalfOpen: true }, (near) => {
    const far = connect({ host: '127.0.0.1', port: target, allowHalfOpen: true });
    forward(near, far, delayMs);
    forward(far, near, delayMs);
  });
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host: '127.0.0.1', port }, () => resolve(server));
  });
}
