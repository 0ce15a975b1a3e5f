/**
 * L2, W17: drawn callers misbehave at the HTTP ports, over real sockets.
 *
 * @module-tag long
 */
import { ServerResponse } from 'node:http';
import { setTimeout as sleep } from 'node:timers/promises';
import * as fc from 'fast-check';
import { expect, test, vi } from 'vitest';
import { ActiveCalls } from '../../../src/etcd/api/active-calls.ts';
import { sized, TEST_SEED } from '../../support/size.ts';
import {
  exchange,
  IDENTITIES,
  NOTHING_HELD,
  observeHoldings,
  openPort,
  PORT_KINDS,
  type PortKind,
  type TestConnection,
  type TestPort,
} from './ports.ts';
import {
  http1Request,
  http2Requests,
  times,
  webSocketRequests,
  type TestRequest,
} from './requests.ts';

const LARGE_KEY = 'public/large';
const ADMIN_PATHS = ['/history', '/events', '/metrics', '/livez', '/', '/missing'];
/** `text` has the drawn size. */
const ETCD_CALLS: readonly ((text: string) => TestRequest)[] = [
  (text) => ({
    path: '/v3/watch',
    method: 'Watch',
    message: { create_request: { key: `public/${text}` } },
  }),
  () => ({
    path: '/v3/watch',
    method: 'Watch',
    message: { create_request: { key: LARGE_KEY, start_revision: 1 } },
  }),
  () => ({ path: '/v3/kv/range', method: 'Range', message: { key: LARGE_KEY } }),
  () => ({
    path: '/v3/kv/range',
    method: 'Range',
    message: { key: LARGE_KEY, range_end: 'public/m' },
  }),
  (value) => ({ path: '/v3/kv/put', method: 'Put', message: { key: 'public/b', value } }),
  () => ({ path: '/v3/lease/keepalive', method: 'LeaseKeepAlive', message: { ID: 1 } }),
  (text) => ({
    path: '/v3/election/observe',
    method: 'Observe',
    message: { name: `public/e${text}` },
  }),
  () => ({ path: '/v3/lock/lock', method: 'Lock', message: { name: 'public/held', lease: 2 } }),
  () => ({ path: '/readyz' }),
  (text) => ({ path: `/missing${text}` }),
];
const SETUP: readonly TestRequest[] = [
  ...times(2, (at) => ({
    path: '/v3/kv/put',
    message: { key: LARGE_KEY + '2'.repeat(at), value: 'x'.repeat(300_000) },
  })),
  ...times(2, (at) => ({ path: '/v3/lease/grant', message: { ID: at + 1, TTL: 3_600 } })),
  { path: '/v3/lock/lock', message: { name: 'public/held', lease: 1 } },
];

const SIZE = fc.constantFrom(0, 0, 0, 100, 5_000, 200_000);
const CALLER = fc.record({
  protocol: fc.constantFrom('http1', 'http1', 'grpc', 'json', 'websocket'),
  identity: fc.constantFrom(...IDENTITIES),
  /** A caller without calls is silent. */
  calls: fc.array(
    fc.record({
      kind: fc.nat(ETCD_CALLS.length - 1),
      size: SIZE,
      padding: SIZE,
      repeats: fc.constantFrom(1, 2, 20),
      header: fc.constantFrom('accept: */*', 'accept: */*', 'expect: 100-continue', 'expect: more'),
    }),
    { maxLength: 3 },
  ),
  window: fc.constantFrom(0, 65_535, 2 ** 30),
  reads: fc.boolean(),
  /** Taken modulo the length of all requests. */
  stopsAtByte: fc.option(fc.nat(), { freq: 2 }),
  halfCloses: fc.boolean(),
  resets: fc.boolean(),
  staysMs: fc.nat(30),
});
type Caller = typeof CALLER extends fc.Arbitrary<infer T> ? T : never;

function bytesOf(port: PortKind, { protocol, calls, window }: Caller): Buffer {
  const requests = calls.flatMap(({ kind, size, repeats, ...rest }) => {
    const request =
      port === 'admin'
        ? { path: ADMIN_PATHS[kind % ADMIN_PATHS.length]! }
        : ETCD_CALLS[kind]!('x'.repeat(size));
    return times(repeats, () => ({ ...request, ...rest }));
  });
  if (protocol === 'websocket') return webSocketRequests(requests);
  return protocol === 'http1'
    ? Buffer.concat(requests.map(http1Request))
    : http2Requests(requests, protocol, window);
}

function misbehave(port: TestPort, caller: Caller, bytes: Buffer): TestConnection {
  const connection = port.dial(caller.identity);
  const { stream } = connection;
  if (caller.reads) stream.resume();
  stream.write(bytes.subarray(0, (caller.stopsAtByte ?? bytes.length) % (bytes.length + 1)));
  if (caller.halfCloses) stream.end();
  return connection;
}

async function leave(
  { tcp, stream }: TestConnection,
  { staysMs, resets, halfCloses }: Caller,
): Promise<void> {
  await sleep(staysMs);
  // Node.js cannot reset a socket while it shuts down. Closing one with unread data resets it, too.
  if (resets && !halfCloses && !tcp.destroyed) tcp.resetAndDestroy();
  else stream.destroy();
}

async function expectServed(port: TestPort, request: Buffer): Promise<void> {
  const connection = port.dial();
  expect(await exchange(connection, request), 'an honest caller is served').toEqual([200]);
  connection.stream.destroy();
}

async function checkPorts(numRuns: number): Promise<void> {
  const held = observeHoldings();
  const ports = new Map<PortKind, TestPort>();
  for (const kind of PORT_KINDS) {
    const port = await openPort(kind);
    ports.set(kind, port);
    if (kind !== 'admin')
      for (const request of SETUP) await expectServed(port, http1Request(request));
  }
  const entered = vi.spyOn(ActiveCalls.prototype, 'enter').mock;
  // A response gets its socket once the connection has taken the previous one.
  const turns = vi.spyOn(ServerResponse.prototype, 'assignSocket').mock;
  const heads = vi.spyOn(ServerResponse.prototype, 'writeHead').mock;
  const earlyAnswers = (): number => {
    const turnOf = new Map(
      turns.contexts.map((response, at) => [response, turns.invocationCallOrder[at]!]),
    );
    return heads.contexts.filter(
      (response, at) => heads.invocationCallOrder[at]! < (turnOf.get(response) ?? Infinity),
    ).length;
  };
  const CALLERS = fc.array(CALLER, { minLength: 1, maxLength: 3 });
  const property = fc.property(fc.constantFrom(...PORT_KINDS), CALLERS, async (kind, callers) => {
    const port = ports.get(kind)!;
    const callsBefore = entered.calls.length;
    const connections = callers.map((caller) => misbehave(port, caller, bytesOf(kind, caller)));
    await expectServed(port, port.request);
    await Promise.all(connections.map((connection, at) => leave(connection, callers[at]!)));
    await expect.poll(held, { message: 'everything comes back' }).toEqual(NOTHING_HELD);
    expect(earlyAnswers(), 'answers behind an unread one').toBe(0);
    if (
      port.isSecure &&
      callers.every(({ identity }) => identity !== 'writer' && identity !== 'reader')
    )
      expect(entered.calls.length - callsBefore, 'only the honest call counts').toBe(1);
  });
  // A leak would fail all later runs, so counterexamples are not shrunk.
  await fc.assert(property, { numRuns, endOnFailure: true }).catch((cause: unknown) => {
    const command = 'npx vitest run -c test/vitest.config.ts misbehaving-callers';
    throw new Error(`replay with: TEST_PROPERTY_SEED=${TEST_SEED} ${command}`, { cause });
  });
}

test('L2: a caller that misbehaves delays no other, and keeps nothing once it has left', () =>
  checkPorts(25));

test('L2: the same holds for many more callers', () => checkPorts(sized(120, 1_000)));
