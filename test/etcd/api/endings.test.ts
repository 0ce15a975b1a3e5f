/** W18: tests how calls end, so that client libraries do not automatically repeat an executed write. */
import { constants } from 'node:http2';
import { expect, test, vi } from 'vitest';
import { clientError } from '../../../src/client/error-messages.ts';
import { toErrorSafeFromRetry, EtcdError, etcdError } from '../../../src/etcd/api/errors.ts';
import type { ClusterClient } from '../../../src/etcd/api/ports.ts';
import { MemoryPool } from '../../../src/etcd/api/pool.ts';
import { GRPC_STATUS } from '../../../src/etcd/api/status.ts';
import { within } from '../../support/wait.ts';
import { grpcFrame } from './grpc-client.ts';
import { EtcdApiFixture } from './api-fixture.ts';

const TIMED_OUT = { code: GRPC_STATUS.UNAVAILABLE, details: 'etcdserver: request timed out' };

test('W18: a call that may have written never ends with a code that means "not executed" in etcd or HTTP', () => {
  for (const status of Object.keys(GRPC_STATUS) as (keyof typeof GRPC_STATUS)[]) {
    const { code, httpStatus } = toErrorSafeFromRetry(new EtcdError(status, 'x'), { writes: 1 });
    expect([GRPC_STATUS.CANCELLED, GRPC_STATUS.DEADLINE_EXCEEDED]).not.toContain(code);
    expect([429, 503]).not.toContain(httpStatus);
  }
  expect(toErrorSafeFromRetry(etcdError('busy'), { writes: 1 }).message).toBe(TIMED_OUT.details);
  expect(toErrorSafeFromRetry(etcdError('no-space'), { writes: 1 }).message).toContain(
    'space exceeded',
  );
  expect(toErrorSafeFromRetry(etcdError('busy'), {}).httpStatus).toBe(429);
});

test.each([
  // The key `a`, with a request for its previous value.
  ['Put', [10, 1, 97, 32, 1], constants.NGHTTP2_INTERNAL_ERROR],
  ['Range', [10, 1, 97], constants.NGHTTP2_REFUSED_STREAM],
])(
  'W18: a %s whose answer the client does not read is reset with the right code',
  async (name, request, code) => {
    const ends: ((error: EtcdError) => void)[] = [];
    const open = MemoryPool.prototype.open;
    vi.spyOn(MemoryPool.prototype, 'open').mockImplementation(function (this: MemoryPool, end) {
      ends.push(end);
      return open.call(this, end);
    });
    await using stage = await EtcdApiFixture.open();
    await stage.put('a', 'x'.repeat(1_000_000));
    const { http } = stage.client.open(`/etcdserverpb.KV/${name}`);
    http.pause();
    http.end(grpcFrame(Buffer.from(request)));
    await within(new Promise((resolve) => http.once('response', resolve)), 'the response');
    const closed = new Promise((resolve) => http.once('close', resolve));
    // The last one belongs to the answer.
    ends.at(-1)?.(etcdError('busy'));
    http.resume();
    await closed;
    expect(http.rstCode).toBe(code);
  },
);

test('W18: a write that is in flight at its deadline ends with an unknown outcome', async () => {
  await using stage = await EtcdApiFixture.open(null, () => ({
    propose: () => new Promise(() => undefined),
  }));
  const put = stage.call('Put', { key: 'a' }, { 'grpc-timeout': '50m' });
  expect(await put).toEqual(TIMED_OUT);
});

test('W18: a call that has ended as not executed is not executed later', async () => {
  let go = (): void => undefined;
  const held = new Promise<void>((resolve) => (go = resolve));
  const propose = vi.fn<ClusterClient['propose']>();
  await using stage = await EtcdApiFixture.open(null, ({ read }) => ({
    propose,
    read: (...asked) => held.then(() => read(...asked)),
  }));
  // The node checks that the revision is readable before it writes.
  const success = [{ request_range: { key: 'a', revision: 1 } }, { request_put: { key: 'a' } }];
  const txn = stage.call('Txn', { success }, { 'grpc-timeout': '50m' });
  expect(await txn).toMatchObject({ code: GRPC_STATUS.DEADLINE_EXCEEDED });
  go();
  await stage.call('Range', { key: 'a' });
  expect(propose).not.toHaveBeenCalled();
});

test.each([
  ['unknown', 504],
  ['not-applied', 429],
] as const)('W18: by HTTP, a write with the outcome %s ends with %i', async (outcome, status) => {
  await using stage = await EtcdApiFixture.open(null, () => ({
    propose: () => Promise.reject(clientError('overloaded', 'no room', { outcome })),
  }));
  const url = `http://${stage.server.address}/v3/kv/put`;
  const answer = await fetch(url, { method: 'POST', body: '{"key":"YQ=="}' });
  expect(answer.status).toBe(status);
});
