/** Tests the client's results under faults: silent and lying nodes, lost leaders and quorums. */
import { describe, expect, test } from 'vitest';
import { toHex, utf8 } from '../../src/base/bytes.ts';
import { NULL_CONNECTION, type Transport } from '../../src/client/ports.ts';
import type { Term } from '../../src/consensus/model/ids.ts';
import { FakeCluster, clusterWithSession } from './fake-cluster.ts';
import type { FakeNode } from './fake-node.ts';

test('C3: forged replies do not count, and close their link', async () => {
  const { cluster, client } = await clusterWithSession();
  const liar = cluster.node(2);
  const { dials } = liar;
  liar.forges = true;
  cluster.mute(3, 4);
  const error = await cluster.failureOf(client.put('a', '2', { timeoutMs: 1_000 }));
  expect(error).toMatchObject({ outcome: 'unknown' });
  expect(liar.dials).toBeGreaterThan(dials);
});

test('L2: an invalid frame closes the link, which the client then restores', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  const { dials } = cluster.node(3);
  cluster.node(3).sayBytes(utf8('rubbish'));
  await clock.advance(1_000);
  expect(cluster.node(3).dials).toBe(dials + 1);
  expect(client.missing).toEqual([]);
});

describe('C4: where requests go', () => {
  /** A request with this value is too large to be broadcast after slow answers (C11). */
  const UNSHOWN = 'x'.repeat(32_768);

  test('C4: after a timeout, a request goes to all nodes with the same bytes (M3), and retries back off', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    cluster.leader.stalls = true;
    const put = client.put('a', '2', { timeoutMs: 60_000 });
    await clock.advance(50_000);
    const sent = cluster.nodes.flatMap(({ requests }) => requests);
    expect(new Set(sent.map(({ signature }) => toHex(signature))).size).toBe(1);
    for (const times of cluster.asked) {
      expect(times).toBeGreaterThan(8);
      expect(times).toBeLessThan(20);
    }
    cluster.elect(cluster.node(2));
    cluster.goOn();
    expect((await clock.until(put)).verified).toBe(true);
    expect(cluster.machine.bundles).toEqual([1, 1]);
  });

  test('C4: while the leader serves other requests, only the late one goes to all nodes', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    const order = cluster.order.bind(cluster);
    cluster.order = () => (cluster.order = order);
    const lost = client.put('lost', '1');
    await clock.advance(10);
    await clock.until(client.put('second', '1'));
    await clock.until(lost);
    await clock.until(client.put('third', UNSHOWN));
    expect(cluster.asked.slice(0, 2)).toEqual([4, 1]);
  });

  test.each([600, 3_000])(
    'C4: if each answer takes %i ms, the client soon sends requests once, and to the leader alone',
    async (orderMs) => {
      const { cluster, client, clock } = await clusterWithSession();
      cluster.orderMs = orderMs;
      for (let i = 0; i < 8; i++) await clock.until(client.put('a', String(i)), 10_000);
      cluster.forgetRequests();
      for (let i = 0; i < 8; i++) await clock.until(client.put('b', UNSHOWN), 10_000);
      expect(cluster.asked).toEqual([8, 0, 0, 0]);
    },
  );

  test('C11: after a slow answer, all voters get the next request at once', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    cluster.orderMs = 100;
    await clock.until(client.put('a', '1'));
    cluster.forgetRequests();
    await clock.until(client.put('b', '1'));
    expect(cluster.asked).toEqual([1, 1, 1, 1]);
  });

  describe('while answers name a term', () => {
    const statusAsked = (cluster: FakeCluster): number =>
      cluster.nodes.flatMap(({ reads }) => reads).filter(({ query }) => query[0] === 0xff).length;

    async function preparing() {
      const cluster = new FakeCluster();
      for (const node of cluster.nodes) node.preparedIn = 1 as Term;
      const { client, clock } = await clusterWithSession(cluster);
      await clock.until(client.put('a', '1'));
      cluster.forgetRequests();
      return { cluster, client, clock };
    }

    test('C4: a client whose requests are answered does not query for the leader', async () => {
      const { cluster, client, clock } = await preparing();
      const asked = statusAsked(cluster);
      for (let i = 0; i < 100; i++) {
        await clock.until(client.put('a', String(i)));
        await clock.advance(1_000);
      }
      expect(statusAsked(cluster)).toBe(asked);
      expect(cluster.asked).toEqual([100, 0, 0, 0]);
    });

    test('C4: nor does one that was idle, even if its next request takes a while', async () => {
      const { cluster, client, clock } = await preparing();
      const asked = statusAsked(cluster);
      await clock.advance(10_000);
      cluster.orderMs = 60;
      await clock.until(client.put('a', '2'));
      expect(statusAsked(cluster)).toBe(asked);
    });

    test('C4: quick requests make a client without a leader search, but rarely', async () => {
      const { cluster, client, clock } = await preparing();
      cluster.node(4).stop();
      for (const node of cluster.nodes) {
        node.preparedIn = 2 as Term;
        node.leaderLie = { leader: cluster.node(4).id, term: 2 };
      }
      cluster.plan = () => [0];
      cluster.orderMs = 0;
      const asked = statusAsked(cluster);
      for (let i = 0; i < 40; i++) {
        await clock.until(client.put('a', String(i)));
        await clock.advance(250);
      }
      // One round of three queries every 3 s.
      expect(statusAsked(cluster) - asked).toBe(12);
    });

    test('C4: a later term makes the client look for its leader', async () => {
      const { cluster, client, clock } = await preparing();
      cluster.elect(cluster.node(2));
      for (const node of cluster.nodes) node.preparedIn = 2 as Term;
      await clock.until(client.put('a', '1'));
      await clock.advance(10);
      cluster.forgetRequests();
      await clock.until(client.put('a', '2'));
      expect(cluster.asked).toEqual([0, 1, 0, 0]);
    });

    test('C4: a term that one faulty node names changes nothing', async () => {
      const { cluster, client, clock } = await preparing();
      cluster.node(3).preparedIn = 1_000_000 as Term;
      const asked = statusAsked(cluster);
      for (let i = 0; i < 10; i++) await clock.until(client.put('a', String(i)));
      expect(statusAsked(cluster)).toBe(asked);
      expect(cluster.asked).toEqual([10, 0, 0, 0]);
    });

    test('C4: the client keeps its leader after one late answer, but not after two in a row', async () => {
      const { cluster, client, clock } = await preparing();
      const putAfter = async (orderMs: number) => {
        cluster.orderMs = orderMs;
        cluster.forgetRequests();
        await clock.until(client.put('a', UNSHOWN));
        return cluster.asked;
      };
      expect(await putAfter(400)).toEqual([1, 1, 1, 1]);
      expect(await putAfter(2)).toEqual([1, 0, 0, 0]);
      expect(await putAfter(500)).toEqual([1, 1, 1, 1]);
      expect(client.leader).toBe('n1');
      expect(await putAfter(1_500)).toEqual([1, 1, 1, 1]);
      expect(await putAfter(2)).toEqual([1, 1, 1, 1]);
    });

    test('C4: a client that always has a request in flight returns to a leader that is no longer late', async () => {
      const { cluster, client, clock } = await preparing();
      let isOver = false;
      const work = async (): Promise<void> => {
        while (!isOver) await client.put('a', UNSHOWN);
      };
      const working = work();
      cluster.orderMs = 1_500;
      await clock.advance(4_000);
      cluster.orderMs = 50;
      await clock.advance(5_000);
      cluster.forgetRequests();
      await clock.advance(1_000);
      expect(cluster.asked.slice(1)).toEqual([0, 0, 0]);
      isOver = true;
      await clock.until(working);
    });
  });

  test('C4: the client notices a lost leader at once, and follows the new one', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    cluster.orderMs = 50;
    const put = client.put('a', '2');
    await clock.advance(20);
    cluster.node(1).stop();
    cluster.elect(cluster.node(2));
    await clock.advance(20);
    expect(cluster.asked.slice(1)).toEqual([1, 1, 1]);
    await clock.until(put);
    await clock.until(client.put('b', '1'));
    await clock.advance(1_000);
    expect(client.leader).toBe(cluster.node(2).id);
    cluster.forgetRequests();
    await clock.until(client.put('c', '1'));
    expect(cluster.asked).toEqual([0, 1, 0, 0]);
  });

  test('C4: a single node that calls itself leader gets no requests for this', async () => {
    const cluster = new FakeCluster();
    const liar = cluster.node(3);
    liar.leaderLie = { leader: liar.id, term: 1_000_000 };
    const { client, clock } = await clusterWithSession(cluster);
    await clock.advance(500);
    expect(client.leader).toBe(cluster.leader.id);
  });

  test('C4: the client skips a leader that refuses requests', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    cluster.leader.refuses = 'stopping';
    cluster.leader.stalls = true;
    const put = client.put('a', '2');
    await clock.advance(20);
    expect(cluster.node(3).requests).toHaveLength(1);
    cluster.elect(cluster.node(2));
    cluster.goOn();
    await clock.until(put);
  });
});

describe('without a quorum', () => {
  test('no write is acknowledged, the error names the missing nodes, and the client later recovers automatically', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    cluster.node(2).stop();
    cluster.node(4).stop();
    const error = await clock.failureOf(client.put('a', '2', { timeoutMs: 3_000 }));
    expect(error).toMatchObject({
      code: 'no-quorum',
      outcome: 'unknown',
      retryable: true,
      missing: [
        { node: 'n2', address: '127.0.0.1:7002', reason: 'connection refused' },
        { node: 'n4', address: '127.0.0.1:7004', reason: 'connection refused' },
      ],
    });
    expect((error as Error).message).toMatch(
      /n2 at \S+ and n4 at \S+ \(connection refused\)\. Start/u,
    );
    const waits = client.put('b', '1');
    await clock.advance(5_000);
    cluster.node(4).start();
    expect((await clock.until(waits, 3_000)).verified).toBe(true);
  });

  test('linked but silent nodes count as missing, too', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    cluster.mute(3, 4);
    cluster.leader.stalls = true;
    const error = await clock.failureOf(client.put('a', '2', { timeoutMs: 5_000 }));
    expect(error).toMatchObject({ code: 'no-quorum', missing: [{ node: 'n3' }, { node: 'n4' }] });
    expect((error as Error).message).toMatch(/n3 .*\(silent for/u);
  });

  let came = 0;
  test.each<[string, number, ReturnType<FakeNode['traffic']> | null]>([
    ['is dialed again', 16, null],
    [
      'but may send more than a browser reports is dialed later',
      28,
      { bufferedBytes: 0, receivedBytes: null },
    ],
    ['to which much is on its way, too', 28, { bufferedBytes: 1_000_000, receivedBytes: 9 }],
    [
      'from which bytes come is waited for',
      200,
      {
        bufferedBytes: 0,
        get receivedBytes() {
          return came++;
        },
      },
    ],
  ])('a node that is silent %s', async (_, seconds, traffic) => {
    const { cluster, client, clock } = await clusterWithSession();
    const node = cluster.node(2);
    node.mute = true;
    if (traffic !== null) node.traffic = () => traffic;
    const { dials } = node;
    const beganMs = clock.monotonicMs();
    // The client asks the nodes for their status in turn.
    while (node.dials === dials && clock.monotonicMs() - beganMs < 200_000) {
      void client.status(node.id).catch(() => undefined);
      await clock.advance(1_000);
    }
    expect((clock.monotonicMs() - beganMs) / 1_000).toBeCloseTo(seconds, -1);
  });

  test('if the cluster was never reached, the error says that nothing was applied', async () => {
    const cluster = new FakeCluster();
    for (const node of cluster.nodes) node.stop();
    const error = await cluster.failureOf(cluster.client().put('a', '1', { timeoutMs: 2_000 }));
    expect(error).toMatchObject({ code: 'no-quorum', outcome: 'not-applied' });
    expect((error as { missing: unknown[] }).missing).toHaveLength(4);
  });

  test('the client dials with a growing backoff, up to a limit', async () => {
    const { cluster, clock } = await clusterWithSession();
    await clock.advance(6_000);
    cluster.node(2).stop();
    const { dials } = cluster.node(2);
    await clock.advance(20_000);
    expect(cluster.node(2).dials - dials).toBeGreaterThan(18);
    expect(cluster.node(2).dials - dials).toBeLessThan(60);
  });
});

test('the client waits longer each time for a slow handshake, up to a limit', async () => {
  const cluster = new FakeCluster();
  const atMs: number[] = [];
  const address = cluster.genesis.configuration.members[0]?.address;
  const transport: Transport = (to) => {
    if (to === address) atMs.push(cluster.clock.monotonicMs());
    return NULL_CONNECTION;
  };
  const client = cluster.client({}, { transport });
  await cluster.clock.advance(200_000);
  await client.close();
  const waits = atMs.slice(1).map((at, i) => Math.floor((at - (atMs[i] ?? 0)) / 5_000));
  expect(waits.slice(0, 5)).toEqual([1, 2, 4, 8, 8]);
});

test('the timeout of a connection attempt starts when the attempt leaves the queue', async () => {
  const cluster = new FakeCluster();
  const connection = { ...NULL_CONNECTION, isWaiting: true };
  let dials = 0;
  const transport: Transport = () => {
    dials++;
    return connection;
  };
  const client = cluster.client({}, { transport });
  await cluster.clock.advance(60_000);
  expect(dials).toBe(4);
  connection.isWaiting = false;
  await cluster.clock.advance(4_900);
  expect(dials).toBe(4);
  await cluster.clock.advance(1_100);
  expect(dials).toBe(8);
  await client.close();
});

test('S4: the client repeats requests to an overloaded cluster until the timeout', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  for (const node of cluster.nodes) node.refuses = 'overloaded';
  const error = await clock.failureOf(client.put('a', '2', { timeoutMs: 2_000 }));
  expect(error).toMatchObject({ code: 'overloaded', retryable: true, outcome: 'unknown' });
  const put = client.put('a', '3');
  await clock.advance(2_000);
  for (const node of cluster.nodes) node.refuses = null;
  expect((await clock.until(put)).verified).toBe(true);
});
