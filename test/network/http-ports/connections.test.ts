/**
 * L2: the limits on connections and pipelined requests stop floods, and spare ordinary callers.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { skipWithout } from '../../support/capabilities.ts';
import { once } from '../../support/wait.ts';
import { exchange, NOTHING_HELD, observeHoldings, openPort, type TestPort } from './ports.ts';
import { http1Request, times } from './requests.ts';

const EVENTS = http1Request({ path: '/events' });
const WATCH = http1Request({ path: '/v3/watch', message: { create_request: { key: 'a' } } });

async function connectSilently(port: TestPort, count: number): Promise<void> {
  for (let at = 0; at < count; at++) await once(port.dial('plain').tcp.resume(), 'connect');
}

test.for([
  ['admin', limits.adminConnectionsMax],
  ['encrypted', limits.apiStrangersMax],
] as const)(
  'L2: silent strangers at the %s port replace only each other',
  async ([kind, max], { skip }) => {
    skipWithout(skip, 'loopback addresses besides 127.0.0.1');
    const held = observeHoldings();
    const port = await openPort(kind);
    // At the admin port, only its address protects a caller.
    const earlier = port.dial('writer', kind === 'admin' ? '127.0.0.2' : '127.0.0.1');
    expect(await exchange(earlier, port.request)).toEqual([200]);
    await connectSilently(port, max + 20);
    expect(await exchange(port.dial(), port.request)).toEqual([200]);
    expect(await exchange(earlier, port.request)).toEqual([200]);
    expect(held().sockets).toBeLessThanOrEqual(max + 2);
  },
);

test('L2: a connection that never completes its TLS handshake is closed', async () => {
  const held = observeHoldings();
  const { tcp } = (await openPort('encrypted')).dial('plain');
  // The header of a record, whose content then arrives slowly.
  tcp.resume().write(Buffer.from([22, 3, 1, 16, 0]));
  const timer = setInterval(() => tcp.write('\x01'), 1_000);
  tcp.once('close', () => clearInterval(timer));
  await expect.poll(() => tcp.destroyed).toBe(true);
  await expect.poll(held).toEqual(NOTHING_HELD);
});

test('L2: authenticated connections are limited, and a closed one frees its place', async () => {
  const port = await openPort('loopback');
  const version = http1Request({ path: '/version' });
  const first = port.dial();
  await exchange(first, version);
  for (let at = 1; at < limits.apiConnectionsMax; at++)
    expect(await exchange(port.dial(), version)).toEqual([200]);
  expect(await exchange(port.dial(), version)).toEqual([]);
  first.tcp.resetAndDestroy();
  await expect.poll(() => exchange(port.dial(), version)).toEqual([200]);
});

test('L2: one address cannot take all event streams', async ({ skip }) => {
  skipWithout(skip, 'loopback addresses besides 127.0.0.1');
  const port = await openPort('admin');
  await Promise.all(times(limits.adminStreamsMax, () => exchange(port.dial(), EVENTS)));
  expect(await exchange(port.dial(), EVENTS)).toEqual([503]);
  expect(await exchange(port.dial('plain', '127.0.0.2'), EVENTS)).toEqual([200]);
});

test.each([
  ['admin', EVENTS, 'GET / HTTP/1.1\r\n\r\n', 10_000],
  ['loopback', WATCH, http1Request({ path: '/v3/kv/put', message: {}, padding: 1_000_000 }), 20],
] as const)(
  'L2: the %s port closes a connection that pipelines too much',
  async (kind, endless, request, count) => {
    const held = observeHoldings();
    const connection = (await openPort(kind)).dial();
    expect(await exchange(connection, endless)).toEqual([200]);
    expect(await exchange(connection, Buffer.from(request.toString().repeat(count)))).toEqual([]);
    await expect.poll(held).toEqual(NOTHING_HELD);
  },
);

test.each(['admin', 'authority'] as const)(
  'a proxy may reuse, pipeline and half-close a connection to the %s port',
  async (kind) => {
    const port = await openPort(kind);
    const connection = port.dial();
    for (let at = 0; at < 3; at++) expect(await exchange(connection, port.request)).toEqual([200]);
    const large =
      kind === 'admin'
        ? { path: '/history' }
        : { path: '/v3/kv/put', message: { key: 'a', value: 'x'.repeat(300_000) } };
    const requests = times(150, (at) => (at % 50 === 1 ? http1Request(large) : port.request));
    const answers = exchange(connection, Buffer.concat(requests), Infinity);
    connection.stream.end();
    expect(await answers).toEqual(requests.map(() => 200));
  },
);

test('pipelined requests with an Expect header or without a host get the usual answers', async () => {
  const port = await openPort('loopback');
  const expecting = (what: string): Buffer =>
    http1Request({ path: '/version', header: `expect: ${what}` });
  const requests = [
    port.request,
    expecting('100-continue'),
    expecting('more'),
    Buffer.from('GET / HTTP/1.1\r\n\r\n'),
  ];
  expect(await exchange(port.dial(), Buffer.concat(requests), Infinity)).toEqual([
    200, 100, 200, 417, 400,
  ]);
});

test('probes and monitors without a role may connect any number of times', async () => {
  for (const [kind, count] of [
    ['admin', 2 * limits.adminConnectionsMax],
    ['authority', 5],
  ] as const) {
    const port = await openPort(kind);
    const monitor = port.dial('unlisted');
    const probe = http1Request({ path: '/livez', header: 'connection: close' });
    for (let at = 0; at < count; at++) {
      expect(await exchange(port.dial('unlisted'), probe, Infinity)).toEqual([200]);
      if (at % 32 === 0)
        expect(await exchange(monitor, http1Request({ path: '/metrics' }))).toEqual([200]);
    }
    expect(monitor.stream.destroyed).toBe(false);
  }
});

test('a thousand programs behind one address reconnect together', async () => {
  const port = await openPort('encrypted');
  for (let round = 0; round < 2; round++) {
    const programs = times(1_000, () => port.dial());
    const answers = await Promise.all(programs.map((program) => exchange(program, port.request)));
    const outcomes = answers.map(([status], at) => status ?? programs[at]?.stream.errored?.message);
    expect(new Set(outcomes)).toEqual(new Set([200]));
    for (const { stream } of programs) stream.destroy();
  }
});
