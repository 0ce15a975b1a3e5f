/**
 * C5, C8: tests reads and polls that are in flight while voters are replaced. Answers of two epochs never count
 * together, and the bound of one epoch says nothing about the next one.
 */
import { describe, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import type { QuorumPoll } from '../../src/client/reads/polls.ts';
import type { Member } from '../../src/consensus/model/configuration.ts';
import type { EpochProof } from '../../src/consensus/model/certificate.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import type { ReadRequest } from '../../src/consensus/model/message.ts';
import { encodeCustomMachineResult } from '../../src/machine/custom-encoding.ts';
import { encodeQueryResult } from '../../scripts/lib/protocol/queries.ts';
import { proveNextEpoch } from '../../scripts/lib/fixtures/epochs.ts';
import { testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import { ADMIN_KEY, clusterWithSession, type FakeCluster } from './fake-cluster.ts';
import type { FakeNode } from './fake-node.ts';

const text = (value: unknown): string => new TextDecoder().decode(value as Uint8Array);
const all = (result: Uint8Array): Uint8Array =>
  encodeQueryResult({ type: 'all', results: [result] });
const numberOf = (id: string): number => Number(id.slice(1));

/** How a client asks for the value of `a`, and how a node answers. */
interface Way {
  readonly ask: (client: TangaroaClient) => Promise<string | null>;
  readonly answer: (value: string) => Uint8Array;
}

const READ: Way = {
  ask: async (client) => text((await client.get('a')).value),
  answer: (value) => {
    const found = { value: utf8(value), revision: { index: 1, order: 0 } };
    return all(encodeQueryResult({ type: 'get', found }));
  },
};

/** Returns the answer that at least f+1 voters gave. */
const alike: QuorumPoll<string>['judge'] = (said, faults) => {
  const texts = said.map(({ result }) => (result.type === 'answer' ? text(result.bytes) : ''));
  return texts.find((one) => texts.filter((other) => other === one).length > faults) ?? null;
};

const POLL: Way = {
  ask: (client) => client.polls.ask({ query: utf8('a'), since: null, judge: alike }),
  answer: (value) => all(encodeCustomMachineResult({ type: 'answer', bytes: utf8(value) })),
};

/** Announces that `next` are to vote instead of n1 to n4. Returns the proof of the epoch in which they do. */
function announce(cluster: FakeCluster, next: readonly string[]): EpochProof {
  const { members } = cluster.node(1).epochs.configuration;
  const secretOf = (id: NodeId): Uint8Array => testSecretKey(numberOf(id) - 1);
  const added = next
    .filter((id) => numberOf(id) > 4)
    .map((): Member => {
      const { id } = cluster.join();
      const publicKey = cluster.ed25519.publicKey(secretOf(id));
      return { id, publicKey, address: `127.0.0.1:${7000 + numberOf(id)}`, nextKey: null };
    });
  const voters = next as readonly NodeId[];
  cluster.enter({ target: voters, members: [...members, ...added] });
  const listed = [...members, ...added].filter(({ id }) => voters.includes(id));
  const { clusterId } = cluster.genesis;
  const signers = { clusterId, ed25519: cluster.ed25519, secretOf };
  return proveNextEpoch(cluster.node(1).epochs, { voters, target: null, members: listed }, signers);
}

describe('while voters are replaced', () => {
  // Before the query, another client has put a=2 in the new epoch, and got its answer. This client learns of that epoch
  // while it waits for answers.
  test.each([
    ['C5: a read', 'nobody lies', READ, ['n1', 'n2', 'n5', 'n6'], null],
    ['C5: a read', 'n4 lies', READ, ['n1', 'n2', 'n4', 'n5'], 4],
    ['C8: a poll', 'nobody lies', POLL, ['n1', 'n2', 'n5', 'n6'], null],
    ['C8: a poll', 'n4 lies', POLL, ['n1', 'n2', 'n4', 'n5'], 4],
  ])('%s shows what was acknowledged before it, if %s', async (_, __, way, next, liar) => {
    const { cluster, client, clock } = await clusterWithSession();
    const proof = announce(cluster, next);
    await clock.advance(1_000);
    const before = cluster.machine.index;
    // The entry that ends the old epoch. n1, n3 and n4 have prepared it, and do not know that it is committed.
    const end = before + 1;
    const write = before + 3;
    await cluster.until(cluster.client({ secretKey: ADMIN_KEY }).put('a', '2'));

    for (const number of [1, 3, 4])
      cluster.node(number).readLie = { applied: before, prepared: end, result: way.answer('1') };
    // The other voters of the new epoch have prepared a=2. Their answers reach the client a little later.
    const early = next.map(numberOf).filter((number) => ![1, 3, 4].includes(number));
    cluster.mute(...early);
    for (const number of early) {
      const node = cluster.node(number);
      node.enter(proof);
      node.readLie = { applied: write, prepared: write, result: way.answer('2') };
    }
    // If nobody lies, n5 and n6 have acknowledged a=2, and n2 does not know yet that it is committed.
    if (liar === null)
      cluster.node(2).readLie = { applied: end, prepared: write, result: way.answer('1') };

    const reading = way.ask(client);
    await clock.advance(10);
    // n1 enters the new epoch, and has no later entry yet. The faulty node claims the same.
    for (const number of [1, ...(liar === null ? [] : [liar])]) {
      const node = cluster.node(number);
      node.enter(proof);
      node.readLie = { applied: end, prepared: end, result: way.answer('1') };
    }
    await clock.advance(3);
    cluster.hearAll();
    // A poll without an answer is sent through the log, which has a=2.
    expect((await cluster.until(reading)) ?? '2').toBe('2');
  });

  test('C5: a read waits for the voters that enter the new epoch last', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    const proof = announce(cluster, ['n1', 'n2', 'n3', 'n5']);
    await clock.advance(1_000);
    const ordered = cluster.machine.bundles.length;
    cluster.node(1).enter(proof);
    await clock.advance(5);
    const reading = client.get('a');
    await clock.advance(10);
    for (const number of [2, 3, 4, 5]) cluster.node(number).enter(proof);
    const since = clock.monotonicMs();
    expect(text((await cluster.until(reading)).value)).toBe('1');
    expect(clock.monotonicMs() - since).toBeLessThan(10);
    expect(cluster.machine.bundles.length).toBe(ordered);
  });

  /** The client learns of the new epoch. */
  const learnings = {
    'from the nodes': async ({ nodes, clock }: FakeCluster, proof: EpochProof) => {
      for (const node of nodes) node.enter(proof);
      await clock.advance(2);
    },
    'in a handshake that never ends': async (
      { nodes, clock }: FakeCluster,
      proof: EpochProof,
      knows: () => boolean,
    ) => {
      for (const { epochs } of nodes) epochs.add(proof);
      const last = nodes[3] as FakeNode;
      last.neverWelcomes = true;
      last.breakLinks();
      while (!knows()) await clock.advance(1);
    },
  };

  test.each(Object.entries(learnings))(
    'C8: one faulty node from each epoch cannot convince a client together, if it learns of the second %s',
    async (_, learn) => {
      const { cluster, client, clock } = await clusterWithSession();
      const proof = announce(cluster, ['n1', 'n2', 'n4', 'n5']);
      await clock.advance(1_000);
      // The answers of the honest nodes take longer.
      cluster.mute(1, 2, 4);
      const [replaced, joined] = [cluster.node(3), cluster.node(5)];
      const lie = { applied: 1e6, prepared: 1e6, result: POLL.answer('a lie') };
      replaced.readLie = lie;
      joined.readLie = lie;
      const { index } = cluster.machine;
      const { epoch } = client.known;
      const asking = client.polls.ask({ query: utf8('a'), since: index, judge: alike });
      await clock.advance(3);
      await learn(cluster, proof, () => client.known.epoch > epoch);
      // The client did not query the new voter. The replaced voter passed the query on to it.
      joined.waiting.ask(replaced.reads.at(-1) as ReadRequest, index);
      await clock.advance(1);
      cluster.hearAll();
      expect(await cluster.until(asking)).not.toBe('a lie');
    },
  );
});
