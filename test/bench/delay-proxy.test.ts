/**
 * Tests that the delay proxy changes nothing but the timing.
 *
 * @module-tag long
 */
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import { afterEach, expect, test, vi } from 'vitest';
import { openDelayProxy } from '../../bench/cluster/delay-proxy.ts';
import { once, until } from '../support/wait.ts';

const DELAY_MS = 30;
/** Timers count whole milliseconds. */
const EARLY_MS = 1;
const open: (Server | Socket)[] = [];

afterEach(() => {
  vi.useRealTimers();
  for (const one of open.splice(0))
    if ('destroy' in one) one.destroy();
    else one.close();
});

const portOf = (server: Server) => (server.address() as AddressInfo).port;

/** Both ends of a connection through the proxy. */
async function connected(delayMs: number): Promise<{ near: Socket; far: Socket }> {
  const target = createServer({ allowHalfOpen: true });
  target.listen({ host: '127.0.0.1', port: 0 });
  await once(target, 'listening');
  const line = await openDelayProxy(0, portOf(target), () => delayMs);
  const near = connect({ host: '127.0.0.1', port: portOf(line), allowHalfOpen: true });
  const [far] = (await once(target, 'connection')) as [Socket];
  open.push(target, line, near, far);
  return { near, far };
}

async function textFrom(socket: Socket): Promise<string> {
  let text = '';
  // An iterator would destroy the socket at its end.
  socket.on('data', (chunk) => (text += String(chunk)));
  await once(socket, 'end');
  return text;
}

test('each direction takes the delay', async () => {
  const { near, far } = await connected(DELAY_MS);
  const sentMs = performance.now();
  near.write('there');
  await once(far, 'data');
  const thereMs = performance.now();
  far.write('back');
  await once(near, 'data');
  expect(thereMs - sentMs).toBeGreaterThan(DELAY_MS - EARLY_MS);
  expect(performance.now() - thereMs).toBeGreaterThan(DELAY_MS - EARLY_MS);
});

test.each([0, 5])(
  'the line keeps the order, and passes on the end of one direction alone, at %i ms',
  async (delayMs) => {
    const { near, far } = await connected(delayMs);
    const parts = Array.from({ length: 20_000 }, (_, at) => `${at},`);
    for (const part of parts) near.write(part);
    near.end();
    expect(await textFrom(far)).toBe(parts.join(''));
    far.end('still heard');
    expect(await textFrom(near)).toBe('still heard');
  },
);

test('data in transit does not delay what follows', async () => {
  const { near, far } = await connected(DELAY_MS);
  vi.useFakeTimers({ toFake: ['setTimeout'] });
  const parts = [...'abcdefghij', null];
  for (const [at, part] of parts.entries()) {
    if (part === null) near.end();
    else near.write(part);
    // Each chunk is in transit before the next one is sent.
    await until(() => vi.getTimerCount() > at);
  }
  // After one delay, all of them have arrived.
  vi.advanceTimersByTime(DELAY_MS);
  expect(await textFrom(far)).toBe('abcdefghij');
});

test('a connection that breaks at one end also breaks at the other', async () => {
  const { near, far } = await connected(DELAY_MS);
  near.resetAndDestroy();
  await expect(once(far, 'data')).rejects.toMatchObject({ code: 'ECONNRESET' });
});
