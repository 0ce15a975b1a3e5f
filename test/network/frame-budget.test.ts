/** L2: `ws` parses few frames in a turn, however many connections send them. */
import { EventEmitter } from 'node:events';
import type { AddressInfo, Socket } from 'node:net';
import { PassThrough } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket, WebSocketServer } from 'ws';
import { limits } from '../../src/base/limits.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { createNodeTransport } from '../../src/network/client-transport.ts';
import { Connection, type ConnectionHandlers } from '../../src/network/connection.ts';
import { FrameBudget, parseInTurns } from '../../src/network/frame-budget.ts';
import { probeNode } from '../../src/network/probe.ts';
import { TlsRecordLimiter } from '../../src/network/tls/input/record-limiter.ts';
import { interceptData, skipReads } from '../../src/platform/internals.ts';
import { once, until } from '../support/wait.ts';
import { LOOPBACK } from '../../scripts/lib/fixtures/handshakes.ts';
import { TestCertificates } from './certificates.ts';
import { initiator, NetworkFixture, sendRawText } from './harness.ts';
import { frameOf, openSocketPair, openWebSocketPair } from './socket-pair.ts';

const { turnFrames, turnFramesPerConnection } = limits;

const pongs = (count: number): Buffer => Buffer.alloc(6 * count, Buffer.of(0x8a, 0x80, 0, 0, 0, 0));

/** RFC 6455, 5.2. The payload looks like empty frames. */
function encodeFrame([length, isMasked]: readonly [number, boolean]): Buffer {
  const lengthBytes = length > 65_535 ? 8 : length > 125 ? 2 : 0;
  const head = Buffer.alloc(2 + lengthBytes + (isMasked ? 4 : 0), Buffer.of(0));
  head.set([0x82, (isMasked ? 0x80 : 0) | { 0: length, 2: 126, 8: 127 }[lengthBytes]]);
  if (lengthBytes === 2) head.writeUInt16BE(length, 2);
  if (lengthBytes === 8) head.writeBigUInt64BE(BigInt(length), 2);
  return Buffer.concat([head, Buffer.alloc(length, Buffer.of(0x89, 0))]);
}

test('L2: each frame counts once, and all bytes pass in order, wherever reads end', async () => {
  const length = fc.constantFrom(0, 0, 1, 125, 126, 127, 65_535, 65_536);
  const frames = fc.array(fc.tuple(length, fc.boolean()), { minLength: 1, maxLength: 40 });
  const sizes = fc.array(fc.constantFrom(1, 2, 3, 7, 130, 65_536), { maxLength: 60 });
  const property = fc.property(frames, sizes, async (drawn, readSizes) => {
    const encoded = drawn.map(encodeFrame);
    const input = Buffer.concat(encoded);
    let end = 0;
    const starts = encoded.map((frame) => (end += frame.length) - frame.length);
    const socket = new PassThrough();
    let asked = 0;
    const ws = Object.assign(new EventEmitter(), { isPaused: false }) as WebSocket;
    parseInTurns(ws, socket as unknown as Socket, { budget: () => void asked++ });
    const passed: Buffer[] = [];
    let [at, most] = [0, 0];
    socket.on('data', (chunk: Buffer) => {
      const inner = starts.filter((start) => start > at && start < at + chunk.length);
      most = Math.max(most, 1 + inner.length);
      at += chunk.length;
      passed.push(chunk);
    });
    let sent = 0;
    for (const size of [...readSizes, Infinity]) socket.push(input.subarray(sent, (sent += size)));
    for (let turn = 0; turn < 100 && at < input.length; turn++) await nextTurn();
    expect(Buffer.concat(passed).equals(input)).toBe(true);
    expect(most).toBeLessThanOrEqual(turnFramesPerConnection);
    // A read counts, too, and so does the frame that had to wait.
    expect(asked).toBeGreaterThanOrEqual(drawn.length);
    expect(asked).toBeLessThanOrEqual(drawn.length + 3 * passed.length);
  });
  await fc.assert(property, { numRuns: 200 });
});

async function accept(handlers: Partial<ConnectionHandlers>, isSecure = false) {
  const { ws, accepted, dialed } = await openWebSocketPair(isSecure);
  const ignored = { frame() {}, malformed() {}, closed() {}, read: () => 0 };
  const connection = new Connection(ws, accepted, { ...ignored, ...handlers }, () => 0);
  const link = { connection, accepted, dialed: dialed.removeAllListeners('data'), parsed: 0 };
  ws.on('pong', () => link.parsed++);
  return link;
}

test.for([false, true])(
  'L2: connections share one budget, and a flood starves none of them; TLS: %s',
  async (isSecure) => {
    const budget = new FrameBudget();
    const flooding = await Promise.all(
      Array.from({ length: 8 }, () => accept({ budget }, isSecure)),
    );
    const total = (): number => flooding.reduce((sum, { parsed }) => sum + parsed, 0);
    let parsedBeforeFrame = Infinity;
    const honest = await accept({ budget, frame: () => (parsedBeforeFrame = total()) }, isSecure);
    for (const { dialed } of flooding) dialed.write(pongs(4_000));
    honest.dialed.write(frameOf(new Uint8Array(200)));
    let most = 0;
    for (let turn = 0; turn < 10_000 && total() < 32_000; turn++) {
      const before = total();
      await nextTurn();
      most = Math.max(most, total() - before);
    }
    expect(total()).toBe(32_000);
    // The rest of a budget and the next one can meet in one turn.
    const turnMax = 2 * (turnFrames + flooding.length * turnFramesPerConnection);
    expect(most).toBeLessThanOrEqual(turnMax);
    expect(parsedBeforeFrame).toBeLessThanOrEqual(2 * turnMax);
  },
);

test('L2: a connection that has waited for its turn checks its rate limit first', async () => {
  let isOverdrawn = false;
  const read = (bytes: number): number => {
    // Another connection of the key uses up the account right after this one's read.
    if (bytes > 0) queueMicrotask(() => (isOverdrawn = true));
    return isOverdrawn ? 60_000 : 0;
  };
  const link = await accept({ read });
  link.dialed.write(pongs(1_000));
  await until(() => link.parsed > 0);
  for (let turn = 0; turn < 5; turn++) await nextTurn();
  expect(link.parsed).toBe(turnFramesPerConnection);
});

test.for(['ends it', 'is reset'])('L2: waiting frames are not parsed if a node %s', async (how) => {
  const link = await accept({});
  link.connection.suspend();
  link.dialed.write(pongs(2_000));
  await until(() => link.accepted.readableLength > 0);
  if (how === 'ends it') link.connection.terminate('silent');
  else link.dialed.resetAndDestroy();
  await link.connection.ended;
  expect(link.parsed).toBe(0);
});

test('L2: a connection ends if ws finds a frame that the scanner has missed', async () => {
  const { ws, accepted, dialed } = await openWebSocketPair();
  // Takes a part of the input away between the scanner and ws, as the body of a request would.
  const endlessFrame = Buffer.of(0x82, 0x7f, 0, 0, 1, 0, 0, 0, 0, 0);
  interceptData(accepted, (chunk) => chunk.subarray(endlessFrame.length));
  parseInTurns(ws, accepted, { budget: () => undefined });
  dialed.write(Buffer.concat([endlessFrame, pongs(2)]));
  expect((await once(ws, 'close'))[0]).toBe(1006);
});

test('L2: fragments and control frames between them end no connection', async () => {
  const frame = vi.fn<() => void>();
  const link = await accept({ frame });
  const message = [frameOf(Buffer.of(1), false), pongs(3), Buffer.of(0x80, 0x80, 0, 0, 0, 0)];
  link.dialed.write(Buffer.concat(Array.from({ length: 50 }, () => message).flat()));
  await until(() => frame.mock.calls.length === 50);
  expect([link.parsed, link.accepted.destroyed]).toEqual([150, false]);
});

test.for([
  ['content-length: 10', false],
  ['transfer-encoding: chunked', false],
  ['content-length: 0', true],
] as const)('L2: an upgrade with %s is accepted: %s', async ([header, isAccepted]) => {
  await using stage = new NetworkFixture();
  const node = await stage.node('beta');
  const key = `sec-websocket-key: ${'A'.repeat(22)}==\r\nsec-websocket-version: 13`;
  const head = `GET / HTTP/1.1\r\nhost: x\r\nconnection: upgrade\r\nupgrade: websocket\r\n${key}\r\n${header}\r\n\r\n`;
  const answer = await new Promise<Buffer | void>((resolve) => {
    void sendRawText(node, head, resolve).then(resolve);
  });
  expect(String(answer).startsWith('HTTP/1.1 101')).toBe(isAccepted);
});

test('L2: a probe parses pings in turns', async () => {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  onTestFinished(() => server.close());
  server.on('connection', (ws, { socket }) =>
    ws.once('message', () => socket.write(Buffer.alloc(2_000, Buffer.of(0x89, 0)))),
  );
  await once(server, 'listening');
  const pong = vi.spyOn(WebSocket.prototype, 'pong');
  const address = { host: '127.0.0.1', port: (server.address() as AddressInfo).port };
  const node = { id: 'beta' as NodeId, links: { address } };
  const canceled = new AbortController();
  const probe = probeNode(
    node.id,
    address,
    { initiate: () => initiator(node) },
    null,
    canceled.signal,
  );
  let most = 0;
  for (let turn = 0; turn < 1_000_000 && pong.mock.calls.length < 1_000; turn++) {
    const before = pong.mock.calls.length;
    await nextTurn();
    most = Math.max(most, pong.mock.calls.length - before);
  }
  canceled.abort();
  await probe;
  expect(pong).toHaveBeenCalledTimes(1_000);
  expect(most).toBeLessThanOrEqual(2 * turnFramesPerConnection);
});

test('L2: a turn decrypts a bounded number of short TLS records, and all arrive', async () => {
  const [links, records] = [12, 1_000];
  const pairs = await Promise.all(Array.from({ length: links }, () => openSocketPair(true)));
  const limiter = new TlsRecordLimiter();
  let [total, most] = [0, 0];
  for (const { accepted } of pairs) limiter.add(accepted.on('data', () => total++));
  await nextTurn();
  const restarts = pairs.map(({ accepted }) => skipReads(accepted));
  for (let at = 0; at < records; at++)
    await Promise.all(pairs.map(({ dialed }) => new Promise((sent) => dialed.write('a', sent))));
  for (const restart of restarts) restart();
  for (let turn = 0; turn < 10_000 && total < links * records; turn++) {
    const before = total;
    await nextTurn();
    most = Math.max(most, total - before);
  }
  expect(total).toBe(links * records);
  expect(most).toBeLessThanOrEqual(limits.turnRecords + records);
});

test('L2: clients share a budget, and each peer has its own', async () => {
  await using stage = new NetworkFixture();
  const take = vi.spyOn(FrameBudget.prototype, 'take');
  onTestFinished(() => take.mockRestore());
  const node = await stage.node('beta');
  const budgetOf = async (as: Parameters<typeof stage.join>[1]): Promise<unknown> => {
    const end = await stage.join(node, as);
    take.mockClear();
    end.ws.ping();
    await until(() => end.pongs.length > 0);
    return take.mock.contexts.at(-1);
  };
  const budgets: unknown[] = [];
  for (const as of [{}, {}, { role: 'peer', id: 'alpha' }, { role: 'peer', id: 'gamma' }] as const)
    budgets.push(await budgetOf(as));
  expect(budgets).not.toContain(undefined);
  expect(budgets.map((budget) => budgets.indexOf(budget))).toEqual([0, 0, 2, 3]);
});

test('L2: both ends of a client’s link bound its TLS records', async () => {
  await using certificates = await TestCertificates.make();
  await using stage = new NetworkFixture();
  const add = vi.spyOn(TlsRecordLimiter.prototype, 'add');
  onTestFinished(() => add.mockRestore());
  const tls = await certificates.of('beta');
  const { port } = (await stage.node('beta', LOOPBACK, undefined, undefined, tls)).links.address;
  const events = { opened: vi.fn<() => void>(), received() {}, closed() {} };
  const dial = createNodeTransport(undefined, { ca: certificates.root.certificate });
  const connection = dial(`127.0.0.1:${port}`, events, 'beta');
  await until(() => events.opened.mock.calls.length > 0);
  expect(add.mock.calls.map(([socket]) => socket.localPort === port)).toEqual([false, true]);
  connection.close();
});
