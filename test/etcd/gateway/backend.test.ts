/** W19: tests the etcd API server without a local node, with four voters of which one lies. */
import { expect, test, vi } from 'vitest';
import { RecentHistoryCache } from '../../../src/etcd/gateway/recent-history.ts';
import { takeBugs } from '../../support/bugs.ts';
import { EtcdApiFixture } from '../api/api-fixture.ts';
import { makeGatewayNode, FakeVoters } from './voters.ts';

async function stageWith(change: (voters: FakeVoters) => void = () => undefined): Promise<{
  readonly stage: EtcdApiFixture;
  readonly voters: FakeVoters;
}> {
  let voters: FakeVoters | null = null;
  const stage = await EtcdApiFixture.open(null, undefined, (node) => {
    voters = new FakeVoters(node);
    change(voters);
    return makeGatewayNode(node, voters);
  });
  return { stage, voters: voters as unknown as FakeVoters };
}

test('clients read written values, and the values that they replaced', async () => {
  const { stage: opened } = await stageWith();
  await using stage = opened;
  await stage.put('a', '1');
  expect(await stage.put('a', '2', { prev_kv: true })).toMatchObject({ prev_kv: { value: '1' } });
  expect(await stage.call('Range', { key: 'a' })).toMatchObject({ kvs: [{ value: '2' }] });
  expect(await stage.call('Range', { key: 'a', revision: 2 })).toMatchObject({
    header: { revision: '3' },
    kvs: [{ value: '1' }],
  });
  expect(await stage.call('Range', { key: 'a', revision: 9 })).toMatchObject({
    details: 'etcdserver: mvcc: required revision is a future revision',
  });
});

test('watches get every past and new event once, with one query for each', async () => {
  const { stage: opened, voters } = await stageWith();
  await using stage = opened;
  for (const value of ['1', '2', '3']) await stage.put('a', value);
  const stream = stage.stream('Watch');
  stream.send({ create_request: { key: 'a', start_revision: 3 } });
  const told: string[] = [];
  const hear = async (count: number): Promise<readonly string[]> => {
    while (told.length < count) {
      const { events = [] } = (await stream.next()) as {
        readonly events?: readonly { readonly kv: { readonly value: string } }[];
      };
      for (const { kv } of events) told.push(kv.value);
    }
    return told;
  };
  expect(await hear(2)).toEqual(['2', '3']);
  const before = voters.asked;
  for (let value = 4; value < 14; value++) {
    await stage.put('a', String(value));
    await hear(value - 1);
  }
  expect(told.at(-1)).toBe('13');
  expect(told).toHaveLength(12);
  // One query is in flight, and the leases are checked once a second.
  expect(voters.asked - before).toBeLessThan(20);
});

test('a watch does not report the write before it, though that shares its entry with a query', async () => {
  const { stage: opened, voters } = await stageWith();
  await using stage = opened;
  await stage.put('a', '1');
  voters.agree = false;
  await stage.call('Range', { key: 'a' });
  voters.agree = true;
  await stage.put('a', '2');
  const stream = stage.stream('Watch');
  stream.send({ create_request: { key: 'a' } });
  await stream.next();
  await stage.put('a', '3');
  expect(await stream.next()).toMatchObject({ events: [{ kv: { value: '3' } }] });
});

test('a watch from before a compaction ends at once, though its events are still in memory', async () => {
  const { stage: opened } = await stageWith();
  await using stage = opened;
  const stream = stage.stream('Watch');
  stream.send({ create_request: { key: 'a' } });
  await stream.next();
  for (const value of ['1', '2', '3']) {
    await stage.put('a', value);
    await stream.next();
  }
  await stage.call('Compact', { revision: 4 });
  const late = stage.stream('Watch');
  late.send({ create_request: { key: 'a', start_revision: 2 } });
  await late.next();
  expect(await late.next()).toMatchObject({ canceled: true, compact_revision: '4' });
});

test('if the voters do not agree in time, the read goes through the log', async () => {
  const { stage: opened } = await stageWith((voters) => (voters.agree = false));
  await using stage = opened;
  await stage.put('a', '1');
  expect(await stage.call('Range', { key: 'a' })).toMatchObject({ kvs: [{ value: '1' }] });
  expect(await stage.call('LeaseGrant', { TTL: 60, ID: 7 })).toMatchObject({ ID: '7' });
  expect(await stage.call('LeaseTimeToLive', { ID: 7 })).toMatchObject({ grantedTTL: '60' });
});

test('a bug in following the history is reported, and the watch continues', async () => {
  await using stage = (await stageWith()).stage;
  vi.spyOn(RecentHistoryCache.prototype, 'add').mockImplementationOnce(() => {
    throw new RangeError('odd');
  });
  const stream = stage.stream('Watch');
  stream.send({ create_request: { key: 'a' } });
  await stream.next();
  await stage.put('a', '1');
  expect(await stream.next()).toMatchObject({ events: [{ kv: { value: '1' } }] });
  expect(takeBugs()).toHaveLength(1);
});

test('P2, W19: if a role with a prefix may not order a query, its caller is asked to retry, and not denied', async () => {
  const { stage: opened, voters } = await stageWith();
  await using stage = opened;
  for (const key of ['a1', 'a2']) await stage.put(key, 'v');
  Object.assign(voters, { hasPrefix: true, agree: false });
  const oldest = {
    key: 'a',
    range_end: 'b',
    sort_target: 'CREATE',
    sort_order: 'ASCEND',
    limit: 1,
  };
  const UNAVAILABLE = 14;
  expect(await stage.call('Range', oldest)).toMatchObject({ code: UNAVAILABLE });
  voters.agree = true;
  await stage.put('a3', 'v');
  expect(await stage.call('Range', oldest)).toMatchObject({ kvs: [{ key: 'a1' }] });
});
