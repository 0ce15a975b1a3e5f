/**
 * Tests how much memory etcd clients may use in a node, and that clients that do not read block no other ones.
 *
 * @module-tag long
 */
import { connect } from 'node:net';
import { afterEach, expect, test, vi } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { GRPC_MESSAGE_BYTES_MAX } from '../../../src/etcd/api/grpc/requests.ts';
import { MemoryPool } from '../../../src/etcd/api/pool.ts';
import { grpcFrame } from './grpc-client.ts';
import { EtcdApiFixture } from './api-fixture.ts';

afterEach(() => void vi.useRealTimers());

const RANGE = '/etcdserverpb.KV/Range';
const PUT = '/etcdserverpb.KV/Put';
const MEGABYTE = Buffer.alloc(1_000_000, 'x');
/** A range of all keys from `a` on. */
const ALL = Buffer.from([10, 1, 97, 18, 1, 0]);

/** Writes the keys `a10`, `a11` … */
async function fill({ client }: EtcdApiFixture, values: number): Promise<void> {
  for (let at = 10; at < 10 + values; at++) {
    const message = Buffer.concat([
      Buffer.from(`\n\x03a${at}\x12\xc0\x84\x3d`, 'latin1'),
      MEGABYTE,
    ]);
    expect(await client.call(PUT, message)).toBeInstanceOf(Buffer);
  }
}

test('the newest call gets memory first, and no call waits forever', async () => {
  vi.useFakeTimers();
  const pool = new MemoryPool(10);
  const share = pool.open(() => undefined);
  expect(share.take(10)).toBeNull();
  const order: string[] = [];
  const wait = (name: string): Promise<unknown> =>
    Promise.resolve(pool.take(10)).then(
      () => order.push(name),
      ({ message }: Error) => order.push(`${name}: ${message}`),
    );
  const waiting = [wait('first'), wait('second')];
  share.give(10);
  await vi.advanceTimersByTimeAsync(10_000);
  await Promise.all(waiting);
  expect(order).toEqual(['second', 'first: etcdserver: too many requests']);
  pool.close();
});

test('callers that do not read are evicted when others wait for memory, the longest idle first', async () => {
  vi.useFakeTimers();
  const pool = new MemoryPool(10);
  const ended: string[] = [];
  const open = (name: string): void => {
    const share = pool.open(() => {
      ended.push(name);
      share.close();
    });
    share.add(5);
    share.awaitCaller();
  };
  open('old');
  await vi.advanceTimersByTimeAsync(1_000);
  open('new');
  await vi.advanceTimersByTimeAsync(10_000);
  expect(ended).toEqual([]);
  const waiting = pool.take(0);
  await vi.advanceTimersByTimeAsync(1_000);
  await waiting;
  expect(ended).toEqual(['old']);
  pool.close();
});

test('W17: large answers leave memory for small ones, and wait as long as their callers do', async () => {
  vi.useFakeTimers();
  const pool = new MemoryPool(limits.apiAnswersBytesMax);
  const long = Array.from({ length: 20 }, () => pool.open(() => undefined));
  const waits = long.map((share) => share.takeLong());
  const waiting = waits.flatMap((wait) => wait ?? []);
  expect(waits.length - waiting.length).toBe(6);
  expect(pool.take(limits.apiAnswersBytesMax / 4)).toBeNull();
  expect(pool.hasCapacity).toBe(false);
  const order: string[] = [];
  for (const wait of waiting) void wait.then(() => order.push('long'));
  void pool.take(0)?.then(() => order.push('short'));
  await vi.advanceTimersByTimeAsync(5_000);
  pool.add(-limits.apiAnswersBytesMax / 4);
  await vi.advanceTimersByTimeAsync(600_000);
  expect(order).toEqual(['short']);
  long[0]!.close();
  await vi.advanceTimersByTimeAsync(1);
  expect(order).toEqual(['short', 'long']);
  pool.close();
});

test('a range request ends when its caller disconnects', async () => {
  await using stage = await EtcdApiFixture.open();
  await fill(stage, 10);
  const stream = stage.client.open(RANGE);
  const ask = stage.node.ask.bind(stage.node);
  const asked = vi.spyOn(stage.node, 'ask').mockImplementation(async (query) => {
    stream.http.close();
    await new Promise((resolve) => setTimeout(resolve, 100));
    return ask(query);
  });
  stream.http.end(grpcFrame(ALL));
  await new Promise((resolve) => setTimeout(resolve, 1_500));
  expect(asked.mock.calls.length).toBeGreaterThan(0);
  expect(asked.mock.calls.length).toBeLessThan(8);
});

test('a queued range request is dropped when its caller disconnects', async () => {
  await using stage = await EtcdApiFixture.open();
  await fill(stage, 1);
  const ask = stage.node.ask.bind(stage.node);
  let go = (): void => undefined;
  const held = new Promise<void>((resolve) => (go = resolve));
  const asked = vi.spyOn(stage.node, 'ask').mockImplementation(async (query) => {
    await held;
    return ask(query);
  });
  const lists = Array.from({ length: 100 }, () => stage.client.open(RANGE));
  for (const { http } of lists) http.end(grpcFrame(ALL));
  // The server's own work makes queries, too.
  const ranges = () => asked.mock.calls.filter(([{ type }]) => type === 'range').length;
  await expect.poll(ranges).toBe(2);
  for (const { http } of lists) http.close();
  for (const list of lists) await list.next();
  // The answer comes on the same connection, so the server has received all of it.
  await stage.call('Health.Check', { service: 'unknown' });
  go();
  expect(await stage.call('Range', { key: 'a10', keys_only: true })).toMatchObject({ count: '1' });
  expect(ranges()).toBe(3);
});

test('W17: incomplete requests and callers that do not read block no other callers', async () => {
  await using stage = await EtcdApiFixture.open();
  await fill(stage, 3);
  const half = Buffer.alloc(50_000);
  half.writeUInt32BE(GRPC_MESSAGE_BYTES_MAX, 1);
  const many = 4 * Math.ceil(limits.apiRequestsBytesMax / GRPC_MESSAGE_BYTES_MAX);
  const written = Array.from(
    { length: many },
    () => new Promise((resolve) => stage.client.open(PUT).http.write(half, resolve)),
  );
  await Promise.all(written);
  for (let at = 0; at < 70; at++) {
    const deaf = stage.client.open(RANGE);
    deaf.http.end(grpcFrame(ALL));
    deaf.http.pause();
  }
  const quick = stage.as();
  await fill(quick, 1);
  expect(await quick.call('Range', { key: 'a10', keys_only: true })).toMatchObject({ count: '1' });
  quick.client.close();
}, 30_000);

test('W17: the server fetches a megabyte at most for callers that do not read', async () => {
  await using stage = await EtcdApiFixture.open();
  await fill(stage, 5);
  const asked = vi.spyOn(stage.node, 'ask');
  for (let at = 0; at < 200; at++) {
    const deaf = stage.client.open(RANGE);
    deaf.http.end(grpcFrame(ALL));
    deaf.http.pause();
  }
  await vi.waitFor(() => expect(asked.mock.calls.length).toBeGreaterThan(200), 20_000);
  await new Promise((resolve) => setTimeout(resolve, 500));
  expect(asked.mock.calls.length).toBeLessThan(300);
});

test('fifty watches on one connection get a large event, and further calls still work', async () => {
  await using stage = await EtcdApiFixture.open();
  const watches = Array.from({ length: 50 }, () => {
    const watch = stage.client.open('/etcdserverpb.Watch/Watch');
    watch.http.write(grpcFrame(Buffer.from([10, 5, 10, 3, 97, 49, 48])));
    return watch;
  });
  await Promise.all(watches.map((watch) => watch.next()));
  await fill(stage, 1);
  for (const watch of watches) {
    const event = await watch.next();
    expect(Buffer.isBuffer(event) && event.length > 1_000_000).toBe(true);
  }
  await fill(stage, 1);
}, 30_000);

test('clients that do not read their JSON answers block no others', async () => {
  await using stage = await EtcdApiFixture.open();
  await fill(stage, 5);
  const port = Number(stage.server.address.split(':').at(-1));
  const body = '{"key":"YQ==","range_end":"Yg=="}';
  const request = `POST /v3/kv/range HTTP/1.1\r\nhost: x\r\ncontent-length: ${body.length}\r\n\r\n${body}`;
  const deaf = Array.from({ length: 60 }, () => {
    const socket = connect(port, '127.0.0.1').on('error', () => undefined);
    socket.pause();
    socket.write(request);
    return socket;
  });
  await new Promise((resolve) => setTimeout(resolve, 4_000));
  const found = await stage.call('Range', { key: 'a10', keys_only: true });
  expect(found).toMatchObject({ count: '1' });
  for (const socket of deaf) socket.destroy();
}, 30_000);
