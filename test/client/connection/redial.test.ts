import { expect, test, vi } from 'vitest';
import type { Epoch } from '../../../src/consensus/model/ids.ts';
import { createRejectFrame } from '../../../src/crypto/handshake.ts';
import { deriveClientId } from '../../../src/wire/configuration.ts';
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

/** A client that has known of its removal for ten minutes, and a function that lists it again. */
async function removedClient(): Promise<
  Awaited<ReturnType<typeof clusterWithSession>> & { readonly listAgain: () => void }
> {
  const { cluster, client, clock } = await clusterWithSession();
  const { clients } = cluster.genesis.configuration;
  cluster.enter({ clients: clients.filter(({ name }) => name !== 'alice') });
  for (const node of cluster.nodes) node.breakLinks();
  await clock.advance(600_000);
  // C1: the key gets a new id.
  const listed = 2 as Epoch;
  const again = clients.map((each) =>
    each.name === 'alice'
      ? { ...each, listed, id: deriveClientId(each.publicKey, listed, cluster.context.digest) }
      : each,
  );
  return { cluster, client, clock, listAgain: () => cluster.enter({ clients: again }) };
}

test.each(['linearizable', 'local'] as const)(
  'L6: the first %s get of a client that is listed again succeeds',
  async (consistency) => {
    const { client, clock, listAgain } = await removedClient();
    listAgain();
    const answer = await clock.until(client.get('a', { consistency, timeoutMs: 1_000 }));
    expect(answer.text()).toBe('1');
  },
);

test('C1: a removed client signs no request under its former id', async () => {
  const { cluster, client, clock, listAgain } = await removedClient();
  expect(await clock.failureOf(client.put('a', '2'), 500)).toMatchObject({
    code: 'unknown-client',
    outcome: 'not-applied',
  });
  listAgain();
  await clock.advance(4_000);
  await clock.until(client.put('a', '3'));
  const ids = cluster.nodes.flatMap(({ requests }) =>
    requests.map((each) => each.statement.client),
  );
  expect(new Set(ids)).toEqual(new Set([client.known.clients[0]?.id]));
});

test('L6: a removed client that calls all the time dials one node a minute', async () => {
  const { cluster, client, clock, listAgain } = await removedClient();
  const call = (): Promise<unknown> => client.get('a', { consistency: 'local' });
  const before = countDials(cluster);
  for (let calls = 0; calls < 100; calls++) {
    expect(await clock.failureOf(call(), 500)).toMatchObject({ code: 'unknown-client' });
    await clock.advance(3_000);
  }
  expect(countDials(cluster) - before).toBeLessThan(20);
  listAgain();
  await clock.advance(60_000);
  await clock.until(call());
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

test('C3, L1: nodes that answer at the addresses of each other only delay a call', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  const addresses = cluster.genesis.configuration.members.map(({ address }) => address);
  const connect = cluster.connect.bind(cluster);
  const swapped = vi
    .spyOn(cluster, 'connect')
    .mockImplementation((address, events) =>
      connect(addresses.at(addresses.indexOf(address) - 1)!, events),
    );
  for (const node of cluster.nodes) node.breakLinks();
  await clock.advance(5_000);
  const patient = client.get('a');
  expect(await clock.failureOf(client.get('a', { timeoutMs: 5_000 }))).toMatchObject({
    code: 'no-quorum',
    retryable: true,
    message: expect.stringContaining('answered') as string,
  });
  swapped.mockRestore();
  expect((await clock.until(patient)).text()).toBe('1');
});
