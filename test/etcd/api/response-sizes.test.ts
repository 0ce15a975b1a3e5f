/**
 * W12: a watch joins revisions only into responses that gRPC clients accept by default.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { EtcdApiFixture } from './api-fixture.ts';
import { upTo } from './services-fixture.ts';

const GRPC_MESSAGE_BYTES_MAX = 4_194_304;
const RANGE = { key: 'k', range_end: 'l' };

type Pair = { readonly key: string; readonly value?: string } | null | undefined;
interface WatchResponse {
  readonly events: readonly { readonly kv: Pair; readonly prev_kv: Pair }[];
}

/** The bytes of keys and values in the largest response that has one of the first `count` events. */
async function largestResponse(stage: EtcdApiFixture, request: object, count: number) {
  const stream = stage.stream('Watch');
  stream.send({ create_request: { ...RANGE, ...request } });
  await stream.next();
  let [largest, received] = [0, 0];
  while (received < count) {
    const { events } = (await stream.next()) as WatchResponse;
    const bytes = events
      .flatMap(({ kv, prev_kv }) => [kv, prev_kv])
      .reduce((sum, pair) => sum + (pair?.key.length ?? 0) + (pair?.value?.length ?? 0), 0);
    largest = Math.max(largest, bytes);
    received += events.length;
  }
  expect(received).toBe(count);
  return largest;
}

test('W12: many deletions with their previous values', async () => {
  await using stage = await EtcdApiFixture.open();
  const keys = upTo(48).map((at) => `k${at}`.padEnd(200));
  for (const key of keys) await stage.put(key, 'v'.repeat(102_300));
  for (const key of keys) await stage.call('DeleteRange', { key });
  const largest = await largestResponse(stage, { start_revision: 50, prev_kv: true }, 48);
  expect(largest).toBeLessThan(GRPC_MESSAGE_BYTES_MAX);
});

test('W12: a revision with large previous values, and then a new key', async () => {
  await using stage = await EtcdApiFixture.open();
  for (const at of upTo(4)) await stage.put(`k${at}`, 'v'.repeat(900_000));
  await stage.call('DeleteRange', RANGE);
  await stage.put('k', 'v'.repeat(900_000));
  const largest = await largestResponse(stage, { start_revision: 6, prev_kv: true }, 5);
  expect(largest).toBeLessThan(GRPC_MESSAGE_BYTES_MAX);
});

test('W12: a revision of several pages, and then a new key', async () => {
  await using stage = await EtcdApiFixture.open();
  for (const batch of upTo(9)) {
    const keys = upTo(100).map((at) => `k${batch}/${at}`.padEnd(4_000));
    await stage.call('Txn', { success: keys.map((key) => ({ request_put: { key } })) });
  }
  await stage.call('DeleteRange', RANGE);
  await stage.put('k', 'v'.repeat(650_000));
  const largest = await largestResponse(stage, { start_revision: 11 }, 901);
  expect(largest).toBeLessThan(GRPC_MESSAGE_BYTES_MAX);
});
