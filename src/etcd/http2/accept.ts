/** Serves HTTP/2 on a socket. */
import type { Socket } from 'node:net';
import { Http2Connection, type Http2ConnectionOptions } from './connection.ts';

/** How long the client may take to close the connection after the server has closed its side. */
const LINGER_MS = 1_000;

export interface Http2AcceptOptions extends Http2ConnectionOptions {
  /** Called when a client's protocol error ends the connection. */
  readonly onFailure: (error: Error) => void;
}

export function serveHttp2(socket: Socket, options: Http2AcceptOptions): Http2Connection {
  let isAwake = false;
  const drained = (): void => connection.drained();
  const flush = (): void => {
    isAwake = false;
    const bytes = connection.take();
    if (bytes.length > 0 && socket.writable) socket.write(bytes, drained);
  };
  const connection = new Http2Connection(options, {
    backlog: () => socket.writableLength,
    wake: () => {
      // All answers of one turn of the event loop are sent with one write.
      if (!isAwake) setImmediate(flush);
      isAwake = true;
    },
    end: () => {
      flush();
      socket.end();
      // The client may still be sending. If this side closed at once, responses in flight could be lost.
      const timer = setTimeout(() => socket.destroy(), LINGER_MS);
      socket.once('close', () => clearTimeout(timer));
    },
    now: () => performance.now(),
  });
  socket.on('data', (chunk: Buffer) => {
    const failure = connection.read(chunk);
    if (failure !== null) options.onFailure(failure);
  });
  socket.once('close', () => connection.lost());
  return connection;
}
