import { on } from 'node:events';
import { connect } from 'node:net';
import type { Readable } from 'node:stream';
import { text as textOf } from 'node:stream/consumers';
import { expect, test, vi, type MockInstance } from 'vitest';
import { WebSocket } from 'ws';
import { etcdError } from '../../../src/etcd/api/errors.ts';
import { CommitIndexReader } from '../../../src/etcd/api/state/commit-index.ts';
import { EtcdStateReader } from '../../../src/etcd/api/state/state-reader.ts';
import { once } from '../../support/wait.ts';
import { fromWire, toWire } from './etcd-client.ts';
import { EtcdApiFixture } from './api-fixture.ts';

const post = (stage: EtcdApiFixture, path: string, body: string, headers = {}): Promise<Response> =>
  fetch(`http://${stage.server.address}${path}`, { method: 'POST', body, headers });

async function ask(stage: EtcdApiFixture, path: string, request: object): Promise<unknown> {
  return fromWire(await (await post(stage, path, JSON.stringify(toWire(request)))).json());
}

/** The next lines of a stream, as objects. */
async function* results(response: Response): AsyncGenerator<unknown, void, undefined> {
  let text = '';
  for await (const chunk of response.body ?? []) {
    text += Buffer.from(chunk as Uint8Array).toString();
    const lines = text.split('\n');
    text = lines.pop() ?? '';
    for (const line of lines) yield fromWire(JSON.parse(line));
  }
}

test('W15: JSON on the port of gRPC, also under the names of older versions', async () => {
  await using stage = await EtcdApiFixture.open();
  const header = { revision: '2' };
  expect(await ask(stage, '/v3/kv/put', { key: 'a', value: '1' })).toEqual({ header });
  const found = { header, kvs: [expect.objectContaining({ key: 'a', value: '1' })], count: '1' };
  expect(await ask(stage, '/v3/kv/range', { key: 'a' })).toEqual(found);
  expect(await ask(stage, '/v3beta/kv/range', { key: 'a', range_end: 'b' })).toEqual(found);
  expect(await stage.call('Range', { key: 'a' })).toEqual(found);
  const camel = JSON.stringify({ key: 'YQ==', rangeEnd: 'Yg==', countOnly: true });
  expect(fromWire(await (await post(stage, '/v3/kv/range', camel)).json())).toEqual({
    header,
    count: '1',
  });
});

test('errors have the code of gRPC, and the field for older clients', async () => {
  await using stage = await EtcdApiFixture.open();
  const message = 'etcdserver: key is not provided';
  const response = await post(stage, '/v3/kv/put', '{}');
  expect(response.status).toBe(400);
  expect(await response.json()).toEqual({ code: 3, message, error: message });
});

test.each([
  ['{"key":', 'not JSON'],
  ['[]', 'invalid value for message field PutRequest: []'],
  ['{"key":5}', 'invalid value for bytes field key: 5'],
  ['{"key":"!!"}', 'invalid value for bytes field key: "!!"'],
  ['{"key":"YQ==","lease":"x"}', 'invalid value for int64 field lease: "x"'],
  ['{"key":"YQ==","prev_kv":"yes"}', 'invalid value for bool field prev_kv: "yes"'],
])('%s: %s', async (body, problem) => {
  await using stage = await EtcdApiFixture.open();
  const response = await post(stage, '/v3/kv/put', body);
  expect(response.status).toBe(400);
  const { message } = (await response.json()) as { readonly message: string };
  expect(message).toContain(problem);
});

test('a watch has one line for each answer', async () => {
  await using stage = await EtcdApiFixture.open();
  const body = JSON.stringify({ create_request: { key: 'YQ==' } });
  const watched = results(await post(stage, '/v3/watch', body));
  expect((await watched.next()).value).toEqual({
    result: { header: { revision: '1' }, created: true },
  });
  await stage.put('a', '1');
  expect((await watched.next()).value).toMatchObject({
    result: { events: [{ kv: { key: 'a', value: '1' } }] },
  });
  await watched.return();
});

test('leases are renewed by successive requests', async () => {
  await using stage = await EtcdApiFixture.open();
  await stage.call('LeaseGrant', { ID: 1, TTL: 60 });
  const response = await post(stage, '/v3/lease/keepalive', '{"ID":1} {"ID":"2"}');
  const lines = (await response.text()).trim().split('\n');
  expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject([
    { result: { ID: '1', TTL: '60' } },
    { result: { ID: '2' } },
  ]);
});

test('an invalid request in a stream is answered after the earlier ones', async () => {
  await using stage = await EtcdApiFixture.open();
  await stage.call('LeaseGrant', { ID: 1, TTL: 60 });
  const response = await post(stage, '/v3/lease/keepalive', '{"ID":1} {"ID":"x"}');
  const lines = (await response.text()).trim().split('\n');
  expect(lines.map((line) => JSON.parse(line) as unknown)).toMatchObject([
    { result: { ID: '1', TTL: '60' } },
    { error: { code: 3, message: 'invalid value for int64 field ID: "x"' } },
  ]);
});

test('web pages may not write, because their visitors would not notice', async () => {
  await using stage = await EtcdApiFixture.open();
  const headers = { origin: 'http://example.com', 'content-type': 'text/plain' };
  const response = await post(stage, '/v3/kv/put', '{"key":"YQ=="}', headers);
  expect(response.status).toBe(403);
  expect(await stage.call('Range', { key: 'a' })).not.toHaveProperty('kvs');
});

test('a WebSocket has one message for each request and each answer', async () => {
  await using stage = await EtcdApiFixture.open();
  const socket = new WebSocket(`ws://${stage.server.address}/v3/watch`);
  const heard = on(socket, 'message');
  const next = async (): Promise<unknown> => {
    const value = (await heard.next()).value as [Buffer, boolean];
    expect(value[1]).toBe(false);
    return fromWire(JSON.parse(value[0].toString()));
  };
  await once(socket, 'open');
  socket.send('{"create_request":{"key":"YQ=="}}');
  expect(await next()).toEqual({ result: { header: { revision: '1' }, created: true } });
  await stage.put('a', '1');
  expect(await next()).toMatchObject({ result: { events: [{ kv: { key: 'a' } }] } });
  socket.send('{"create_request":5}');
  expect(await next()).toMatchObject({ error: { code: 3 } });
  await once(socket, 'close');
  const single = new WebSocket(`ws://${stage.server.address}/v3/kv/put`);
  single.on('open', () => single.send('{}'));
  const [refusal] = (await once(single, 'message')) as [Buffer];
  expect(JSON.parse(refusal.toString())).toMatchObject({ code: 3 });
  const page = new WebSocket(`ws://${stage.server.address}/v3/watch`, { origin: 'http://evil' });
  expect(String((await once(page, 'error'))[0])).toContain('403');
});

test('a WebSocket takes a message in fragments, but not in thousands', async () => {
  await using stage = await EtcdApiFixture.open();
  const socket = new WebSocket(`ws://${stage.server.address}/v3/watch`);
  await once(socket, 'open');
  const sendInFragments = (count: number): void => {
    for (let sent = 1; sent < count; sent++) socket.send(' ', { fin: false });
    socket.send('{"create_request":{"key":"YQ=="}}');
  };
  const next = (): Promise<string> =>
    Promise.race(['message', 'close'].map((name) => once(socket, name).then(() => name)));
  sendInFragments(512);
  expect(await next()).toBe('message');
  sendInFragments(4_096);
  expect(await next()).toBe('close');
});

test('pages for probes and operators work, and others are not found', async () => {
  await using stage = await EtcdApiFixture.open();
  const get = async (path: string, method = 'GET'): Promise<readonly [number, string]> => {
    const response = await fetch(`http://${stage.server.address}${path}`, { method });
    return [response.status, await response.text()];
  };
  expect(JSON.parse((await get('/version'))[1])).toMatchObject({ etcdserver: '3.6.1' });
  expect(await get('/health')).toEqual([200, '{"health":"true","reason":""}']);
  expect(await get('/livez')).toEqual([200, 'ok\n']);
  expect(await get('/readyz?exclude=data_corruption&verbose')).toEqual([
    200,
    '[+]serializable_read ok\n[+]linearizable_read ok\n[+]non_learner ok\nok\n',
  ]);
  expect(await get('/readyz/linearizable_read')).toEqual([200, 'ok\n']);
  expect((await get('/metrics'))[1]).toContain('\netcd_server_has_leader 1\n');
  expect((await get('/', 'OPTIONS'))[0]).toBe(200);
  expect((await get('/v3/kv/range'))[0]).toBe(501);
  expect(await get('/nowhere')).toEqual([404, '404 page not found\n']);
  const [status, body] = await get('/v3/nowhere');
  expect([status, JSON.parse(body)]).toMatchObject([404, { code: 5, message: 'Not Found' }]);
  expect((await get('//health'))[0]).toBe(200);
  expect((await get('//'))[0]).toBe(404);
});

test('the answer names a failed check', async () => {
  await using stage = await EtcdApiFixture.open();
  vi.spyOn(EtcdStateReader.prototype, 'catchUp').mockRejectedValueOnce(etcdError('timed-out'));
  const response = await fetch(`http://${stage.server.address}/readyz`);
  expect(response.status).toBe(503);
  expect(await response.text()).toContain(
    '[-]linearizable_read failed: etcdserver: request timed out\n',
  );
});

test('a client that disconnects during its request causes no error in the node', async () => {
  await using stage = await EtcdApiFixture.open();
  const port = Number(stage.server.address.split(':').at(-1));
  const socket = connect(port, '127.0.0.1');
  socket.write(
    'POST /v3/kv/put HTTP/1.1\r\nhost: x\r\nexpect: 100-continue\r\ncontent-length: 9\r\n\r\n{',
  );
  await once(socket, 'data');
  socket.destroy();
  // The server has seen the disconnect by the time it answers the next client. Its log must have no errors.
  expect((await post(stage, '/v3/kv/range', '{"key":"YQ=="}')).status).toBe(200);
});

test('a connection is recognized even if its first bytes come one by one', async () => {
  await using stage = await EtcdApiFixture.open();
  const port = Number(stage.server.address.split(':').at(-1));
  const socket = connect(port, '127.0.0.1');
  // PUT and POST begin with the same byte as HTTP/2.
  for (const part of [
    'P',
    'U',
    'T http://x/version HTTP/1.1\r\nhost: x\r\nconnection: close\r\n\r\n',
  ]) {
    socket.write(part);
    // The server has read this part by the time it answers the next client.
    await post(stage, '/v3/kv/range', '{"key":"YQ=="}');
  }
  const [answer] = (await once(socket, 'data')) as [Buffer];
  expect(answer.toString()).toMatch(/^HTTP\/1\.1 200 OK/u);
  socket.destroy();
});

/** Lets an hour pass for the call with this time limit. */
async function passHour(timers: MockInstance<typeof setTimeout>): Promise<void> {
  const find = () => timers.mock.calls.find(([, delayMs]) => delayMs === 3_600_000);
  await vi.waitFor(() => expect(find()).toBeDefined(), 20_000);
  find()?.[0]();
  timers.mockClear();
}

test('W15: a call fails after the timeout that its client has set', async () => {
  await using stage = await EtcdApiFixture.open();
  using timers = vi.spyOn(globalThis, 'setTimeout');
  const headers = { 'grpc-timeout': '60M' };
  await stage.call('LeaseGrant', { ID: 1, TTL: 60 });
  expect((await post(stage, '/v3/lock/lock', '{"name":"bA==","lease":1}')).status).toBe(200);
  const waiting = post(stage, '/v3/lock/lock', '{"name":"bA=="}', headers);
  await passHour(timers);
  const message = 'context deadline exceeded';
  expect((await waiting).status).toBe(504);
  expect(await (await waiting).json()).toEqual({ code: 4, message, error: message });
  const watch = JSON.stringify({ create_request: { key: 'YQ==' } });
  const watched = results(await post(stage, '/v3/watch', watch, headers));
  expect((await watched.next()).value).toMatchObject({ result: { created: true } });
  await passHour(timers);
  expect((await watched.next()).value).toMatchObject({ error: { code: 4, http_code: 504 } });
  expect((await watched.next()).done).toBe(true);
});

test.each([
  ['1H', 200],
  ['99999999999999H', 200],
  ['0S', 200],
  ['-1S', 504],
  ['1s', 400],
  ['S', 400],
  ['1.5S', 400],
])('a put with the timeout %s is answered with %i', async (timeout, status) => {
  await using stage = await EtcdApiFixture.open();
  const response = await post(stage, '/v3/kv/put', '{"key":"YQ=="}', { 'grpc-timeout': timeout });
  expect(response.status).toBe(status);
  const { count = '0' } = (await stage.call('Range', { key: 'a' })) as { readonly count?: string };
  expect(count).toBe(status === 200 ? '1' : '0');
});

test('a watch without a leader fails if its client asks for that', async () => {
  await using stage = await EtcdApiFixture.open();
  using _ = vi.spyOn(CommitIndexReader.prototype, 'silentMs', 'get').mockReturnValue(60_000);
  const body = JSON.stringify({ create_request: { key: 'YQ==' } });
  const response = await post(stage, '/v3/watch', body, { 'grpc-metadata-hasleader': 'true' });
  expect(response.status).toBe(503);
});

test.each([
  ['5'],
  ['[{"ID":1}]'],
  ['{"ID":1}}'],
  ['{"ID":"1', '{"ID":"1"}'],
  ['{"a":{"ID":1}', '{"ID":1}'],
])(
  'a stream gets an error for the invalid request %j, although more may follow',
  async (...messages) => {
    await using stage = await EtcdApiFixture.open();
    const socket = new WebSocket(`ws://${stage.server.address}/v3/lease/keepalive`);
    await once(socket, 'open');
    for (const message of messages) socket.send(message);
    const heard = on(socket, 'message', { close: ['close'] });
    let last = '';
    for await (const [data] of heard) last = String(data);
    expect(JSON.parse(last)).toMatchObject({ error: { code: 3 } });
  },
);

test('a WebSocket may have its target address as its origin', async () => {
  await using stage = await EtcdApiFixture.open();
  const { address } = stage.server;
  const port = address.split(':').at(-1);
  const dial = (origin: string, host = address): Promise<unknown> => {
    const socket = new WebSocket(`ws://${address}/v3/watch`, { origin, headers: { host } });
    return Promise.race([
      once(socket, 'open').then(() => socket.terminate()),
      once(socket, 'unexpected-response').then(([, response]) => textOf(response as Readable)),
    ]);
  };
  expect(await dial(`http://${address}`)).toBe(undefined);
  expect(await dial(`http://localhost:${port}`, `localhost:${port}`)).toBe(undefined);
  expect(await dial(`http://localhost:1`)).toContain('Origin: http://localhost:1');
  const rebound = `example.com:${port}`;
  expect(await dial(`http://${rebound}`, rebound)).toContain(
    'requests from web pages are not allowed (',
  );
});
