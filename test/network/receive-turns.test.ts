/** L2: one node's flood delays neither a client's other links nor its program. */
import type { AddressInfo } from 'node:net';
import { expect, test } from 'vitest';
import { WebSocketServer } from 'ws';
import { limits } from '../../src/base/limits.ts';
import { createNodeTransport } from '../../src/network/client-transport.ts';
import { FRAMES_PER_TURN, ReceiveTurns } from '../../src/network/receive-turns.ts';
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
    const turns = await receiveByTurn(count, bytes);
    expect(turns.flat()).toEqual(Array.from({ length: count }, (_item, at) => at % 256));
    // The socket's read and the rest of the last one can meet in one turn.
    expect(Math.max(...turns.map(({ length }) => length))).toBeLessThanOrEqual(2 * perTurn);
  },
);

test('answers to the frames that the client has sent wait for no turn', () => {
  const turns = new ReceiveTurns({ pause: () => undefined, resume: () => undefined });
  let handled = 0;
  for (let sent = 0; sent < 100; sent++) turns.onSent();
  for (let received = 0; received < 200; received++) turns.run(100, () => handled++);
  expect(handled).toBe(100 + FRAMES_PER_TURN);
});
