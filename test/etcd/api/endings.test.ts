/** W18: tests how calls end, so that client libraries do not automatically repeat an executed write. */
import { constants } from 'node:http2';
import { expect, test, vi } from 'vitest';
import { failed } from '../../../src/client/explain.ts';
import { endOf, EtcdError, etcdError } from '../../../src/etcd/api/errors.ts';
import type { ClusterClient } from '../../../src/etcd/api/ports.ts';
import { Pool } from '../../../src/etcd/api/pool.ts';
import { STATUS } from '../../../src/etcd/api/status.ts';
import { frame } from './grpc-client.ts';
import { Stage } from './stage.ts';

const TIMED_OUT = { code: STATUS.UNAVAILABLE, details: 'etcdserver: request timed out' };

test('W18: a call that may have written never ends with a code that means "not executed" in etcd or HTTP', () => {
  for (const status of Object.keys(STATUS) as (keyof typeof STATUS)[]) {
    const { code, httpStatus } = endOf(new EtcdError(status, 'x'), { writes: 1 });
    expect([STATUS.CANCELLED, STATUS.DEADLINE_EXCEEDED]).not.toContain(code);
    expect([429, 503]).not.toContain(httpStatus);
  }
  expect(endOf(etcdError('busy'), { writes: 1 }).message).toBe(TIMED_OUT.details);
  expect(endOf(etcdError('no-space'), { writes: 1 }).message).toContain('space exceeded');
  expect(endOf(etcdError('busy'), {}).httpStatus).toBe(429);
});

test.each([
  // The key `a`, with a request for its previous value.
  ['Put', [10, 1, 97, 32, 1], constants.NGHTTP2_INTERNAL_ERROR],
  ['Range', [10, 1, 97], constants.NGHTTP2_REFUSED_STREAM],
])(
  'W18: a %s whose answer the client does not read is reset with the right code',
  async (name, request, code) => {
    const ends: ((error: EtcdError) => void)[] = [];
    const open = Pool.prototype.open;
    vi.spyOn(Pool.prototype, 'open').mockImplementation(function (this: Pool, end) {
      ends.push(end);
      return open.call(this, end);
    });
    await using stage = await Stage.open();
    await stage.put('a', 'x'.repeat(1_000_000));
    const { http } = stage.client.open(`/etcdserverpb.KV/${name}`);
    http.pause();
    http.end(frame(Buffer.from(request)));
    await new Promise((resolve) => http.once('response', resolve));
    const closed = new Promise((resolve) => http.once('close', resolve));
    // The last one belongs to the answer.
    ends.at(-1)?.(etcdError('busy'));
    http.resume();
    await closed;
    expect(http.rstCode).toBe(code);
  },
);

test('W18: a write that is in flight at its deadline ends with an unknown outcome', async () => {
  await using stage = await Stage.open(null, () => ({
    propose: () => new Promise(() => undefined),
  }));
  const put = stage.call('Put', { key: 'a' }, { 'grpc-timeout': '50m' });
  expect(await put).toEqual(TIMED_OUT);
});

test('W18: a call that has ended as not executed is not executed later', async () => {
  let go = (): void => undefined;
  const held = new Promise<void>((resolve) => (go = resolve));
  const propose = vi.fn<ClusterClient['propose']>();
  await using stage = await Stage.open(null, ({ read }) => ({
    propose,
    read: (...asked) => held.then(() => read(...asked)),
  }));
  // The node checks that the revision is readable before it writes.
  const success = [{ request_range: { key: 'a', revision: 1 } }, { request_put: { key: 'a' } }];
  const txn = stage.call('Txn', { success }, { 'grpc-timeout': '50m' });
  expect(await txn).toMatchObject({ code: STATUS.DEADLINE_EXCEEDED });
  go();
  await stage.call('Range', { key: 'a' });
  expect(propose).not.toHaveBeenCalled();
});

test.each([
  ['unknown', 504],
  ['not-applied', 429],
] as const)('W18: by HTTP, a write with the outcome %s ends with %i', async (outcome, status) => {
  await using stage = await Stage.open(null, () => ({
    propose: () => Promise.reject(failed('overloaded', 'no room', { outcome })),
  }));
  const url = `http://${stage.server.address}/v3/kv/put`;
  const answer = await fetch(url, { method: 'POST', body: '{"key":"YQ=="}' });
  expect(answer.status).toBe(status);
});
