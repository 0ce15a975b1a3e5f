/** L2: one node's flood delays neither a client's other links nor its program. */
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { limits } from '../../src/base/limits.ts';
import { createNodeTransport } from '../../src/network/client-transport.ts';
import { FRAMES_PER_TURN, ProgramClock, ReceiveTurns } from '../../src/network/receive-turns.ts';
import { once } from '../support/wait.ts';

/** The server sends all frames at once, and closes. Returns their first bytes, by the turn in which they arrived. */
async function receiveByTurn(count: number, bytes: number): Promise<number[][]> {
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  await once(server, 'listening');
  server.on('connection', (ws) => {
    for (let at = 0; at < count; at++) ws.send(new Uint8Array(bytes).fill(at % 256));
    ws.close();
  });
  const turns: number[][] = [[]];
  let next = setImmediate(function beginTurn() {
    turns.push([]);
    next = setImmediate(beginTurn);
  });
  await new Promise((closed) => {
    const received = ([first]: Uint8Array): void => void turns.at(-1)!.push(first!);
    const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
    createNodeTransport()(address, { opened: () => undefined, received, closed }, 'n1', false);
  });
  clearImmediate(next);
  server.close();
  return turns;
}

test.each([
  ['short', 5_000, 100, FRAMES_PER_TURN],
  ['long', 30, limits.turnBytes / 2, 2],
])(
  '%s frames take turns, and all arrive in order before the close',
  async (_, count, bytes, perTurn) => {
    const beganMs = performance.now();
    const turns = await receiveByTurn(count, bytes);
    // The server runs in this process, too, so its time earns frames.
    const earned = (performance.now() - beganMs) * Math.min(1, 16_384 / bytes);
    expect(turns.flat()).toEqual(Array.from({ length: count }, (_item, at) => at % 256));
    // The socket's read and the rest of the last one can meet in one turn.
    const most = Math.max(...turns.map(({ length }) => length));
    expect(most).toBeLessThanOrEqual(2 * perTurn + earned);
  },
);

test('answers to the frames that the client has sent wait for no turn', () => {
  const turns = new ReceiveTurns({ pause: () => undefined, resume: () => undefined });
  let handled = 0;
  for (let sent = 0; sent < 100; sent++) turns.onSent();
  for (let received = 0; received < 200; received++) turns.run(100, () => handled++);
  expect(handled).toBe(100 + FRAMES_PER_TURN);
});

/** Floods links in simulated time, and returns the most frames that each has handled in a turn, on average. */
function mostPerTurn({ links = 1, bytes = 100, frameMs = 0.125, quietMs = 0, busyMs = 0 }): number {
  let [nowMs, handled, most] = [0, 0, 0];
  const deferred: (() => void)[] = [];
  const clock = new ProgramClock(
    () => nowMs,
    (callback) => deferred.push(callback),
  );
  const socket = { pause: () => undefined, resume: () => undefined };
  const all = Array.from({ length: links }, () => new ReceiveTurns(socket, clock));
  const handle = (): void => {
    handled++;
    nowMs += frameMs;
  };
  nowMs += quietMs;
  for (const turns of all) for (let at = 0; at < 3_000; at++) turns.run(bytes, handle);
  while (deferred.length > 0) {
    handled = 0;
    nowMs += busyMs;
    for (const callback of deferred.splice(0)) callback();
    most = Math.max(most, handled / links);
  }
  return most;
}

test.for([{ quietMs: 2_000 }, { frameMs: 2 }, { links: 10 }])(
  'L2: neither a pause before a flood nor the time spent on it earns frames: %o',
  (flood) => expect(mostPerTurn(flood)).toBe(FRAMES_PER_TURN),
);

test.for([
  [{ busyMs: 200 }, FRAMES_PER_TURN + 200],
  [{ busyMs: 200, bytes: 200_000 }, 20],
  [{ busyMs: 60_000 }, FRAMES_PER_TURN + 1_024],
] as const)('L2: a link earns frames and bytes while its program computes: %o', ([flood, most]) =>
  expect(mostPerTurn(flood)).toBe(most),
);

test.for([
  ['pings', [0x89, 0]],
  ['pongs', [0x8a, 0]],
  ['fragments', [0x02, 0, ...new Uint8Array(2 * 62), 0x80, 0]],
] as const)('L2: %s take turns, too', async ([, pattern]) => {
  const frames = 64 * 256;
  const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
  await once(server, 'listening');
  let turns = 0;
  let next: NodeJS.Immediate | undefined;
  const count = (): void => void (next = setImmediate(() => (turns++, count())));
  server.on('connection', (ws, { socket }) => {
    count();
    socket.write(Buffer.alloc(2 * frames, Buffer.from(pattern)));
    ws.send(Uint8Array.of(1));
  });
  const address = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  await new Promise((end) => {
    const received = ({ length }: Uint8Array): void => void (length > 0 && end(connection.close()));
    const connection = createNodeTransport()(address, { opened() {}, received, closed() {} });
  });
  clearImmediate(next);
  server.close();
  expect(turns).toBeGreaterThanOrEqual(frames / (2 * limits.turnFrames));
});
