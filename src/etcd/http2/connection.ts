/** The server's side of an HTTP/2 connection (RFC 9113). It reads the client's bytes and returns its requests. */
import { TokenBucket } from '../../base/token-bucket.ts';
import { toMapKey } from '../../base/collections.ts';
import { limits } from '../../base/limits.ts';
import { HTTP2_ERROR_CODE, Http2Failure } from './failure.ts';
import {
  unpaddedPayload,
  HTTP2_FRAME_FLAG,
  Http2FrameReader,
  Http2FrameWriter,
  HTTP2_SETTING,
  HTTP2_FRAME_TYPE,
  UINT31_MAX,
  checkHttp2ControlFrame,
  type Http2Frame,
} from './frames.ts';
import { HpackDecoder, type DecodedHeaderBlock } from './hpack.ts';
import { OutgoingResponse, Http2SendScheduler, HTTP2_INITIAL_WINDOW_BYTES } from './outgoing.ts';
import { checkTrailers, parseRequestHeaders, type Http2Headers } from './request.ts';
import { parseHttp2Settings } from './settings.ts';
import { Http2Stream } from './stream.ts';

/**
 * The flow control window for all streams together. The server replenishes it without waiting for streams to consume
 * their data, so that a paused stream delays no other.
 */
const CONNECTION_WINDOW_BYTES = 1_048_576;
/**
 * A WINDOW_UPDATE smaller than this counts against the rate limit. Honest clients send larger ones, and small ones
 * would make the server send tiny frames (CVE-2019-9511).
 */
const WINDOW_STEP_BYTES = 1_024;
/**
 * A header frame that is smaller than this, and is not the last of its block, counts as `HEADERS_STEP_COST` frames
 * against the rate limit. Honest clients fill such frames, and each one makes the server copy the incomplete header.
 */
const HEADERS_STEP_BYTES = 1_024;
const HEADERS_STEP_COST = 16;

export interface Http2ConnectionOptions {
  readonly streamsMax: number;
  /** Starts to answer a request. */
  readonly serve: (stream: Http2Stream, headers: Http2Headers) => void;
  /** Answers a request whose headers exceed `limits.http2HeadersBytesMax`. `headers` holds only those that fit. */
  readonly refuse: (stream: Http2Stream, headers: Http2Headers) => void;
}

export interface Http2Transport {
  /** The number of bytes in the transport's write buffer. The transport calls `drained` when the buffer is empty. */
  backlog(): number;
  /** Notifies the transport that `take` has bytes to send. */
  wake(): void;
  /** Sends the bytes from `take`, and closes the connection. */
  end(): void;
  /** The time in monotonic milliseconds. */
  now(): number;
}

interface PartialHeaderBlock {
  readonly first: Http2Frame;
  bytes: number;
}

export class Http2Connection {
  readonly #options: Http2ConnectionOptions;
  readonly #transport: Http2Transport;
  readonly #reader = new Http2FrameReader();
  readonly #headers = new HpackDecoder();
  readonly #writer = new Http2FrameWriter();
  readonly #sender: Http2SendScheduler;
  readonly #streams = new Map<string, Http2Stream>();
  readonly #controlFrameLimit = new TokenBucket({
    max: limits.http2IdleFramesPerSecond,
    perSecond: limits.http2IdleFramesPerSecond,
  });
  /** Streams that this side has reset before the whole request had arrived. More of their frames may still come. */
  readonly #abandoned = new Set<string>();
  #newest = 0;
  #hasSettings = false;
  /** How many bytes the client may still send. */
  #window = CONNECTION_WINDOW_BYTES;
  #block: PartialHeaderBlock | null = null;
  /** Whether the client was asked to open no more streams. */
  #isLeaving = false;
  #isClosing = false;
  #isOver = false;

  constructor(options: Http2ConnectionOptions, transport: Http2Transport) {
    this.#options = options;
    this.#transport = transport;
    this.#sender = new Http2SendScheduler(this.#writer, {
      backlog: () => transport.backlog(),
      onSent: ({ id }) => this.#onSent(id),
    });
    this.#writer.settings([
      [HTTP2_SETTING.streamsMax, options.streamsMax],
      [HTTP2_SETTING.headersBytesMax, limits.http2HeadersBytesMax],
    ]);
    this.#writer.numbers(
      HTTP2_FRAME_TYPE.windowUpdate,
      0,
      CONNECTION_WINDOW_BYTES - HTTP2_INITIAL_WINDOW_BYTES,
    );
    transport.wake();
  }

  get openStreams(): number {
    return this.#streams.size;
  }

  /** Returns all bytes that are to be sent now. */
  take(): Buffer {
    return this.#writer.take();
  }

  drained(): void {
    this.#sender.advance();
    this.#wake();
  }

  /** Handles bytes from the client. Returns the protocol error if one has ended the connection, and otherwise null. */
  read(chunk: Buffer): Http2Failure | null {
    try {
      if (this.#isOver) return null;
      for (const frame of this.#reader.read(chunk)) {
        this.#accept(frame);
        if (this.#isOver) return null;
      }
      if (this.#transport.backlog() + this.#writer.length > limits.http2RepliesBytesMax)
        throw new Http2Failure(HTTP2_ERROR_CODE.enhanceYourCalm, 'the client reads no replies');
    } catch (error) {
      if (!(error instanceof Http2Failure)) throw error;
      this.#writer.numbers(HTTP2_FRAME_TYPE.goAway, 0, this.#newest, error.code);
      this.#transport.end();
      this.lost();
      return error;
    }
    this.#wake();
    return null;
  }

  /** Called when the transport has closed. */
  lost(): void {
    this.#isOver = true;
    for (const stream of this.#streams.values()) this.#close(stream);
  }

  /**
   * Sends GOAWAY and then a PING. The server keeps accepting requests until the client acknowledges the PING, so that
   * no request in flight is refused (RFC 9113, section 6.8).
   */
  leave(): void {
    if (this.#isLeaving || this.#isClosing || this.#isOver) return;
    this.#isLeaving = true;
    this.#writer.numbers(HTTP2_FRAME_TYPE.goAway, 0, UINT31_MAX, HTTP2_ERROR_CODE.noError);
    this.#writer.numbers(HTTP2_FRAME_TYPE.ping, 0, 0, 0);
    this.#wake();
  }

  /** Accepts no new requests, and ends the connection when the open ones are answered. */
  close(): void {
    if (this.#isClosing || this.#isOver) return;
    this.#isClosing = true;
    this.#writer.numbers(HTTP2_FRAME_TYPE.goAway, 0, this.#newest, HTTP2_ERROR_CODE.noError);
    this.#wake();
    this.#endIfDone();
  }

  // Schedules the stream's pending output. Only `Http2Stream` calls `send`, `reset` and `refill`.

  send({ outgoing }: Http2Stream): void {
    this.#sender.send(outgoing);
    this.#wake();
  }

  reset(stream: Http2Stream, code: number): void {
    this.#abandon(stream.id, code, stream.hasEnded);
    this.#close(stream);
    this.#wake();
  }

  refill(stream: Http2Stream): void {
    if (stream.isPaused || stream.hasEnded || stream.received < HTTP2_INITIAL_WINDOW_BYTES / 2)
      return;
    this.#writer.numbers(HTTP2_FRAME_TYPE.windowUpdate, stream.id, stream.received);
    stream.received = 0;
    this.#wake();
  }

  #wake(): void {
    if (this.#writer.length > 0 && !this.#isOver) this.#transport.wake();
  }

  #endIfDone(): void {
    if (!this.#isClosing || this.#isOver || this.#streams.size > 0) return;
    this.#isOver = true;
    this.#transport.end();
  }

  #close(stream: Http2Stream): void {
    this.#streams.delete(toMapKey(stream.id));
    stream.isClosed = true;
    this.#sender.drop(stream.outgoing);
    stream.receiver.onClose();
    this.#endIfDone();
  }

  #onSent(id: number): void {
    const stream = this.#streams.get(toMapKey(id)) as Http2Stream;
    // Notifies the client that the server will not read the rest of the request.
    if (!stream.hasEnded) this.#abandon(id, HTTP2_ERROR_CODE.noError);
    this.#close(stream);
  }

  #abandon(id: number, code: number, isComplete = false): void {
    this.#writer.numbers(HTTP2_FRAME_TYPE.reset, id, code);
    if (isComplete) return;
    this.#abandoned.add(toMapKey(id));
    const [oldest] = this.#abandoned;
    if (this.#abandoned.size > this.#options.streamsMax && oldest !== undefined)
      this.#abandoned.delete(oldest);
  }

  #accept(frame: Http2Frame): void {
    try {
      this.#dispatch(frame);
    } catch (error) {
      if (!(error instanceof Http2Failure) || error.stream === 0) throw error;
      this.#spend(1);
      const stream = this.#streams.get(toMapKey(error.stream));
      if (stream === undefined) this.#abandon(error.stream, error.code);
      else this.reset(stream, error.code);
    }
  }

  #dispatch(frame: Http2Frame): void {
    const { type, stream: id } = frame;
    if (!this.#hasSettings && type !== HTTP2_FRAME_TYPE.settings)
      throw new Http2Failure(HTTP2_ERROR_CODE.protocol, 'the first frame is not SETTINGS');
    const expected = this.#block?.first.stream ?? null;
    if (expected !== (type === HTTP2_FRAME_TYPE.continuation ? id : null))
      throw new Http2Failure(HTTP2_ERROR_CODE.protocol, 'missing or unexpected CONTINUATION');
    switch (type) {
      case HTTP2_FRAME_TYPE.data:
        return this.#onData(frame, this.#findStream(id));
      case HTTP2_FRAME_TYPE.headers:
        if (id % 2 === 0)
          throw new Http2Failure(HTTP2_ERROR_CODE.protocol, `invalid client stream id ${id}`);
        this.#block = { first: frame, bytes: 0 };
        return this.#onBlock(frame, unpaddedPayload(frame));
      case HTTP2_FRAME_TYPE.continuation:
        return this.#onBlock(frame, frame.payload);
      case HTTP2_FRAME_TYPE.windowUpdate:
        return this.#onWindowUpdate(frame);
      default:
        return this.#onControlFrame(frame);
    }
  }

  /** Null if the stream has ended. @throws Http2Failure if it has not begun */
  #findStream(id: number): Http2Stream | null {
    if (id === 0 || id > this.#newest)
      throw new Http2Failure(HTTP2_ERROR_CODE.protocol, `stream ${id} is not open`);
    return this.#streams.get(toMapKey(id)) ?? null;
  }

  #onData(frame: Http2Frame, stream: Http2Stream | null): void {
    const { length } = frame.payload;
    this.#window -= length;
    if (this.#window < 0)
      throw new Http2Failure(HTTP2_ERROR_CODE.flowControl, 'connection window overrun');
    if (this.#window < CONNECTION_WINDOW_BYTES / 2) {
      this.#writer.numbers(
        HTTP2_FRAME_TYPE.windowUpdate,
        0,
        CONNECTION_WINDOW_BYTES - this.#window,
      );
      this.#window = CONNECTION_WINDOW_BYTES;
    }
    const isLast = (frame.flags & HTTP2_FRAME_FLAG.endStream) !== 0;
    if (length === 0 && !isLast) this.#spend(1);
    if (stream === null || stream.hasEnded) return this.#onFrameAfterEnd(frame, isLast);
    const content = unpaddedPayload(frame);
    stream.received += length;
    if (stream.received > HTTP2_INITIAL_WINDOW_BYTES)
      throw new Http2Failure(
        HTTP2_ERROR_CODE.flowControl,
        'stream flow-control window exceeded',
        stream.id,
      );
    if (stream.expectedBytes !== null) stream.expectedBytes -= content.length;
    if (content.length > 0) stream.receiver.onData(content);
    if (isLast) this.#onEnd(stream);
    else this.refill(stream);
    return undefined;
  }

  #onFrameAfterEnd({ stream }: Http2Frame, isLast: boolean): void {
    if (!this.#abandoned.has(toMapKey(stream)))
      throw new Http2Failure(HTTP2_ERROR_CODE.streamClosed, `stream ${stream} is closed`, stream);
    if (isLast) this.#abandoned.delete(toMapKey(stream));
  }

  #onEnd(stream: Http2Stream): void {
    if (stream.expectedBytes !== null && stream.expectedBytes !== 0)
      throw new Http2Failure(
        HTTP2_ERROR_CODE.protocol,
        'the length of a request differs from its content-length',
        stream.id,
      );
    stream.hasEnded = true;
    if (!stream.isClosed) stream.receiver.onEnd();
  }

  #onBlock({ flags }: Http2Frame, part: Buffer): void {
    const block = this.#block as PartialHeaderBlock;
    block.bytes += part.length;
    if (block.bytes > limits.http2BlockBytesMax)
      throw new Http2Failure(HTTP2_ERROR_CODE.enhanceYourCalm, 'the header block is too large');
    const isLast = (flags & HTTP2_FRAME_FLAG.endHeaders) !== 0;
    if (!isLast && part.length < HEADERS_STEP_BYTES) this.#spend(HEADERS_STEP_COST);
    const read = this.#headers.read(part, isLast);
    if (read === null) return;
    this.#block = null;
    this.#onHeaders(block.first, read);
  }

  #onHeaders(first: Http2Frame, { headers, isTooLong }: DecodedHeaderBlock): void {
    const { stream: id, flags } = first;
    const isLast = (flags & HTTP2_FRAME_FLAG.endStream) !== 0;
    const present = this.#streams.get(toMapKey(id));
    if (present !== undefined && !present.hasEnded) {
      if (!isLast)
        throw new Http2Failure(HTTP2_ERROR_CODE.protocol, 'trailers lack END_STREAM', id);
      checkTrailers(headers, id);
      return this.#onEnd(present);
    }
    if (id <= this.#newest && this.#abandoned.has(toMapKey(id)))
      return this.#onFrameAfterEnd(first, isLast);
    if (id <= this.#newest)
      throw new Http2Failure(HTTP2_ERROR_CODE.streamClosed, `stream ${id} is closed`);
    this.#newest = id;
    if (this.#isClosing || this.#streams.size >= this.#options.streamsMax)
      throw new Http2Failure(HTTP2_ERROR_CODE.refusedStream, 'too many streams, or closing', id);
    const request = isTooLong ? new Map(headers) : parseRequestHeaders(headers, id);
    const stream = new Http2Stream(new OutgoingResponse(id), this);
    const length = request.get('content-length');
    if (length !== undefined) stream.expectedBytes = Number(length);
    this.#streams.set(toMapKey(id), stream);
    this.#options[isTooLong ? 'refuse' : 'serve'](stream, request);
    if (isLast) this.#onEnd(stream);
    return undefined;
  }

  #onWindowUpdate({ stream: id, payload }: Http2Frame): void {
    if (payload.length !== 4)
      throw new Http2Failure(HTTP2_ERROR_CODE.frameSize, 'bad WINDOW_UPDATE size');
    const more = payload.readUInt32BE() & UINT31_MAX;
    if (more < WINDOW_STEP_BYTES) this.#spend(1);
    const stream = id === 0 ? null : this.#findStream(id);
    if (more === 0)
      throw new Http2Failure(HTTP2_ERROR_CODE.protocol, 'WINDOW_UPDATE with an increment of 0', id);
    if (id === 0) this.#sender.window += more;
    else if (stream !== null) stream.outgoing.windowChange += more;
    if (this.#sender.windowOf(stream?.outgoing) > UINT31_MAX)
      throw new Http2Failure(HTTP2_ERROR_CODE.flowControl, 'flow-control window overflow', id);
    if (stream?.outgoing.hasContent === true) this.#sender.send(stream.outgoing);
    else this.#sender.advance();
  }

  #onControlFrame(frame: Http2Frame): void {
    this.#spend(1);
    checkHttp2ControlFrame(frame);
    const { type, flags, stream: id, payload } = frame;
    const isAck = (flags & HTTP2_FRAME_FLAG.ack) !== 0;
    if (type === HTTP2_FRAME_TYPE.reset) {
      const stream = this.#findStream(id);
      this.#abandoned.delete(toMapKey(id));
      if (stream !== null) this.#close(stream);
    } else if (type === HTTP2_FRAME_TYPE.settings) {
      if (!isAck) this.#onSettings(payload);
    } else if (type === HTTP2_FRAME_TYPE.ping) {
      // The server's only PING follows its GOAWAY, so this acknowledgement shows that the client has received the
      // GOAWAY.
      if (isAck && this.#isLeaving) this.close();
      if (isAck) return;
      this.#writer.begin(HTTP2_FRAME_TYPE.ping, HTTP2_FRAME_FLAG.ack, 0, payload.length);
      this.#writer.put(payload);
    }
  }

  #onSettings(payload: Buffer): void {
    this.#hasSettings = true;
    const settings = parseHttp2Settings(payload);
    const window = settings.get(HTTP2_SETTING.initialWindow);
    this.#writer.begin(HTTP2_FRAME_TYPE.settings, HTTP2_FRAME_FLAG.ack, 0, 0);
    if (settings.has(HTTP2_SETTING.headerTableBytes)) this.#writer.owesTableSize = true;
    if (window === undefined) return;
    // Counts one frame per stream against the rate limit, because this setting changes the window of every stream.
    this.#spend(this.#streams.size);
    this.#sender.initialWindow = window;
    for (const { outgoing } of this.#streams.values()) {
      if (this.#sender.windowOf(outgoing) > UINT31_MAX)
        throw new Http2Failure(HTTP2_ERROR_CODE.flowControl, 'flow-control window overflow');
      if (outgoing.hasContent) this.#sender.send(outgoing);
    }
  }

  #spend(frames: number): void {
    const nowMs = this.#transport.now();
    this.#controlFrameLimit.take(frames, nowMs);
    if (this.#controlFrameLimit.has(nowMs)) return;
    throw new Http2Failure(
      HTTP2_ERROR_CODE.enhanceYourCalm,
      'the client sent too many frames without data',
    );
  }
}
