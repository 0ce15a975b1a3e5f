/** C10: tests a client whose requests share entries with those of many others, so that only f+1 voters reply. */
import { expect, test } from 'vitest';
import type { Term } from '../../../src/consensus/model/ids.ts';
import { STATEMENT_CODE } from '../../../src/consensus/model/signing.ts';
import { testSecretKey } from '../../../scripts/lib/fixtures/crypto.ts';
import { FakeCluster } from '../fake-cluster.ts';
import type { FakeNode } from '../fake-node.ts';

/** The usual latency of an answer, and an upper bound for it if one of the f+1 voters fails. */
const USUAL_MS = 20;
const SOON_MS = 120;

/** A client that has measured the usual latency, in a cluster where every entry has requests of many clients. */
async function crowded(size = 4) {
  const cluster = new FakeCluster(size);
  for (const node of cluster.nodes) node.preparedIn = 1 as Term;
  cluster.orderMs = USUAL_MS - 2;
  const client = cluster.client();
  for (let i = 0; i < 8; i++) await cluster.until(client.increment('n'));
  await cluster.clock.advance(50);
  cluster.isCrowded = true;
  cluster.forgetRequests();
  const { clock } = cluster;
  /** The milliseconds that a further increment takes. */
  const increment = async () => {
    const before = clock.monotonicMs();
    await cluster.until(client.increment('n'));
    return clock.monotonicMs() - before;
  };
  const helpers = async () => {
    await increment();
    await clock.advance(USUAL_MS);
    return cluster.nodes.filter((node) => node.sharedReplies > 0 && node !== cluster.leader);
  };
  return { cluster, client, increment, helpers };
}

const repliesOf = ({ nodes }: FakeCluster) =>
  nodes.reduce((sum, { sharedReplies }) => sum + sharedReplies, 0);

test.each([
  [1, 4],
  [2, 7],
])('C10: the leader and f=%i of %i voters reply, and the client asks no others', async (f, n) => {
  const { cluster, increment } = await crowded(n);
  for (let i = 0; i < 10; i++) expect(await increment()).toBeLessThan(2 * USUAL_MS);
  expect(repliesOf(cluster)).toBe(10 * (f + 1));
  expect(cluster.asked).toEqual([10, ...Array<number>(n - 1).fill(0)]);
});

test.each<[string, (node: FakeNode) => void]>([
  ['is silent', (node) => (node.mute = true)],
  [
    'signs another result',
    (node) => (node.lie = (truth) => ({ ...truth, index: truth.index + 1 })),
  ],
  ['signs nothing valid', (node) => (node.forges = true)],
  ['is down', (node) => node.stop()],
])(
  'C10: if one of the f+1 voters %s, the client waits for no timeout, and later requests are not delayed',
  async (_, fail) => {
    for (const isLeader of [true, false]) {
      const { cluster, helpers, increment } = await crowded();
      const [helper] = await helpers();
      const failing = isLeader ? cluster.leader : helper!;
      fail(failing);
      // The other nodes continue without their leader.
      if (!failing.up) cluster.elect(cluster.nodes.find(({ up }) => up)!);
      expect(await increment()).toBeLessThan(SOON_MS);
      for (let i = 0; i < 5; i++) await increment();
      for (let i = 0; i < 5; i++) expect(await increment()).toBeLessThan(2 * USUAL_MS);
    }
  },
);

test.each([2, 3, 4])(
  'C10: not even the first request of a process waits for a timeout while node %i is silent',
  async (silent) => {
    for (let i = 0; i < 6; i++) {
      const cluster = new FakeCluster();
      cluster.isCrowded = true;
      cluster.orderMs = USUAL_MS - 2;
      // Each process chooses another voter.
      const client = Array.from({ length: i + 1 }, () => cluster.client()).at(-1)!;
      await cluster.clock.advance(300);
      cluster.mute(silent);
      const before = cluster.clock.monotonicMs();
      await cluster.until(client.increment('n'));
      expect(cluster.clock.monotonicMs() - before).toBeLessThan(SOON_MS);
    }
  },
);

test('C10: the client chooses another voter when one of them begins to lead', async () => {
  const { cluster, helpers, increment } = await crowded();
  const [helper] = await helpers();
  cluster.elect(helper!);
  for (let i = 0; i < 5; i++) await increment();
  await cluster.clock.advance(500);
  cluster.forgetRequests();
  for (const node of cluster.nodes) node.sharedReplies = 0;
  for (let i = 0; i < 10; i++) expect(await increment()).toBeLessThan(2 * USUAL_MS);
  expect(repliesOf(cluster)).toBe(20);
});

test('C10: the client chooses another voter when one of them goes down', async () => {
  const { cluster, helpers, increment } = await crowded();
  const [helper] = await helpers();
  helper!.stop();
  await cluster.clock.advance(500);
  for (const node of cluster.nodes) node.sharedReplies = 0;
  for (let i = 0; i < 10; i++) expect(await increment()).toBeLessThan(2 * USUAL_MS);
  expect(repliesOf(cluster)).toBe(20);
});

test('C10: the client chooses a further voter when more may be faulty', async () => {
  const { cluster, increment } = await crowded(6);
  await increment();
  cluster.join();
  const { configuration } = cluster.genesis;
  const members = cluster.nodes.map(({ id }, i) => ({
    ...configuration.members[0]!,
    id,
    publicKey: cluster.ed25519.publicKey(testSecretKey(i)),
    address: `127.0.0.1:${7001 + i}`,
  }));
  cluster.enter({ members, voters: members.map(({ id }) => id) });
  await cluster.clock.advance(500);
  for (const node of cluster.nodes) node.sharedReplies = 0;
  for (let i = 0; i < 10; i++) expect(await increment()).toBeLessThan(2 * USUAL_MS);
  expect(repliesOf(cluster)).toBe(30);
});

test('C10, R2: for the first receipt, the client also asks the voters that it did not choose', async () => {
  const { cluster, client } = await crowded();
  // The nodes learn that the client wants receipts only after they have executed the request.
  cluster.plan = ([, kind]) => [kind === STATEMENT_CODE.read ? 60 : 1];
  const before = cluster.clock.monotonicMs();
  await cluster.until(client.put('a', '1', { receipt: true }));
  expect(cluster.clock.monotonicMs() - before).toBeLessThan(200);
});

test('C10: the clients spread the load over the voters', async () => {
  const cluster = new FakeCluster();
  cluster.isCrowded = true;
  let made = 0;
  for (let i = 0; i < 12; i++) {
    // The id of the session begins with these two bytes.
    const randomBytes = (count: number) =>
      Uint8Array.from({ length: count }, (_, at) => [0, i][at] ?? made++);
    const client = cluster.client({}, { randomBytes });
    await cluster.clock.advance(300);
    await cluster.until(client.increment('n'));
    await client.close();
  }
  expect(cluster.nodes.map(({ sharedReplies }) => sharedReplies)).toEqual([12, 4, 4, 4]);
});

test('C10: the client repeats a request only once, although replies come one after another', async () => {
  const { cluster, helpers, increment } = await crowded(7);
  const silent = await helpers();
  for (const helper of silent) helper.mute = true;
  const spared = cluster.nodes.filter((node) => node !== cluster.leader && !silent.includes(node));
  const delays = new Map<string, number>(spared.map(({ id }, i) => [id, 60 * i]));
  cluster.plan = ([, kind, , ...rest]) => {
    const signer = String.fromCharCode(...rest.slice(0, 2));
    return [1 + (kind === STATEMENT_CODE['client-reply'] ? (delays.get(signer) ?? 0) : 0)];
  };
  cluster.forgetRequests();
  await increment();
  expect(spared.map(({ requests }) => requests.length)).toEqual([1, 1, 1, 1]);
});
