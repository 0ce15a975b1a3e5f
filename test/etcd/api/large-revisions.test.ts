/** W17: one short transaction replaces more bytes than watches may hold. */
import { expect, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { etcdError } from '../../../src/etcd/api/errors.ts';
import { once } from '../../support/wait.ts';
import { EtcdApiFixture } from './api-fixture.ts';
import { fromWire, toWire } from './etcd-client.ts';
import { EtcdServicesFixture, nextTurn, TestCaller, turnsUntil, upTo } from './services-fixture.ts';

const VALUE = 'x'.repeat(1_000_000);
const KEYS = upTo(18).map((at) => `k${10 + at}`);
const RANGE = { key: 'k', range_end: 'l' };
const REQUEST = { create_request: { ...RANGE, start_revision: KEYS.length + 2, prev_kv: true } };

interface WatchResponse {
  readonly events: readonly {
    readonly prev_kv: { readonly key: string; readonly value: string };
  }[];
}

function replacedKeysIn(response: unknown): readonly string[] {
  return (response as WatchResponse).events.flatMap(({ prev_kv: { key, value } }) =>
    value === VALUE ? [key] : [],
  );
}

function resultOf(json: string | undefined): unknown {
  return fromWire((JSON.parse(json ?? '') as { readonly result: unknown }).result);
}

async function openWithLargeRevision(): Promise<EtcdApiFixture> {
  const stage = await EtcdApiFixture.open();
  for (const key of KEYS) await stage.put(key, VALUE);
  await stage.call('Txn', { success: KEYS.map((key) => ({ request_put: { key } })) });
  return stage;
}

async function messagesOverWebSocket(
  { server }: EtcdApiFixture,
  path: string,
  request: object,
  count: number,
): Promise<readonly string[]> {
  const socket = new WebSocket(`ws://${server.address}${path}`);
  const messages: string[] = [];
  socket.on('open', () => socket.send(JSON.stringify(toWire(request))));
  socket.on('message', (data: Buffer) => messages.push(String(data)) === count && socket.close());
  await once(socket, 'close');
  return messages;
}

test('W17: previous values are read only as fast as the caller takes them', async () => {
  using server = await EtcdServicesFixture.open();
  const keys = upTo(30).map(String);
  await server.putAll(keys, { value: Buffer.from(VALUE) });
  await server.call('txn', {
    success: keys.map((key) => ({ request_put: { key: Buffer.from(key) } })),
  });
  const ask = vi.spyOn(server.node, 'ask');
  const pool = server.inner.pools.answers;
  const [caller, untaken] = [new TestCaller(), [] as ((value?: unknown) => void)[]];
  const send = server.stream(
    'watch',
    ({ events }) => events && new Promise((take) => untaken.push(take)),
    caller,
  );
  send({
    create_request: { range_end: Buffer.of(0), start_revision: 32, prev_kv: true, fragment: true },
  });
  await turnsUntil(() => untaken.length > 0);
  expect(pool.usedBytes).toBeLessThan(5_000_000);
  caller.leave();
  await nextTurn();
  for (const take of untaken) take();
  await turnsUntil(() => pool.usedBytes === 0);
  expect(ask.mock.calls.filter(([{ type }]) => type === 'writes').length).toBeLessThan(keys.length);
});

test(
  'W12: without fragments, a large revision is one message in each format',
  { tags: 'long' },
  async () => {
    await using stage = await openWithLargeRevision();
    const stream = stage.stream('Watch');
    stream.send(REQUEST);
    await stream.next();
    await stage.put('k', 'later');
    expect(replacedKeysIn(await stream.next())).toEqual(KEYS);
    expect(await stream.next()).toMatchObject({ events: [{ kv: { value: 'later' } }] });

    const messages = await messagesOverWebSocket(stage, '/v3/watch', REQUEST, 2);
    expect(replacedKeysIn(resultOf(messages[1]))).toEqual(KEYS);

    const body = JSON.stringify(toWire(REQUEST));
    const response = await fetch(`http://${stage.server.address}/v3/watch`, {
      method: 'POST',
      body,
    });
    let text = '';
    for await (const chunk of response.body?.pipeThrough(new TextDecoderStream()) ?? []) {
      text += chunk;
      if (text.length > VALUE.length && chunk.includes('\n')) break;
    }
    expect(replacedKeysIn(resultOf(text.split('\n')[1]))).toEqual(KEYS);
  },
);

test.for([
  { when: 'before', queries: 25, details: 'cannot read the events of a watch' },
  { when: 'within', queries: 45, details: 'reset with 2' },
])(
  'W12: a stream ends if a read fails $when its large message',
  { tags: 'long' },
  async ({ queries, details }) => {
    await using stage = await openWithLargeRevision();
    await stage.put('k', 'later');
    const ask = stage.node.ask.bind(stage.node);
    let count = 0;
    stage.node.ask = (query) =>
      query.type === 'writes' && ++count === queries
        ? Promise.reject(etcdError('busy'))
        : ask(query);
    const stream = stage.stream('Watch');
    stream.send(REQUEST);
    await stream.next();
    expect(await stream.next()).toMatchObject({
      details: expect.stringContaining(details) as string,
    });
  },
);

test('a long list is one message over a WebSocket', async () => {
  await using stage = await EtcdApiFixture.open();
  await stage.put('k', VALUE);
  const [message = ''] = await messagesOverWebSocket(stage, '/v3/kv/range', RANGE, 1);
  expect(JSON.parse(message)).toMatchObject({ count: '1' });
});
