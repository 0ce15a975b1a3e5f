/** W15: tests that HTTP/2 serves everything that HTTP/1 serves, with the same answers. */
import { Agent, request as ask, type IncomingMessage } from 'node:http';
import { connect, constants, type IncomingHttpHeaders } from 'node:http2';
import { hostname } from 'node:os';
import { text as textOf } from 'node:stream/consumers';
import { expect, test } from 'vitest';
import { once } from '../../support/wait.ts';
import { EtcdApiFixture } from './api-fixture.ts';

interface Asked {
  readonly method?: string;
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
}

interface Answered {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly text: string;
}

const LARGE = 'eHh4'.repeat(200_000);
const TOO_LARGE = 'eHh4'.repeat(2_000_000);
const put = (key: string, value = 'MQ=='): string => JSON.stringify({ key, value });

const REQUESTS: Readonly<Record<string, Asked>> = {
  'a call': { path: '/v3/kv/put', body: put('YQ==') },
  'a large value': { path: '/v3/kv/put', body: put('Yg==', LARGE) },
  'a large answer': { path: '/v3/kv/range', body: '{"key":"Yg=="}' },
  'a call whose client waits for the permission to send': {
    path: '/v3/kv/put',
    headers: { expect: '100-continue' },
    body: put('YQ=='),
  },
  'a stream that ends with its requests': { path: '/v3/lease/keepalive', body: '{"ID":1}{"ID":2}' },
  'an error in a stream': { path: '/v3/lease/keepalive', body: '{"ID":1}{"ID":"x"}' },
  'an error of the service': { path: '/v3/kv/put', body: '{}' },
  'a value that is too large': { path: '/v3/kv/put', body: put('YQ==', TOO_LARGE) },
  'no JSON': { path: '/v3/kv/put', body: 'x' },
  'a deadline': { path: '/v3/lock/lock', headers: { 'grpc-timeout': '-1S' }, body: '{}' },
  'an unknown call': { path: '/v3/nothing', body: '{}' },
  'an unknown page': { path: '/nothing' },
  'a wrong method': { path: '/v3/kv/put' },
  'an OPTIONS request': { method: 'OPTIONS', path: '/v3/kv/put' },
  'the head of a page': { method: 'HEAD', path: '/version' },
  'a web page': { path: '/v3/kv/put', headers: { origin: 'http://example.com' }, body: '{}' },
  'the version': { path: '/version' },
  'a path with two slashes and a query': { path: '//health?serializable=true' },
  'a probe': { path: '/readyz?verbose' },
  metrics: { path: '/metrics' },
};

/** The fields of a request that are the same in both protocols. */
function partsOf({ method, path, headers = {}, body }: Asked) {
  return { method: method ?? (body === undefined ? 'GET' : 'POST'), path, headers, body };
}

async function over1(address: string, asked: Asked): Promise<Answered> {
  const { method, path, headers, body } = partsOf(asked);
  const agent = new Agent({ keepAlive: true });
  const request = ask(`http://${address}`, { method, path, headers, agent });
  request.end(body);
  const [answer] = (await once(request, 'response')) as [IncomingMessage];
  const text = await textOf(answer);
  agent.destroy();
  return { status: answer.statusCode ?? 0, headers: answer.headers, text };
}

async function over2(address: string, asked: Asked): Promise<Answered> {
  const { method, path, headers, body } = partsOf(asked);
  const session = connect(`http://${address}`);
  const stream = session.request({ ':method': method, ':path': path, ...headers });
  stream.end(body);
  const [answer] = (await once(stream, 'response')) as [IncomingHttpHeaders];
  const text = await textOf(stream);
  session.close();
  return { status: Number(answer[':status']), headers: answer, text };
}

test.each(Object.entries(REQUESTS))(
  'W15: %s has the same answer over HTTP/1 and HTTP/2',
  async (_, asked) => {
    await using stage = await EtcdApiFixture.open();
    await stage.call('LeaseGrant', { ID: 1, TTL: 60 });
    await stage.put('b', 'x'.repeat(500_000));
    const [one, two] = [
      await over1(stage.server.address, asked),
      await over2(stage.server.address, asked),
    ];
    const summary = ({ status, headers, text }: Answered): unknown => ({
      status,
      type: headers['content-type'],
      length: headers['content-length'] ?? text.length,
      // Writes and time have changed these numbers.
      text: text.replaceAll(/("revision":"|version":"|_bytes |_revision |_total )[\d.]+/gu, '$1'),
    });
    expect(summary(two)).toEqual(summary(one));
    expect(two.headers.date).toBeDefined();
  },
);

test('W15: a call over HTTP/2 does not end with another call of its connection', async () => {
  await using stage = await EtcdApiFixture.open();
  const options = { maxSendHeaderBlockLength: 1_000_000 };
  const session = connect(`http://${stage.server.address}`, options);
  const post = (path: string, body: string) => {
    const stream = session.request({ ':method': 'POST', ':path': path });
    stream.on('error', () => undefined).end(body);
    return stream;
  };
  const watch = post('/v3/watch', '{"create_request":{"key":"YQ=="}}');
  const lines = watch.setEncoding('utf8')[Symbol.asyncIterator]() as AsyncIterator<string>;
  expect((await lines.next()).value).toContain('"created":true');
  const waiting = post('/v3/watch', '{"create_request":{"key":"Yg=="}}');
  await once(waiting, 'response');
  waiting.close(constants.NGHTTP2_CANCEL);
  for (const size of [20_000, 100_000]) {
    const long = session.request({ ':path': `/version?${'x'.repeat(size)}` });
    long.on('error', () => undefined);
    const [answer] = (await once(long, 'response')) as [IncomingHttpHeaders];
    expect(answer[':status']).toBe(size < 65_536 ? 200 : 431);
  }
  await textOf(post('/v3/kv/put', put('YQ==')));
  expect((await lines.next()).value).toContain('"events"');
  session.destroy();
});

test('W14: a web page cannot read the metrics under its own name, but etcd clients may use any', async () => {
  await using stage = await EtcdApiFixture.open();
  const { address } = stage.server;
  const statusOf = async (host: string, path = '/metrics'): Promise<readonly number[]> => [
    (await over1(address, { path, headers: { host } })).status,
    (await over2(address, { path, headers: { ':authority': host } })).status,
  ];
  for (const path of ['/metrics', '//metrics?a'])
    expect(await statusOf('page.example:2379', path)).toEqual([403, 403]);
  for (const host of ['localhost:2379', '[::1]:2379', hostname()])
    expect(await statusOf(host)).toEqual([200, 200]);
  expect(await statusOf('etcd.internal', '/version')).toEqual([200, 200]);
});
