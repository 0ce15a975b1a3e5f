/** C9: tests live updates, with voters that lie, are silent, or have no capacity. */
import { expect, test } from 'vitest';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { testSecretKey } from '../../../scripts/lib/fixtures/crypto.ts';
import { proveNextEpoch } from '../../../scripts/lib/fixtures/epochs.ts';
import { clusterWithSession, type FakeCluster } from '../fake-cluster.ts';

/** Follows a key, and returns the texts that the watch has shown so far. */
function follow(client: TangaroaClient, key: string, signal?: AbortSignal): (string | null)[] {
  const seen: (string | null)[] = [];
  const run = async (): Promise<void> => {
    for await (const answer of client.watch(key, { signal })) seen.push(answer.text());
  };
  run().catch((error: unknown) => seen.push((error as { code: string }).code));
  return seen;
}

function setWatched(cluster: FakeCluster, watched: FakeCluster['nodes'][number]['watched']): void {
  for (const node of cluster.nodes) node.watched = watched;
}

test('C9: notifications of f+1 voters trigger a read, and those of one faulty node do not', async () => {
  const { cluster, client } = await clusterWithSession();
  setWatched(cluster, 'nothing changed');
  cluster.node(1).watched = [0, 7, 65_535];
  const seen = follow(client, 'a');
  await cluster.clock.advance(1_000);
  expect(seen).toEqual(['1']);
  const reads = cluster.node(2).reads.length;
  await cluster.clock.advance(2_000);
  expect(cluster.node(2).reads.length).toBeLessThan(reads + 3);
  cluster.node(2).watched = [0];
  await cluster.until(client.put('a', '2'));
  // The subscriptions are renewed, and now two voters report that the value has changed.
  await cluster.clock.advance(9_000);
  expect(seen).toEqual(['1', '2']);
  await client.close();
  await cluster.clock.advance(10);
  expect(seen).toEqual(['1', '2', 'closed']);
});

test('C9: with voters that refuse its watches, the client polls every second', async () => {
  const { cluster, client } = await clusterWithSession();
  const seen = follow(client, 'a');
  await cluster.clock.advance(500);
  await cluster.until(client.put('a', '2'));
  await cluster.clock.advance(2_500);
  expect(seen).toEqual(['1', '2']);
});

test('C9: the client polls less often again once voters have capacity for its subscription', async () => {
  const { cluster, client } = await clusterWithSession();
  setWatched(cluster, []);
  follow(client, 'a');
  await cluster.clock.advance(2_000);
  setWatched(cluster, 'nothing changed');
  await cluster.clock.advance(10_000);
  const reads = cluster.node(1).reads.length;
  await cluster.clock.advance(20_000);
  expect(cluster.node(1).reads.length).toBeLessThan(reads + 5);
});

test('C9: all watches of a client share a subscription', async () => {
  const { cluster, client } = await clusterWithSession();
  setWatched(cluster, 'nothing changed');
  for (let at = 0; at < 300; at++) follow(client, `k${at}`);
  await cluster.clock.advance(1_000);
  const asked = cluster.node(1).reads.filter(({ query }) => query[0] === 0xf9);
  expect(asked.length).toBeLessThan(4);
});

test('a watch ends with its signal, and continues after an outage', async () => {
  const { cluster, client } = await clusterWithSession();
  const end = new AbortController();
  const seen = follow(client, 'a', end.signal);
  await cluster.clock.advance(500);
  for (const node of cluster.nodes) node.stalls = true;
  await cluster.clock.advance(40_000);
  expect(seen).toEqual(['1']);
  for (const node of cluster.nodes) node.stalls = false;
  await cluster.until(client.put('a', '2'));
  await cluster.clock.advance(5_000);
  expect(seen).toEqual(['1', '2']);
  end.abort();
  await cluster.clock.advance(10);
  expect(seen).toEqual(['1', '2', 'aborted']);
});

test.each([
  ['cluster', 'wrong-cluster'],
  ['unknown-id', 'unknown-client'],
] as const)('a watch ends if the nodes refuse the client permanently: %s', async (code, error) => {
  const { cluster, client } = await clusterWithSession();
  setWatched(cluster, 'nothing changed');
  const seen = follow(client, 'a');
  await cluster.clock.advance(500);
  for (const node of cluster.nodes) {
    node.turnsAway = { kind: 'reject', code, reason: 'gone' };
    node.breakLinks();
  }
  await cluster.clock.advance(10_000);
  expect(seen).toEqual(['1', error]);
});

test('a watch ends when its caller stops iterating, although nothing changes', async () => {
  const { cluster, client } = await clusterWithSession();
  setWatched(cluster, 'nothing changed');
  const answers = client.watch('a');
  await cluster.until(answers.next());
  const next = answers.next();
  await cluster.clock.advance(500);
  const end = { done: true, value: undefined };
  expect(await cluster.until(answers.return!(), 1_000)).toEqual(end);
  expect(await cluster.until(next, 1_000)).toEqual(end);
  const reads = cluster.node(1).reads.length;
  await cluster.clock.advance(30_000);
  expect(cluster.node(1).reads.length).toBe(reads);
});

test('a watch waits timeoutMs for its first answer, and indefinitely for later ones', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  setWatched(cluster, null);
  const running = client.watch('a', { timeoutMs: 1_000 });
  await clock.until(running.next());
  const { plan } = cluster;
  cluster.plan = () => [];
  const next = running.next();
  const begun = clock.monotonicMs();
  const error = await clock.failureOf(client.watch('a', { timeoutMs: 2_000 }).next());
  expect(error).toMatchObject({ retryable: true, call: 'watch "a"' });
  expect(clock.monotonicMs() - begun).toBeLessThan(3_000);
  await clock.advance(40_000);
  cluster.plan = plan;
  await clock.until(client.put('a', '2'));
  expect(await clock.until(next)).toMatchObject({ value: { value: Uint8Array.of(0x32) } });
});

test('the error that ends a waiting watch names its key, and its stack includes the caller', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  setWatched(cluster, 'nothing changed');
  const showLogin = async (): Promise<void> => {
    for await (const _ of client.watch('a'));
  };
  const failed = clock.failureOf(showLogin());
  await clock.advance(1_000);
  await client.close();
  expect(await failed).toMatchObject({ code: 'closed', call: 'watch "a"' });
  expect(((await failed) as Error).stack).toContain('showLogin');
});

test('L2: a voter that enters the epoch late gets the subscriptions once more, however many proofs it sends', async () => {
  const { cluster, client } = await clusterWithSession();
  setWatched(cluster, 'nothing changed');
  follow(client, 'a');
  const late = cluster.node(4);
  const secretOf = (id: string): Uint8Array => testSecretKey(Number(id.slice(1)) - 1);
  const signers = { clusterId: cluster.genesis.clusterId, ed25519: cluster.ed25519, secretOf };
  const proofs = [1, 2].map(() => {
    const proof = proveNextEpoch(cluster.node(1).epochs, {}, signers);
    for (const node of cluster.nodes) if (node !== late) node.enter(proof);
    return proof;
  });
  await cluster.clock.advance(500);
  const sentAfter = async (...announced: typeof proofs): Promise<number> => {
    const before = late.reads.length;
    for (const proof of announced) late.announce(proof);
    await cluster.clock.advance(50);
    return late.reads.length - before;
  };
  const [old, current] = proofs as [(typeof proofs)[0], (typeof proofs)[0]];
  expect(await sentAfter(old, old)).toBe(0);
  expect(await sentAfter(current)).toBe(1);
  expect(await sentAfter(current, old, current)).toBe(0);
});
