/** L7: on which links, and for which answers, a client need not verify a signature. */
import { describe, expect, test } from 'vitest';
import { testSecretKey } from '../../../scripts/lib/fixtures/crypto.ts';
import { clusterWithSession, FakeCluster } from '../fake-cluster.ts';

/** Four nodes whose signatures become invalid once the client is connected. */
async function forging(channel: string | null) {
  const cluster = new FakeCluster();
  cluster.channel = channel;
  const { client, clock } = await clusterWithSession(cluster);
  await clock.advance(100);
  for (const node of cluster.nodes) node.forges = true;
  const outcomeOf = (call: Promise<unknown>) =>
    cluster.until(call.then(() => 'accepted').catch(() => 'refused'));
  return { cluster, client, outcomeOf };
}

const CHANNEL = 'ab'.repeat(32);
const SOON = { timeoutMs: 2_000 };

describe('L7: an answer with an invalid signature', () => {
  test('counts for a poll, if the key of its voter has signed the channel', async () => {
    const { client, outcomeOf } = await forging(CHANNEL);
    expect(await outcomeOf(client.get('a', SOON))).toBe('accepted');
  });

  test('does not count on a plain link, or in a browser', async () => {
    const { client, outcomeOf } = await forging(null);
    expect(await outcomeOf(client.get('a', SOON))).toBe('refused');
  });

  test('does not count once the key that signed the channel is replaced', async () => {
    const { cluster, client, outcomeOf } = await forging(CHANNEL);
    const members = cluster.genesis.configuration.members.map((member, at) =>
      at === 0
        ? member
        : { ...member, publicKey: cluster.ed25519.publicKey(testSecretKey(50 + at)) },
    );
    cluster.enter({ members });
    await cluster.clock.advance(5);
    expect(client.known.epoch).toBe(1);
    expect(await outcomeOf(client.get('a', SOON))).toBe('refused');
  });

  test('does not count if the key that signed the channel is only a next key', async () => {
    const { cluster, client, outcomeOf } = await forging(CHANNEL);
    const { configuration } = cluster.genesis;
    const members = configuration.members.map((member, at) => ({
      ...member,
      publicKey: cluster.ed25519.publicKey(testSecretKey(50 + at)),
      nextKey: member.publicKey,
    }));
    cluster.enter({ members, target: configuration.voters });
    await cluster.clock.advance(5);
    expect(client.known.epoch).toBe(1);
    expect(await outcomeOf(client.get('a', SOON))).toBe('refused');
  });

  test('does not wake a watch', async () => {
    const { cluster, client } = await forging(CHANNEL);
    for (const node of cluster.nodes) node.watched = [0];
    const watch = client.watch('a');
    await cluster.until(watch.next());
    void watch.next().catch(() => undefined);
    await cluster.clock.advance(20);
    expect(client.missing.map(({ reason }) => reason)).toEqual(
      cluster.nodes.map(({ id }) => `bad read-reply signature of ${id}`),
    );
  });

  test('does not become part of a receipt', async () => {
    const { cluster, client, outcomeOf } = await forging(CHANNEL);
    // Two voters suffice for the result, but the receipt needs a third.
    for (const node of cluster.nodes.slice(0, 2)) node.forges = false;
    expect(await outcomeOf(client.put('a', '2', { ...SOON, receipt: true }))).toBe('refused');
  });

  test('does not count for a write or a single node', async () => {
    const { client, outcomeOf } = await forging(CHANNEL);
    expect(await outcomeOf(client.put('a', '2', SOON))).toBe('refused');
    expect(await outcomeOf(client.get('a', { ...SOON, consistency: 'local' }))).toBe('refused');
  });
});

test('L7: a signed channel does not vouch for the answer to another query', async () => {
  const { cluster, client, outcomeOf } = await forging(CHANNEL);
  for (const node of cluster.nodes) node.misquotes = true;
  expect(await outcomeOf(client.get('a', SOON))).toBe('refused');
});
