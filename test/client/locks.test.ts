/** C15: the arguments of locks, their place in the queue, and locks under a sealed prefix. */
import { expect, test } from 'vitest';
import { urgent } from '../../src/client/queue.ts';
import { sealerOf, sealingKeys } from '../support/sealing.ts';
import { FakeCluster, clusterWithSession } from './fake-cluster.ts';

const withExpiry = (): FakeCluster => new FakeCluster(4, 'tangaroa', { edition: 2 });

test('C15: the longest key of a lock has 4,085 bytes', async () => {
  const { client, clock } = await clusterWithSession(withExpiry());
  expect(await clock.until(client.tryLock('k'.repeat(4_085)))).not.toBeNull();
  await expect(client.lock('k'.repeat(4_086))).rejects.toThrow(
    'the key of a lock has 4086 bytes where at most 4085 are allowed',
  );
});

test.each<[string, string, object]>([
  ['a key must not be empty', '', {}],
  ['must not end in #lock-token', 'job#lock-token', {}],
  ['ttlMs must be a whole number of milliseconds from 5000', 'job', { ttlMs: 4_999 }],
  ['ttlMs must be a whole number', 'job', { ttlMs: 5_000.5 }],
  ['ttlMs must be a whole number', 'job', { ttlMs: Infinity }],
  ['unknown field "ttl"', 'job', { ttl: 5_000 }],
])('a lock is refused: %s', async (message, key, options) => {
  const { client } = await clusterWithSession(withExpiry());
  const refusal = { code: 'invalid-argument', message: expect.stringContaining(message) as string };
  await expect(client.lock(key, options)).rejects.toMatchObject(refusal);
  await expect(client.tryLock(key, options)).rejects.toMatchObject(refusal);
});

test('C15: an urgent call enters a full queue, and overtakes it', async () => {
  const { client, clock } = await clusterWithSession(withExpiry(), { queueCommandsMax: 2 });
  const queued = Promise.all([client.increment('n'), client.increment('n')]);
  const overtaking = client.increment('n', 1, urgent({}));
  await expect(client.increment('n')).rejects.toMatchObject({ code: 'overloaded' });
  const answers = await clock.until(Promise.all([overtaking, queued]));
  expect(answers).toMatchObject([{ value: 1n }, [{ value: 2n }, { value: 3n }]]);
});

test('a cluster without expiry has no locks', async () => {
  const { client } = await clusterWithSession(new FakeCluster(4, 'tangaroa', { edition: 1 }));
  await expect(client.lock('job')).rejects.toMatchObject({ code: 'no-expiry', call: 'lock "job"' });
  await expect(client.tryLock('job')).rejects.toMatchObject({ call: 'tryLock "job"' });
});

test('C15: a lock works under a sealed prefix, and its guard needs no sealing key', async () => {
  const sealer = sealerOf(sealingKeys('a', 'one'));
  const { cluster, client, clock } = await clusterWithSession(withExpiry(), { sealer });
  const lock = await clock.until(client.lock('a/lock', { value: 'secret' }));
  expect((await clock.until(client.get('a/lock'))).text()).toBe('secret');
  expect(await clock.until(client.tryLock('a/lock'))).toBeNull();
  const without = cluster.client();
  const passes = async (): Promise<boolean> =>
    (await clock.until(without.transaction({ if: [lock.guard] }))).succeeded;
  expect(await passes()).toBe(true);
  await clock.until(lock.release());
  expect(await passes()).toBe(false);
  expect(await clock.until(client.tryLock('a/lock'))).not.toBeNull();
});
