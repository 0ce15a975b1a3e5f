/** Tests that a caller's mistake causes an error that names the argument, and that nothing is sent. */
import { describe, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { limits } from '../../src/base/limits.ts';
import type { Transaction } from '../../src/client/api.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import { TangaroaError } from '../../src/client/errors.ts';
import { FakeCluster, clusterWithSession } from './fake-cluster.ts';

/** The client as a JavaScript program calls it, without types. */
type AnyClient = {
  readonly [Name in keyof TangaroaClient]: (...args: unknown[]) => Promise<unknown>;
};

const IF_ABSENT = [{ key: 'lock', exists: false }];
const TAKE = [{ type: 'put', key: 'lock', value: 'me' }];
const { signal } = new AbortController();
const HUGE = new Uint8Array(20_000_000);
const LONG = 'k'.repeat(70_000);
const LONG_KEY = 'a key has 70000 bytes where at most 4096 are allowed';
const HUGE_VALUE = 'a value has 20000000 bytes where at most 1048576 are allowed';

/** Builds a transaction of this size. The client counts the key, and 16 bytes for each operation. */
function filled(bytes: number): Transaction {
  const put = (key: string, size: number) =>
    ({ type: 'put', key, value: new Uint8Array(size - 17) }) as const;
  return { then: [put('a', bytes >> 1), put('b', bytes - (bytes >> 1))] };
}
const FITTING = limits.requestBytesMax - 4_096;

const next = (items: unknown): unknown => (items as AsyncIterator<unknown>).next();

const MISTAKES: readonly (readonly [string, (client: AnyClient) => unknown])[] = [
  ['get: key must be a string or a Uint8Array, not the number 5', (c) => c.get(5)],
  ['get: key is not valid Unicode', (c) => c.get('\ud800')],
  ['put: value must be a string, a Uint8Array, or a counter as a big', (c) => c.put('k', 5)],
  ['put: unexpected argument 4', (c) => c.put('k', 'v', {}, { timeoutMs: 5 })],
  ['increment: by must be a safe integer or a bigint', (c) => c.increment('k', 1.5)],
  ['such as 5 or 5n, not the number 9007199254740992', (c) => c.increment('k', 2 ** 53)],
  [
    'then[0].by must be a safe integer or a bigint',
    (c) => c.transaction({ then: [{ type: 'increment', key: 'k', by: -(2 ** 53) }] }),
  ],
  [
    'unknown field "timeout": the known fields are timeoutMs, signal,',
    (c) => c.delete('k', { timeout: 5 }),
  ],
  ['signal, receipt, not an object of type AbortSignal', (c) => c.delete('k', signal)],
  ['options.timeoutMs must be a positive number', (c) => c.delete('k', { timeoutMs: '5' })],
  ['must be one of linearizable, local, not "stale"', (c) => c.get('k', { consistency: 'stale' })],
  ['put: options.receipt must be true or false', (c) => c.put('k', 'v', { receipt: 'r.json' })],
  ['scanPage: range has an unknown field "prefx"', (c) => c.scanPage({ prefx: 'a' })],
  ['scanPage: range must be an object with prefix, start, end', (c) => c.scanPage('a')],
  ['close: unexpected argument 1: it takes only none', (c) => c.close('now')],
  ['transaction has an unknown field "when"', (c) => c.transaction({ when: IF_ABSENT })],
  ['has both if and compares', (c) => c.transaction({ if: IF_ABSENT, compares: [] })],
  [
    'compares[0].type must be one of value, revision,',
    (c) => c.transaction({ compares: IF_ABSENT }),
  ],
  ['if[1] must have exactly one of', (c) => c.transaction({ if: [...IF_ABSENT, { key: 'a' }] })],
  [
    'transaction.if[0] has an unknown field "relation": the known fields are key, exists',
    (c) => c.transaction({ if: [{ key: 'a', exists: true, relation: 'less' }] }),
  ],
  ['or its digits as a string, not', (c) => c.transaction({ if: [{ key: 'a', counter: 5 }] })],
  ['must be one of put, get,', (c) => c.transaction({ then: [{ type: 'constructor', key: 'a' }] })],
  ['transaction.then[0] must be', (c) => c.transaction({ then: Array(1) })],
  ['a key must not be empty', (c) => c.put('', 'v')],
  ['a counter must be a signed 64-bit integer', (c) => c.put('k', 1n << 63n)],
  [LONG_KEY, (c) => c.get(LONG, { consistency: 'local' })],
  [LONG_KEY, (c) => c.scanPage({ prefix: LONG })],
  [HUGE_VALUE, (c) => c.put('k', HUGE)],
  [
    HUGE_VALUE,
    (c) => {
      const compare = { type: 'value', key: 'k', relation: 'equal', value: HUGE };
      return c.transaction({ compares: [compare], then: TAKE });
    },
  ],
  ['takes a prefix or an end key, but not both', (c) => c.scanPage({ prefix: 'a', end: 'b' })],
  ['from 1 to 2048, not 2049', (c) => c.scanPage({}, { limit: 2_049 })],
  ['from 1 to 2048, not 0', (c) => c.scanPage({}, { limit: 0 })],
  ['a whole number, not -1', (c) => next(c.scan({}, { limit: -1 }))],
  ['not 1000000000', (c) => next(c.scan({}, { pageSize: 1e9, limit: 1 }))],
  ['a transaction has 1306625 bytes with all its', (c) => c.transaction(filled(FITTING + 1))],
  [
    'a list of the transaction has 100000 items where at most 128 are allowed in each',
    (c) => c.transaction({ else: Array.from({ length: 100_000 }, () => TAKE[0]) }),
  ],
  ['"n9" is not one of the nodes n1, n2', (c) => c.get('k', { consistency: 'local', node: 'n9' })],
];

describe('the error names the mistake, and nothing is sent', () => {
  test.each(MISTAKES)('%s', async (message, call) => {
    const { cluster, client } = await clusterWithSession();
    const reads = cluster.nodes.map((node) => node.reads.length);
    // The call returns a promise that rejects, and throws nothing, so programs that only handle the promise get the
    // error.
    const failure = call(client as unknown as AnyClient) as Promise<unknown>;
    const error = (await cluster.failureOf(failure)) as TangaroaError;
    expect(error).toBeInstanceOf(TangaroaError);
    expect(error).toMatchObject({ outcome: 'not-applied', retryable: false });
    expect(['invalid-argument', 'value-too-large']).toContain(error.code);
    expect(error.message).toContain(message);
    expect(error.message).toMatch(/: nothing was sent$/u);
    await cluster.clock.advance(100);
    expect(cluster.asked).toEqual([0, 0, 0, 0]);
    expect(cluster.nodes.map((node) => node.reads.length)).toEqual(reads);
  });

  test.each<[RegExp, object, object]>([
    [/unknown field "limits"/u, { prefix: 'a' }, { limits: 5 }],
    [/takes a prefix or an end key, but not both/u, { prefix: 'a', end: 'b' }, {}],
  ])('a scan throws at once: %s', (message, ...args) => {
    const client = new FakeCluster().client() as unknown as AnyClient;
    expect(() => client.scan(...args)).toThrow(message);
  });

  test("a request that can never fit the client's queue is not reported as retryable", async () => {
    const { cluster, client } = await clusterWithSession(new FakeCluster(), {
      queueBytesMax: 1_000,
    });
    const error = await cluster.failureOf(client.put('k', 'v'.repeat(1_000)));
    expect(error).toMatchObject({ code: 'value-too-large', retryable: false });
    expect(String(error)).toMatch(/has 10\d\d bytes, but .* at most 1000 \(queueBytesMax\)/u);
  });

  test('the error for the whole result of parseGenesis names the right field', () => {
    const result = { ok: true, genesis: new FakeCluster().genesis };
    const open = (): unknown => new FakeCluster().client({ genesis: result } as object);
    expect(open).toThrow(
      /options.genesis is the whole result of parseGenesis: pass its field genesis/u,
    );
  });

  test('the message never contains the secret key', () => {
    const secretKey = '5e'.repeat(32) as unknown as Uint8Array;
    const open = (): unknown => new FakeCluster().client({ secretKey });
    expect(open).toThrow(/options.secretKey must be a Uint8Array of 32 bytes.*, not a string/u);
  });
});

describe('transactions as the command line documents them', () => {
  const lock = JSON.parse(`{
    "if": [
      { "key": "lock", "exists": false },
      { "key": "seats", "relation": "greater", "counter": "0" },
      { "key": "plan", "revision": "0.0" }
    ],
    "then": [
      { "type": "put", "key": "lock", "value": "me" },
      { "type": "increment", "key": "seats", "by": "-1" },
      { "type": "put", "key": "round", "counter": "7" },
      { "type": "increment", "key": "round" }
    ],
    "else": [{ "type": "get", "key": "lock" }]
  }`) as object;

  test('run once, and only if their guard holds', async () => {
    const { cluster, client } = await clusterWithSession();
    await cluster.until(client.put('seats', 2n));
    expect(await cluster.until(client.transaction(lock))).toMatchObject({
      succeeded: true,
      results: [{}, { value: 1n }, {}, { value: 8n }],
    });
    const second = await cluster.until(client.transaction(lock));
    expect(second).toMatchObject({ succeeded: false, results: [{ value: utf8('me') }] });
    expect((await cluster.until(client.get('seats'))).value).toBe(1n);
  });

  test('a revision may be that of an answer, or a printed one', async () => {
    const { cluster, client } = await clusterWithSession();
    const { revision, index } = await cluster.until(client.put('a', '1'));
    for (const given of [revision, `${index}.0`]) {
      const answer = client.transaction({ if: [{ key: 'a', revision: given }] });
      expect(await cluster.until(answer)).toMatchObject({ succeeded: true });
    }
    const wrong = client.transaction({ if: [{ key: 'a', revision: '1.4294967296' }] });
    expect(await cluster.failureOf(wrong)).toMatchObject({ code: 'invalid-argument' });
  });
});

test('the client accepts the largest put and the largest transaction', async () => {
  const { cluster, client } = await clusterWithSession();
  const key = new Uint8Array(limits.keyBytesMax).fill(1);
  const value = new Uint8Array(limits.valueBytesMax).fill(2);
  expect((await cluster.until(client.put(key, value))).verified).toBe(true);
  expect((await cluster.until(client.transaction(filled(FITTING)))).succeeded).toBe(true);
});

test('options may be undefined or null, and may contain a whole key file', async () => {
  const file = { kind: 'client', name: 'writer', timeoutMs: null } as object;
  const opening = await clusterWithSession(new FakeCluster(), file);
  const { cluster } = opening;
  const client = opening.client as unknown as AnyClient;
  const none = { timeoutMs: undefined, signal: undefined, consistency: undefined, node: null };
  await cluster.until(client.put('a', Buffer.from('1'), undefined, undefined));
  await cluster.until(client.get('a', none));
  await cluster.until(client.increment('n', undefined, { signal }));
  const page = await cluster.until(client.scanPage({ start: 'a', end: null }, none));
  expect(page).toMatchObject({ items: [{ key: utf8('a') }, { key: utf8('n') }] });
});
