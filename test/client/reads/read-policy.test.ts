/** C5: a read goes through the log only for a reason that the rule names. */
import { describe, expect, test } from 'vitest';
import type { TangaroaClient } from '../../../src/client/client.ts';
import type { OrderedReadReason } from '../../../src/client/ports.ts';
import { encodeError } from '../../../src/machine/error-result.ts';
import { encodeQueryResult } from '../../../scripts/lib/protocol/queries.ts';
import { FakeCluster } from '../fake-cluster.ts';

function observedClient(cluster: FakeCluster) {
  const reasons = new Set<OrderedReadReason>();
  return { reasons, client: cluster.client({}, { onOrderedRead: (why) => reasons.add(why) }) };
}

describe.each(['tangaroa', 'raft'] as const)('C5: a healthy cluster of %s', (protocol) => {
  test.each([100, 500, 30_000])(
    'orders no get of a new reader whose timeout is %i ms',
    async (timeoutMs) => {
      const cluster = new FakeCluster(4, protocol, { role: 'reader' });
      const { client, reasons } = observedClient(cluster);
      for (let i = 0; i < 3; i++) await cluster.until(client.get('a', { timeoutMs }));
      expect([[...reasons], cluster.machine.bundles]).toEqual([[], []]);
    },
  );

  test('orders only the first get of a new writer', async () => {
    const cluster = new FakeCluster(4, protocol);
    const { client, reasons } = observedClient(cluster);
    for (let i = 0; i < 3; i++) await cluster.until(client.get('a', { timeoutMs: 200 }));
    expect([[...reasons], cluster.machine.bundles.length]).toEqual([['unsettled-write'], 1]);
  });
});

test('C6: a new client orders its first get if it learns on connecting that it may write', async () => {
  const cluster = new FakeCluster(4, 'tangaroa', { role: 'reader' });
  const { clients } = cluster.genesis.configuration;
  cluster.enter({ clients: clients.map((each) => ({ ...each, role: 'admin' })) });
  const { client, reasons } = observedClient(cluster);
  await cluster.until(client.get('a'));
  expect([...reasons]).toEqual(['unsettled-write']);
});

test('C5: a late poll with a short timeout sends only such gets to the log, for a while', async () => {
  const cluster = new FakeCluster();
  const { client, reasons } = observedClient(cluster);
  async function reasonsOfGet(timeoutMs: number): Promise<readonly OrderedReadReason[]> {
    reasons.clear();
    await cluster.until(client.get('a', { timeoutMs }));
    return [...reasons];
  }
  await cluster.until(client.put('a', '1'));
  cluster.mute(3, 4);
  expect(await reasonsOfGet(500)).toEqual(['timeout']);
  cluster.hearAll();
  expect(await reasonsOfGet(501)).toEqual([]);
  expect(await reasonsOfGet(500)).toEqual(['short-timeout']);
  await cluster.clock.advance(30_000);
  expect(await reasonsOfGet(500)).toEqual([]);
});

type Cause = (cluster: FakeCluster, client: TangaroaClient) => Promise<unknown>;

test.each<[readonly OrderedReadReason[], Cause]>([
  [['receipt'], (_, client) => client.get('a', { receipt: true })],
  [
    ['error-result'],
    ({ nodes }, client) => {
      const result = encodeQueryResult({ type: 'all', results: [encodeError('busy')] });
      for (const node of nodes) node.readLie = { result };
      return client.get('a');
    },
  ],
  [
    ['no-agreement'],
    ({ nodes }, client) => {
      for (const node of nodes) node.readLie = { applied: 0 };
      return client.get('a');
    },
  ],
  [
    ['too-few-voters'],
    async (cluster, client) => {
      for (const number of [3, 4]) cluster.node(number).breakLinks();
      await new Promise<void>((resolve) => cluster.clock.after(5, resolve));
      return client.get('a');
    },
  ],
  [
    ['timeout', 'backoff'],
    (cluster, client) => {
      cluster.mute(3, 4);
      return Promise.all(Array.from({ length: 600 }, () => client.get('a', { timeoutMs: 2_000 })));
    },
  ],
])('C5: gets succeed through the log for the reasons %j', async (expected, cause) => {
  const cluster = new FakeCluster();
  const { client, reasons } = observedClient(cluster);
  await cluster.until(client.put('a', '1'));
  await cluster.until(cause(cluster, client));
  expect([...reasons]).toEqual(expected);
  expect(cluster.machine.bundles.length).toBeGreaterThan(1);
});
