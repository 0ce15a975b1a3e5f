/** C7: tests a client that asks voters for early replies. */
import { expect, test } from 'vitest';
import type { Term } from '../../../src/consensus/model/ids.ts';
import { decodeReplyModeQuery } from '../../../src/wire/early-reply.ts';
import { FakeCluster } from '../fake-cluster.ts';
import type { FakeNode } from '../fake-node.ts';

/**
 * A cluster whose nodes reply once they have prepared a request, and a client that has asked for this. Some nodes are
 * mute.
 */
async function preparing(...mute: readonly number[]) {
  const cluster = new FakeCluster();
  for (const node of cluster.nodes) node.preparedIn = 1 as Term;
  cluster.mute(...mute);
  const client = cluster.client();
  await cluster.until(client.increment('n'));
  return { cluster, client };
}

test('C7: early replies of a quorum in one term are an answer', async () => {
  const { cluster, client } = await preparing(4);
  expect(await cluster.until(client.increment('n'))).toMatchObject({ value: 2n });
});

test('C7: the client asks for early replies again on each new link', async () => {
  const { cluster } = await preparing();
  const asked = (): number =>
    cluster.nodes[1]!.reads.filter(({ query }) => decodeReplyModeQuery(query) !== null).length;
  const before = asked();
  cluster.nodes[1]!.breakLinks();
  await cluster.clock.advance(3_000);
  expect(asked()).toBe(before + 1);
});

/** The reply modes that the client has requested from a node after the first `since` queries. */
const wishesOf = ({ reads }: FakeNode, since: number) =>
  reads.slice(since).flatMap(({ query }) => decodeReplyModeQuery(query) ?? []);

test.each([
  ['early replies', {}, /^early/u],
  ['receipts', { receipt: true }, /^receipt$/u],
])(
  'C7, R2: a node that did not serve yet learns later which clients want %s',
  async (_, options, wish) => {
    const cluster = new FakeCluster();
    const starting = cluster.node(3);
    starting.refusesReads = 'stopping';
    await cluster.until(cluster.client().increment('n', 1n, options));
    starting.refusesReads = null;
    const before = starting.reads.length;
    await cluster.clock.advance(61_000);
    expect(wishesOf(starting, before)).toEqual([expect.stringMatching(wish)]);
  },
);

test('C7, R2: a client that wants receipts does not ask for early replies', async () => {
  const { cluster, client } = await preparing();
  const answer = await cluster.until(client.increment('n', 1n, { receipt: true }));
  expect(answer.receipt).toBeDefined();
});

test('C7: a client that too few voters answer waits once, and then gets replies after the commit for a while', async () => {
  const { cluster, client } = await preparing(3, 4);
  const before = cluster.clock.monotonicMs();
  for (let i = 0; i < 10; i++) await cluster.until(client.increment('n'));
  expect(cluster.clock.monotonicMs() - before).toBeLessThan(200);

  cluster.hearAll();
  const asked = cluster.node(1).reads.length;
  await cluster.clock.advance(61_000);
  expect(wishesOf(cluster.node(1), asked)).toEqual([expect.stringMatching(/^early/u)]);
});

test.each([
  [1, 200, []],
  [1, 2_000, []],
  [100, 2_000, ['shared', expect.stringMatching(/^early/u)]],
])(
  'C7: early replies outlast a failed poll of %i gets with a timeout of %i ms',
  async (length, timeoutMs, wishes) => {
    const { cluster, client } = await preparing();
    const asked = cluster.node(1).reads.length;
    cluster.mute(3, 4);
    const gets = Promise.all(Array.from({ length }, () => client.get('n', { timeoutMs })));
    await cluster.clock.advance(15);
    cluster.hearAll();
    await cluster.until(gets);
    await cluster.clock.advance(2_500);
    expect(wishesOf(cluster.node(1), asked)).toEqual(wishes);
  },
);

test('C7: one late request does not end early replies while later ones are answered', async () => {
  const { cluster, client } = await preparing();
  cluster.mute(3, 4);
  const late = client.put('a', '1');
  await cluster.clock.advance(10);
  cluster.hearAll();
  await cluster.until(client.put('b', '1'));
  await cluster.until(late);
  for (const wish of wishesOf(cluster.node(1), 0)) expect(wish).toMatch(/^early/u);
});

test('C7, R2: a request with an early answer needs no other reply when the client then wants a receipt', async () => {
  const { cluster, client } = await preparing();
  const put = client.put('a', '1');
  // The request's early replies are in flight when the client asks the nodes to send no more.
  await cluster.clock.advance(3);
  const receipt = client.increment('n', 1n, { receipt: true });
  const before = cluster.clock.monotonicMs();
  await cluster.until(put);
  expect(cluster.clock.monotonicMs() - before).toBeLessThan(50);
  await cluster.until(receipt);
});
