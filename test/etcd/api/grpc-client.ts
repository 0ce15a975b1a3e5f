/** A gRPC client over Node's HTTP/2, which sends and reads messages as bytes. */
import {
  connect,
  constants,
  type ClientHttp2Session,
  type ClientHttp2Stream,
  type IncomingHttpHeaders,
  type SecureClientSessionOptions,
} from 'node:http2';
import { within } from '../../support/wait.ts';

/** Long tests keep watches open that get no event for minutes. */
const STREAM_SILENCE_MS_MAX = 240_000;

/** The end of a call, as a client sees it. */
export interface GrpcStatus {
  readonly code: number;
  readonly details: string;
}

export type GrpcMetadata = Readonly<Record<string, string>>;

const UNAVAILABLE = 14;
const INTERNAL = 13;
/** The gRPC codes for resets of streams. All others are `INTERNAL`. */
const CODES: Readonly<Record<number, number>> = {
  [constants.NGHTTP2_REFUSED_STREAM]: UNAVAILABLE,
  [constants.NGHTTP2_CANCEL]: 1,
  [constants.NGHTTP2_ENHANCE_YOUR_CALM]: 8,
};

export function grpcFrame(message: Uint8Array): Buffer {
  const prefix = Buffer.alloc(5);
  prefix.writeUInt32BE(message.length, 1);
  return Buffer.concat([prefix, message]);
}

export class GrpcStream {
  readonly http: ClientHttp2Stream;
  /** The answers, followed by the status. */
  readonly #heard: (Buffer | GrpcStatus)[] = [];
  #wake: (() => void) | null = null;
  #status: GrpcStatus | null = null;

  constructor(http: ClientHttp2Stream) {
    this.http = http;
    const note = (headers: IncomingHttpHeaders): void => {
      const { 'grpc-status': code, 'grpc-message': details = '' } = headers;
      if (code !== undefined)
        this.#status = { code: Number(code), details: decodeURIComponent(String(details)) };
    };
    http.on('response', note).on('trailers', note);
    http.on('error', () => undefined);
    let chunks: Buffer[] = [];
    let length = 0;
    let needed = 5;
    http.on('data', (chunk: Buffer) => {
      chunks.push(chunk);
      length += chunk.length;
      while (length >= needed) {
        const bytes = Buffer.concat(chunks);
        const end = 5 + bytes.readUInt32BE(1);
        const isWhole = length >= end;
        if (isWhole) this.#hear(bytes.subarray(5, end));
        chunks = [isWhole ? bytes.subarray(end) : bytes];
        length = chunks[0]?.length ?? 0;
        needed = isWhole ? 5 : end;
      }
    });
    http.once('close', () => {
      const isLost = http.session?.destroyed ?? true;
      const code = isLost ? UNAVAILABLE : (CODES[http.rstCode] ?? INTERNAL);
      this.#hear(this.#status ?? { code, details: `reset with ${http.rstCode}` });
    });
  }

  #hear(one: Buffer | GrpcStatus): void {
    this.#heard.push(one);
    this.#wake?.();
  }

  async next(): Promise<Buffer | GrpcStatus> {
    for (;;) {
      const next = this.#heard.shift();
      if (next !== undefined) return next;
      await within(
        new Promise<void>((resolve) => (this.#wake = resolve)),
        'a gRPC message or status',
        STREAM_SILENCE_MS_MAX,
      );
    }
  }
}

export class GrpcClient {
  readonly session: ClientHttp2Session;

  constructor(authority: string, options: SecureClientSessionOptions = {}) {
    this.session = connect(authority, options);
    this.session.on('error', () => undefined);
  }

  open(path: string, headers: GrpcMetadata = {}): GrpcStream {
    return new GrpcStream(
      this.session.request({
        ':method': 'POST',
        ':path': path,
        te: 'trailers',
        'content-type': 'application/grpc',
        ...headers,
      }),
    );
  }

  /** Returns the answer to a unary call, or the status if it failed. */
  async call(
    path: string,
    message: Uint8Array,
    headers: GrpcMetadata = {},
  ): Promise<Buffer | GrpcStatus> {
    if (this.session.destroyed) return { code: UNAVAILABLE, details: 'no connection' };
    const stream = this.open(path, headers);
    stream.http.end(grpcFrame(message));
    const first = await stream.next();
    // The status comes after the answer, and decides whether the answer counts.
    if (!Buffer.isBuffer(first)) return first;
    const status = await stream.next();
    return Buffer.isBuffer(status) || status.code === 0 ? first : status;
  }

  close(): void {
    this.session.destroy();
  }
}
