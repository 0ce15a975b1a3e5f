/** L2: the other end of a socket cannot make this end wait or buffer without a limit. */
import { createServer as createHttpServer } from 'node:http';
import { createServer, type Socket } from 'node:net';
import { Duplex, Readable } from 'node:stream';
import { connect as connectTls } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { limits } from '../../src/base/limits.ts';
import { AccessControl } from '../../src/etcd/api/net/access.ts';
import { fetchPublicFiles } from '../../src/network/public-files.ts';
import { dialWebSocket } from '../../src/network/web-socket.ts';
import { EtcdApiFixture } from '../etcd/api/api-fixture.ts';
import { once, until } from '../support/wait.ts';
import { listenOnLoopback, NetworkFixture } from './harness.ts';
import { openPort } from './http-ports/ports.ts';

const ignore = (): void => undefined;

/** Pings, and returns the size of the buffer that the other end's pong holds until it is sent. */
async function bytesHeldByPong(ws: WebSocket): Promise<number> {
  const pongs = vi.spyOn(WebSocket.prototype, 'pong').mock;
  ws.ping('hello');
  expect(String(await once(ws, 'pong'))).toBe('hello');
  const [payload] = pongs.calls.at(-1) as [Uint8Array];
  return payload.buffer.byteLength;
}

test('L2: the etcd API closes a connection at its first invalid TLS record', async () => {
  const entered = vi.spyOn(AccessControl.prototype, 'enter').mock;
  const { tcp } = (await openPort('encrypted')).dial('plain');
  const socket = new Duplex({
    read: ignore,
    write: (chunk: Buffer, _, done) => tcp.write(chunk, done),
  });
  tcp.on('data', (chunk) => socket.push(chunk));
  const stranger = connectTls({ socket, rejectUnauthorized: false, ca: [] }).on('error', ignore);
  onTestFinished(() => void stranger.destroy());
  const findAccepted = (): Duplex | undefined =>
    entered.calls.flat().find(({ remotePort }) => remotePort === tcp.localPort);
  await until(() => findAccepted() !== undefined);
  const accepted = findAccepted() as Duplex;
  tcp.write('not a TLS record');
  await once(accepted, 'error');
  expect(accepted.destroyed).toBe(true);
});

test("L2: a node's pong does not hold what was read with its ping", async () => {
  await using peers = createServer((socket) => socket.destroy());
  const address = await listenOnLoopback(peers);
  await using stage = new NetworkFixture();
  for (const peer of ['alpha', 'gamma']) stage.knows(peer, address);
  const { end } = await stage.client();
  expect(await bytesHeldByPong(end.ws)).toBe(5);
});

test("W17: the etcd API's pong does not hold what was read with its ping", async () => {
  await using stage = await EtcdApiFixture.open();
  const ws = new WebSocket(`ws://${stage.server.address}/v3/kv/put`);
  await once(ws, 'open');
  expect(await bytesHeldByPong(ws)).toBe(5);
});

test('G5: a download fails if the server switches protocols', async () => {
  const head = 'HTTP/1.1 101 Switching Protocols\r\nConnection: upgrade\r\nUpgrade: x\r\n\r\n';
  const server = createServer((socket) =>
    socket.on('error', ignore).once('data', () => socket.end(head)),
  );
  onTestFinished(() => void server.close());
  const files = fetchPublicFiles(await listenOnLoopback(server), 'f', AbortSignal.timeout(4_000));
  await expect(files).rejects.toThrow('HTTP status 101');
});

const socketOf = (ws: WebSocket): Socket => Reflect.get(ws, '_socket') as Socket;

/** Sends a frame byte by byte, and returns the lengths of the chunks that the other end holds before the last byte. */
async function chunksHeldOfFrame(ws: WebSocket): Promise<number[]> {
  const pongs = vi.spyOn(WebSocket.prototype, 'pong').mock;
  ws.ping();
  await once(ws, 'pong');
  const other = pongs.contexts.at(-1) as WebSocket;
  const parser = Reflect.get(other, '_receiver') as { readonly _buffers: Buffer[] };
  const payload = Buffer.alloc(100, 'abc');
  for (const byte of [0x82, 0x80 + payload.length, 0, 0, 0, 0, ...payload.subarray(0, -1)]) {
    socketOf(ws).write(Buffer.of(byte));
    await once(socketOf(other), 'data');
  }
  const held = parser._buffers.map(({ length }) => length);
  socketOf(ws).write(payload.subarray(-1));
  const [message] = await once(other, 'message');
  expect(String(message)).toBe(String(payload));
  return held;
}

test('L2: a node joins the short reads of a frame', async () => {
  await using peers = createServer((socket) => socket.destroy());
  const address = await listenOnLoopback(peers);
  await using stage = new NetworkFixture();
  for (const peer of ['alpha', 'gamma']) stage.knows(peer, address);
  const { end } = await stage.client();
  expect(await chunksHeldOfFrame(end.ws)).toEqual([99]);
});

test('W17: the etcd API joins the short reads of a frame', async () => {
  await using stage = await EtcdApiFixture.open();
  const ws = new WebSocket(`ws://${stage.server.address}/v3/kv/put`);
  await once(ws, 'open');
  expect(await chunksHeldOfFrame(ws)).toEqual([99]);
});

test("L2: the etcd API buffers nothing beyond a stranger's limit", async () => {
  const entered = vi.spyOn(AccessControl.prototype, 'enter').mock;
  const { tcp, stream } = (await openPort('encrypted')).dial('anonymous');
  const prefaceAndSettings = 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\u0004\0\0\0\0\0';
  stream.write(prefaceAndSettings);
  await once(stream, 'data');
  const accepted = entered.calls.flat().find((one) => one.remotePort === tcp.localPort) as Socket;
  const incompleteFrame = Buffer.alloc(limits.apiStrangerBytesMax + 1 - prefaceAndSettings.length);
  incompleteFrame.writeUIntBE(incompleteFrame.length, 0, 3);
  stream.write(incompleteFrame);
  await until(() => accepted.isPaused());
  const { bytesRead } = accepted;
  stream.write('x');
  await until(() => accepted.bytesRead > bytesRead);
  expect(accepted.readableLength).toBe(0);
});

test('L2: a client limits its unsent pongs, and answers again once they are sent', async () => {
  const server = createHttpServer();
  onTestFinished(() => void server.close());
  const { host, port } = await listenOnLoopback(server);
  const connected = once(new WebSocketServer({ server }), 'connection');
  const ws = dialWebSocket(`${host}:${port}`) as WebSocket;
  onTestFinished(() => ws.terminate());
  await once(ws, 'open');
  const [node] = (await connected) as [WebSocket];
  let pongs = 0;
  node.on('pong', () => pongs++);
  // Nothing leaves a corked socket, as if the node did not read.
  socketOf(ws).cork();
  for (let at = 0; at < 2_000; at++) node.ping();
  node.send('end');
  await once(ws, 'message');
  socketOf(ws).uncork();
  ws.send('end');
  await once(node, 'message');
  expect(pongs).toBe(1_024);
  node.ping('hello');
  expect(String(await once(node, 'pong'))).toBe('hello');
});

test('G5: a download joins short chunks', async () => {
  const reads = vi.spyOn(Readable.prototype, 'read').mock;
  const countReads = (): number =>
    reads.results.filter(({ value }) => String(value) === '~').length;
  const server = createHttpServer();
  onTestFinished(() => void server.close());
  const files = fetchPublicFiles(await listenOnLoopback(server), 'f', AbortSignal.timeout(30_000));
  const [, response] = (await once(server, 'request')) as [unknown, Duplex];
  for (let sent = 1; sent <= 5; sent++) {
    response.write('~');
    await until(() => countReads() === sent);
  }
  const joined = vi.spyOn(Buffer, 'concat').mock;
  response.end();
  expect(await files).toEqual({
    ok: false,
    reason: 'sent files that do not match the fingerprint',
  });
  expect(joined.calls.map(([chunks]) => chunks.map(String))).toContainEqual(['~~~~~']);
});
