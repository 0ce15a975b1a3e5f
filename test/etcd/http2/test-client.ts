/** A client that sends the test's frames, and reads the server's frames. */
import { Http2Connection } from '../../../src/etcd/http2/connection.ts';
import type { Http2Failure } from '../../../src/etcd/http2/failure.ts';
import {
  HTTP2_FRAME_FLAG,
  Http2FrameWriter,
  HTTP2_FRAME_TYPE,
} from '../../../src/etcd/http2/frames.ts';
import { encodeHpackHeaders } from '../../../src/etcd/http2/hpack.ts';
import type { Http2Headers } from '../../../src/etcd/http2/request.ts';
import type { Http2Stream } from '../../../src/etcd/http2/stream.ts';

const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const HEAD_BYTES = 9;
export const REQUEST_HEADERS = { ':method': 'POST', ':scheme': 'http', ':path': '/' };

/** A request as the server sees it. */
export interface ServedRequest {
  readonly stream: Http2Stream;
  readonly headers: Http2Headers;
  readonly data: Buffer[];
  /** Whether the request has too many headers. */
  readonly isRefused: boolean;
  hasEnded: boolean;
  isClosed: boolean;
}

export class Http2TestClient {
  readonly served: ServedRequest[] = [];
  readonly connection: Http2Connection;
  backlog = 0;
  nowMs = 0;
  hasEnded = false;
  readonly #writer = new Http2FrameWriter();
  #begin: Buffer = PREFACE;

  constructor(streamsMax = 100) {
    const answer = (stream: Http2Stream, headers: Http2Headers, isRefused: boolean): void => {
      const one = { stream, headers, isRefused, data: [] as Buffer[] };
      const served: ServedRequest = Object.assign(one, { hasEnded: false, isClosed: false });
      this.served.push(served);
      stream.receiver = {
        onData: (chunk) => void served.data.push(chunk),
        onEnd: () => (served.hasEnded = true),
        onClose: () => (served.isClosed = true),
      };
    };
    this.connection = new Http2Connection(
      {
        streamsMax,
        serve: (stream, headers) => answer(stream, headers, false),
        refuse: (stream, headers) => answer(stream, headers, true),
      },
      {
        backlog: () => this.backlog,
        wake: () => undefined,
        end: () => (this.hasEnded = true),
        now: () => this.nowMs,
      },
    );
    this.settings();
    this.receiveFrames();
  }

  /** Returns the server's frames since the last call: type, stream and payload. */
  receiveFrames(): readonly (readonly [type: string, stream: number, payload: string])[] {
    const bytes = this.connection.take();
    const frames: [string, number, string][] = [];
    for (let at = 0; at < bytes.length;) {
      const end = at + HEAD_BYTES + bytes.readUIntBE(at, 3);
      const [type] = Object.entries(HTTP2_FRAME_TYPE).find(
        ([, value]) => value === bytes[at + 3],
      ) ?? ['?'];
      const ends = type !== 'settings' && ((bytes[at + 4] ?? 0) & HTTP2_FRAME_FLAG.endStream) !== 0;
      const payload = bytes
        .subarray(at + HEAD_BYTES, end)
        .toString(type === 'data' ? 'utf8' : 'hex');
      frames.push([type + (ends ? ' end' : ''), bytes.readUInt32BE(at + 5), payload]);
      at = end;
    }
    return frames;
  }

  /** Sends frames. @returns why the server ended the connection */
  sendFrames(write: (writer: Http2FrameWriter) => void): Http2Failure | null {
    write(this.#writer);
    const bytes = Buffer.concat([this.#begin, this.#writer.take()]);
    this.#begin = Buffer.alloc(0);
    return this.connection.read(bytes);
  }

  settings(...settings: (readonly [number, number])[]): Http2Failure | null {
    return this.sendFrames((writer) => writer.settings(settings));
  }

  request(
    stream: number,
    more: Readonly<Record<string, string>> = {},
    flags = 0,
  ): Http2Failure | null {
    return this.sendFrames((writer) =>
      writer.headers(stream, encodeHpackHeaders({ ...REQUEST_HEADERS, ...more }), flags),
    );
  }

  data(stream: number, text: string, flags = 0): Http2Failure | null {
    return this.frame(HTTP2_FRAME_TYPE.data, stream, Buffer.from(text), flags);
  }

  frame(type: number, stream: number, payload: Buffer, flags = 0): Http2Failure | null {
    return this.sendFrames((writer) => {
      writer.begin(type, flags, stream, payload.length);
      writer.put(payload);
    });
  }
}
