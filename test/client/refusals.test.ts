/** C3, L1: a Refusal concerns one copy of a message, and a Reject is unsigned. Neither decides a call alone. */
import { describe, expect, test } from 'vitest';
import type { RejectFrame } from '../../src/consensus/model/handshake.ts';
import { clusterWithSession, FakeCluster } from './fake-cluster.ts';

describe('C3: refusals of f+1 nodes', () => {
  test.each(['invalid-request', 'unknown-client'] as const)(
    '%s cannot be true of the own request, which is executed when another copy arrives',
    async (code) => {
      const { cluster, client, clock } = await clusterWithSession();
      for (const node of cluster.nodes) node.refuses = code;
      const put = client.put('a', '2');
      await clock.advance(3_000);
      cluster.leader.refuses = null;
      expect(await cluster.until(put)).toMatchObject({ verified: true });
    },
  );

  test('of a damaged query do not end the query', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    for (const node of cluster.nodes) node.refusesReads = 'invalid-request';
    const get = client.get('a', { consistency: 'local', node: 'n2' });
    await clock.advance(1_000);
    cluster.node(2).refusesReads = null;
    expect((await cluster.until(get)).text()).toBe('1');
  });

  test('C6: abandon the write, so that a copy cannot take effect after a later read', async () => {
    const { cluster, client } = await clusterWithSession();
    for (const node of cluster.nodes) node.refuses = 'forbidden';
    const error = await cluster.failureOf(client.put('a', '2'), 2_000);
    expect(error).toMatchObject({ code: 'forbidden', outcome: 'unknown' });
    const [copy] = cluster.leader.requests;
    for (const node of cluster.nodes) node.refuses = null;
    expect((await cluster.until(client.get('a'))).text()).toBe('1');
    cluster.order(copy!);
    await cluster.clock.advance(100);
    expect((await cluster.until(client.get('a'))).text()).toBe('1');
  });

  test('of a read in the log leave no doubt', async () => {
    const { cluster, client } = await clusterWithSession();
    for (const node of cluster.nodes) node.refuses = 'forbidden';
    const error = await cluster.failureOf(client.get('a', { receipt: true }), 2_000);
    expect(error).toMatchObject({ code: 'forbidden', outcome: 'not-applied' });
  });

  test('name a removal that the configuration proves', async () => {
    const { cluster, client } = await clusterWithSession();
    const clients = cluster.genesis.configuration.clients.filter(({ name }) => name !== 'alice');
    cluster.enter({ clients });
    for (const node of cluster.nodes) node.refuses = 'unknown-client';
    const error = await cluster.failureOf(client.put('a', '2'), 2_000);
    expect(error).toMatchObject({ code: 'unknown-client', retryable: false });
  });
});

describe.each(['cluster', 'unknown-id'] as const)('L1: forged Rejects with the code %s', (code) => {
  function reject(cluster: FakeCluster, numbers: readonly number[], isOn = true): void {
    const frame: RejectFrame = { kind: 'reject', code, reason: 'forged' };
    for (const number of numbers) {
      cluster.node(number).turnsAway = isOn ? frame : null;
      if (isOn) cluster.node(number).breakLinks();
    }
  }

  test.each([
    ['two nodes for a minute', [3, 4], 60_000],
    ['all nodes for three seconds', [1, 2, 3, 4], 3_000],
  ])('of %s do not end a watch', async (_, numbers, forMs) => {
    const { cluster, client, clock } = await clusterWithSession();
    const watch = client.watch('a');
    await cluster.until(watch.next());
    const next = watch.next();
    next.catch(() => undefined);
    reject(cluster, numbers);
    await clock.advance(forMs);
    reject(cluster, numbers, false);
    await cluster.until(cluster.client().put('a', '2'));
    expect(await cluster.until(next)).toMatchObject({ value: { value: Uint8Array.of(0x32) } });
  });

  test('do not end a query that another node answers', async () => {
    const { cluster } = await clusterWithSession();
    reject(cluster, [2, 3, 4]);
    cluster.plan = () => [600];
    const answer = await cluster.until(cluster.client().get('a', { consistency: 'local' }));
    expect(answer.text()).toBe('1');
  });

  test('do not end the calls of a new client, if the nodes accept a later attempt', async () => {
    const cluster = new FakeCluster();
    reject(cluster, [1, 2, 3, 4]);
    const client = cluster.client();
    const put = client.put('a', '1');
    put.catch(() => undefined);
    await cluster.clock.advance(150);
    reject(cluster, [1, 2, 3, 4], false);
    expect(await cluster.until(put)).toMatchObject({ verified: true });
  });

  test.each(['new', 'used'])(
    'do not end the calls of a %s client, if only one follows an outage',
    async (age) => {
      const { cluster, client, clock } = await clusterWithSession(new FakeCluster(1));
      cluster.node(1).turnsAway = { kind: 'reject', code: 'stopping', reason: 'stopping' };
      cluster.node(1).breakLinks();
      const waiting = age === 'new' ? cluster.client() : client;
      const put = waiting.put('a', '2', { timeoutMs: 60_000 });
      put.catch(() => undefined);
      await clock.advance(10_000);
      reject(cluster, [1]);
      for (let ms = 0; ms < 2_000 && waiting.missing[0]?.code !== code; ms += 10)
        await clock.advance(10);
      expect(waiting.missing).toMatchObject([{ code }]);
      reject(cluster, [1], false);
      expect(await cluster.until(put)).toMatchObject({ verified: true });
    },
  );

  test('explain a timeout, which is retryable while a node accepts the client', async () => {
    const cluster = new FakeCluster();
    reject(cluster, [2, 3, 4]);
    for (const node of cluster.nodes) node.stalls = true;
    expect(await cluster.failureOf(cluster.client().put('a', '1'))).toMatchObject({
      code: code === 'cluster' ? 'wrong-cluster' : 'unknown-client',
      retryable: true,
    });
  });
});

test('L1: a node that alternates its Rejects does not keep those of a quorum in doubt', async () => {
  const cluster = new FakeCluster();
  for (const node of cluster.nodes) node.clusterId = '33'.repeat(32);
  const liar = cluster.node(1);
  Object.defineProperty(liar, 'turnsAway', {
    get: () => ({
      kind: 'reject',
      code: liar.dials % 2 === 0 ? 'cluster' : 'unknown-id',
      reason: 'x',
      versions: { min: 1, max: 1 },
    }),
  });
  await expect(cluster.until(cluster.client().get('a'))).rejects.toMatchObject({
    code: 'wrong-cluster',
    retryable: false,
  });
});
