/** Shows that the proxy's faults are real, because other tests pass if it has none. */
import { connect, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { listenOnLoopback } from '../network/harness.ts';
import { once } from '../support/wait.ts';
import { ProxiedCluster } from './proxied-cluster.ts';
import { FaultyProxy } from './proxy.ts';

async function proxyToEcho(): Promise<FaultyProxy> {
  const echo = createServer((socket) => socket.on('error', () => undefined).pipe(socket));
  onTestFinished(() => void echo.close());
  return FaultyProxy.open((await listenOnLoopback(echo)).port);
}

function dial({ port }: FaultyProxy): Socket {
  return connect(port, '127.0.0.1').on('error', () => undefined);
}

async function echoOf(socket: Socket, text: string): Promise<string> {
  socket.write(text);
  return String(await once(socket, 'data'));
}

test('dropped and hanging connections stay open and silent, while new ones work', async () => {
  await using proxy = await proxyToEcho();
  const dropped = dial(proxy);
  expect(await echoOf(dropped, 'a')).toBe('a');
  proxy.drop();
  proxy.mode = 'hang';
  const hanging = dial(proxy);
  await expect.poll(() => proxy.accepted).toBe(2);
  for (const socket of [dropped, hanging]) socket.write('lost');
  proxy.mode = 'forward';
  expect(await echoOf(dial(proxy), 'b')).toBe('b');
  expect(proxy.bytes).toEqual({ up: 2, down: 2 });
  expect([dropped.readyState, hanging.readyState]).toEqual(['open', 'open']);
});

test('present and new connections are reset', async () => {
  await using proxy = await proxyToEcho();
  const present = dial(proxy);
  await echoOf(present, 'a');
  proxy.reset();
  await expect(once(present, 'data')).rejects.toThrow('ECONNRESET');
  proxy.mode = 'reset';
  await expect(once(dial(proxy), 'data')).rejects.toThrow('ECONNRESET');
});

test('a throttled connection delivers a write in pieces', async () => {
  await using proxy = await proxyToEcho();
  proxy.bytesPerSecond = 20;
  expect(await echoOf(dial(proxy), 'slow')).not.toBe('slow');
});

test('peers and clients reach each node through its proxy', { tags: 'long' }, async () => {
  await using cluster = await ProxiedCluster.open();
  expect((await cluster.run(['put', 'a', '1', '--timeout=60s'])).code).toBe(0);
  for (const proxy of cluster.proxies) proxy.mode = 'hang';
  expect((await cluster.run(['get', 'a', '--timeout=1s'])).err).toContain('no quorum');
});
