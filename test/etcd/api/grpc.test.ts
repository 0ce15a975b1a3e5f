import { constants } from 'node:http2';
import { expect, test, vi } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { encodeStatusMessage, parseGrpcTimeout } from '../../../src/etcd/api/grpc/metadata.ts';
import { grpcFrame, GrpcClient } from './grpc-client.ts';
import { EtcdApiFixture } from './api-fixture.ts';

const PUT = '/etcdserverpb.KV/Put';
const RANGE = '/etcdserverpb.KV/Range';
const WATCH = '/etcdserverpb.Watch/Watch';
/** The request `{ key: 'a' }`, and one that watches this key. */
const KEY = Buffer.from([10, 1, 97]);
const WATCH_KEY = Buffer.from([10, 3, 10, 1, 97]);

test('a call ends at its deadline, even while it waits for its request', async () => {
  await using stage = await EtcdApiFixture.open();
  const expired = { code: 4, details: 'context deadline exceeded' };
  const headers = { 'grpc-timeout': '50m' };
  expect(await stage.client.open(PUT, headers).next()).toEqual(expired);
  const watch = stage.client.open(WATCH, headers);
  watch.http.write(grpcFrame(WATCH_KEY));
  expect(await watch.next()).toBeInstanceOf(Buffer);
  expect(await watch.next()).toEqual(expired);
  expect(await stage.client.call(RANGE, KEY, { 'grpc-timeout': 'soon' })).toMatchObject({
    code: 13,
  });
});

test.each([
  ['1H', 3_600_000],
  ['2M', 120_000],
  ['3S', 3_000],
  ['4m', 4],
  ['5000u', 5],
  ['6000000n', 6],
  ['99999999H', null],
  [undefined, null],
])('grpc-timeout %s is %s ms', (header, timeoutMs) => {
  expect(parseGrpcTimeout(header)).toBe(timeoutMs);
});

test('status messages are printable ASCII', () => {
  expect(encodeStatusMessage('100 % Māori\n')).toBe('100 %25 M%C4%81ori%0A');
});

test('a call with too much metadata is refused, and the other calls of its connection continue', async () => {
  await using stage = await EtcdApiFixture.open();
  const options = { maxSendHeaderBlockLength: 1_000_000 };
  const client = new GrpcClient(`http://${stage.server.address}`, options);
  const watch = client.open(WATCH);
  watch.http.write(grpcFrame(WATCH_KEY));
  await watch.next();
  expect(await client.call(PUT, KEY, { token: 'x'.repeat(60_000) })).toBeInstanceOf(Buffer);
  expect(await client.call(PUT, KEY, { token: 'x'.repeat(80_000) })).toEqual({
    code: 8,
    details: 'grpc: received metadata larger than max (65536)',
  });
  // Clients do not accept long answers either.
  expect(await client.call(`/${'%'.repeat(50_000)}`, KEY)).toMatchObject({ code: 12 });
  await watch.next();
  expect(await client.call(PUT, KEY)).toBeInstanceOf(Buffer);
  expect(await watch.next()).toBeInstanceOf(Buffer);
  client.close();
});

test('invalid gRPC is refused with the status that clients expect', async () => {
  await using stage = await EtcdApiFixture.open();
  const { client } = stage;
  const ask = async (bytes: Buffer, headers = {}): Promise<unknown> => {
    const stream = client.open(PUT, headers);
    stream.http.end(bytes);
    return stream.next();
  };
  expect(await ask(Buffer.from([1, 0, 0, 0, 0]))).toMatchObject({ code: 13 });
  expect(await ask(grpcFrame(KEY), { 'grpc-encoding': 'gzip' })).toMatchObject({ code: 12 });
  expect(await ask(Buffer.from([0, 255, 0, 0, 0]))).toMatchObject({
    code: 8,
    details: 'grpc: received message larger than max (4278190080 vs. 2097152)',
  });
  expect(await ask(grpcFrame(KEY).subarray(0, 6))).toMatchObject({ code: 13 });
  expect(await ask(Buffer.alloc(0))).toMatchObject({ code: 13 });
  expect(await ask(grpcFrame(Buffer.from([7])))).toMatchObject({ code: 13 });
  expect(await client.call('/no/Method', KEY)).toMatchObject({ code: 12 });
  // The connection still works afterwards.
  expect(await client.call(PUT, KEY)).toBeInstanceOf(Buffer);
});

test.each([
  ['after an answer, as KeepAliveOnce does', true],
  ['before a busy node has seen them', false],
])('a client may cancel any number of streams %s', async (_, isAnswered) => {
  await using stage = await EtcdApiFixture.open();
  const { client } = stage;
  let wentAway = false;
  client.session.once('goaway', () => (wentAway = true));
  const cancelOne = async (): Promise<void> => {
    const stream = client.open('/grpc.health.v1.Health/Watch');
    stream.http.write(grpcFrame(Buffer.alloc(0)));
    if (isAnswered) await stream.next();
    stream.http.close(constants.NGHTTP2_CANCEL);
  };
  for (let round = 0; round < 15; round++)
    await Promise.all(Array.from({ length: 100 }, cancelOne));
  expect(await client.call(PUT, KEY)).toBeInstanceOf(Buffer);
  expect(wentAway).toBe(false);
});

test('a cancelled call counts until its work is finished', async () => {
  let answer = (): void => undefined;
  const held = new Promise<never>((_, reject) => (answer = () => reject(new Error('ended'))));
  const propose = vi.fn<() => Promise<never>>(() => held);
  await using stage = await EtcdApiFixture.open(null, () => ({ propose }));
  const { client } = stage;
  for (let at = 0; at < limits.apiCallsMax; at += 256) {
    const streams = Array.from({ length: 256 }, () => client.open(PUT));
    for (const { http } of streams) http.end(grpcFrame(KEY));
    await vi.waitFor(() => expect(propose).toHaveBeenCalledTimes(at + 256), { timeout: 10_000 });
    for (const { http } of streams) http.close(constants.NGHTTP2_CANCEL);
  }
  const busy = { code: 8, details: 'etcdserver: too many requests' };
  expect(await client.call('/grpc.health.v1.Health/Check', Buffer.alloc(0))).toEqual(busy);
  answer();
  await vi.waitFor(async () =>
    expect(await client.call('/grpc.health.v1.Health/Check', Buffer.alloc(0))).not.toEqual(busy),
  );
});
