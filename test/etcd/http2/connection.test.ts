import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { HTTP2_ERROR_CODE } from '../../../src/etcd/http2/failure.ts';
import {
  HTTP2_FRAME_FLAG,
  HTTP2_PAYLOAD_BYTES_MAX,
  HTTP2_SETTING,
  HTTP2_FRAME_TYPE,
  type Http2FrameWriter,
} from '../../../src/etcd/http2/frames.ts';
import { encodeHpackHeaders } from '../../../src/etcd/http2/hpack.ts';
import { Http2TestClient, REQUEST_HEADERS } from './test-client.ts';

const OK = encodeHpackHeaders({ ':status': '200' });
const TRAILERS = encodeHpackHeaders({ 'grpc-status': '0' });
const hex = (...numbers: number[]): string =>
  numbers.map((number) => number.toString(16).padStart(8, '0')).join('');
const uint32 = (number: number): Buffer => Buffer.from(hex(number), 'hex');

test('a request is answered with headers, a body and trailers', () => {
  const dialogue = new Http2TestClient();
  dialogue.request(1);
  dialogue.data(1, 'kia', 0);
  dialogue.data(1, ' ora', HTTP2_FRAME_FLAG.endStream);
  const [served] = dialogue.served;
  expect(served).toMatchObject({ hasEnded: true, isClosed: false });
  expect(Buffer.concat(served!.data).toString()).toBe('kia ora');
  expect(served!.headers.get(':path')).toBe('/');
  served!.stream.respond(OK);
  served!.stream.write([Buffer.from('a'), Buffer.from('b')]);
  served!.stream.end(TRAILERS, [Buffer.from('c')]);
  expect(dialogue.receiveFrames()).toEqual([
    ['headers', 1, OK.toString('hex')],
    ['data', 1, 'ab'],
    ['data', 1, 'c'],
    ['headers end', 1, TRAILERS.toString('hex')],
  ]);
  expect(served!.isClosed).toBe(true);
});

test('a client is notified that the rest of its request is not read, and may still send it', () => {
  const dialogue = new Http2TestClient();
  dialogue.request(1);
  dialogue.served[0]!.stream.respond(OK);
  dialogue.served[0]!.stream.end();
  expect(dialogue.receiveFrames().map(([type]) => type)).toEqual(['headers end', 'reset']);
  expect(dialogue.data(1, 'late', HTTP2_FRAME_FLAG.endStream)).toBeNull();
  expect(dialogue.receiveFrames()).toEqual([]);
  // Now the client has ended its request.
  dialogue.data(1, 'later');
  expect(dialogue.receiveFrames()).toEqual([['reset', 1, hex(HTTP2_ERROR_CODE.streamClosed)]]);
});

test('a body waits for the windows of its stream and its connection', () => {
  const dialogue = new Http2TestClient();
  dialogue.settings([HTTP2_SETTING.initialWindow, 3]);
  dialogue.request(1, {}, HTTP2_FRAME_FLAG.endStream);
  dialogue.request(3, {}, HTTP2_FRAME_FLAG.endStream);
  dialogue.receiveFrames();
  let taken = 0;
  for (const { stream } of dialogue.served) {
    stream.respond(OK);
    stream.write([Buffer.from('abcdef')]);
    stream.whenFlushed(() => taken++);
    stream.end(TRAILERS);
  }
  const bodies = (): unknown =>
    dialogue.receiveFrames().filter(([type]) => type.startsWith('data'));
  expect(bodies()).toEqual([
    ['data', 1, 'abc'],
    ['data', 3, 'abc'],
  ]);
  expect(taken).toBe(0);
  dialogue.frame(HTTP2_FRAME_TYPE.windowUpdate, 3, uint32(2));
  expect(bodies()).toEqual([['data', 3, 'de']]);
  dialogue.settings([HTTP2_SETTING.initialWindow, 4]);
  expect(dialogue.receiveFrames()).toEqual([
    ['settings', 0, ''],
    ['data', 1, 'd'],
    ['data', 3, 'f'],
    ['headers end', 3, TRAILERS.toString('hex')],
  ]);
  expect(taken).toBe(1);
});

test('streams send one frame in turn, and wait while their client does not read', () => {
  const dialogue = new Http2TestClient();
  dialogue.settings([HTTP2_SETTING.initialWindow, 2 ** 30]);
  dialogue.frame(HTTP2_FRAME_TYPE.windowUpdate, 0, uint32(2 ** 30));
  for (const id of [1, 3]) dialogue.request(id, {}, HTTP2_FRAME_FLAG.endStream);
  dialogue.receiveFrames();
  dialogue.backlog = limits.http2BacklogBytesMax;
  const long = Buffer.alloc(40_000, 'x');
  for (const { stream } of dialogue.served) stream.end(null, [long]);
  expect(dialogue.receiveFrames()).toEqual([]);
  dialogue.backlog = 0;
  const streams: number[] = [];
  for (let frames = dialogue.receiveFrames(); ; frames = dialogue.receiveFrames()) {
    streams.push(...frames.map(([, id]) => id));
    if (dialogue.served.every(({ isClosed }) => isClosed)) break;
    dialogue.connection.drained();
  }
  expect(streams).toEqual([1, 3, 1, 3, 1, 3]);
});

test('a paused stream fills its own window, and delays no other stream', () => {
  const dialogue = new Http2TestClient();
  dialogue.request(1);
  dialogue.request(3);
  const [paused, other] = dialogue.served;
  paused!.stream.pause();
  const chunk = 'x'.repeat(16_000);
  for (let i = 0; i < 4; i++) dialogue.data(1, chunk);
  expect(dialogue.receiveFrames()).toEqual([]);
  for (let i = 0; i < 40; i++) dialogue.data(3, chunk);
  expect(other!.data).toHaveLength(40);
  expect(new Set(dialogue.receiveFrames().map(([, id]) => id))).toEqual(new Set([0, 3]));
  paused!.stream.resume();
  expect(dialogue.receiveFrames()).toEqual([['windowUpdate', 1, hex(64_000)]]);
  paused!.stream.pause();
  for (let i = 0; i < 4; i++) dialogue.data(1, chunk);
  dialogue.data(1, chunk);
  expect(dialogue.receiveFrames()).toContainEqual(['reset', 1, hex(HTTP2_ERROR_CODE.flowControl)]);
});

test('a closing server answers its present requests, and refuses later ones', () => {
  const dialogue = new Http2TestClient();
  dialogue.request(1, {}, HTTP2_FRAME_FLAG.endStream);
  dialogue.connection.close();
  expect(dialogue.receiveFrames()).toEqual([['goAway', 0, hex(1, HTTP2_ERROR_CODE.noError)]]);
  dialogue.request(3, {}, HTTP2_FRAME_FLAG.endStream);
  expect(dialogue.receiveFrames()).toEqual([['reset', 3, hex(HTTP2_ERROR_CODE.refusedStream)]]);
  expect(dialogue.hasEnded).toBe(false);
  dialogue.served[0]!.stream.end();
  expect(dialogue.hasEnded).toBe(true);
  expect(dialogue.served).toHaveLength(1);
});

test('a server that sends GOAWAY still serves requests that are in flight', () => {
  const dialogue = new Http2TestClient();
  dialogue.request(1, {}, HTTP2_FRAME_FLAG.endStream);
  dialogue.connection.leave();
  expect(dialogue.receiveFrames()).toEqual([
    ['goAway', 0, hex(2 ** 31 - 1, HTTP2_ERROR_CODE.noError)],
    ['ping', 0, hex(0, 0)],
  ]);
  dialogue.request(3, {}, HTTP2_FRAME_FLAG.endStream);
  dialogue.frame(HTTP2_FRAME_TYPE.ping, 0, Buffer.alloc(8), HTTP2_FRAME_FLAG.ack);
  expect(dialogue.receiveFrames()).toEqual([['goAway', 0, hex(3, HTTP2_ERROR_CODE.noError)]]);
  for (const { stream } of dialogue.served) {
    expect(dialogue.hasEnded).toBe(false);
    stream.end();
  }
  expect(dialogue).toMatchObject({ hasEnded: true, served: { length: 2 } });
});

test('requests beyond the limit are refused as not processed', () => {
  const dialogue = new Http2TestClient(2);
  for (const id of [1, 3, 5]) dialogue.request(id);
  expect(dialogue.receiveFrames()).toEqual([['reset', 5, hex(HTTP2_ERROR_CODE.refusedStream)]]);
  dialogue.frame(HTTP2_FRAME_TYPE.reset, 1, uint32(HTTP2_ERROR_CODE.cancel));
  expect(dialogue.served[0]!.isClosed).toBe(true);
  dialogue.request(7);
  expect(dialogue.served).toHaveLength(3);
});

test.each([
  ['a second method', { ':method ': 'GET' }],
  ['a name in capitals', { Accept: 'x' }],
  ['a header of HTTP/1', { connection: 'close' }],
  ['an encoding of HTTP/1', { te: 'gzip' }],
  ['a line end', { accept: 'a\r\nb: c' }],
  ['no path', { ':path': '' }],
  ['a status', { ':status': '200' }],
])('a request with %s ends only its own stream', (_, headers) => {
  const dialogue = new Http2TestClient();
  expect(dialogue.request(1, headers)).toBeNull();
  expect(dialogue.receiveFrames()).toEqual([['reset', 1, hex(HTTP2_ERROR_CODE.protocol)]]);
  dialogue.request(3);
  expect(dialogue.served).toHaveLength(1);
});

test('a request shorter than its content-length ends its stream', () => {
  const dialogue = new Http2TestClient();
  dialogue.request(1, { 'content-length': '5' });
  dialogue.data(1, 'four', HTTP2_FRAME_FLAG.endStream);
  expect(dialogue.receiveFrames()).toEqual([['reset', 1, hex(HTTP2_ERROR_CODE.protocol)]]);
  expect(dialogue.served[0]).toMatchObject({ hasEnded: false, isClosed: true });
});

const NOTHING = Buffer.alloc(0);
const BLOCK = encodeHpackHeaders(REQUEST_HEADERS);
const FLOODS: Readonly<Record<string, (writer: Http2FrameWriter, at: number) => void>> = {
  'streams that are cancelled at once (CVE-2023-44487)': (writer, at) => {
    writer.headers(2 * at + 3, BLOCK, 0);
    writer.numbers(HTTP2_FRAME_TYPE.reset, 2 * at + 3, HTTP2_ERROR_CODE.cancel);
  },
  'pings (CVE-2019-9512)': (writer) => writer.numbers(HTTP2_FRAME_TYPE.ping, 0, 0, 0),
  'settings (CVE-2019-9515)': (writer) => writer.settings([]),
  'empty data (CVE-2019-9518)': (writer) => writer.begin(HTTP2_FRAME_TYPE.data, 0, 1, 0),
  'priorities (CVE-2019-9513)': (writer) => {
    writer.begin(HTTP2_FRAME_TYPE.priority, 0, 1, 5);
    writer.put(Buffer.alloc(5));
  },
  'windows that open by a byte (CVE-2019-9511)': (writer) =>
    writer.numbers(HTTP2_FRAME_TYPE.windowUpdate, 1, 1),
  'frames of unknown types': (writer) => writer.begin(77, 0, 0, 0),
};

test.each(Object.entries(FLOODS))('a client that floods with %s is disconnected', (_, flood) => {
  const most = limits.http2IdleFramesPerSecond;
  const dialogue = new Http2TestClient();
  dialogue.request(1);
  let sent = 0;
  const send = (count: number): unknown =>
    dialogue.sendFrames((writer) => {
      for (let i = 0; i < count; i++) flood(writer, sent++);
    });
  for (let second = 0; second < 3; second++) {
    expect(send(most / 2)).toBeNull();
    dialogue.connection.take();
    dialogue.nowMs += 1_000;
  }
  expect(send(most + 1)).toMatchObject({ code: HTTP2_ERROR_CODE.enhanceYourCalm });
  expect(dialogue.receiveFrames().at(-1)?.[0]).toBe('goAway');
  expect(dialogue).toMatchObject({ hasEnded: true });
  expect(dialogue.served.every(({ isClosed }) => isClosed)).toBe(true);
});

test('settings that change many windows count as many frames', () => {
  const streams = 100;
  const dialogue = new Http2TestClient(streams);
  for (let i = 0; i < streams; i++) dialogue.request(2 * i + 1);
  let sent = 0;
  while (dialogue.settings([HTTP2_SETTING.initialWindow, sent]) === null) sent++;
  expect(sent).toBeLessThan(limits.http2IdleFramesPerSecond / streams);
});

test('a client that provokes resets but does not read them is disconnected', () => {
  const dialogue = new Http2TestClient();
  dialogue.request(1, {}, HTTP2_FRAME_FLAG.endStream);
  dialogue.backlog = limits.http2RepliesBytesMax;
  expect(dialogue.data(1, '', HTTP2_FRAME_FLAG.endStream)).toMatchObject({
    code: HTTP2_ERROR_CODE.enhanceYourCalm,
  });
});

test('a client that requests replies but does not read them is disconnected', () => {
  const dialogue = new Http2TestClient();
  dialogue.backlog = limits.http2RepliesBytesMax + 1;
  expect(dialogue.frame(HTTP2_FRAME_TYPE.ping, 0, Buffer.alloc(8))).toMatchObject({
    code: HTTP2_ERROR_CODE.enhanceYourCalm,
  });
});

test.each([
  ['one long header', { x: 'y'.repeat(300_000) }],
  ['many headers', Object.fromEntries(Array.from({ length: 3_000 }, (_, at) => [`x${at}`, 'y']))],
])('a request with %s beyond the limit is refused without affecting others', (_, headers) => {
  const dialogue = new Http2TestClient();
  dialogue.request(1);
  expect(dialogue.request(3, { ...headers, last: 'z' }, HTTP2_FRAME_FLAG.endStream)).toBeNull();
  dialogue.request(5, { x: 'y' });
  expect(dialogue.served.map(({ isRefused }) => isRefused)).toEqual([false, true, false]);
  expect(dialogue.served.some(({ isClosed }) => isClosed)).toBe(false);
  expect(dialogue.served[1]).toMatchObject({ hasEnded: true });
  expect(dialogue.served[1]!.headers.get(':path')).toBe('/');
  expect(dialogue.served[2]!.headers.get('x')).toBe('y');
});

test('headers without an end are refused (CVE-2024-27316)', () => {
  const endless = (part: Buffer): number => {
    const dialogue = new Http2TestClient();
    dialogue.frame(HTTP2_FRAME_TYPE.headers, 1, NOTHING);
    let frames = 1;
    while (dialogue.frame(HTTP2_FRAME_TYPE.continuation, 1, part) === null) frames++;
    expect(dialogue.receiveFrames().at(-1)?.[0]).toBe('goAway');
    return frames;
  };
  const full = Buffer.alloc(HTTP2_PAYLOAD_BYTES_MAX, 0x82);
  expect(endless(full)).toBe(limits.http2BlockBytesMax / HTTP2_PAYLOAD_BYTES_MAX + 1);
  expect(endless(NOTHING)).toBeLessThan(limits.http2IdleFramesPerSecond / 10);
});

test('RFC 7541, 4.2: whenever a client sets the size of its table, the next block of headers acknowledges it', () => {
  const dialogue = new Http2TestClient();
  const answers = (id: number): unknown => {
    dialogue.request(id, {}, HTTP2_FRAME_FLAG.endStream);
    dialogue.served.at(-1)!.stream.respond(OK);
    dialogue.served.at(-1)!.stream.end(TRAILERS);
    return dialogue.receiveFrames().map(([, , payload]) => payload);
  };
  const [ok, trailers] = [OK, TRAILERS].map((block) => block.toString('hex'));
  expect(answers(1)).toEqual([ok, trailers]);
  for (const [id, bytes] of [0, 4_096, 100].entries()) {
    dialogue.settings([HTTP2_SETTING.headerTableBytes, bytes]);
    dialogue.receiveFrames();
    expect(answers(4 * id + 3)).toEqual([`20${ok}`, trailers]);
    expect(answers(4 * id + 5)).toEqual([ok, trailers]);
  }
});

test('a malformed priority ends only the stream that it names', () => {
  const dialogue = new Http2TestClient();
  for (const id of [1, 3]) dialogue.request(id);
  expect(dialogue.frame(HTTP2_FRAME_TYPE.priority, 3, NOTHING)).toBeNull();
  expect(dialogue.receiveFrames()).toEqual([['reset', 3, hex(HTTP2_ERROR_CODE.frameSize)]]);
  expect(dialogue.served.map(({ isClosed }) => isClosed)).toEqual([false, true]);
});

test.each([
  ['of its stream', 1],
  ['of its connection', 0],
])('a window %s that overflows is refused', (_, id) => {
  const dialogue = new Http2TestClient();
  dialogue.request(1);
  const failure = dialogue.frame(HTTP2_FRAME_TYPE.windowUpdate, id, uint32(2 ** 31 - 1));
  if (id === 0) expect(failure).toMatchObject({ code: HTTP2_ERROR_CODE.flowControl });
  else expect(dialogue.receiveFrames()).toEqual([['reset', 1, hex(HTTP2_ERROR_CODE.flowControl)]]);
});
