/**
 * R2: tests that a client gets valid receipts despite faulty nodes, and otherwise reports what is known about the
 * write.
 */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { Provenance } from '../../../src/client/api.ts';
import { verifyReceipt, type ProvenReceipt } from '../../../src/client/receipt-proof.ts';
import type { Epoch, NodeId } from '../../../src/consensus/model/ids.ts';
import { portableDigest } from '../../../src/crypto/digest.ts';
import { encodeError } from '../../../src/machine/error-result.ts';
import { decodeClientMessage } from '../../../src/wire/client.ts';
import { RECEIPT_OPCODE } from '../../../src/wire/receipt.ts';
import { fakeEd25519 } from '../../../scripts/lib/fixtures/crypto.ts';
import { FakeCluster, clusterWithSession } from '../fake-cluster.ts';
import type { FakeNode } from '../fake-node.ts';

const RECEIPT = { receipt: true, timeoutMs: 5_000 } as const;

/** Makes these nodes forget which requests they executed, or remember them again. */
function forget(cluster: FakeCluster, areForgetful: boolean, ...numbers: readonly number[]): void {
  for (const number of numbers)
    cluster.node(number).receiptLie = areForgetful ? () => new Uint8Array() : null;
}

/** The proven content of an answer's receipt. */
function proven(cluster: FakeCluster, { receipt = '' }: Provenance): ProvenReceipt {
  const { clock, genesis } = cluster;
  const deps = { digest: portableDigest, ed25519: fakeEd25519, clock };
  const epochs = cluster.node(1).epochs.proofsAfter(0 as Epoch);
  const verdict = verifyReceipt(receipt, genesis, deps, epochs);
  if (!verdict.ok) throw new Error(verdict.reason);
  return verdict.receipt;
}

test('R2: every operation can have a receipt', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  const put = await clock.until(client.put('a', '1', RECEIPT));
  expect(proven(cluster, put)).toMatchObject({
    command: { type: 'put', key: utf8('a'), value: utf8('1') },
    answer: { revision: put.revision },
    client: 'alice',
    index: put.index,
    voters: 4,
  });
  const get = await clock.until(client.get('a', RECEIPT));
  expect(proven(cluster, get).answer).toMatchObject({ value: utf8('1'), revision: put.revision });
  const rest = [
    client.increment('n', 2n, RECEIPT),
    client.scanPage({}, RECEIPT),
    client.transaction({ then: [{ type: 'delete', key: 'a' }] }, RECEIPT),
    client.delete('n', RECEIPT),
  ];
  const types = (await clock.until(Promise.all(rest))).map((each) => proven(cluster, each));
  const kinds = types.map(({ command }) => command.type);
  expect(kinds).toEqual(['increment', 'scan', 'transaction', 'delete']);
  expect(await clock.until(client.put('a', '2'))).not.toHaveProperty('receipt');
});

test('R2: voters that know which process wants receipts send them without a query', async () => {
  const { cluster, client } = await clusterWithSession();
  const asked = (): number =>
    cluster.nodes.flatMap(({ reads }) =>
      reads.filter(({ query: [code] }) => code === RECEIPT_OPCODE),
    ).length;
  for (let i = 0; i < 5; i++)
    proven(cluster, await cluster.until(client.put('a', String(i), RECEIPT)));
  expect(asked()).toBe(0);
  // A voter with a new link does not know this yet, and sends an ordinary reply.
  for (const node of cluster.nodes.slice(1)) node.tellsReceipts = false;
  proven(cluster, await cluster.until(client.put('a', 'last', RECEIPT)));
  expect(asked()).toBeGreaterThan(0);
});

test('R2: an operation with a receipt has its own request, while others share theirs', async () => {
  const { cluster, client } = await clusterWithSession();
  const all = Array.from({ length: 9 }, (_, i) =>
    client.put(`k${i}`, 'v', i % 3 === 1 ? RECEIPT : {}),
  );
  const answers = await cluster.until(Promise.all(all));
  expect(answers.map(({ receipt }) => receipt !== undefined)).toEqual(
    answers.map((_, i) => i % 3 === 1),
  );
  expect(cluster.machine.bundles.slice(1)).toEqual([1, 1, 2, 1, 2, 1, 1]);
});

test('R2: many requests go out together, so that they share entries, even if their answers come one by one', async () => {
  const { cluster, client } = await clusterWithSession();
  await cluster.until(client.put('first', '1', RECEIPT));
  let answers = 0;
  cluster.plan = (frame) => [
    decodeClientMessage(frame, cluster.context).ok ? 1 : 1 + (answers++ % 20),
  ];
  const all = Promise.all(Array.from({ length: 168 }, (_, i) => client.put(`k${i}`, 'v', RECEIPT)));
  const together: number[] = [];
  while (cluster.leader.requests.length < 169) {
    const before = cluster.leader.requests.length;
    await cluster.clock.advance(1);
    const sent = cluster.leader.requests.length - before;
    if (sent > 0) together.push(sent);
  }
  await cluster.until(all);
  expect(Math.min(...together)).toBeGreaterThanOrEqual(28);
});

test('R1: two processes that send the same command at once get their own receipts', async () => {
  const cluster = new FakeCluster();
  const clients = [cluster.client(), cluster.client()];
  const all = clients.map((client) => client.increment('n', 1n, RECEIPT));
  const answers = await cluster.until(Promise.all(all));
  const numbers = cluster.leader.requests.map(({ statement }) => statement.first);
  expect(new Set(numbers).size).toBe(1);
  expect(new Set(answers.map(({ value }) => value)).size).toBe(clients.length);
  for (const answer of answers)
    expect(proven(cluster, answer).answer).toMatchObject({ value: answer.value });
});

test('R2: other operations wait at most five seconds for a missing receipt', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  cluster.node(4).stop();
  forget(cluster, true, 3);
  const failing = clock.failureOf(client.put('a', '1', { receipt: true, timeoutMs: 20_000 }));
  const startMs = clock.monotonicMs();
  const count = 5 * limits.processRequestsMax;
  for (let i = 0; i < count; i++) await clock.until(client.put('b', String(i)));
  expect(clock.monotonicMs() - startMs).toBeLessThan(6_500);
  expect(await failing).toMatchObject({ code: 'no-receipt', outcome: 'applied' });
});

test('R2: the client does not acknowledge a request before it has its receipt', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  // Two nodes know the request, and are slow to answer.
  forget(cluster, true, 3, 4);
  const proving = client.put('a', '1', RECEIPT);
  await clock.advance(50);
  const { first } = cluster.leader.requests.at(-1)!.statement;
  for (let i = 0; i < 5; i++) await clock.until(client.put('b', String(i)));
  expect(cluster.leader.requests.at(-1)!.statement.acknowledged).toBe(first - 1n);
  forget(cluster, false, 3, 4);
  proven(cluster, await clock.until(proving));
  await clock.until(client.put('b', 'last'));
  expect(cluster.leader.requests.at(-1)!.statement.acknowledged).toBeGreaterThan(first);
});

describe('R2: a node that lies', () => {
  const changed = (at: number) => (truth: Uint8Array) =>
    truth.map((byte, i) => (i === at ? byte ^ 1 : byte));
  const lies: Readonly<Record<string, (liar: FakeNode) => void>> = {
    'signs its answer to another query': (liar) => (liar.misquotes = true),
    'names another entry': (liar) => (liar.receiptLie = changed(7)),
    'names another time': (liar) => (liar.receiptLie = changed(64)),
    'names another result': (liar) => (liar.receiptLie = changed(110)),
    'knows of nothing': (liar) => (liar.receiptLie = () => new Uint8Array()),
    'says rubbish': (liar) => (liar.receiptLie = () => Uint8Array.of(7)),
    'pretends to be old': (liar) => (liar.receiptLie = () => encodeError('invalid-query')),
    'speaks of another epoch': (liar) => (liar.epochLie = 1 as Epoch),
  };

  const all = Object.entries(lies).flatMap(([what, lie]) =>
    [true, false].map((isAsked) => [what, isAsked ? 'when asked' : 'unasked', lie] as const),
  );

  test.each(all)('%s %s, and prevents no receipt', async (_, when, lie) => {
    for (const number of [1, 2, 3, 4]) {
      const cluster = new FakeCluster();
      for (const node of cluster.nodes) node.tellsReceipts = when === 'unasked';
      const liar = cluster.node(number);
      const client = cluster.client();
      await cluster.until(client.put('first', '1'));
      lie(liar);
      const { signers } = proven(cluster, await cluster.until(client.put('a', '1', RECEIPT)));
      expect(signers).toEqual(['n1', 'n2', 'n3', 'n4'].filter((id) => id !== liar.id));
    }
  });

  test('together with a missing node prevents a receipt, but the write is known to be applied', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    await clock.until(client.increment('n'));
    cluster.node(4).stop();
    forget(cluster, true, 3);
    const error = await clock.failureOf(client.increment('n', 1n, RECEIPT));
    expect(error).toMatchObject({
      code: 'no-receipt',
      outcome: 'applied',
      retryable: false,
      answer: { value: 2n },
      message: expect.stringMatching(
        /^2 of 4 voters have signed the receipt within 5000 ms, but 3 are needed \(n1 and n2; n4 at \S+ \(connection refused\)\): this receipt cannot be obtained later, but .* It was applied\.$/u,
      ) as string,
    });
    const read = await clock.failureOf(client.get('n', RECEIPT));
    expect(read).toMatchObject({ code: 'no-receipt', outcome: 'not-applied', retryable: true });
    expect(client.pending).toBe(0);
    // The cluster and the client continue to work.
    expect(await clock.until(client.increment('n'))).toMatchObject({ value: 3n });
  });
});

test('R2: a node that answers the receipt query with an error does not count', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  const refuse = (number: number): void => {
    const node = cluster.node(number);
    node.tellsReceipts = false;
    node.receiptLie = () => encodeError('invalid-query');
  };
  refuse(2);
  proven(cluster, await clock.until(client.put('a', '1', RECEIPT)));
  refuse(1);
  const failure = await clock.failureOf(client.put('a', '2', { ...RECEIPT, timeoutMs: 1_000 }));
  expect(failure).toMatchObject({
    code: 'no-receipt',
    outcome: 'applied',
    answer: { verified: true },
  });
});

test('R2: in a new epoch, the client asks all nodes again', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  forget(cluster, true, 3, 4);
  const proving = client.put('a', '1', RECEIPT);
  await clock.advance(50);
  cluster.enter({ first: 'n2' as NodeId });
  forget(cluster, false, 3, 4);
  expect(proven(cluster, await clock.until(proving))).toMatchObject({ epoch: 1, index: 3n });
});

test('the client refuses an operation that cannot have a receipt before it sends anything', async () => {
  const raft = new FakeCluster(4, 'raft');
  expect(await raft.failureOf(raft.client().put('a', '1', RECEIPT))).toMatchObject({
    code: 'no-receipt',
    outcome: 'not-applied',
    message: 'the cluster runs plain Raft, whose nodes sign nothing: nothing was sent',
  });
  const cluster = new FakeCluster();
  const local = cluster.client().get('a', { ...RECEIPT, consistency: 'local' });
  expect(await cluster.failureOf(local)).toMatchObject({ code: 'invalid-argument' });
});

test('a failed operation has no receipt, and its usual error', async () => {
  const { cluster, client } = await clusterWithSession();
  await cluster.until(client.put('a', 'text'));
  expect(await cluster.failureOf(client.increment('a', 1n, RECEIPT))).toMatchObject({
    code: 'wrong-type',
    outcome: 'not-applied',
  });
});

test('if the client is closed or the caller aborts, the error says that the write was applied', async () => {
  const cluster = new FakeCluster();
  const { clock } = cluster;
  forget(cluster, true, 2, 3);
  const client = cluster.client();
  const abort = new AbortController();
  const aborted = clock.failureOf(client.put('a', '1', { ...RECEIPT, signal: abort.signal }));
  const closed = clock.failureOf(client.put('b', '1', RECEIPT));
  await clock.advance(200);
  abort.abort();
  expect(await aborted).toMatchObject({ code: 'aborted', outcome: 'applied' });
  await client.close();
  expect(await closed).toMatchObject({ code: 'closed', outcome: 'applied' });
});

test('R2: despite loss, delay and duplication, every receipt is valid', async () => {
  await fc.assert(
    fc.property(fc.nat(2_147_483_645), async (seed) => {
      const cluster = new FakeCluster();
      const { clock } = cluster;
      let state = seed + 1;
      const below = (limit: number): number => (state = (state * 48_271) % 2_147_483_647) % limit;
      cluster.plan = () => (below(100) < 15 ? [] : below(10) < 2 ? [1, 40] : [1 + below(30)]);
      const client = cluster.client();
      const all = Array.from({ length: 12 }, (_, i) =>
        client.increment(`k${i}`, 1n, { receipt: i % 2 === 0, timeoutMs: 60_000 }),
      );
      for (const [i, answer] of (await clock.until(Promise.all(all))).entries())
        if (i % 2 === 0) expect(proven(cluster, answer).command).toMatchObject({ by: 1n });
    }),
    { numRuns: 25 },
  );
});
