/** W17: whatever a call of the etcd API keeps is counted, and a caller that does not read gets no further work. */
import { connect } from 'node:net';
import { setTimeout as sleep } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { assert, expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';
import { limits } from '../../../src/base/limits.ts';
import { JsonApi } from '../../../src/etcd/api/net/json-api.ts';
import { MemoryPool } from '../../../src/etcd/api/pool.ts';
import { WatchHub } from '../../../src/etcd/api/watch/hub.ts';
import { Http2Stream } from '../../../src/etcd/http2/stream.ts';
import { EtcdApiFixture } from '../../etcd/api/api-fixture.ts';
import { methodOf, toWire } from '../../etcd/api/etcd-client.ts';
import { grpcFrame } from '../../etcd/api/grpc-client.ts';
import { once } from '../../support/wait.ts';
import { exchange, observeHoldings, openPort } from './ports.ts';
import {
  http1Request,
  http2Requests,
  times,
  webSocketRequests,
  type TestRequest,
} from './requests.ts';

test('W17: a JSON answer counts until its caller has taken it', async () => {
  const held = observeHoldings();
  const port = await openPort('loopback');
  await exchange(
    port.dial(),
    http1Request({ path: '/v3/kv/put', message: { key: 'a', value: 'x'.repeat(75_000) } }),
  );
  port.dial().stream.write(
    http2Requests(
      times(10, () => ({ path: '/v3/kv/range', message: { key: 'a' } })),
      'json',
      0,
    ),
  );
  await expect.poll(() => held().poolBytes).toBeGreaterThan(1_000_000);
  expect(held().calls).toBe(10);
});

test('W17: a connection that takes no pages gets no further ones', async () => {
  const answered = vi.spyOn(JsonApi.prototype, 'answer');
  const refused = vi.spyOn(Http2Stream.prototype, 'reset');
  const pages = times(limits.http2OtherStreamsMax + 50, () => ({ path: '/version' }));
  (await openPort('loopback')).dial().stream.write(http2Requests(pages, 'json', 0));
  await expect.poll(() => refused.mock.calls.length).toBe(50);
  expect(answered).toHaveBeenCalledTimes(limits.http2OtherStreamsMax);
});

test(
  'W17: incomplete WebSocket messages count, and give way to a complete one',
  { tags: ['long'] },
  async () => {
    const held = observeHoldings();
    const port = await openPort('loopback');
    const put = webSocketRequests([
      { path: '/v3/kv/put', message: { key: 'a', value: 'x'.repeat(300_000) } },
    ]);
    for (let at = 0; at < 16; at++) port.dial().stream.write(put.subarray(0, -1));
    await expect.poll(() => held().poolBytes).toBe(limits.apiRequestsBytesMax);
    let answer = '';
    port
      .dial()
      .stream.on('data', (chunk: Buffer) => (answer += chunk.toString()))
      .write(put);
    await expect.poll(() => answer).toContain('"revision":"2"');
  },
);

test('a WebSocket gets pongs, and may send a large message', async () => {
  await using stage = await EtcdApiFixture.open();
  const webSocket = new WebSocket(`ws://${stage.server.address}/v3/kv/put`);
  await once(webSocket, 'open');
  webSocket.ping('hello');
  expect(String(await once(webSocket, 'pong'))).toBe('hello');
  webSocket.send(JSON.stringify(toWire({ key: 'a', value: 'x'.repeat(300_000) })));
  expect(String(await once(webSocket, 'message'))).toContain('"revision":"2"');
});

test('W17: a watch stream reads no requests while its replies are unread', async () => {
  const held = observeHoldings();
  await using stage = await EtcdApiFixture.open();
  stage.client.session.settings({ initialWindowSize: 0 });
  await expect.poll(() => stage.client.session.localSettings.initialWindowSize).toBe(0);
  const stream = stage.stream('Watch');
  for (let at = 0; at < 1_100; at++) stream.send({ create_request: { key: 'a' } });
  await expect.poll(() => held().watches).toBeGreaterThanOrEqual(1_024);
  await sleep(100);
  expect(held().watches).toBe(1_024);
  stage.client.session.settings({ initialWindowSize: 65_535 });
  await expect.poll(() => held().watches).toBe(1_100);
});

test('W17: a watch keeps no more of its key than can match', async () => {
  const added = vi.spyOn(WatchHub.prototype, 'add');
  await using stage = await EtcdApiFixture.open();
  const stream = stage.stream('Watch');
  stream.send({ create_request: { key: 'x'.repeat(100_000) } });
  expect(await stream.next()).toMatchObject({ created: true });
  expect(added.mock.calls[0]?.[0].options.keys).toHaveProperty(
    'key.buffer.byteLength',
    limits.keyBytesMax + 1,
  );
});

test('W17: the keys of all watches are limited in bytes', { tags: ['long'] }, async () => {
  await using stage = await EtcdApiFixture.open();
  const stream = stage.stream('Watch');
  const create = (): Promise<unknown> => {
    stream.send({ create_request: { key: 'a'.repeat(4_096), range_end: 'b'.repeat(4_096) } });
    return stream.next();
  };
  for (let bytes = 0; bytes < limits.apiWatchKeysBytesMax; bytes += 8_192)
    expect(await create()).not.toHaveProperty('canceled');
  expect(await create()).toMatchObject({ cancel_reason: 'etcdserver: too many requests' });
  stream.send({ cancel_request: { watch_id: 1 } });
  await stream.next();
  expect(await create()).not.toHaveProperty('canceled');
});

test('W17: a stream remembers only the last watches that were cancelled as compacted', async () => {
  await using stage = await EtcdApiFixture.open();
  for (const value of '123') await stage.put('a', value);
  await stage.call('Compact', { revision: 4 });
  const stream = stage.stream('Watch');
  for (let watch_id = 1; watch_id <= 300; watch_id++)
    stream.send({ create_request: { key: 'a', start_revision: 2, watch_id } });
  for (let at = 0; at < 600; at++) await stream.next();
  for (const watch_id of [1, 300]) stream.send({ cancel_request: { watch_id } });
  expect(await stream.next()).toMatchObject({ watch_id: '300', canceled: true });
});

test('W17: reads of single keys that arrive together stop when the memory is full', async () => {
  const node = await MemoryNode.open();
  const state = node.openState();
  // Unlike the node in memory, a real one answers synchronously.
  const answer = { writes: [{ value: new Uint8Array(limits.valueBytesMax) }] };
  const asked = vi.spyOn(node, 'ask').mockReturnValue(answer as never);
  const keys = { isRange: false, key: Uint8Array.of(1) } as const;
  const query = {
    type: 'range',
    keys,
    at: null,
    limit: 1,
    withValues: true,
    isCounting: false,
    resume: null,
  } as const;
  const reads = times(100, () => state.ask(query, 'known', { isOver: false }));
  expect(asked).toHaveBeenCalledTimes(limits.apiAnswersBytesMax / limits.valueBytesMax);
  expect(await Promise.all(reads)).toHaveLength(100);
});

test.for(['Watch', 'Observe'])(
  'W17: an idle %s stream keeps no past message',
  { tags: ['long'] },
  async (method) => {
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as () => void;
    const bufferBytes = (): number => {
      // The second collection waits until the buffers of the first are freed.
      times(2, () => collect());
      return process.memoryUsage().arrayBuffers;
    };
    await using stage = await EtcdApiFixture.open();
    const large = 'x'.repeat(500_000);
    await stage.put('election/1', large);
    const { path, encode } = methodOf(method);
    const request = grpcFrame(
      encode(method === 'Watch' ? { create_request: { key: large } } : { name: 'election' }),
    );
    const before = bufferBytes();
    for (let at = 0; at < 40; at++) {
      const stream = stage.client.session.request({
        ':method': 'POST',
        ':path': path,
        'content-type': 'application/grpc',
      });
      stream
        .on('error', () => undefined)
        .resume()
        .write(request);
      await once(stream, 'data');
    }
    await expect
      .poll(() => bufferBytes() - before, { interval: 500 })
      .toBeLessThan(10 * large.length);
  },
);

test.for([http1Request, (request: TestRequest) => webSocketRequests([request])])(
  'W17: a small JSON request counts while it is incomplete: %#',
  async (encode) => {
    const held = observeHoldings();
    const { stream } = (await openPort('loopback')).dial();
    const message = { create_request: { key: 'x'.repeat(3_000) } };
    const request = encode({ path: '/v3/watch', message, padding: 1 });
    stream.resume().write(request.subarray(0, -2));
    await expect.poll(() => held().poolBytes).toBeGreaterThan(4_000);
    stream.write(request.subarray(-2));
    await expect.poll(held).toMatchObject({ watches: 1, poolBytes: 0 });
  },
);

test('W17: incomplete requests beyond the pool wait, and all of them finish', async () => {
  const pool = new MemoryPool(limits.apiRequestsBytesMax);
  const requestMax = 4_194_304;
  let peak = 0;
  const requests = times(1_000, async (at) => {
    const memory = pool.open(() => undefined);
    for (const bytes of [60_000, 120_000, at % 2 === 0 ? 130_000 : requestMax]) {
      await memory.growTo(bytes, requestMax);
      assert(memory.bytes >= bytes);
      peak = Math.max(peak, pool.usedBytes);
    }
    memory.close();
  });
  const renewal = pool.open(() => undefined);
  expect([pool.hasCapacity, renewal.growTo(20, requestMax)]).toEqual([false, null]);
  renewal.close();
  await Promise.all(requests);
  expect(peak).toBeLessThan(1.5 * pool.bytesMax + requestMax);
  expect([pool.usedBytes, pool.smallBytes]).toEqual([0, 0]);
});

test('W17: while too many requests wait, only HTTP/2 refuses a large one', async () => {
  await using stage = await EtcdApiFixture.open();
  vi.spyOn(MemoryPool.prototype, 'waiters', 'get').mockReturnValue(limits.http2WaitingRequestsMax);
  const body = JSON.stringify(toWire({ key: 'a', value: 'x'.repeat(100_000) }));
  const call = stage.client.session.request({ ':method': 'POST', ':path': '/v3/kv/put' });
  expect((await once(call.end(body).resume(), 'response'))[0]).toMatchObject({ ':status': 429 });
  const { ok } = await fetch(`http://${stage.server.address}/v3/kv/put`, { method: 'POST', body });
  expect(ok).toBe(true);
});

test('W17: large requests do not delay a small one that arrives in parts', () => {
  const pool = new MemoryPool(limits.apiRequestsBytesMax);
  pool.open(() => undefined).add(pool.bytesMax);
  expect(pool.open(() => undefined).growTo(100_000, pool.bytesMax)).toBeNull();
});

test('L2: the close of a connection that pipelines too much is logged once', async () => {
  await using stage = await EtcdApiFixture.open();
  const tcp = connect(Number(stage.server.address.split(':').at(-1)), '127.0.0.1');
  const put = http1Request({ path: '/v3/kv/put', message: {}, padding: 1_000_000 });
  const watch = http1Request({ path: '/v3/watch', message: { create_request: { key: 'a' } } });
  const stream = tcp.on('error', () => undefined);
  await exchange({ tcp, stream }, Buffer.concat([watch, ...times(20, () => put)]), Infinity);
  expect(stage.logged.filter((line) => /from 127.0.0.1 .* 16 MiB/u.test(line))).toHaveLength(1);
});
