/** W17: a request that arrives byte by byte is not buffered as one object for each byte. */
import { connect } from 'node:http2';
import { connect as connectTcp } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test, vi } from 'vitest';
import { WebSocket } from 'ws';
import { GrpcRequestReader } from '../../../src/etcd/api/grpc/requests.ts';
import { AccessControl } from '../../../src/etcd/api/net/access.ts';
import { splitJsonValues } from '../../../src/etcd/api/net/json-requests.ts';
import { once, until } from '../../support/wait.ts';
import { EtcdApiFixture } from './api-fixture.ts';

const RENEWAL = '{"ID":1}';

test('W17: gRPC joins the small chunks of a message', async () => {
  const stream = { pause: () => undefined, resume: () => undefined };
  const memory = { add: () => undefined, proceed: () => undefined };
  const reader = new GrpcRequestReader(stream as never, memory as never);
  const message = Buffer.alloc(4_096, 'abc');
  for (const byte of [0, 0, 0, 16, 0, ...message]) reader.add(Buffer.of(byte));
  const joined = vi.spyOn(Buffer, 'concat').mock;
  expect(await reader.next()).toEqual(message);
  const held = joined.calls[0]?.[0].map(({ buffer }) => buffer.byteLength);
  expect(held).toEqual([1_024, 1_024, 1_024, 1_024, 5]);
});

test('W17: JSON over HTTP/2 joins the chunks that wait for a blocked call', async () => {
  await using stage = await EtcdApiFixture.open();
  const session = connect(`http://${stage.server.address}`);
  onTestFinished(() => session.destroy());
  let unblock = (): void => undefined;
  const blocked = new Promise<void>((resolve) => (unblock = resolve));
  vi.spyOn(AccessControl.prototype, 'check').mockReturnValueOnce(blocked);
  const pushed = vi.spyOn(Readable.prototype, 'push').mock;
  const call = session.request({ ':method': 'POST', ':path': '/v3/lease/keepalive' });
  await new Promise((sent) => call.write(RENEWAL, sent));
  for (const byte of RENEWAL.repeat(20)) await new Promise((sent) => call.write(byte, sent));
  await new Promise((answered) => session.ping(answered));
  unblock();
  expect((await text(call.end())).match(/result/gu)).toHaveLength(21);
  const bytes = pushed.calls.filter(([chunk]) => (chunk as Buffer | null)?.length === 1);
  expect(bytes.length).toBeLessThan(10);
  session.destroy();
});

test('W17: a WebSocket is not read while its messages wait', async () => {
  await using stage = await EtcdApiFixture.open();
  const tcp = connectTcp(Number(stage.server.address.split(':').at(-1)), '127.0.0.1');
  const url = `ws://${stage.server.address}/v3/lease/keepalive`;
  const ws = new WebSocket(url, { createConnection: () => tcp });
  await once(ws, 'open');
  const pause = vi.spyOn(WebSocket.prototype, 'pause');
  let answers = 0;
  ws.on('message', () => answers++);
  for (const total of [20, 40]) {
    tcp.cork();
    for (let at = 0; at < 20; at++) ws.send(RENEWAL);
    tcp.uncork();
    await until(() => answers === total);
  }
  expect(pause).toHaveBeenCalled();
});

test.each([1, 7])('W17: JSON in chunks of %i bytes is scanned chunk by chunk', async (size) => {
  const value = JSON.stringify({ key: 'é"}\\'.repeat(200) });
  const bytes = Buffer.from(`${value}${value}{"rest`);
  const chunks: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += size) chunks.push(bytes.subarray(at, at + size));
  const split = async (lengthMax: number): Promise<string[]> => {
    const found: string[] = [];
    const values = splitJsonValues(
      Readable.from(chunks),
      lengthMax,
      () => new Error('too large'),
      () => null,
    );
    for await (const one of values) found.push(one);
    return found;
  };
  await expect(split(1_100)).rejects.toThrow('too large');
  const charAt = vi.spyOn(String.prototype, 'charAt');
  const found = await split(value.length);
  const scanned = charAt.mock.contexts.map(String).filter((one) => one.includes('é'));
  charAt.mockRestore();
  expect(found).toEqual([value, value, '{"rest']);
  // V8 copies a string that was appended to before it reads a character of it.
  expect(Math.max(...scanned.map(({ length }) => length))).toBeLessThanOrEqual(size);
  expect(scanned).not.toEqual([]);
});
