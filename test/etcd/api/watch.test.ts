import { expect, test, vi } from 'vitest';
import { EtcdWatch } from '../../../src/etcd/api/watch/watch.ts';
import type { EtcdTestStream } from './etcd-client.ts';
import { EtcdApiFixture } from './api-fixture.ts';

interface Told {
  readonly header: { readonly revision: string };
  readonly events?: readonly {
    readonly type?: string;
    readonly kv: { readonly key: string; readonly value?: string; readonly mod_revision: string };
    readonly prev_kv?: { readonly value?: string };
  }[];
}

/** Returns texts like `a=1 @2 (was 0)` for the events of the next answer. */
async function events(stream: EtcdTestStream): Promise<readonly string[]> {
  const told = (await stream.next()) as Told;
  expect(told).toHaveProperty('events');
  return (told.events ?? []).map(({ type, kv, prev_kv }) => {
    const what = type === 'DELETE' ? `no ${kv.key}` : `${kv.key}=${kv.value}`;
    return `${what} @${kv.mod_revision}${prev_kv ? ` (was ${prev_kv.value})` : ''}`;
  });
}

async function watching(stage: EtcdApiFixture, request: object): Promise<EtcdTestStream> {
  const stream = stage.stream('Watch');
  stream.send({ create_request: request });
  expect(await stream.next()).toMatchObject({ created: true });
  return stream;
}

test('W12: from any revision on, every event once and in order', async () => {
  await using stage = await EtcdApiFixture.open();
  await stage.put('a', '1');
  await stage.put('b', '1');
  await stage.put('a', '2');
  await stage.call('DeleteRange', { key: 'a' });
  const all = { key: 'a', range_end: 'c', start_revision: 3, prev_kv: true };
  const stream = await watching(stage, all);
  expect(await events(stream)).toEqual(['b=1 @3', 'a=2 @4 (was 1)', 'no a @5 (was 2)']);
  await stage.put('x', 'not watched');
  await stage.put('b', '2');
  expect(await events(stream)).toEqual(['b=2 @7 (was 1)']);
});

test('the events of a revision come together, for each watch only its own ones', async () => {
  await using stage = await EtcdApiFixture.open();
  await stage.put('b', '1');
  const stream = await watching(stage, { key: 'a', range_end: 'z' });
  const puts = await watching(stage, { key: 'a', range_end: 'z', filters: ['NODELETE'] });
  const success = [
    { request_put: { key: 'a', value: '1' } },
    { request_delete_range: { key: 'b' } },
    { request_put: { key: 'c', value: '1' } },
  ];
  await stage.call('Txn', { success });
  expect(await events(stream)).toEqual(['a=1 @3', 'no b @3', 'c=1 @3']);
  expect(await events(puts)).toEqual(['a=1 @3', 'c=1 @3']);
});

test('a watch from a future revision waits for it', async () => {
  await using stage = await EtcdApiFixture.open();
  const stream = await watching(stage, { key: 'a', start_revision: 4 });
  for (const value of ['1', '2', '3']) await stage.put('a', value);
  expect(await events(stream)).toEqual(['a=3 @4']);
});

test('watches of a stream have ids, and end separately', async () => {
  await using stage = await EtcdApiFixture.open();
  const stream = await watching(stage, { key: 'a', watch_id: 7 });
  stream.send({ create_request: { key: 'b' } });
  expect(await stream.next()).toEqual({ header: { revision: '1' }, created: true });
  stream.send({ create_request: { key: 'b', watch_id: 7 } });
  const refused = { header: { revision: '1' }, watch_id: '-1', created: true, canceled: true };
  expect(await stream.next()).toEqual({
    ...refused,
    cancel_reason: 'mvcc: duplicate watch ID provided on the WatchStream',
  });
  stream.send({ create_request: { key: 'b', range_end: 'a' } });
  expect(await stream.next()).toEqual({
    ...refused,
    cancel_reason: 'mvcc: watcher range is empty',
  });
  stream.send({ create_request: { key: 'b', start_revision: -1 } });
  expect(await stream.next()).toEqual({
    ...refused,
    cancel_reason: 'etcdserver: mvcc: required revision has been compacted',
  });
  stream.send({ cancel_request: { watch_id: 7 } });
  expect(await stream.next()).toEqual({
    header: { revision: '1' },
    watch_id: '7',
    canceled: true,
  });
  await stage.put('a', '1');
  await stage.put('b', '1');
  expect(await events(stream)).toEqual(['b=1 @3']);
});

test('a watch from before the compacted revision is cancelled, but not one from this revision', async () => {
  await using stage = await EtcdApiFixture.open();
  await stage.put('a', '1');
  await stage.put('a', '2');
  await stage.call('DeleteRange', { key: 'a' });
  await stage.call('Compact', { revision: 4, physical: true });
  const late = await watching(stage, { key: 'a', start_revision: 3 });
  expect(await late.next()).toMatchObject({ canceled: true, compact_revision: '4' });
  const early = await watching(stage, { key: 'a', start_revision: 4 });
  expect(await events(early)).toEqual(['no a @4']);
});

test('progress names a revision only after all events up to it were sent', async () => {
  await using stage = await EtcdApiFixture.open();
  for (let at = 0; at < 20; at++) await stage.put('a', String(at));
  const stream = stage.stream('Watch');
  stream.send({ create_request: { key: 'a', start_revision: 1 } });
  stream.send({ progress_request: {} });
  expect(await stream.next()).toMatchObject({ created: true });
  expect(await events(stream)).toHaveLength(20);
  expect(await stream.next()).toEqual({ header: { revision: '21' }, watch_id: '-1' });
});

test('W13: if the node has installed another state, watches end as compacted', async () => {
  await using stage = await EtcdApiFixture.open();
  const stream = await watching(stage, { key: 'a' });
  await stage.put('a', '1');
  expect(await events(stream)).toEqual(['a=1 @2']);
  stage.node.set({ statesInstalled: 1 });
  expect(await stream.next()).toMatchObject({ canceled: true, compact_revision: '2' });
});

test('a client that does not read delays no others, and misses no event', async () => {
  await using stage = await EtcdApiFixture.open();
  const slow = await watching(stage, { key: 'a' });
  slow.pause();
  const value = 'x'.repeat(500_000);
  for (let at = 0; at < 8; at++) await stage.put('a', `${at}${value}`);
  const quick = await watching(stage, { key: 'b' });
  await stage.put('b', '1');
  expect(await events(quick)).toEqual(['b=1 @10']);
  slow.resume();
  const seen: string[] = [];
  while (seen.length < 8) seen.push(...(await events(slow)).map((event) => event.slice(0, 3)));
  expect(seen.join(' ')).toBe('a=0 a=1 a=2 a=3 a=4 a=5 a=6 a=7');
});

test('large revisions are fragmented for clients that ask for it', async () => {
  await using stage = await EtcdApiFixture.open();
  const value = 'x'.repeat(500_000);
  for (const key of ['a', 'b', 'c', 'd']) await stage.put(key, value);
  const stream = await watching(stage, {
    key: 'a',
    range_end: 'z',
    start_revision: 6,
    prev_kv: true,
    fragment: true,
  });
  await stage.call('DeleteRange', { key: 'a', range_end: 'z' });
  const first = await stream.next();
  expect(first).toMatchObject({ fragment: true, header: { revision: '6' } });
  const second = await stream.next();
  expect(second).not.toHaveProperty('fragment');
  const keys = [first, second].flatMap((told) => (told as Told).events?.map(({ kv }) => kv.key));
  expect(keys).toEqual(['a', 'b', 'c', 'd']);
});

test('a watch continues after the client has closed its side of the stream', async () => {
  await using stage = await EtcdApiFixture.open();
  const stream = await watching(stage, { key: 'a' });
  stream.end();
  await stage.put('a', '1');
  expect(await events(stream)).toEqual(['a=1 @2']);
});

test.for([
  ['a snapshot', { key: 'YQ==' }],
  ['a compaction', { key: 'YQ==', start_revision: 1 }],
  ['a refusal', { key: 'Yg==', range_end: 'YQ==' }],
] as const)(
  'W12: a JSON response ends with its last watch, after %s',
  async ([cause, create_request]) => {
    await using stage = await EtcdApiFixture.open();
    await stage.put('a', '1');
    await stage.call('Compact', { revision: 2 });
    const body = JSON.stringify({ create_request });
    const response = await fetch(`http://${stage.server.address}/v3/watch`, {
      method: 'POST',
      body,
    });
    if (cause === 'a snapshot') stage.node.set({ statesInstalled: 1 });
    expect(await response.text()).toContain('"canceled":true');
  },
);

test('W22: the ids that a client chooses do not reach an unseeded hash', async () => {
  await using stage = await EtcdApiFixture.open();
  const set = vi.spyOn(Map.prototype, 'set');
  await watching(stage, { key: 'a', watch_id: 123_456 });
  const keys = set.mock.calls.flatMap(([key, value]): unknown[] =>
    value instanceof EtcdWatch ? [key] : [],
  );
  set.mockRestore();
  expect(keys).toEqual([expect.stringMatching(/\D/u)]);
});
