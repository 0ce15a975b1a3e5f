/** Programs get the same answers from the library whether or not values are sealed. */
import { expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { Random } from '../../../src/base/random.ts';
import { formatSealed, isSealed } from '../../../src/base/sealed-value.ts';
import type {
  ChangeBatch,
  Provenance,
  ReadableGet,
  ReadableItem,
  ReadablePage,
  Transaction,
} from '../../../src/client/api.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import type { TangaroaError } from '../../../src/client/errors.ts';
import { verifyReceipt } from '../../../src/client/receipt-proof.ts';
import { portableDigest } from '../../../src/crypto/digest.ts';
import { encryptValue } from '../../../src/crypto/value-encryption.ts';
import { fakeEd25519 } from '../../../scripts/lib/fixtures/crypto.ts';
import { changingSealer, sealerOf, sealingKey, sealingKeys } from '../../support/sealing.ts';
import { FakeCluster, clusterWithSession } from '../fake-cluster.ts';

const acme = sealingKeys('a', 'one');
const sealer = sealerOf(acme);

type Call = (client: TangaroaClient) => Promise<unknown>;

/** Calls for four keys, of which those that begin with `a` are sealed. */
function randomCall(random: Random): Call {
  const one = <T>(...of: readonly T[]): T => of[random.below(of.length)] as T;
  const key = (): string => one('a1', 'a2', 'b1', 'b2');
  const value = (): string => one('x', 'y', 'longer than a block of the padding', '');
  const relation = (): 'equal' => one('equal', 'not-equal', 'less', 'greater') as 'equal';
  const compare = () =>
    one(
      { key: key(), relation: relation(), value: value() },
      { key: key(), exists: one(true, false) },
      { key: key(), relation: relation(), revision: `${random.below(60)}.0` },
    );
  const operation = () =>
    one(
      { type: 'put', key: key(), value: value() } as const,
      { type: 'get', key: key() } as const,
      { type: 'delete', key: key() } as const,
    );
  const some = <T>(of: () => T): T[] => Array.from({ length: random.below(3) }, of);
  const [name, text, prefix] = [key(), value(), one('', 'a', 'b')];
  const transaction: Transaction = {
    if: some(compare),
    then: some(operation),
    else: some(operation),
  };
  return one<Call>(
    (client) => client.put(name, text),
    (client) => client.put(name, text, { ttlMs: 60_000 }),
    (client) => client.get(name),
    (client) => client.delete(name),
    (client) => client.scanPage({ prefix }),
    (client) => client.transaction(transaction),
    (client) => client.transaction(transaction),
  );
}

async function sameAnswers(calls: number): Promise<void> {
  const make = (): FakeCluster => new FakeCluster(4, 'tangaroa', { edition: 2 });
  const sealed = await clusterWithSession(make(), { sealer });
  const plain = await clusterWithSession(make());
  const random = new Random(calls);
  const kinds = new Set<unknown>();
  for (let at = 0; at < calls; at++) {
    const call = randomCall(random);
    const wanted = await plain.clock.until(call(plain.client));
    const got = await sealed.clock.until(call(sealed.client));
    expect(JSON.stringify(got)).toBe(JSON.stringify(wanted));
    kinds.add((wanted as { readonly succeeded?: boolean }).succeeded);
  }
  expect(kinds.size).toBe(3);
  for (const [key, stored] of sealed.cluster.machine.cells)
    expect(isSealed(stored.value as Uint8Array)).toBe(key.startsWith('61'));
}

test('random calls get the same answers', () => sameAnswers(100));

test('a thousand random calls get the same answers', { tags: 'long', timeout: 120_000 }, () =>
  sameAnswers(1_000),
);

test('a compare-and-set stays exact while others change the key', async () => {
  const { cluster, client, clock } = await clusterWithSession(new FakeCluster(), { sealer });
  await clock.until(client.put('a', '0'));
  const other = cluster.client({ sealer });
  const add = async (by: TangaroaClient): Promise<void> => {
    for (let done = 0; done < 20;) {
      const value = Number((await by.get('a')).text());
      const { succeeded } = await by.transaction({
        if: [{ key: 'a', value: String(value) }],
        then: [{ type: 'put', key: 'a', value: String(value + 1) }],
      });
      if (succeeded) done++;
    }
  };
  await clock.until(Promise.all([add(client), add(other)]), 100_000);
  expect((await clock.until(client.get('a'))).text()).toBe('40');
});

test('counters below a sealed prefix are refused with the reason', async () => {
  const { client, clock } = await clusterWithSession(new FakeCluster(), { sealer });
  const increment = { type: 'increment', key: 'a', by: 1n } as const;
  for (const call of [
    () => client.increment('a'),
    () => client.put('a', 1n),
    () => client.transaction({ then: [increment] }),
  ])
    expect(await clock.failureOf(call())).toMatchObject({
      code: 'invalid-argument',
      message: expect.stringContaining('keep counters under another prefix') as string,
    });
  await clock.until(client.increment('b'));
});

test('a value that cannot be unsealed is an error only for its readers', async () => {
  const { cluster, client, clock } = await clusterWithSession(new FakeCluster(), { sealer });
  await clock.until(client.put('a2', 'x'));
  const reader = cluster.client({ sealer: sealerOf(sealingKeys('a', 'two')) });
  await clock.until(reader.put('a3', 'mine'));
  const reason = `the value of a2 is sealed with the sealing key ${sealingKey('one').id}`;
  const failure = { code: 'sealed', message: expect.stringContaining(reason) as string };
  expect(await clock.failureOf(reader.get('a2'))).toMatchObject(failure);
  const { items } = await clock.until(reader.scanPage({ prefix: 'a' }));
  expect(items.map(({ key }) => Buffer.from(key).toString())).toEqual(['a', 'a2', 'a3']);
  expect(items[2]?.text()).toBe('mine');
  expect(() => items[1]?.text()).toThrow(reason);
  expect(isSealed(items[1]?.value as Uint8Array)).toBe(true);
  expect(await clock.until(reader.delete('a2'))).toMatchObject({ existed: true });
  // Without any sealing key, programs see what is stored.
  const stored = await clock.until(cluster.client().get('a3'));
  expect(isSealed(stored.value as Uint8Array)).toBe(true);
  expect(() => stored.json()).toThrow('is sealed with the sealing key');
});

test('a watch shows unsealed values', async () => {
  const { client, clock } = await clusterWithSession(new FakeCluster(), { sealer });
  const [one, all] = [client.watch('a'), client.watch({ prefix: 'a' })];
  const next = async (): Promise<readonly unknown[]> => {
    const [of, page] = await clock.until(Promise.all([one.next(), all.next()]));
    const answer = of.value as ReadableGet;
    return [answer.text(), (page.value as ReadablePage).items[0]?.text()];
  };
  expect(await next()).toEqual(['1', '1']);
  await clock.until(client.put('a', '2'));
  expect(await next()).toEqual(['2', '2']);
});

test('a receipt proves the sealed value, which the holder of the key can read', async () => {
  const { cluster, client, clock } = await clusterWithSession(new FakeCluster(), { sealer });
  const textIn = ({ receipt = '' }: Provenance, reader?: typeof sealer): unknown => {
    const deps = { digest: portableDigest, ed25519: fakeEd25519, sealer: reader };
    const verdict = verifyReceipt(receipt, cluster.genesis, deps);
    if (!verdict.ok) throw new Error(verdict.reason);
    const { command, answer } = verdict.receipt;
    const { value } = (command.type === 'put' ? command : answer) as { readonly value: Uint8Array };
    return Buffer.from(value).toString();
  };
  const put = await clock.until(client.put('a', 'secret', { receipt: true }));
  const get = await clock.until(client.get('a', { receipt: true }));
  expect([put, get].map((answer) => textIn(answer, sealer))).toEqual(['secret', 'secret']);
  const other = sealerOf(sealingKeys('a', 'two'));
  for (const reader of [undefined, other])
    for (const answer of [put, get]) expect(textIn(answer, reader)).toMatch(/^sealed1:/u);
});

test('a transaction may compare the value of a key and something else of it', async () => {
  const { cluster, client } = await clusterWithSession(new FakeCluster(), { sealer });
  await cluster.until(client.put('a1', 'x'));
  const { succeeded } = await cluster.until(
    client.transaction({
      if: [
        { key: 'a1', value: 'x' },
        { key: 'a1', exists: true },
      ],
    }),
  );
  expect(succeeded).toBe(true);
});

test('if only the receipt is missing, the error has the unsealed answer', async () => {
  const { cluster, client, clock } = await clusterWithSession(new FakeCluster(), { sealer });
  for (const node of cluster.nodes) node.receiptLie = () => new Uint8Array();
  const options = { receipt: true, timeoutMs: 5_000 };
  const answerOf = async (work: Promise<unknown>): Promise<unknown> => {
    const { code, answer } = (await clock.failureOf(work, 100_000)) as TangaroaError;
    expect(code).toBe('no-receipt');
    return answer;
  };
  const get = (await answerOf(client.get('a', options))) as ReadableGet;
  expect(get.text()).toBe('1');
  const transaction = {
    if: [{ key: 'a', value: '2' }],
    else: [{ type: 'get', key: 'a' }],
  } as const;
  expect(await answerOf(client.transaction(transaction, options))).toMatchObject({
    succeeded: false,
    results: [{ value: Uint8Array.from(Buffer.from('1')) }],
  });
});

test.for([[[]], [[sealingKeys('a', 'two')]]])(
  'a watch that lacks a key continues once it arrives: %#',
  async ([first = []]) => {
    const { cluster, client, clock } = await clusterWithSession(new FakeCluster(), { sealer });
    await clock.until(client.put('a', 'x'));
    let files = first;
    const reader = cluster.client({ sealer: changingSealer(() => files) });
    const [one, all] = [reader.watch('a'), reader.watch({ prefix: 'a' })];
    const next = async () => {
      const [of, page] = await clock.until(Promise.all([one.next(), all.next()]));
      return [of.value as ReadableGet, ...(page.value as ReadablePage).items];
    };
    for (const item of await next()) expect(() => item.text()).toThrow('which is missing here');
    files = [...first, acme];
    expect((await next()).map((item) => item.text())).toEqual(['x', 'x']);
  },
);

test('comparisons of a sealed value are repeated until their timeout', async () => {
  const { cluster, client, clock } = await clusterWithSession(new FakeCluster(), { sealer });
  const renew = (timeoutMs: number) => () =>
    client.transaction(
      { if: [{ key: 'a', value: '1' }], then: [{ type: 'put', key: 'a', value: '1' }] },
      { timeoutMs },
    );
  const all = await cluster.until(Promise.all(Array.from({ length: 40 }, renew(30_000))));
  expect(all.filter(({ succeeded }) => succeeded)).toHaveLength(40);
  const hurried = Promise.allSettled(Array.from({ length: 100 }, renew(200)));
  expect((await clock.until(hurried, 300)).at(-1)).toMatchObject({
    reason: { code: 'overloaded' },
  });
});

test('Q4: neither the key of an enclosing prefix nor an older key is used as a substitute', async () => {
  const cluster = new FakeCluster(4, 'tangaroa', { sealed: ['a/staff/'] });
  const fault = 'has mode 0644';
  for (const [key, of, reason] of [
    ['a/staff/x', sealer, 'needs the sealing key for a/staff/'],
    ['a/x', sealerOf(acme, { prefix: 'a', keys: [], fault }), fault],
  ] as const) {
    const client = cluster.client({ sealer: of });
    const then = [{ type: 'put', key, value: 'x' }] as const;
    for (const write of [() => client.put(key, 'x'), () => client.transaction({ else: then })])
      expect(await cluster.failureOf(write())).toMatchObject({
        code: 'not-sealed',
        message: expect.stringContaining(reason) as string,
      });
    await cluster.until(client.put('b', 'x'));
  }
});

test('Q4: a client without the sealing key sends no compared value of a sealed key', async () => {
  const cluster = new FakeCluster(4, 'tangaroa', { sealed: ['a/'] });
  const client = cluster.client();
  const compare = (key: string) => client.transaction({ if: [{ key, value: 'secret' }] });
  expect(await cluster.failureOf(compare('a/x'))).toMatchObject({
    code: 'not-sealed',
    outcome: 'not-applied',
  });
  expect(await cluster.until(compare('a'))).toMatchObject({ succeeded: false });
});

test('Q4: a value that a scan could not open is not put back', async () => {
  const { cluster, clock } = await clusterWithSession(new FakeCluster());
  const owner = cluster.client({ sealer: sealerOf(sealingKeys('a', 'two')) });
  const job = cluster.client({ sealer });
  await clock.until(owner.put('a1', 'secret'));
  const { key, value } = (await clock.until(job.scanPage({ prefix: 'a1' }))).items[0]!;
  const refusal = {
    code: 'not-sealed',
    outcome: 'not-applied',
    message: expect.stringContaining(sealingKey('two').id) as string,
  };
  await expect(job.put(key, value)).rejects.toMatchObject(refusal);
  await expect(job.transaction({ else: [{ type: 'put', key, value }] })).rejects.toMatchObject(
    refusal,
  );
  expect((await clock.until(owner.get('a1'))).text()).toBe('secret');
});

test('Q4: an opened value can be put back, even if it looks sealed', async () => {
  const { cluster, clock } = await clusterWithSession(new FakeCluster());
  const [name, nonce] = [utf8('a1'), new Uint8Array(24)];
  const plain = sealerOf(sealingKeys('a', 'two')).seal(name, utf8('archived'));
  const { id: keyId, secret } = sealingKey('one');
  const box = encryptValue(plain, { secret, nonce, name });
  await clock.until(cluster.client().put(name, formatSealed({ keyId, nonce, box })));
  const job = cluster.client({ sealer });
  const { key, value } = (await clock.until(job.scanPage({ prefix: name }))).items[0]!;
  await clock.until(job.put(key, value));
  await clock.until(job.transaction({ then: [{ type: 'put', key, value }] }));
  expect((await clock.until(job.get(key))).value).toEqual(plain);
});

test('a program may reuse the array of a value as soon as its call returns', async () => {
  const { cluster, clock } = await clusterWithSession(new FakeCluster());
  const client = cluster.client({ sealer });
  await clock.until(client.put('a1', 'x'));
  const value = utf8('x');
  const puts = (...keys: string[]) => keys.map((key) => ({ type: 'put', key, value }) as const);
  const calls = [
    client.put('b1', value),
    client.transaction({ then: puts('b2') }),
    client.transaction({ if: [{ key: 'a1', value }], then: puts('a2', 'b3') }),
  ];
  value.fill(0);
  await clock.until(Promise.all(calls));
  for (const key of ['a2', 'b1', 'b2', 'b3'])
    expect((await clock.until(client.get(key))).text()).toBe('x');
});

test('C19: feeds and scans unseal values, and a new sealing key repeats only the values that it opens', async () => {
  const other = sealingKeys('b', 'two');
  const both = { sealer: sealerOf(acme, other) };
  const { cluster, client, clock } = await clusterWithSession(new FakeCluster(), both);
  const feed = client.changes();
  await clock.until(feed.next());
  await clock.until(client.put('b', '2'));
  const textsOf = async (batches: AsyncIterator<Pick<ChangeBatch, 'changes'>>) =>
    ((await clock.until(batches.next())).value as ChangeBatch).changes.map((change) =>
      (change as ReadableItem).text(),
    );
  expect(await textsOf(feed)).toEqual(['2']);
  let files = [acme];
  const updates = cluster.client({ sealer: changingSealer(() => files) }).ranges.updates('', {});
  await clock.until(updates.next());
  files = [acme, other];
  expect(await textsOf(updates)).toEqual(['2']);
  const items = client.scan({}, { pageSize: 1 });
  await clock.until(items.next());
  await clock.until(client.delete('b'));
  expect(((await clock.until(items.next())).value as ReadableItem).text()).toBe('2');
});
