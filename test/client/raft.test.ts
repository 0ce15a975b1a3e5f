/** Tests the client of a Raft cluster, where nobody signs, and the answer of one node is enough. */
import { expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { trustOf, type MakeTrust } from '../../src/client/trust.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { EMPTY_SIGNATURE } from '../../src/crypto/sign.ts';
import { decodeReadQuery } from '../../src/wire/read-query.ts';
import { FakeCluster, clusterWithSession } from './fake-cluster.ts';

/** With four nodes or more, a client of Tangaroa would not trust a single node. */
const ofRaft = (size = 4): ReturnType<typeof clusterWithSession> =>
  clusterWithSession(new FakeCluster(size, 'raft'));

test('the node that was asked answers, and the result is marked as unverified', async () => {
  const { cluster, client, clock } = await ofRaft();
  const { id } = cluster.leader;
  expect(await clock.until(client.put('a', '1'))).toMatchObject({ verified: false, node: id });
  expect(cluster.asked).toEqual([1, 0, 0, 0]);
  const index = BigInt(cluster.machine.index);
  const read = await clock.until(client.get('a'));
  expect(read).toMatchObject({ value: utf8('1'), verified: false, node: id, index });
  const local = await clock.until(client.get('a', { consistency: 'local', node: 'n3' }));
  expect(local).toMatchObject({ value: utf8('1'), verified: false, node: 'n3', index });
  const signatures = cluster.nodes.flatMap(({ requests, reads }) =>
    [...requests, ...reads].map(({ signature }) => signature),
  );
  for (const signature of signatures) expect(signature).toEqual(EMPTY_SIGNATURE);
  cluster.leader.refuses = 'forbidden';
  const error = await clock.failureOf(client.put('a', '1'), 1_000);
  expect(error).toMatchObject({ code: 'forbidden', outcome: 'unknown' });
});

/** For each node, how many ReadIndex queries it got. */
const readIndexQueries = ({ nodes }: FakeCluster): readonly number[] =>
  nodes.map(
    ({ reads }) => reads.filter(({ query }) => decodeReadQuery(query).type === 'read-index').length,
  );

test('waiting reads go to the leader as one ReadIndex query, and write no entry', async () => {
  const { cluster, client, clock } = await ofRaft();
  const { index } = cluster.machine;
  await clock.until(Promise.all([client.get('a'), client.get('b')]));
  expect([readIndexQueries(cluster), cluster.machine.index]).toEqual([[1, 0, 0, 0], index]);
});

test('if the node answers with an error, a read goes through the log at once, and so does the next', async () => {
  const { cluster, client, clock } = await ofRaft();
  await clock.until(client.put('a', '1'));
  cluster.leader.waiting.hasReadIndex = false;
  const index = BigInt(cluster.machine.index);
  for (const entries of [1n, 2n])
    expect(await clock.until(client.get('a'), 50)).toMatchObject({
      value: utf8('1'),
      index: index + entries,
    });
  expect(readIndexQueries(cluster)).toEqual([1, 0, 0, 0]);
});

test('C5: a read leaves the log half of its time, however slow the previous round was', async () => {
  const { cluster, client, clock } = await ofRaft();
  await clock.until(client.put('a', '1'));
  cluster.mute(1);
  for (const timeoutMs of [10_000, 1_500])
    expect((await clock.until(client.get('a', { timeoutMs }))).text()).toBe('1');
});

test('C5: reads wait longer and longer for a leader that drops them, but four seconds at most', async () => {
  const { cluster, client, clock } = await ofRaft();
  await clock.until(client.put('a', '1'));
  const { waiting } = cluster.leader;
  const ask = waiting.ask.bind(waiting);
  waiting.ask = (read, index) =>
    decodeReadQuery(read.query).type === 'read-index' ? undefined : ask(read, index);
  const tickMs = 25;
  for (let round = 0, waitedMs = 0; round < 4; round++) {
    const timeoutMs = Math.min(4_000, 500 + 2 * waitedMs);
    cluster.forgetRequests();
    const get = client.get('a', { timeoutMs: 30_000 });
    for (waitedMs = 0; !cluster.asked.includes(1) && waitedMs < 10_000; waitedMs += tickMs)
      await clock.advance(tickMs);
    expect(Math.abs(waitedMs - timeoutMs), `waited ${waitedMs} ms`).toBeLessThan(4 * tickMs);
    await clock.until(get);
    // After a failed round, reads go straight to the log for a while.
    await clock.advance(1_000);
  }
});

test('L1: the client checks the identity of nodes, so an address that now belongs to another cluster counts as a missing node', async () => {
  const { cluster, client, clock } = await ofRaft(3);
  const leave = (number: number): void => {
    cluster.node(number).clusterId = 'ff'.repeat(32);
    cluster.node(number).breakLinks();
  };
  leave(3);
  await clock.advance(2_000);
  await clock.until(client.put('a', '1'));
  expect(client.missing).toMatchObject([{ node: 'n3' }]);
  leave(2);
  cluster.leader.stalls = true;
  const error = await clock.failureOf(client.put('b', '1', { timeoutMs: 3_000 }), 5_000);
  expect(error).toMatchObject({ code: 'wrong-cluster' });
});

test('a majority is a quorum', async () => {
  const { cluster, client, clock } = await ofRaft(5);
  for (const number of [5, 4]) cluster.node(number).stop();
  await clock.until(client.put('a', '1'));
  cluster.node(3).stop();
  const error = await clock.failureOf(client.put('b', '1', { timeoutMs: 2_000 }), 4_000);
  const missing = [{ node: 'n3' }, { node: 'n4' }, { node: 'n5' }];
  expect(error).toMatchObject({ code: 'no-quorum', missing });
});

test('C4: if the leader is lost before it answers, the client asks all nodes, and one of them answers', async () => {
  const { cluster, client, clock } = await ofRaft();
  cluster.orderMs = 50;
  const put = client.put('a', '1');
  await clock.advance(20);
  expect(cluster.asked).toEqual([1, 0, 0, 0]);
  cluster.node(1).stop();
  cluster.elect(cluster.node(2));
  expect((await clock.until(put, 1_000)).node).not.toBe('n1');
  expect(cluster.machine.bundles).toHaveLength(2);
});

test('C2: the client begins above the highest sequence number that any node reports', async () => {
  const { cluster, client, clock } = await ofRaft();
  const said = BigInt(clock.wallMs() + 3_600_000) * 1_000n;
  cluster.node(2).sessionLie = said;
  await client.close();
  await clock.until(cluster.client().put('a', '1'));
  const requests = cluster.nodes.flatMap((node) => node.requests);
  expect(requests.at(-1)!.statement.first).toBeGreaterThan(said);
});

test('trust settings are independent: signed requests work with a single unverified reply', async () => {
  const cluster = new FakeCluster();
  const makeTrust: MakeTrust = (options, deps) => ({
    ...trustOf('raft')(options, deps),
    sign: trustOf('tangaroa')(options, deps).sign,
  });
  const client = cluster.client({}, { makeTrust });
  for (const node of cluster.nodes) node.forges = true;
  const answer = await cluster.until(client.put('a', '1'));
  expect(answer.verified).toBe(false);
  expect(client.nodes).toContain(answer.node as NodeId);
  const [request] = cluster.nodes.flatMap(({ requests }) => requests);
  expect(request?.signature).not.toEqual(EMPTY_SIGNATURE);
});
