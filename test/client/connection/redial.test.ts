import { expect, test } from 'vitest';
import { createRejectFrame } from '../../../src/crypto/handshake.ts';
import { clusterWithSession, FakeCluster } from '../fake-cluster.ts';

function countDials({ nodes }: FakeCluster): number {
  return nodes.reduce((sum, { dials }) => sum + dials, 0);
}

test('L6: a removed client dials rarely, says why its calls fail, and connects once it is listed again', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  const { clients } = cluster.genesis.configuration;
  cluster.enter({ clients: clients.filter(({ name }) => name !== 'alice') });
  for (const node of cluster.nodes) node.breakLinks();
  await clock.advance(1_000);
  expect(await clock.failureOf(client.get('a', { timeoutMs: 1_000 }))).toMatchObject({
    code: 'unknown-client',
  });
  await clock.advance(120_000);
  expect(countDials(cluster)).toBeLessThan(20);

  cluster.enter({ clients });
  while (client.missing.length === 4) await clock.advance(1_000);
  // The first link that proves the new epoch ends the pauses of the others.
  await clock.advance(1_000);
  expect(client.missing).toEqual([]);
  expect((await clock.until(client.get('a'))).text()).toBe('1');
});

test.each([
  [10_000, 3_000],
  [600_000, 61_000],
])(
  'L6: after %i ms of forged Rejects, a client connects within %i ms',
  async (forgedMs, withinMs) => {
    const cluster = new FakeCluster();
    for (const node of cluster.nodes) node.turnsAway = createRejectFrame('cluster', 'forged');
    await using client = cluster.client();
    await cluster.clock.advance(forgedMs);
    expect(cluster.node(1).dials).toBeLessThan(50);
    for (const node of cluster.nodes) node.turnsAway = null;
    await cluster.clock.advance(withinMs);
    expect(client.missing).toEqual([]);
  },
);

test('an error quotes a timeout in whole milliseconds', async () => {
  const cluster = new FakeCluster();
  for (const node of cluster.nodes) node.stop();
  await using client = cluster.client();
  const error = await cluster.failureOf(client.put('a', '1', { timeoutMs: 826.532_904 }));
  expect((error as Error).message).toContain('within 827 ms');
});
