/** L6: when the time of a dial begins in a browser. `test/docs/firefox.test.ts` runs a real Firefox. */
import { expect, test } from 'vitest';
import { webSocketTransport, type WebSocketLike } from '../../../src/client/browser.ts';
import type { Connection } from '../../../src/client/ports.ts';
import { FakeCluster } from '../fake-cluster.ts';

const IGNORE = (): void => undefined;

/** A transport whose sockets keep connecting until the test fires an event. */
function hangingTransport(nowMs = (): number => 0) {
  const sockets: Socket[] = [];
  class Socket implements WebSocketLike {
    binaryType = '';
    readonly readyState = 0;
    readonly bufferedAmount = 0;
    onopen: (() => void) | null = null;
    onerror: (() => void) | null = null;
    onmessage = null;
    onclose: ((event: { code: number; reason: string }) => void) | null = null;
    readonly send = IGNORE;
    closedMs: number | null = null;

    constructor() {
      sockets.push(this);
    }

    close(): void {
      this.closedMs ??= nowMs();
    }
  }
  const transport = webSocketTransport(Socket);
  const dial = (address: string): Connection =>
    transport(address, { opened: IGNORE, received: IGNORE, closed: IGNORE });
  return { transport, dial, sockets };
}

const waiting = (connections: readonly Connection[]) =>
  connections.map(({ isWaiting }) => isWaiting);

test('L6: a dial waits for earlier dials to its host, and for no others', () => {
  const { dial } = hangingTransport();
  const addresses = ['a:1', 'b:1', 'a:2', '[::1]:1', '[::2]:1', '[::1]:2'];
  expect(waiting(addresses.map(dial))).toEqual([false, false, true, false, false, true]);
});

test.for(['opens', 'fails', 'is closed by the node', 'is given up'] as const)(
  'L6: when a dial %s, the time of only the next one begins',
  (end) => {
    const { dial, sockets } = hangingTransport();
    const connections = ['a:1', 'a:2', 'a:3'].map(dial);
    if (end === 'opens') sockets[0]!.onopen!();
    if (end === 'fails') sockets[0]!.onerror!();
    if (end === 'is closed by the node') sockets[0]!.onclose!({ code: 1006, reason: '' });
    if (end === 'is given up') connections[0]!.close();
    expect(waiting(connections)).toEqual([false, false, true]);
  },
);

test('L6: a copy of a waiting connection does not wait for ever', () => {
  const { dial } = hangingTransport();
  const [, second] = ['a:1', 'a:2'].map(dial);
  expect([second!.isWaiting, { ...second }.isWaiting]).toEqual([true, undefined]);
});

test.for([
  ['one host one after another', () => 'host', [5, 5, 5, 5]],
  ['different hosts together', (node: string) => node, [5, 0, 0, 0]],
] as const)('L6: a client gives up hung dials to %s', async ([, hostOf, gapsSeconds]) => {
  const cluster = new FakeCluster();
  const nowMs = (): number => cluster.clock.monotonicMs();
  const beganMs = nowMs();
  const { transport, sockets } = hangingTransport(() => nowMs() - beganMs);
  const client = cluster.client(
    {},
    { transport: (_, events, node = '') => transport(`${hostOf(node)}:7000`, events) },
  );
  await cluster.clock.advance(21_000);
  const closedMs = sockets.slice(0, 4).map((socket) => socket.closedMs ?? NaN);
  const gapsMs = closedMs.map((ms, at) => ms - (closedMs[at - 1] ?? 0));
  expect(gapsMs.map((ms) => Math.round(ms / 1_000))).toEqual(gapsSeconds);
  await client.close();
});
