/** Requests as bytes, in each protocol of the HTTP ports. */
import {
  HTTP2_FRAME_FLAG,
  HTTP2_FRAME_TYPE,
  HTTP2_PAYLOAD_BYTES_MAX,
  HTTP2_SETTING,
  Http2FrameWriter,
} from '../../../src/etcd/http2/frames.ts';
import { encodeHpackHeaders } from '../../../src/etcd/http2/hpack.ts';
import { methodOf, toWire } from '../../etcd/api/etcd-client.ts';
import { grpcFrame } from '../../etcd/api/grpc-client.ts';

export interface TestRequest {
  readonly path: string;
  /** The name of the gRPC method. */
  readonly method?: string;
  /** A request without a message is a GET. */
  readonly message?: object;
  /** Spaces after a JSON message. */
  readonly padding?: number;
  /** A further header of HTTP/1. */
  readonly header?: string;
}

function jsonOf({ message, padding = 0 }: TestRequest): string {
  return message === undefined ? '' : JSON.stringify(toWire(message)) + ' '.repeat(padding);
}

export function http1Request(request: TestRequest): Buffer {
  const { path, header = 'accept: */*' } = request;
  const body = jsonOf(request);
  const head = [
    `${body === '' ? 'GET' : 'POST'} ${path} HTTP/1.1`,
    'host: localhost',
    header,
    `content-length: ${body.length}`,
  ];
  return Buffer.from(`${head.join('\r\n')}\r\n\r\n${body}`);
}

/** A whole connection. It ignores the server's flow control, and never replenishes `window`, its own. */
export function http2Requests(
  requests: readonly TestRequest[],
  format: 'grpc' | 'json',
  window: number,
): Buffer {
  const writer = new Http2FrameWriter();
  writer.settings([[HTTP2_SETTING.initialWindow, window]]);
  if (window > 0) writer.numbers(HTTP2_FRAME_TYPE.windowUpdate, 0, window);
  for (const [at, request] of requests.entries()) {
    const id = 2 * at + 1;
    const method =
      format === 'grpc' && request.method !== undefined ? methodOf(request.method) : null;
    const body =
      method === null
        ? Buffer.from(jsonOf(request))
        : grpcFrame(method.encode(request.message ?? {}));
    const headers = {
      ':method': 'POST',
      ':scheme': 'http',
      ':path': (method ?? request).path,
      'content-type': `application/${format}`,
    };
    writer.headers(id, encodeHpackHeaders(headers), 0);
    for (let from = 0; from < body.length; from += HTTP2_PAYLOAD_BYTES_MAX) {
      const part = body.subarray(from, from + HTTP2_PAYLOAD_BYTES_MAX);
      writer.begin(HTTP2_FRAME_TYPE.data, 0, id, part.length);
      writer.put(part);
    }
    writer.begin(HTTP2_FRAME_TYPE.data, HTTP2_FRAME_FLAG.endStream, id, 0);
  }
  return Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), writer.take()]);
}

const UPGRADE = [
  'connection: upgrade',
  'upgrade: websocket',
  'sec-websocket-version: 13',
  `sec-websocket-key: ${'A'.repeat(22)}==`,
].join('\r\n');

/** An upgrade to the path of the first request, and a message for each. */
export function webSocketRequests(requests: readonly TestRequest[]): Buffer {
  const frames = requests.flatMap((request) => {
    const text = Buffer.from(jsonOf(request));
    // A text frame with a length of 64 bits, and a mask of zeros.
    const head = Buffer.alloc(14);
    head.writeUInt16BE(0x81ff);
    head.writeUInt32BE(text.length, 6);
    return [head, text];
  });
  return Buffer.concat([
    http1Request({ path: requests[0]?.path ?? '/', header: UPGRADE }),
    ...frames,
  ]);
}

export function times<T>(count: number, make: (at: number) => T): T[] {
  return Array.from({ length: count }, (_, at) => make(at));
}
