/**
 * Tests that each JSON request is answered, for every way to use a connection, and that the connection can be used
 * again.
 */
import { connect, type Socket } from 'node:net';
import { expect, test } from 'vitest';
import { once } from '../../support/wait.ts';
import { EtcdApiFixture } from './api-fixture.ts';

/** A connection on which a test writes raw HTTP. */
class Raw implements Disposable {
  readonly #socket: Socket;
  #text = '';

  constructor({ server }: EtcdApiFixture) {
    this.#socket = connect(Number(server.address.split(':').at(-1)), '127.0.0.1');
    this.#socket.on('data', (chunk: Buffer) => (this.#text += chunk.toString('latin1')));
    this.#socket.on('error', () => undefined);
  }

  /** Ends this side of the connection, and returns all data until the other side ends. */
  async leave(): Promise<string> {
    this.#socket.end();
    await once(this.#socket, 'close');
    return this.#text;
  }

  /** Resolves when the network has accepted the text. */
  write(text: string): Promise<void> {
    return new Promise((resolve) => this.#socket.write(text, () => resolve()));
  }

  post(path: string, body: string, headers = ''): Promise<void> {
    const length = `content-length: ${Buffer.byteLength(body)}\r\n`;
    return this.write(`POST ${path} HTTP/1.1\r\nhost: x\r\n${headers}${length}\r\n${body}`);
  }

  /** Returns the next answer, from its status line to the match of `end`. */
  async answer(end = /\r\n\r\n.*\}\n?/su): Promise<string> {
    for (;;) {
      const found = end.exec(this.#text);
      if (found !== null) {
        const upTo = found.index + found[0].length;
        const answer = this.#text.slice(0, upTo);
        this.#text = this.#text.slice(upTo);
        return answer;
      }
      await once(this.#socket, 'data');
    }
  }

  [Symbol.dispose](): void {
    this.#socket.destroy();
  }
}

const H2C =
  'connection: Upgrade, HTTP2-Settings\r\nupgrade: h2c\r\nhttp2-settings: AAMAAABkAAQAoAAAAAIAAAAA\r\n';

test("a client that offers HTTP/2 with each request, as Java's does, gets its answers", async () => {
  await using stage = await EtcdApiFixture.open();
  using socket = new Raw(stage);
  for (const key of ['YQ==', 'Yg==']) {
    await socket.post('/v3/kv/put', JSON.stringify({ key }), H2C);
    expect(await socket.answer()).toMatch(/^HTTP\/1\.1 200 OK/u);
  }
  const body = JSON.stringify({ key: 'Yw==' });
  const chunks = `${body.length.toString(16)}\r\n${body}\r\n0\r\n\r\n`;
  const head = `POST /v3/kv/put HTTP/1.1\r\nhost: x\r\n${H2C}`;
  await socket.write(`${head}transfer-encoding: chunked\r\n\r\n${chunks}`);
  expect(await socket.answer()).toMatch(/^HTTP\/1\.1 200 OK/u);
  await socket.write(`GET /version HTTP/1.1\r\nhost: x\r\n${H2C}\r\n`);
  expect(await socket.answer()).toMatch(/^HTTP\/1\.1 200 OK/u);
  expect(await stage.call('Range', { key: 'a', range_end: 'd' })).toMatchObject({ count: '3' });
});

const LARGE = JSON.stringify({ key: 'YQ==', value: 'eHh4'.repeat(2_000_000) });

test.each<[string, string, string, number]>([
  ['is too large', '/v3/kv/put', LARGE, 400],
  ['goes on behind its message', '/v3/kv/range', `{"key":"YQ=="}${LARGE}`, 200],
  ['is not JSON', '/v3/kv/put', `x${LARGE}`, 400],
  ['has an unknown path', '/v3/nothing', LARGE, 404],
  ['names a web page', '/v3/kv/put', LARGE, 403],
  ['comes to a page', '/version', LARGE, 200],
])('a request that %s is read completely, and the next one is answered', async (...given) => {
  const [, path, body, status] = given;
  await using stage = await EtcdApiFixture.open();
  using socket = new Raw(stage);
  await socket.post(path, body, status === 403 ? 'origin: http://example.com\r\n' : '');
  expect(await socket.answer()).toMatch(new RegExp(`^HTTP/1.1 ${status} `, 'u'));
  await socket.post('/v3/kv/range', '{"key":"YQ=="}');
  expect(await socket.answer()).toMatch(/^HTTP\/1\.1 200 /u);
});

test('requests that are sent without waiting for answers are answered in order', async () => {
  await using stage = await EtcdApiFixture.open();
  using socket = new Raw(stage);
  const sent = [
    socket.post('/v3/kv/put', '{"key":"YQ=="}', 'expect: 100-continue\r\n'),
    socket.post('/v3/kv/put', '{}'),
    socket.write('HEAD /v3/kv/put HTTP/1.1\r\nhost: x\r\n\r\n'),
    socket.write('DELETE /v3/kv/put HTTP/1.1\r\nhost: x\r\ncontent-length: 2\r\n\r\n{}'),
    socket.post('/v3/kv/range', '{"key":"YQ=="}'),
  ];
  await Promise.all(sent);
  const all = await socket.answer(/"count":"1"/u);
  const statuses = [...all.matchAll(/HTTP\/1\.1 (\d+)/gu)].map(([, status]) => Number(status));
  expect(statuses).toEqual([100, 200, 400, 501, 501, 200]);
});

test('a client that half-closes the connection gets its answer, or an error if the call would have to wait for other clients', async () => {
  await using stage = await EtcdApiFixture.open();
  const last = async (path: string, body: string): Promise<string> => {
    using raw = new Raw(stage);
    await raw.post(path, body);
    return await raw.leave();
  };
  expect(await last('/v3/kv/put', '{"key":"YQ=="}')).toMatch(/^HTTP\/1\.1 200 /u);
  await stage.call('LeaseGrant', { ID: 1, TTL: 60 });
  expect(await stage.call('Lock', { name: 'l', lease: 1 })).toHaveProperty('key');
  expect(await last('/v3/lock/lock', '{"name":"bA=="}')).toMatch(/^HTTP\/1\.1 504 /u);
  expect(await stage.call('Range', { key: 'l', range_end: 'm' })).toMatchObject({ count: '1' });
  await last('/v3/watch', '{"create_request":{"key":"YQ=="}}');
});
