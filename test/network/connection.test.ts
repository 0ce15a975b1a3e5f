import { EventEmitter } from 'node:events';
import { createServer } from 'node:http';
import { connect, type Socket } from 'node:net';
import { afterEach, beforeEach, describe, expect, it, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { Connection } from '../../src/network/connection.ts';
import { once, until } from '../support/wait.ts';
import { listenOnLoopback } from './harness.ts';

/** The writes that `Connection` asks of its stream. */
interface Written {
  batches: number;
  singles: number;
}

function countWrites(socket: Socket): Written {
  const written: Written = { batches: 0, singles: 0 };
  const write = socket._write.bind(socket);
  const writeMany = socket._writev?.bind(socket);
  socket._write = (...args) => {
    written.singles++;
    write(...args);
  };
  socket._writev = (...args) => {
    written.batches++;
    writeMany?.(...args);
  };
  return written;
}

const handlers = {
  frame: () => undefined,
  malformed: () => undefined,
  read: () => 0,
  closed: () => undefined,
};
const http = createServer();
const server = new WebSocketServer({ server: http });
let connection: Connection;
let written: Written;
let line: Socket;
let frames: Uint8Array[];

beforeEach(async () => {
  const { port } = await listenOnLoopback(http);
  frames = [];
  server.once('connection', (ws) => ws.on('message', (data: Buffer) => frames.push(data)));
  line = connect(port, '127.0.0.1');
  written = countWrites(line);
  const ws = new WebSocket(`ws://127.0.0.1:${port}/`, { createConnection: () => line });
  await once(ws, 'open');
  connection = new Connection(ws, line, handlers, () => 0);
});
afterEach(() => {
  connection.terminate('the test is over');
  http.closeAllConnections();
  http.close();
});

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

it('L2, L8: a suspended connection reads nothing until it is resumed, and does not count as silent', async () => {
  const frame = vi.fn<() => void>();
  connection.handlers = { ...handlers, frame };
  connection.suspend();
  const before = line.bytesRead;
  for (const ws of server.clients) ws.send(Uint8Array.of(1));
  await until(() => line.bytesRead > before);
  for (let i = 0; i < 3; i++) connection.check({ pingIntervalMs: 0, silenceMs: 0 });
  expect(frame).not.toHaveBeenCalled();
  connection.resume();
  await until(() => frame.mock.calls.length === 1);
});

it('a close frame holds any reason, as ASCII', async () => {
  const closed = once([...server.clients].at(-1) as WebSocket, 'close');
  connection.close(1001, '€'.repeat(200));
  expect(String(await closed)).toBe(`1001,${'?'.repeat(120)}`);
});

describe('L2: writes', () => {
  it('L2: all frames of one turn of the event loop are sent in one write', async () => {
    await turn();
    Object.assign(written, { batches: 0, singles: 0 });
    for (let i = 0; i < 32; i++) expect(connection.send(new Uint8Array(200), 100_000)).toBe(true);
    await turn();
    expect(written).toEqual({ batches: 1, singles: 0 });
    connection.send(new Uint8Array(200), 100_000);
    await until(() => frames.length >= 33);
  });

  it('L2: frames beyond the limit are dropped and counted, corked or not', async () => {
    expect(connection.send(new Uint8Array(900), 1_000)).toBe(true);
    expect(connection.send(new Uint8Array(900), 1_000)).toBe(false);
    expect(connection.dropped).toBe(1);
    await until(() => frames.length >= 1);
    expect(connection.send(new Uint8Array(900), 1_000)).toBe(true);
    expect(connection.dropped).toBe(1);
  });

  it('a closing link accepts nothing', () => {
    connection.close(1001, 'stopping');
    expect(connection.send(new Uint8Array(1), 1_000)).toBe(false);
    expect(connection.dropped).toBe(0);
  });
});

/** A connection with the socket of the test. */
function held(socket: object, ws: object, nowMs: () => number = () => 0) {
  const emitter = Object.assign(new EventEmitter(), { readyState: 1, OPEN: 1, bufferedAmount: 0 });
  const whole = Object.assign(emitter, ws);
  const end = new Connection(
    whole as unknown as WebSocket,
    Object.assign(socket, {
      on() {},
      emit() {},
      prependListener() {},
      push: () => true,
    }) as unknown as Socket,
    handlers,
    nowMs,
  );
  return { ws: whole, end };
}

const WATCH = { pingIntervalMs: 10_000, silenceMs: 30_000 };

describe('L2: a peer that accepts data', () => {
  it.each([
    ['slowly, in one write, is kept', 10_000, false, 0],
    ['slowly, in one write over TLS, is kept', 10_000, true, 0],
    ['no more is given up', 0, false, 1],
  ])('L2: %s', (_, takenPerCheck, isSecure, cuts) => {
    let nowMs = 0;
    const [bytesWritten, bufferedAmount] = [9_000_000, 8_000_000];
    const handle = { bytesWritten, writeQueueSize: bufferedAmount };
    const _handle = isSecure ? { ...handle, _parent: handle } : handle;
    const socket = { bytesRead: 0, bytesWritten, writableLength: bufferedAmount, _handle };
    const terminate = vi.fn<() => void>();
    const { end } = held(socket, { bufferedAmount, terminate }, () => nowMs);
    for (; nowMs < 60_000 && terminate.mock.calls.length === 0; nowMs += 1_000) {
      handle.writeQueueSize -= takenPerCheck;
      end.check(WATCH);
    }
    expect(terminate).toHaveBeenCalledTimes(cuts);
  });
});

describe('L2: a peer that sends nothing', () => {
  it.each([
    ['is kept while a frame comes slowly', 10_000, 0],
    ['is given up', 0, 1],
  ])('L2: %s', (_, readPerCheck, cuts) => {
    let nowMs = 0;
    const socket = { bytesRead: 0, bytesWritten: 0, writableLength: 0 };
    const terminate = vi.fn<() => void>();
    const { end } = held(socket, { ping: () => undefined, terminate }, () => nowMs);
    for (; nowMs < 4 * WATCH.silenceMs && terminate.mock.calls.length === 0; nowMs += 1_000) {
      socket.bytesRead += readPerCheck;
      end.check(WATCH);
    }
    expect(terminate).toHaveBeenCalledTimes(cuts);
  });
});

it('L8: an end that hears the other, but sends nothing, pings it', () => {
  let nowMs = 0;
  const ping = vi.fn<() => void>();
  const { ws, end } = held({ bytesRead: 0 }, { ping }, () => nowMs);
  for (; nowMs <= WATCH.pingIntervalMs; nowMs += 1_000) {
    ws.emit('message', Buffer.alloc(1), true);
    end.check(WATCH);
  }
  expect(ping).toHaveBeenCalledOnce();
});

describe('L2: the unfinished bytes', () => {
  it('L2: include the received part of a frame, but no control frames', () => {
    const socket = { bytesRead: 0, bytesWritten: 0, writableLength: 0, cork() {}, uncork() {} };
    const { ws, end } = held(socket, { pong: () => undefined });
    const controls = (): void => {
      socket.bytesRead += 500 * (106 + 13);
      for (let i = 0; i < 500; i++) {
        ws.emit('ping', Buffer.alloc(100));
        ws.emit('pong', Buffer.alloc(7));
      }
    };
    const check = (): number[] => {
      end.check(WATCH);
      return [end.partialBytes, end.progressBytes];
    };
    controls();
    expect(check()).toEqual([0, 0]);
    socket.bytesRead += 100_000;
    controls();
    expect(check()).toEqual([100_000, 100_000]);
    controls();
    expect(check()).toEqual([100_000, 0]);
    socket.bytesRead += 10;
    ws.emit('message', Buffer.alloc(100_000), true);
    expect(check()).toEqual([0, 10]);
    // These bytes arrive in one read with the frame before them, which gives no credit for later ones.
    socket.bytesRead += 10 + 106;
    ws.emit('message', Buffer.alloc(4), true);
    ws.emit('ping', Buffer.alloc(100));
    socket.bytesRead += 50;
    expect(end.partialBytes).toBe(50);
  });
});

it('F1: only a frame that arrives slowly counts as being received', () => {
  let nowMs = 0;
  const socket = { bytesRead: 0 };
  const { ws, end } = held(socket, {}, () => nowMs);
  nowMs += 1_000;
  expect(end.isReceiving).toBe(false);
  ws.emit('message', Buffer.alloc(0), true);
  socket.bytesRead += 1_000;
  expect(end.isReceiving).toBe(false);
  nowMs += 250;
  expect(end.isReceiving).toBe(true);
});
