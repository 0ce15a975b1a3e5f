/** Tests that both transports carry frames in both directions, and report why they end. */
import { createServer, type AddressInfo, type Socket } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { limits } from '../../../src/base/limits.ts';
import {
  browserDeps,
  webSocketTransport,
  type WebSocketConstructor,
} from '../../../src/client/browser.ts';
import type { Connection, ConnectionEvents, Transport } from '../../../src/client/ports.ts';
import { nodeClientDeps, nodeTransport } from '../../../src/network/client-transport.ts';
import { until } from '../../support/wait.ts';

const servers: WebSocketServer[] = [];

afterEach(() => {
  for (const server of servers.splice(0)) {
    for (const socket of server.clients) socket.terminate();
    server.close();
  }
});

/** A server on loopback that calls `greet` for each connection. */
async function serve(greet: (socket: WebSocket) => void): Promise<string> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  servers.push(server);
  server.on('connection', greet);
  await new Promise((resolve) => server.once('listening', resolve));
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** Records the events of one connection until it is closed. */
function record(transport: Transport, address: string, then: (connection: Connection) => void) {
  const heard: string[] = [];
  const closed = new Promise<readonly string[]>((resolve) => {
    const events: ConnectionEvents = {
      opened: () => {
        heard.push('opened');
        then(connection);
      },
      received: (frame) => {
        expect(frame.constructor).toBe(Uint8Array);
        heard.push(`received ${frame.join(',')}`);
        connection.close();
      },
      closed: (reason) => {
        heard.push(`closed: ${reason}`);
        resolve(heard);
      },
    };
    const connection: Connection = transport(address, events);
  });
  return closed;
}

test('the client opens only a few connections to a node at once, and each one that ends lets the next begin', async () => {
  const silent = createServer((socket) => void arrived.push(socket.on('error', () => undefined)));
  const arrived: Socket[] = [];
  await new Promise<void>((resolve) => void silent.listen(0, '127.0.0.1', resolve));
  const address = `127.0.0.1:${(silent.address() as AddressInfo).port}`;
  const ends = Array.from({ length: 10 }, () => record(nodeTransport, address, () => undefined));
  for (let served = 0; served < ends.length; served++) {
    await until(() => arrived.length >= Math.min(served + 4, ends.length));
    expect(arrived).toHaveLength(Math.min(served + 4, ends.length));
    arrived[served]?.destroy();
  }
  await Promise.all(ends);
  silent.close();
});

const { WebSocket: Standard } = globalThis as unknown as { WebSocket: WebSocketConstructor };

const Ws = WebSocket as unknown as WebSocketConstructor;

const transports: [string, Transport][] = [
  ['node', nodeTransport],
  ['browser, over the standard WebSocket', webSocketTransport(Standard)],
  ['browser, over ws', webSocketTransport(Ws)],
];

describe.each(transports)('the transport of a %s', (name, transport) => {
  test('carries binary frames both ways', async () => {
    const address = await serve((socket) =>
      socket.on('message', (data: Buffer) => socket.send(data.map((byte) => byte + 1))),
    );
    let before: number | null = null;
    let later = (): number | null => null;
    const heard = await record(transport, address, (connection) => {
      connection.send(Uint8Array.of(1, 2, 3));
      expect(connection.bufferedBytes).toBeTypeOf('number');
      before = connection.receivedBytes;
      later = () => connection.receivedBytes;
    });
    // A browser does not report this.
    if (name !== 'node') expect(later()).toBeNull();
    else expect(later()).toBeGreaterThanOrEqual((before ?? 0) + 5);
    expect(heard.slice(0, 2)).toEqual(['opened', 'received 2,3,4']);
    expect(heard).toHaveLength(3);
  });

  test('ends when a text frame arrives, even if the node keeps the connection open', async () => {
    const address = await serve((socket) => {
      socket.send('text');
      socket.send(Uint8Array.of(1));
      // The socket never sends its part of the closing handshake.
      socket.pause();
    });
    const heard = await record(transport, address, () => undefined);
    expect(heard).toEqual(['opened', 'closed: sent a frame that is not binary']);
  });

  test('accepts the largest frame, and ends when a larger one arrives', async () => {
    const address = await serve((socket) => {
      socket.send(new Uint8Array(limits.frameBytesMax));
      socket.send(new Uint8Array(limits.frameBytesMax + 1));
    });
    const sizes: number[] = [];
    const reason = await new Promise<string>((closed) =>
      transport(address, {
        opened: () => undefined,
        received: (frame) => void sizes.push(frame.length),
        closed,
      }),
    );
    expect(sizes).toEqual([limits.frameBytesMax]);
    expect(reason).not.toBe('');
  });

  test('reports why the other end closed', async () => {
    const address = await serve((socket) => socket.close(1008, 'go away'));
    const heard = await record(transport, address, () => undefined);
    expect(heard.at(-1)).toBe('closed: go away');
  });

  test('reports that no node listens', async () => {
    const address = await serve(() => undefined);
    servers.splice(0).forEach((server) => server.close());
    const heard = await record(transport, address, () => undefined);
    const why =
      name === 'node' ? 'connection refused' : 'cannot be reached, or the connection broke';
    expect(heard).toEqual([`closed: ${why}`]);
  });

  test('can be closed while it connects, and then accepts nothing', async () => {
    const address = await serve(() => undefined);
    await new Promise<void>((resolve) => {
      const connection = transport(address, {
        opened: () => expect.fail('it opened'),
        received: () => expect.fail('it received'),
        closed: () => resolve(),
      });
      connection.close();
      connection.send(Uint8Array.of(1));
    });
  });
});

test('if a browser refuses to connect at all, the connection fails', async () => {
  const refusing = class {
    constructor() {
      throw new Error('an insecure connection from a page loaded over HTTPS');
    }
  } as unknown as WebSocketConstructor;
  const heard = await record(webSocketTransport(refusing), 'h:1', () => undefined);
  expect(heard).toEqual([
    'closed: cannot connect to ws://h:1/: an insecure connection from a page loaded over HTTPS',
  ]);
});

test('the dependencies for Node and for browsers have a clock, random numbers and batching', async () => {
  const globals = {
    WebSocket: WebSocket as unknown as WebSocketConstructor,
    crypto: globalThis.crypto,
    performance,
    Date,
    queueMicrotask,
    setInterval,
    clearInterval,
  };
  for (const { clock, randomBytes, digest } of [nodeClientDeps(), browserDeps(globals)]) {
    expect(randomBytes(32)).toHaveLength(32);
    expect(randomBytes(32)).not.toEqual(randomBytes(32));
    expect(digest(new Uint8Array())).toMatch(/^e3b0c442/u);
    expect(Math.abs(clock.wallMs() - Date.now())).toBeLessThan(10_000);
    let turns = 0;
    await new Promise<void>((resolve) => {
      const stop = clock.every(1, () => {
        turns++;
        stop();
        clock.defer(resolve);
        expect(turns).toBe(1);
      });
    });
  }
});

test('in a browser no timer repeats, because hidden tabs run those only once a minute', async () => {
  const runs: number[] = [];
  const globals = {
    WebSocket: class {},
    crypto,
    performance,
    Date,
    queueMicrotask,
    MessageChannel,
    setInterval: (callback: () => void, ms: number) => setTimeout(callback, ms),
    clearInterval: clearTimeout,
  };
  const stop = browserDeps(globals as never).clock.every(1, () => runs.push(1));
  await expect.poll(() => runs.length).toBeGreaterThan(6);
  stop();
});
