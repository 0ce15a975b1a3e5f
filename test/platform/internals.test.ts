/** Each test fails if Node.js or `ws` changes the undocumented part that it uses. */
import { execFile } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import http from 'node:http';
import { text } from 'node:stream/consumers';
import { connect, createSecureContext, createServer } from 'node:tls';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { certificateChain } from '../../scripts/attack/attacker/tls-floods.ts';
import { createRootCa } from '../../src/network/certificates/authority.ts';
import * as internals from '../../src/platform/internals.ts';
import { listenOnLoopback } from '../network/harness.ts';
import { frameOf, openSocketPair, openWebSocketPair } from '../network/socket-pair.ts';
import { dialRawAcceptor, acceptRawDialer } from '../network/tls-input/raw-pairs.ts';
import { once, until } from '../support/wait.ts';

const get = (headers = ''): string => `GET / HTTP/1.1\r\nhost: x\r\n${headers}\r\n`;

async function dial(server: http.Server): ReturnType<typeof openSocketPair> {
  const pair = await openSocketPair();
  server.emit('connection', pair.accepted);
  return pair;
}

test.each([false, true])('flushedBytesOf sees a part of a write; TLS: %s', async (isSecure) => {
  const { accepted } = await openSocketPair(isSecure);
  accepted.write(Buffer.alloc(16_000_000));
  await until(() => internals.flushedBytesOf(accepted) > 10_000);
  expect(internals.flushedBytesOf(accepted)).toBeLessThan(16_000_000);
});

test('setNonBlocking lets a write return although nobody reads', async () => {
  const program = `
    import { setNonBlocking } from '${new URL('../../dist/platform/internals.js', import.meta.url).href}';
    process.stderr._handle.setBlocking(true);
    setNonBlocking(process.stderr);
    process.stderr.write(Buffer.alloc(4_000_000));
    process.exit(7);`;
  const child = execFile(process.execPath, ['--input-type=module', '--eval', program]);
  onTestFinished(() => void child.kill('SIGKILL'));
  child.stderr?.pause();
  expect(await once(child, 'exit')).toEqual([7, null]);
});

test.each([false, true])(
  'interceptReads gets the reads of a paused socket; TLS: %s',
  async (isSecure) => {
    const { dialed, accepted } = await openSocketPair(isSecure);
    const push = internals.interceptReads(accepted.pause(), (chunk): boolean =>
      push(chunk && Buffer.concat([chunk, chunk])),
    );
    dialed.end('a');
    await until(() => accepted.readableLength === 2);
    expect(await text(accepted)).toBe('aa');
  },
);

test('replaceReader takes the input from ws and from an HTTP server', async () => {
  const parsed = vi.fn<() => void>();
  const link = await openWebSocketPair();
  link.ws.on('message', parsed);
  const cases = [
    [link, frameOf(Buffer.of(1))],
    [await dial(http.createServer(parsed)), get()],
  ] as const;
  for (const [{ dialed, accepted }, input] of cases) {
    const read = vi.fn<() => void>();
    internals.replaceReader(accepted, read);
    dialed.write(input);
    await until(() => read.mock.calls.length > 0);
  }
  expect(parsed).not.toHaveBeenCalled();
});

test('unparsedChunksOf returns the chunks that ws will parse', async () => {
  const { ws, dialed, accepted } = await openWebSocketPair();
  const frame = frameOf(Buffer.from('abc'));
  dialed.write(frame.subarray(0, -1));
  await once(accepted, 'data');
  internals.unparsedChunksOf(ws)[0] = frameOf(Buffer.from('xy')).subarray(-2);
  dialed.write(frame.subarray(-1));
  expect(String((await once(ws, 'message'))[0])).toBe('xyc');
});

const FRAME = frameOf(Buffer.alloc(1_000));

test.each([
  ['a whole message', FRAME, 0],
  ['a part of a frame', FRAME.subarray(0, 508), 504],
  ['a fragment', frameOf(Buffer.alloc(1_000), false), 1_000],
  ['a byte behind a message', Buffer.concat([FRAME, FRAME], 1_009), 1_009],
  ['a header behind a message', Buffer.concat([FRAME, FRAME], 1_016), 1_012],
])('unparsedBytesOf %s', async (_, input, bytes) => {
  const { ws, dialed, accepted } = await openWebSocketPair();
  dialed.write(input);
  await once(accepted, 'data');
  expect(internals.unparsedBytesOf(ws)).toBe(bytes);
});

test("Bun's WebSockets have no parser", () => {
  const ws = { _receiver: null };
  expect([internals.unparsedChunksOf(ws), internals.unparsedBytesOf(ws)]).toEqual([[], 0]);
  expect(internals.parsesSocketData(ws)).toBe(false);
});

test('parsesSocketData recognises ws', async () => {
  expect(internals.parsesSocketData((await openWebSocketPair()).ws)).toBe(true);
});

test('setSecureContext sets the certificate of a listening server', async () => {
  const { certificate: cert, key } = await createRootCa('test');
  await using server = createServer();
  const address = await listenOnLoopback(server);
  internals.setSecureContext(server, createSecureContext({ cert, key }));
  const socket = connect({ ...address, rejectUnauthorized: false, ca: [] });
  await once(socket, 'secureConnect');
  const { subject } = socket.getPeerCertificate();
  socket.destroy();
  expect(subject.CN).toBe('Root of test');
});

test('allowHalfOpen lets a server answer after the end of its input', async () => {
  const server = http.createServer(({ socket }, response) =>
    socket.on('end', () => response.end('late')),
  );
  const { dialed } = await dial(internals.allowHalfOpen(server));
  expect(await text(dialed.end(get()))).toContain('late');
});

test('whenFirstInPipeline waits for the previous response', async () => {
  const responses: http.ServerResponse[] = [];
  const { dialed } = await dial(http.createServer((_, response) => responses.push(response)));
  dialed.write(get() + get());
  await until(() => responses.length === 2);
  const begun = vi.fn<() => void>();
  internals.whenFirstInPipeline(responses[1] as http.ServerResponse, begun);
  expect(begun).not.toHaveBeenCalled();
  responses[0]?.end();
  await until(() => begun.mock.calls.length === 1);
});

test.each([
  ['h2c', 'request'],
  ['websocket', 'upgrade'],
])('WebSocketOnlyMessage turns an offer of %s into the event %s', async (protocol, expected) => {
  const server = http.createServer({ IncomingMessage: internals.WebSocketOnlyMessage });
  const events: string[] = [];
  for (const event of ['request', 'upgrade']) server.on(event, () => events.push(event));
  (await dial(server)).dialed.write(get(`connection: upgrade\r\nupgrade: ${protocol}\r\n`));
  await expect.poll(() => events).toEqual([expected]);
});

test('withDirectRequests makes ws use directRequest, which bypasses wrappers', async () => {
  const { dialed, accepted } = await openSocketPair();
  const wrapper = vi.spyOn(http, 'request');
  internals
    .withDirectRequests(() => new WebSocket('ws://127.0.0.1/', { createConnection: () => dialed }))
    .on('error', () => undefined);
  expect(String(await once(accepted, 'data'))).toContain('Upgrade: websocket');
  expect([wrapper.mock.calls, http.request]).toEqual([[], wrapper]);
});

test.each([false, true])('interceptData decides what ws parses; TLS: %s', async (isSecure) => {
  const { ws, dialed, accepted } = await openWebSocketPair(isSecure);
  internals.interceptData(accepted, () => frameOf(Buffer.of(2)));
  dialed.write(frameOf(Buffer.of(1)));
  expect((await once(ws, 'message'))[0]).toEqual(Buffer.of(2));
});

test.each([false, true])(
  'ws parses waiting reads at the close, unless dropWaitingReads ran: %s',
  async (drops) => {
    const { ws, dialed, accepted } = await openWebSocketPair();
    const parsed = vi.fn<() => void>();
    ws.on('message', parsed).pause();
    if (drops) accepted.prependListener('close', () => internals.dropWaitingReads(accepted));
    dialed.write(frameOf(Buffer.of(1)));
    await until(() => accepted.readableLength > 0);
    ws.terminate();
    await once(ws, 'close');
    expect(parsed).toHaveBeenCalledTimes(drops ? 0 : 1);
  },
);

test('skipReads leaves the input of a TLS socket in the kernel', async () => {
  const { dialed, accepted } = await openSocketPair(true);
  const read = vi.fn<() => void>();
  accepted.on('data', read);
  dialed.write('a');
  await until(() => read.mock.calls.length === 1);
  const restart = internals.skipReads(accepted);
  await new Promise((written) => dialed.write('b', written));
  for (let turn = 0; turn < 10; turn++) await new Promise(setImmediate);
  expect(read).toHaveBeenCalledOnce();
  restart();
  await until(() => read.mock.calls.length === 2);
});

test("allowPendingHandshake lets a request begin although the server's handshake has arrived", async () => {
  const { dialed, accepted } = await openSocketPair(true);
  await new Promise(setImmediate);
  // Stands in for a handshake that is answered before the request gets its socket.
  const restart = internals.skipReads(dialed);
  await new Promise((written) => accepted.write('HTTP/1.1 ', written));
  const request = internals.directRequest({
    createConnection: () => internals.allowPendingHandshake(dialed),
  });
  await once(request.end(), 'socket');
  restart();
  accepted.write('204 No Content\r\n\r\n');
  expect((await once(request, 'response'))[0]).toMatchObject({ statusCode: 204 });
});

test.for([
  ['an acceptor', 'keyUpdates', acceptRawDialer],
  ['a dialer', 'keyUpdates', dialRawAcceptor],
  ['a dialer', 'tickets', dialRawAcceptor],
] as const)('onTlsMessage reports to %s each of its %s', async ([, kind, open]) => {
  const { secure, raw } = await open();
  const report = vi.fn<() => void>();
  internals.onTlsMessage(secure, report);
  raw.tcp.write(Buffer.concat([raw.records[kind](5), raw.records.data(Buffer.of(1))]));
  await once(secure, 'data');
  expect(report.mock.calls).toEqual([[], [], [], [], []]);
});

test('reportsTickets is true only if Node.js reports them', async () => {
  const plainBytes = new X509Certificate(certificateChain(1, 1_000).cert).raw.length - 1_000;
  const results: unknown[] = [];
  for (const bytes of [0, 1, 4_096]) {
    const filler = internals.REPORTED_CERTIFICATE_BYTES_MAX - plainBytes + bytes;
    const { secure, raw } = await dialRawAcceptor(certificateChain(1, filler));
    const report = vi.fn<() => void>();
    internals.onTlsMessage(secure, report);
    raw.tcp.write(Buffer.concat([raw.records.tickets(1), raw.records.data(Buffer.of(1))]));
    await once(secure, 'data');
    results.push([internals.reportsTickets(secure), report.mock.calls.length]);
  }
  expect(results).toEqual([
    [true, 1],
    [false, 1],
    [false, 0],
  ]);
});

test.for([acceptRawDialer, dialRawAcceptor])(
  'a socket beneath TLS counts its bytes, also after its close, and recordsInRead misses no record: %#',
  async (open) => {
    const { tcp, secure, raw } = await open();
    let counted = 0;
    const push = internals.interceptReads(secure.resume(), (chunk): boolean => {
      counted += chunk === null ? 0 : internals.recordsInRead(chunk.length);
      return push(chunk);
    });
    const before = tcp.bytesRead;
    let sent = 0;
    const even = [1, 100, 200, 256, 320, 400, 600, 16_384].map((length) => [length]);
    for (const sizes of [...even, [1, 320], [5_000, 1, 1]]) {
      const lengths = Array.from({ length: 40 }, () => sizes).flat();
      const input = Buffer.concat(lengths.map((length) => raw.records.data(Buffer.alloc(length))));
      counted = 0;
      sent += input.length;
      raw.tcp.write(input);
      await until(() => tcp.bytesRead - before === sent);
      expect(counted, String(sizes)).toBeGreaterThanOrEqual(lengths.length);
    }
    await once(secure.destroy(), 'close');
    expect(tcp.bytesRead - before).toBe(sent);
  },
);

/** Writes 26 chunks of 100 kB to a TLS socket in one turn. `ended` resolves with the error of the last one. */
async function writeInPortions() {
  const { dialed, accepted } = await openSocketPair(true);
  const chunks = Array.from({ length: 26 }, (_, at) => Buffer.alloc(100_000, 97 + at));
  internals.splitNextWrite(accepted, 250_000);
  accepted.cork();
  const writes = chunks.map((chunk) => new Promise((resolve) => accepted.write(chunk, resolve)));
  accepted.uncork();
  return { dialed, accepted, chunks, ended: writes.at(-1) };
}

test('splitNextWrite hands TLS one portion, counts the rest as unsent, and lets no write overtake', async () => {
  const { dialed, accepted, chunks } = await writeInPortions();
  expect(accepted).toHaveProperty('_handle.bytesWritten', 300_000);
  expect(accepted.writableLength).toBe(2_600_000);
  accepted.end('last');
  expect((await text(dialed)) === `${chunks.join('')}last`).toBe(true);
});

test('splitNextWrite fails the remaining chunks of a destroyed socket', async () => {
  const { accepted, ended } = await writeInPortions();
  accepted.destroy();
  expect(await ended).toBeInstanceOf(Error);
});
