/** A TCP port that forwards connections to another port with a delay, as over a long distance. */
import { connect, createServer } from 'node:net';
import type { Server, Socket } from 'node:net';

/** How much data the line buffers for a slow reader, like the buffers of a real network path. */
const BEHIND_BYTES_MAX = 2 ** 24;

/** Passes on all data in order, each part after the delay, however much is under way. */
function carry(from: Socket, to: Socket, delayMs: number): void {
  /** null is the end */
  const underWay: (Buffer | null)[] = [];
  // Timers may fire out of order, so each one delivers the oldest part.
  const deliver = () => {
    const chunk = underWay.shift() ?? null;
    if (chunk === null) return void to.end();
    to.write(chunk);
    if (to.writableLength <= BEHIND_BYTES_MAX || from.isPaused()) return undefined;
    from.pause();
    return void to.once('drain', () => from.resume());
  };
  const later = (arrive: () => void) =>
    delayMs === 0 ? arrive() : void setTimeout(arrive, delayMs);
  const send = (chunk: Buffer | null) => {
    underWay.push(chunk);
    later(deliver);
  };
  from.setNoDelay(true);
  from.on('data', send);
  from.on('end', () => send(null));
  from.on('error', () => later(() => to.resetAndDestroy()));
}

/**
 * Opens a line, which listens only on loopback.
 *
 * @param line the delay applies in each direction
 */
export function openLine({
  port,
  target,
  delayMs,
}: {
  port: number;
  target: number;
  delayMs: number;
}): Promise<Server> {
  const server = createServer({ allowHalfOpen: true }, (near) => {
    const far = connect({ host: '127.0.0.1', port: target, allowHalfOpen: true });
    carry(near, far, delayMs);
    carry(far, near, delayMs);
  });
  return new Promise((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host: '127.0.0.1', port }, () => resolve(server));
  });
}
