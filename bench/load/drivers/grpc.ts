/**
 * One gRPC connection for unary calls (gRPC over HTTP/2, "Protocol"). With Node's own HTTP/2, a call would cost more
 * CPU time than in the measured system. This one costs about as much as the project's own client, so the load generator
 * favours neither side.
 */
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Socket } from 'node:net';
import {
  encodeFrame,
  encodeSettings,
  FLAG,
  FRAME,
  FRAME_BYTES_MAX,
  FrameReader,
  isStatusOk,
  PREFACE,
  readSettings,
  requestHeaders,
  SETTING,
  uint32,
  WINDOW_INITIAL,
  WINDOW_MAX,
} from './http2-frames.ts';
import type { Frame } from './http2-frames.ts';

interface Call {
  resolve: (message: Uint8Array) => void;
  reject: (error: Error) => void;
  chunks: Buffer[];
}

const PREFIX_BYTES = 5;
/** SETTINGS_HEADER_TABLE_SIZE, _ENABLE_PUSH, _INITIAL_WINDOW_SIZE */
const SETTINGS = [
  [1, 0],
  [2, 0],
  [4, WINDOW_MAX],
] as const;
/** Refills the connection's window when this many bytes of it were used. */
const REFILL_BYTES = 2 ** 24;

/** @returns length-prefixed, not compressed */
function messageOf(parts: readonly Uint8Array[]): Buffer {
  const length = parts.reduce((sum, part) => sum + part.length, 0);
  if (PREFIX_BYTES + length > FRAME_BYTES_MAX)
    throw new RangeError(`a call of ${length} bytes does not fit a frame`);
  return Buffer.concat([Buffer.of(0), uint32(length), ...parts]);
}

export class Channel {
  #socket: Socket;
  #authority: string;
  #reader = new FrameReader();
  #calls = new Map<number, Call>();
  /** those that no window or stream is free for */
  #waiting: { path: string; body: Buffer; call: Call }[] = [];
  /** written together, when what runs now has ended */
  #outbox: Buffer[] = [];
  #headers = new Map<string, ReturnType<typeof requestHeaders>>();
  #nextStream = 1;
  #streamsMax = WINDOW_MAX;
  #window = WINDOW_INITIAL;
  #used = 0;
  #ended: Error | null = null;
  #isReady: () => void = () => undefined;
  /**
   * Resolves when the other end has sent its limits, because it might refuse earlier calls, or when the connection has
   * ended.
   */
  ready = new Promise((resolve: (value: void) => void) => (this.#isReady = resolve));

  /** @param socket connected */
  constructor(socket: Socket, authority: string) {
    this.#socket = socket;
    this.#authority = authority;
    socket.setNoDelay(true);
    socket.on('data', (chunk) => this.#received(chunk));
    socket.on('error', (error) => this.#end(error));
    socket.on('close', () => this.#end(new Error(`${authority} closed the connection`)));
    const room = uint32(WINDOW_MAX - WINDOW_INITIAL);
    this.#write(PREFACE, encodeSettings(SETTINGS), encodeFrame(FRAME.windowUpdate, 0, 0, room));
  }

  get hasEnded(): boolean {
    return this.#ended !== null;
  }

  /**
   * @param parts of the message
   * @returns the answer
   */
  call(path: string, parts: readonly Uint8Array[]): Promise<Uint8Array> {
    return new Promise((resolve, reject) => {
      if (this.#ended !== null) return reject(this.#ended);
      this.#waiting.push({ path, body: messageOf(parts), call: { resolve, reject, chunks: [] } });
      return this.#sendWaiting();
    });
  }

  #sendWaiting(): void {
    for (let next = this.#waiting[0]; next !== undefined; next = this.#waiting[0]) {
      const { path, body, call } = next;
      if (body.length > this.#window || this.#calls.size >= this.#streamsMax) return;
      this.#waiting.shift();
      this.#window -= body.length;
      const stream = this.#nextStream;
      this.#nextStream += 2;
      this.#calls.set(stream, call);
      this.#write(
        encodeFrame(FRAME.headers, FLAG.endHeaders, stream, this.#headersOf(path, stream)),
        encodeFrame(FRAME.data, FLAG.endStream, stream, body),
      );
    }
  }

  #headersOf(path: string, stream: number): Buffer {
    const known = this.#headers.get(path) ?? requestHeaders(path, this.#authority);
    this.#headers.set(path, known);
    return stream === 1 ? known.first : known.next;
  }

  #write(...frames: readonly Buffer[]): void {
    if (this.#outbox.push(...frames) > frames.length) return;
    setImmediate(() => {
      this.#socket.write(Buffer.concat(this.#outbox));
      this.#outbox = [];
    });
  }

  #received(chunk: Buffer): void {
    for (const frame of this.#reader.read(chunk)) this.#handle(frame);
    if (this.#used < REFILL_BYTES) return;
    this.#write(encodeFrame(FRAME.windowUpdate, 0, 0, uint32(this.#used)));
    this.#used = 0;
  }

  #handle({ type, flags, stream, payload }: Frame): void {
    const call = this.#calls.get(stream);
    switch (type) {
      case FRAME.data:
        this.#used += payload.length;
        call?.chunks.push(payload);
        return;
      case FRAME.headers:
        if (call !== undefined && (flags & FLAG.endStream) !== 0)
          this.#finish(stream, call, payload);
        return;
      case FRAME.reset:
        call?.reject(new Error(`${this.#authority} gave up a call (${payload.toString('hex')})`));
        this.#calls.delete(stream);
        return this.#sendWaiting();
      case FRAME.settings:
        return this.#configured(flags, payload);
      case FRAME.ping:
        if ((flags & FLAG.ack) === 0) this.#write(encodeFrame(FRAME.ping, FLAG.ack, 0, payload));
        return;
      case FRAME.windowUpdate:
        if (stream === 0) this.#window += payload.readUInt32BE(0) & WINDOW_MAX;
        return this.#sendWaiting();
      case FRAME.goAway:
        return this.#end(new Error(`${this.#authority} ends the connection`));
      default:
    }
  }

  #finish(stream: number, { resolve, reject, chunks }: Call, trailers: Buffer): void {
    this.#calls.delete(stream);
    const answer = chunks.length === 1 ? (chunks[0] ?? Buffer.alloc(0)) : Buffer.concat(chunks);
    if (isStatusOk(trailers) && answer.length >= PREFIX_BYTES)
      resolve(answer.subarray(PREFIX_BYTES));
    else reject(new Error(`${this.#authority} refused a call (${trailers.toString('hex')})`));
    this.#sendWaiting();
  }

  #configured(flags: number, payload: Buffer): void {
    if ((flags & FLAG.ack) !== 0) return;
    this.#streamsMax = readSettings(payload).get(SETTING.maxStreams) ?? this.#streamsMax;
    this.#write(encodeFrame(FRAME.settings, FLAG.ack, 0, Buffer.alloc(0)));
    this.#isReady();
  }

  #end(error: Error): void {
    this.#ended ??= error;
    this.#socket.destroy();
    for (const { reject } of this.#calls.values()) reject(this.#ended);
    for (const { call } of this.#waiting) call.reject(this.#ended);
    this.#calls.clear();
    this.#waiting = [];
    this.#isReady();
  }

  close(): void {
    this.#end(new Error('closed'));
  }
}

/**
 * @param url `http://host:port`
 * @returns connected
 */
export async function openChannel(url: string): Promise<Channel> {
  const { hostname, port, host } = new URL(url);
  const socket = connect(Number(port), hostname);
  await once(socket, 'connect');
  const channel = new Channel(socket, host);
  await channel.ready;
  return channel;
}
