import { expect, test } from 'vitest';
import { EtcdApiFixture } from './api-fixture.ts';

const at = (revision: number) => ({ header: { revision: String(revision) } });
const INVALID = 3;
const OUT_OF_RANGE = 11;

/** A key that was written once, as in an answer. */
const written = (key: string, value: string, revision: number) => ({
  key,
  value,
  create_revision: String(revision),
  mod_revision: String(revision),
  version: '1',
});

test('written values are read, and each write has a revision', async () => {
  await using stage = await EtcdApiFixture.open();
  expect(await stage.put('a', '1')).toEqual(at(2));
  expect(await stage.put('a', '2', { prev_kv: true })).toEqual({
    ...at(3),
    prev_kv: written('a', '1', 2),
  });
  const now = { key: 'a', value: '2', create_revision: '2', mod_revision: '3', version: '2' };
  expect(await stage.call('Range', { key: 'a' })).toEqual({ ...at(3), kvs: [now], count: '1' });
  expect(await stage.call('Range', { key: 'a', revision: 2 })).toEqual({
    ...at(3),
    kvs: [written('a', '1', 2)],
    count: '1',
  });
  expect(await stage.call('DeleteRange', { key: 'a', prev_kv: true })).toEqual({
    ...at(4),
    deleted: '1',
    prev_kvs: [now],
  });
  expect(await stage.call('Range', { key: 'a' })).toEqual(at(4));
});

test('pages of a list have one revision, and the number of remaining keys', async () => {
  await using stage = await EtcdApiFixture.open();
  for (const key of ['a', 'b', 'c', 'd', 'e']) await stage.put(key, key);
  const all = { key: 'a', range_end: 'z', limit: 2, keys_only: true };
  const page = (revision: number, ...keys: readonly string[]) => ({
    ...at(revision),
    kvs: keys.map((key) => ({ ...written(key, '', 'abcde'.indexOf(key) + 2), value: undefined })),
  });
  expect(await stage.call('Range', all)).toEqual({ ...page(6, 'a', 'b'), more: true, count: '5' });
  await stage.call('DeleteRange', { key: 'c' });
  const second = { ...all, key: 'b\0', revision: 6 };
  const rest = { ...page(7, 'c', 'd'), more: true, count: '3' };
  expect(await stage.call('Range', second)).toEqual(rest);
  const last = { ...second, key: 'd\0' };
  expect(await stage.call('Range', last)).toEqual({ ...page(7, 'e'), count: '1' });
});

test('sorting and filtering come before the limit, and the count includes all keys', async () => {
  await using stage = await EtcdApiFixture.open();
  for (const [key, value] of ['b3', 'a1', 'c2'].map((both) => [both.charAt(0), both.charAt(1)]))
    await stage.put(key ?? '', value ?? '');
  const all = { key: 'a', range_end: 'z', limit: 2 };
  const sorted = async (more: object): Promise<string> => {
    const { kvs, count } = (await stage.call('Range', { ...all, ...more })) as {
      readonly kvs: readonly { readonly key: string; readonly value: string }[];
      readonly count: string;
    };
    return `${kvs.map(({ key, value }) => key + value).join(' ')} of ${count}`;
  };
  expect(await sorted({ sort_target: 'VALUE', sort_order: 'DESCEND' })).toBe('b3 c2 of 3');
  expect(await sorted({ sort_target: 'CREATE', sort_order: 'ASCEND' })).toBe('b3 a1 of 3');
  // Without an order, the limit is applied first.
  expect(await sorted({ sort_target: 'CREATE' })).toBe('b3 a1 of 3');
  expect(await sorted({ sort_order: 'DESCEND' })).toBe('c2 b3 of 3');
  expect(await sorted({ min_mod_revision: 3 })).toBe('a1 c2 of 3');
});

test('W10: the answer of each operation in a transaction shows the state at that operation', async () => {
  await using stage = await EtcdApiFixture.open();
  await stage.put('a', '1');
  await stage.put('b', '1');
  const range = { request_range: { key: 'a', range_end: 'z' } };
  const request = {
    compare: [{ key: 'a', target: 'VERSION', result: 'EQUAL', version: 1 }],
    success: [
      range,
      { request_put: { key: 'a', value: '2', prev_kv: true } },
      range,
      { request_delete_range: { key: 'b', prev_kv: true } },
      { request_txn: { success: [{ request_put: { key: 'c', value: '2' } }, range] } },
    ],
  };
  const [a1, b1] = [written('a', '1', 2), written('b', '1', 3)];
  const a2 = { ...a1, value: '2', mod_revision: '4', version: '2' };
  expect(await stage.call('Txn', request)).toEqual({
    ...at(4),
    succeeded: true,
    responses: [
      { response_range: { ...at(3), kvs: [a1, b1], count: '2' } },
      { response_put: { ...at(4), prev_kv: a1 } },
      { response_range: { ...at(4), kvs: [a2, b1], count: '2' } },
      { response_delete_range: { ...at(4), deleted: '1', prev_kvs: [b1] } },
      {
        response_txn: {
          header: {},
          succeeded: true,
          responses: [
            { response_put: at(4) },
            { response_range: { ...at(4), kvs: [a2, written('c', '2', 4)], count: '2' } },
          ],
        },
      },
    ],
  });
});

test('W5: large transactions are executed one after another, in chunks', async () => {
  await using stage = await EtcdApiFixture.open();
  const large = (name: string) => {
    const puts = ['1', '2'].map((key) => ({ key: name + key, value: name.repeat(700_000) }));
    return stage.call('Txn', { success: puts.map((request_put) => ({ request_put })) });
  };
  const answers = (await Promise.all(['a', 'b', 'c'].map(large))) as ReturnType<typeof at>[];
  const revisions = answers.map(({ header }) => header.revision);
  expect(revisions.toSorted()).toEqual(['2', '3', '4']);
  expect(await stage.call('Range', { key: 'b2' })).toMatchObject({
    kvs: [{ value: 'b'.repeat(700_000) }],
  });
});

test('a transaction without writes has no revision of its own', async () => {
  await using stage = await EtcdApiFixture.open();
  await stage.put('a', '1');
  const compare = [{ key: 'none', target: 'VALUE', result: 'NOT_EQUAL', value: 'x' }];
  const failure = [{ request_range: { key: 'a', count_only: true } }];
  expect(await stage.call('Txn', { compare, failure })).toEqual({
    ...at(2),
    responses: [{ response_range: { ...at(2), count: '1' } }],
  });
});

test('W5: any number of keys can be deleted, in batches', async () => {
  await using stage = await EtcdApiFixture.open();
  const keys = Array.from({ length: 1_100 }, (_, place) => `k${String(place).padStart(4, '0')}`);
  for (let first = 0; first < keys.length; first += 110) {
    const some = keys.slice(first, first + 110);
    await stage.call('Txn', { success: some.map((key) => ({ request_put: { key } })) });
  }
  const request = { key: 'k', range_end: 'l', prev_kv: true };
  const { deleted, prev_kvs } = (await stage.call('DeleteRange', request)) as {
    readonly deleted: string;
    readonly prev_kvs: readonly { readonly key: string }[];
  };
  expect(deleted).toBe('1100');
  expect(prev_kvs.map(({ key }) => key)).toEqual(keys);
  expect(await stage.call('Range', { key: 'k', range_end: 'l' })).not.toHaveProperty('kvs');
});

test('compaction removes old revisions, and keeps current values', async () => {
  await using stage = await EtcdApiFixture.open();
  for (const value of ['1', '2', '3']) await stage.put('a', value);
  const compacted = {
    code: OUT_OF_RANGE,
    details: 'etcdserver: mvcc: required revision has been compacted',
  };
  expect(await stage.call('Compact', { revision: 3, physical: true })).toEqual(at(4));
  expect(await stage.call('Range', { key: 'a', revision: 2 })).toEqual(compacted);
  expect(await stage.call('Range', { key: 'a', revision: 3 })).toMatchObject({ count: '1' });
  expect(await stage.call('Compact', { revision: 3 })).toEqual(compacted);
  const reading = { request_range: { key: 'a', revision: 2 } };
  const success = [{ request_put: { key: 'a', value: '4' } }, reading];
  expect(await stage.call('Txn', { success })).toEqual(compacted);
  // Nothing was written. A range request that is not executed may name any revision.
  expect(await stage.call('Txn', { failure: [reading] })).toEqual({ ...at(4), succeeded: true });
});

test.each(['5', '9223372036854775807'])('revision %s is in the future', async (revision) => {
  await using stage = await EtcdApiFixture.open();
  const future = {
    code: OUT_OF_RANGE,
    details: 'etcdserver: mvcc: required revision is a future revision',
  };
  const reading = { request_range: { key: 'a', revision } };
  expect(await stage.call('Range', reading.request_range)).toEqual(future);
  expect(await stage.call('Txn', { success: [reading] })).toEqual(future);
  expect(await stage.call('Compact', { revision })).toEqual(future);
});

const PUT = { request_put: { key: 'a', value: '1' } };
const GET = { request_range: { key: 'a' } };

test.each([
  ['Put', { value: 'x' }, 'key is not provided'],
  ['Put', { key: 'a', value: 'x', ignore_value: true }, 'value is provided'],
  ['Put', { key: 'a', lease: 1, ignore_lease: true }, 'lease is provided'],
  ['Put', { key: 'none', ignore_value: true }, 'key not found'],
  ['Put', { key: 'k'.repeat(4_097) }, 'request is too large'],
  ['Range', { range_end: 'b' }, 'key is not provided'],
  ['Range', { key: 'a', sort_order: 9 }, 'invalid sort option'],
  ['DeleteRange', {}, 'key is not provided'],
  ['Txn', { success: [PUT, PUT] }, 'duplicate key given in txn request'],
  [
    'Txn',
    { success: [PUT, { request_delete_range: { key: 'a' } }] },
    'duplicate key given in txn request',
  ],
  ['Txn', { success: Array(129).fill(GET) }, 'too many operations in txn request'],
  [
    'Txn',
    { success: [{ request_txn: { success: Array(128).fill(GET) } }] },
    'too many operations in txn request',
  ],
  ['Txn', { failure: [{}] }, 'key not found'],
])('%s %j: %s', async (name, request, problem) => {
  await using stage = await EtcdApiFixture.open();
  const refused = { code: INVALID, details: `etcdserver: ${problem}` };
  expect(await stage.call(name, request)).toEqual(refused);
});

test.each([
  [Array(63).fill({ request_txn: { success: Array(65).fill(GET) } }), 'too many operations in txn'],
  [
    ['a', 'b'].map((key) => ({ request_put: { key, value: 'x'.repeat(800_000) } })),
    'request is too large',
  ],
])('W5: a transaction that exceeds a limit is refused at once (%#)', async (success, problem) => {
  await using stage = await EtcdApiFixture.open();
  const details = expect.stringContaining(`etcdserver: ${problem}`) as string;
  expect(await stage.call('Txn', { success })).toEqual({ code: INVALID, details });
});
