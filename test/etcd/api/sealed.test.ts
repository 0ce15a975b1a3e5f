/** W21: etcd clients get the same answers whether or not values are sealed. */
import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import { describeMissingSealingKey } from '../../../src/client/sealing/seal-error.ts';
import type { ClusterClient } from '../../../src/etcd/api/ports.ts';
import { changingSealer, sealerOf, sealingKey, sealingKeys } from '../../support/sealing.ts';
import { makeGatewayNode } from '../gateway/voters.ts';
import { EtcdApiFixture } from './api-fixture.ts';

const sealer = sealerOf(sealingKeys('a', 'one'));
const openSealed = (
  change: (client: ClusterClient) => Partial<ClusterClient> = () => ({}),
): Promise<EtcdApiFixture> => EtcdApiFixture.open(null, change, undefined, sealer);

const openRecording = (sent: Uint8Array[]): Promise<EtcdApiFixture> =>
  openSealed(({ propose }) => ({
    propose: (command, options) => {
      sent.push(command);
      return propose(command, options);
    },
  }));

type Request = readonly [method: string, request: object];

/** Requests for keys of which those that begin with `a` are sealed. */
function randomRequest(random: Random): Request {
  const one = <T>(...of: readonly T[]): T => of[random.below(of.length)] as T;
  const some = (of: () => object): readonly object[] => Array.from({ length: random.below(3) }, of);
  const key = (): string => one('a1', 'a2', 'b1', 'b2');
  const value = (): string => one('x', 'y', 'longer than a block of the padding', '');
  const named = (): object =>
    one<object>({ key: key() }, { key: key() }, { key: 'a', range_end: one('b', 'b2', 'c') });
  const put = (): object => ({ key: key(), value: value() });
  const order = (): object => ({
    sort_target: one('KEY', 'VALUE', 'MOD'),
    sort_order: one('NONE', 'ASCEND', 'DESCEND'),
  });
  const compare = (): object => ({
    ...named(),
    ...one<object>(
      { target: 'VALUE', value: value() },
      { target: 'VALUE', value: value() },
      { target: 'VERSION', version: one('0', '1', '2') },
      { target: 'MOD', mod_revision: String(random.below(100)) },
    ),
    result: one('EQUAL', 'NOT_EQUAL', 'GREATER', 'LESS'),
  });
  const operation = (depth: number): object =>
    one<() => object>(
      () => ({ request_range: { ...named(), ...order() } }),
      () => ({ request_put: { ...put(), prev_kv: true } }),
      () => ({ request_delete_range: { ...named(), prev_kv: one(true, false) } }),
      () => (depth > 0 ? { request_txn: transaction(depth - 1) } : { request_range: named() }),
    )();
  const transaction = (depth: number): object => ({
    compare: some(compare),
    success: some(() => operation(depth)),
    failure: some(() => operation(depth)),
  });
  return one<() => Request>(
    () => ['Put', { ...put(), prev_kv: true }],
    () => ['Put', { key: key(), ignore_value: true }],
    () => ['Range', { ...named(), ...order(), limit: one('0', '1') }],
    () => ['DeleteRange', { ...named(), prev_kv: true }],
    () => ['Txn', transaction(2)],
    () => ['Txn', transaction(1)],
    () => ['Txn', transaction(0)],
  )();
}

type Kind = 'node' | 'gateway';

async function sameAnswers(server: Kind, requests: number): Promise<void> {
  const through = server === 'node' ? undefined : makeGatewayNode;
  await using sealed = await EtcdApiFixture.open(null, undefined, through, sealer);
  await using plain = await EtcdApiFixture.open();
  const random = new Random(requests);
  const kinds = new Map<string, number>();
  for (let at = 0; at < requests; at++) {
    const [method, request] = randomRequest(random);
    const [got, wanted] = await Promise.all([
      sealed.call(method, request),
      plain.call(method, request),
    ]);
    expect(got, JSON.stringify([method, request])).toEqual(wanted);
    const { succeeded, details } = wanted as { succeeded?: boolean; details?: string };
    const kind = details ?? `${method} ${succeeded}`;
    kinds.set(kind, (kinds.get(kind) ?? 0) + 1);
  }
  for (const kind of ['Txn true', 'Txn undefined'])
    expect(kinds.get(kind), [...kinds.keys()].join()).toBeGreaterThan(requests / 20);
}

const kinds: readonly Kind[] = ['node', 'gateway'];

test.each(kinds)('W21: random requests to a %s get the same answers', (kind) =>
  sameAnswers(kind, 40),
);

test.each(kinds)(
  'W21: a thousand random requests to a %s get the same answers',
  { tags: 'long', timeout: 120_000 },
  (kind) => sameAnswers(kind, 1_000),
);

test('W21: only values below the prefix are sealed', async () => {
  const sent: Uint8Array[] = [];
  await using stage = await openRecording(sent);
  for (const key of ['a1', 'b1']) await stage.put(key, `secret of ${key}`);
  await stage.call('Txn', {
    compare: [{ key: 'a1', target: 'VALUE', value: 'secret of a1' }],
    success: [{ request_put: { key: 'a2', value: 'secret of a2' } }],
  });
  expect(await stage.call('Range', { key: 'a2' })).toMatchObject({
    kvs: [{ value: 'secret of a2' }],
  });
  const texts = sent.map((command) => Buffer.from(command).toString('latin1'));
  expect(texts.some((text) => text.includes('secret of b1'))).toBe(true);
  expect(texts.some((text) => text.includes('secret of a'))).toBe(false);
});

test('W21: a value that looks sealed is sealed, too', async () => {
  const sent: Uint8Array[] = [];
  await using stage = await openRecording(sent);
  // It has the header of a sealed value, and its length: a nonce, one block and an authenticator.
  const value = `sealed1:0123abcd:${'secret'.padEnd(24 + 32 + 16, '.')}`;
  await stage.put('a1', value);
  await stage.call('Txn', { success: [{ request_put: { key: 'a2', value } }] });
  expect(await stage.call('Range', { key: 'a', range_end: 'b' })).toMatchObject({
    kvs: [{ value }, { value }],
  });
  expect(Buffer.concat(sent).includes('secret')).toBe(false);
});

test('W21: a value that a list could not open is not put back', async () => {
  await using stage = await openSealed();
  const value = Buffer.from(
    sealerOf(sealingKeys('a', 'two')).seal(Buffer.from('a1'), Buffer.from('x')),
  );
  const details = expect.stringContaining(
    describeMissingSealingKey(sealingKey('two').id),
  ) as string;
  const put = { key: 'a1', value };
  expect(await stage.call('Put', put)).toMatchObject({ details });
  expect(await stage.call('Txn', { success: [{ request_put: put }] })).toMatchObject({ details });
});

test('W21: compares of values stay exact while others write the same value again', async () => {
  await using stage = await openSealed();
  await stage.put('a', '0');
  let isOver = false;
  const other = (async () => {
    while (!isOver) {
      const { kvs } = (await stage.call('Range', { key: 'a' })) as {
        readonly kvs: readonly [{ readonly value: string; readonly mod_revision: string }];
      };
      const [{ value, mod_revision }] = kvs;
      const compare = [{ key: 'a', target: 'MOD', mod_revision }];
      await stage.call('Txn', { compare, success: [{ request_put: { key: 'a', value } }] });
    }
  })();
  for (let at = 0; at < 50; at++) {
    const compare = [{ key: 'a', target: 'VALUE', value: String(at) }];
    const success = [{ request_put: { key: 'a', value: String(at + 1) } }];
    expect(await stage.call('Txn', { compare, success })).toMatchObject({ succeeded: true });
  }
  isOver = true;
  await other;
});

test('W21: a value that cannot be unsealed is an error only for its readers', async () => {
  await using stage = await openSealed();
  await stage.put('a1', 'x');
  await stage.put('b1', 'x');
  // Another server, which has another key.
  await using other = await EtcdApiFixture.open(
    null,
    () => stage.node.client,
    () => stage.node,
    sealerOf(sealingKeys('a', 'two')),
  );
  const reason = `etcdserver: the value of a1 is ${describeMissingSealingKey(sealingKey('one').id)}`;
  expect(await other.call('Range', { key: 'a1' })).toMatchObject({ details: reason });
  const compare = [{ key: 'a1', target: 'VALUE', value: 'y' }];
  expect(await other.call('Txn', { compare })).toMatchObject({ details: reason });
  expect(await other.call('Range', { key: 'a1', keys_only: true })).toMatchObject({ count: '1' });
  const { kvs } = (await other.call('Range', { key: 'a', range_end: 'c' })) as {
    readonly kvs: readonly { readonly key: string; readonly value: string }[];
  };
  expect(kvs.map(({ key }) => key)).toEqual(['a1', 'b1']);
  expect(kvs[0]?.value).toMatch(/^sealed1:/u);
  const deletion = { key: 'a1', prev_kv: true };
  for (const [method, request] of [
    ['Put', { key: 'a1', value: 'y', prev_kv: true }],
    ['DeleteRange', deletion],
    ['DeleteRange', { key: 'a', range_end: 'c', prev_kv: true }],
    ['Txn', { success: [{ request_txn: { success: [{ request_delete_range: deletion }] } }] }],
  ] as const)
    expect(await other.call(method, request)).toMatchObject({ details: reason });
  expect(await stage.call('Range', { key: 'a1' })).toMatchObject({ kvs: [{ value: 'x' }] });
  const skipped = { failure: [{ request_delete_range: deletion }] };
  expect(await other.call('Txn', skipped)).toMatchObject({ succeeded: true });

  const stream = other.stream('Watch');
  stream.send({ create_request: { key: 'a1', prev_kv: true } });
  await stream.next();
  expect(await other.call('DeleteRange', { key: 'a1' })).toMatchObject({ deleted: '1' });
  const { events } = (await stream.next()) as { readonly events: readonly object[] };
  expect(events).toEqual([{ type: 'DELETE', kv: expect.anything() as unknown }]);
  stream.cancel();
});

test('W21: a value that is too large once it is sealed is refused as etcd refuses large ones', async () => {
  await using stage = await openSealed();
  const value = 'x'.repeat(2 ** 20 - 50);
  expect(await stage.call('Put', { key: 'b1', value })).toHaveProperty('header');
  expect(await stage.call('Put', { key: 'a1', value })).toMatchObject({
    details: 'etcdserver: request is too large',
  });
});

test('W21: a transaction compares the values of many keys', async () => {
  let change: (() => Promise<unknown>) | null = null;
  await using stage = await openSealed(({ propose }) => ({
    propose: async (command, options) => {
      const before = change;
      change = null;
      await before?.();
      return propose(command, options);
    },
  }));
  const names = Array.from({ length: 300 }, (_, at) => `a${at}`);
  await Promise.all(names.map((key) => stage.put(key, 'x')));
  const compare = [{ key: 'a', range_end: 'b', target: 'VALUE', value: 'x' }];
  const success = [
    { request_delete_range: { key: 'a7' } },
    { request_txn: { compare: [{ key: 'a8', target: 'VALUE', value: 'x' }], success: [] } },
  ];
  expect(await stage.call('Txn', { compare, success })).toMatchObject({
    succeeded: true,
    responses: [{ response_delete_range: { deleted: '1' } }, { response_txn: { succeeded: true } }],
  });
  // Another client changes one of the keys after they were compared.
  for (const key of ['a0', 'a99']) {
    change = () => stage.put(key, 'y');
    const answer = await stage.call('Txn', { compare, success });
    expect(answer).toHaveProperty('header');
    expect(answer).not.toHaveProperty('succeeded');
    await stage.put(key, 'x');
  }
});

test('W21: a watch that lacks a key continues once it arrives, and blocks no other watch', async () => {
  await using stage = await openSealed();
  let files = [sealingKeys('a', 'two')];
  await using other = await EtcdApiFixture.open(
    null,
    () => stage.node.client,
    () => stage.node,
    changingSealer(() => files),
  );
  const stream = other.stream('Watch');
  for (const key of ['a1', 'b1']) stream.send({ create_request: { key } });
  await stream.next();
  await stream.next();
  await stage.put('a1', 'y');
  await stage.put('b1', 'y');
  expect(await stream.next()).toMatchObject({ events: [{ kv: { key: 'b1', value: 'y' } }] });
  await other.put('a1', 'z');
  files = [...files, sealingKeys('a', 'one')];
  expect(await stream.next()).toMatchObject({
    events: [{ kv: { value: 'y' } }, { kv: { value: 'z' } }],
  });
  stream.cancel();
});

test('W21: the rest of a page is read again if a key for it was missing', async () => {
  await using stage = await openSealed();
  let files = [sealingKeys('a', 'two')];
  const sealing = changingSealer(() => files);
  await using other = await EtcdApiFixture.open(
    null,
    () => stage.node.client,
    () => stage.node,
    sealing,
  );
  // The previous values of the deletions end each batch early.
  const large = ['b1', 'b2', 'b3'];
  for (const key of large) await stage.put(key, 'v'.repeat(600_000));
  await stage.put('a1', 'y');
  for (const key of large) await stage.call('DeleteRange', { key });
  const stream = other.stream('Watch');
  stream.send({ create_request: { key: 'a', range_end: 'c', start_revision: 5, prev_kv: true } });
  await stream.next();
  await stage.put('c', 'later');
  await other.put('a2', 'z');
  files = [...files, sealingKeys('a', 'one')];
  expect(await stream.next()).toMatchObject({ events: [{ kv: { value: 'y' } }, {}] });
  stream.cancel();
});

test('W21: a watch ends before a forged value', async () => {
  await using stage = await openSealed();
  await using keyless = await EtcdApiFixture.open(
    null,
    () => stage.node.client,
    () => stage.node,
  );
  const stream = stage.stream('Watch');
  stream.send({ create_request: { key: 'a1' } });
  await stream.next();
  await keyless.put('a1', `sealed1:${sealingKey('one').id}:${'x'.repeat(72)}`);
  expect(await stream.next()).toMatchObject({ canceled: true });
  stream.cancel();
});

test('W21: all of many transactions that compare one sealed value succeed', async () => {
  await using stage = await openSealed();
  await stage.put('a', 'me');
  const renew = {
    compare: [{ key: 'a', target: 'VALUE', value: 'me' }],
    success: [{ request_put: { key: 'a', value: 'me' } }],
  };
  const answers = await Promise.all(Array.from({ length: 40 }, () => stage.call('Txn', renew)));
  for (const answer of answers) expect(answer).toMatchObject({ succeeded: true });
});

test('W21: the key of an enclosing prefix is not used as a substitute', async () => {
  await using stage = await openSealed(() => ({ known: { sealed: ['a/staff/'] } }));
  expect(await stage.call('Put', { key: 'a/staff/x', value: 'x' })).toMatchObject({
    details: expect.stringContaining('needs the sealing key for a/staff/') as string,
  });
});

test.each<Kind>(['node', 'gateway'])(
  'Q4: a %s without the sealing key sends no compared value of a sealed key',
  async (kind) => {
    const through = kind === 'node' ? undefined : makeGatewayNode;
    await using stage = await EtcdApiFixture.open(
      null,
      () => ({ known: { sealed: ['b/'] } }),
      through,
    );
    const refusal = await stage.put('b/1', 'secret');
    expect(refusal).toHaveProperty('code');
    const comparing = (keys: object, value = 'secret'): object => ({
      compare: [{ ...keys, target: 'VALUE', value }],
    });
    for (const keys of [
      { key: 'b/1' },
      { key: 'a', range_end: 'c' },
      { key: 'a', range_end: '\0' },
    ])
      for (const success of [[], [{ request_delete_range: { key: 'x' } }]]) {
        const request_txn = { ...comparing(keys), success };
        expect(await stage.call('Txn', request_txn)).toEqual(refusal);
        expect(await stage.call('Txn', { failure: [{ request_txn }] })).toEqual(refusal);
      }
    expect(stage.node.applied).toBe(0);
    for (const harmless of [
      comparing({ key: 'b' }),
      comparing({ key: 'a', range_end: 'b/' }),
      comparing({ key: 'b/1' }, ''),
    ])
      expect(await stage.call('Txn', harmless)).toHaveProperty('header');
  },
);

test('W21: each page of a compared range counts', async () => {
  await using stage = await openSealed();
  for (const letter of 'bcdef') await stage.put(`a${letter}`, letter.repeat(400_000));
  const compare = (result: string, value: string): Promise<unknown> =>
    stage.call('Txn', { compare: [{ key: 'a', range_end: 'b', target: 'VALUE', result, value }] });
  expect(await compare('LESS', 'g')).toHaveProperty('succeeded');
  expect(await compare('LESS', 'f')).not.toHaveProperty('succeeded');
  expect(await compare('GREATER', 'c')).not.toHaveProperty('succeeded');
});

test('W21: without the key of a sealed prefix, a read of one key fails, and a list shows what is stored', async () => {
  let sealed: readonly string[] = [];
  const known = {
    epoch: 0,
    get sealed() {
      return sealed;
    },
  };
  await using stage = await EtcdApiFixture.open(null, () => ({ known }));
  const value = Buffer.from(sealer.seal(Buffer.from('a1'), Buffer.from('secret')));
  await stage.call('Put', { key: 'a1', value });
  expect(await stage.call('Range', { key: 'a1' })).toMatchObject({ count: '1' });
  sealed = ['a'];
  const refusal = { code: 9, details: expect.stringContaining('which is missing here') as string };
  expect(await stage.call('Range', { key: 'a1' })).toMatchObject(refusal);
  expect(await stage.call('Range', { key: 'a', range_end: 'b' })).toMatchObject({ count: '1' });
});
