/** Tests clients that wait or sleep while new epochs begin (C3, G5). */
import { describe, expect, test } from 'vitest';
import type { Member } from '../../src/consensus/model/configuration.ts';
import type { Epoch, NodeId } from '../../src/consensus/model/ids.ts';
import { testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import { FakeCluster, clusterWithSession } from './fake-cluster.ts';

test('C3, execution 14: a client sends a request again at once if nodes answered it in different epochs', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  const others = [2, 3, 4].map((number) => cluster.node(number));
  for (const node of others) node.mute = true;
  const answer = client.increment('visits');
  await clock.advance(20);
  for (const node of others) node.mute = false;
  const index = BigInt(cluster.machine.index);

  cluster.enter({});
  const beganMs = clock.monotonicMs();
  expect(await clock.until(answer)).toMatchObject({ value: 1n, index, verified: true });
  // No timer of the client expires this early.
  expect(clock.monotonicMs() - beganMs).toBeLessThan(20);
});

describe('C3: matching answers of f+1 nodes count only within one epoch', () => {
  test('refusals of a local read', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    cluster.node(1).refusesReads = 'forbidden';
    cluster.mute(2, 3, 4);
    const answer = client.get('a', { consistency: 'local' });
    await clock.advance(5_000);
    // The next epoch allows the read, and a faulty node refuses it.
    cluster.node(1).refusesReads = null;
    cluster.mute(1);
    cluster.node(4).refusesReads = 'forbidden';
    cluster.node(4).mute = false;
    cluster.enter({});
    await clock.advance(5_000);
    cluster.hearAll();
    expect((await clock.until(answer)).node).not.toBe('n4');
  });

  test('nodes that reject the client', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    const unknown = { kind: 'reject', code: 'unknown-id', reason: 'not listed' } as const;
    const turnAway = (number: number): void => {
      cluster.node(number).turnsAway = unknown;
      cluster.node(number).breakLinks();
    };
    turnAway(2);
    await clock.advance(10_000);
    const { dials } = cluster.node(2);
    while (cluster.node(2).dials === dials) await clock.advance(1);
    await clock.advance(5);
    cluster.enter({});
    cluster.node(2).turnsAway = null;
    turnAway(4);
    cluster.mute(1, 3);
    const answer = client.get('a', { consistency: 'local' });
    await clock.advance(200);
    cluster.hearAll();
    expect((await clock.until(answer)).verified).toBe(false);
  });
});

test('G5: a client that missed five epochs follows by their proofs, if it still knows one node', async () => {
  const { cluster, client } = await clusterWithSession();
  const sleeping = cluster.nodes.slice();
  for (const node of sleeping) node.stop();
  for (const gone of ['n1', 'n2', 'n3', null, null]) {
    const { members, voters } = cluster.node(4).epochs.configuration;
    if (gone === null) {
      cluster.enter({});
      continue;
    }
    const { id } = cluster.join();
    const number = Number(id.slice(1));
    const publicKey = cluster.ed25519.publicKey(testSecretKey(number - 1));
    const fresh: Member = { id, publicKey, address: `127.0.0.1:${7000 + number}`, nextKey: null };
    const staying = (each: NodeId): boolean => each !== gone;
    cluster.enter({
      voters: [...voters.filter(staying), id],
      members: [...members.filter((member) => staying(member.id)), fresh],
    });
  }
  cluster.node(4).start();
  cluster.elect(cluster.node(5));
  expect((await cluster.until(client.get('a'))).verified).toBe(true);
  expect(client.known.epoch).toBe(5);
  expect(client.known.voters).toEqual(['n4', 'n5', 'n6', 'n7']);
});

test('C3: the client asks voters again that have answered in an earlier epoch', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  cluster.enter({});
  cluster.enter({});
  await clock.advance(100);
  // Two voters enter the epochs after the client, and one is down.
  cluster.node(2).epochLie = 0 as Epoch;
  cluster.node(3).epochLie = 1 as Epoch;
  cluster.mute(4);
  const answer = client.increment('n');
  await clock.advance(2_000);
  cluster.node(2).epochLie = null;
  cluster.node(3).epochLie = null;
  expect(await clock.until(answer)).toMatchObject({ value: 1n, verified: true });
});

test('L1: a client sends no request over a link whose key was replaced', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  const [honest, thief] = [cluster.node(3), cluster.node(4)];
  const publicKey = cluster.ed25519.publicKey(testSecretKey(50));
  const { members } = cluster.genesis.configuration;
  // An answer with the former key would close the link.
  thief.mute = true;
  cluster.enter({
    members: members.map((each) => (each.id === thief.id ? { ...each, publicKey } : each)),
  });
  await clock.advance(5);
  for (const { requests } of [honest, thief]) requests.length = 0;
  // A refusal makes the client send its request to all nodes.
  cluster.leader.refuses = 'stopping';
  await cluster.until(client.put('a', 'secret'));
  expect(honest.requests).not.toHaveLength(0);
  expect(honest.dials).toBe(1);
  expect(thief.requests).toHaveLength(0);
});

test('a query to one node follows it to the address that a handshake proves', async () => {
  const cluster = new FakeCluster();
  const { members } = cluster.genesis.configuration;
  cluster.enter({ members: members.with(3, { ...members[3]!, address: 'moved.invalid:7101' }) });
  expect(await cluster.until(cluster.client().status('n4'), 1_000)).toMatchObject({ node: 'n4' });
});
