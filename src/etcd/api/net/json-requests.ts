/** The requests of a call in JSON: one object, or a stream of them. */
import { on } from 'node:events';
import type { Readable } from 'node:stream';
import { limits } from '../../../base/limits.ts';
import { etcdError } from '../errors.ts';
import { GRPC_MESSAGE_BYTES_MAX } from '../grpc/requests.ts';
import { messageFromJson } from '../messages/from-json.ts';
import type { ProtoMessage, RpcMethod } from '../messages/schema.ts';
import { SMALL_REQUEST_BYTES, type MemoryReservation } from '../pool.ts';

/** A character may take two bytes, and a complete request is held both as text and as a decoded message. */
const CHARACTER_BYTES = 2;
const REQUEST_BYTES_MAX = CHARACTER_BYTES * GRPC_MESSAGE_BYTES_MAX;
const STOP = 'tangaroa-stop';

export interface JsonRequestSource {
  readonly requests: Readable;
  /** Whether the connection carries only one call at a time. */
  readonly isAlone: boolean;
  /** The text to append to each chunk of `requests`: a line break for a WebSocket, and nothing for HTTP. */
  readonly separator: '' | '\n';
  /** Aborted when the call is over. */
  readonly controller: AbortController;
}

export class JsonRequestReader {
  readonly #source: JsonRequestSource;
  readonly #memory: MemoryReservation;
  /** Whether the requests ended because the server is stopping, and not because the client had no more. */
  isInterrupted = false;

  constructor(source: JsonRequestSource, memory: MemoryReservation) {
    this.#source = source;
    this.#memory = memory;
  }

  /** W20: accepts no requests beyond those that have already arrived. */
  stop(): void {
    const { requests } = this.#source;
    this.isInterrupted = !requests.readableEnded;
    requests.emit(STOP);
  }

  /** Yields each request once it is complete and `check` has accepted it. */
  async *read(
    { request: type, requestStream }: RpcMethod,
    check: (request: ProtoMessage) => Promise<void>,
  ): AsyncGenerator<ProtoMessage, void, undefined> {
    const tooLarge = (): Error => etcdError('too-large');
    let only: ProtoMessage | undefined;
    const waitersMax = this.#source.isAlone ? Infinity : limits.http2WaitingRequestsMax;
    const charge = (length: number): Promise<void> | null =>
      this.#memory.growTo(CHARACTER_BYTES * length, REQUEST_BYTES_MAX, waitersMax);
    const texts = splitJsonValues(this.#chunks(), GRPC_MESSAGE_BYTES_MAX, tooLarge, charge);
    for await (const text of texts) {
      // A large request stays charged until the next one, because these generators keep it alive.
      if (CHARACTER_BYTES * text.length > SMALL_REQUEST_BYTES) await charge(text.length);
      else this.#memory.give(this.#memory.bytes);
      const request = messageFromJson(type, text);
      await check(request);
      if (!requestStream) {
        only = request;
        break;
      }
      yield request;
    }
    if (only === undefined) return this.#memory.proceed();
    // Discards what follows, because a paused socket does not notice that its connection has ended.
    this.#source.requests.resume();
    yield only;
  }

  /**
   * Yields the bytes that arrive until the call is over. The stream stays open, so that the client can receive its
   * answer.
   */
  async *#chunks(): AsyncGenerator<Buffer, void> {
    const { requests, separator, controller } = this.#source;
    const options = { signal: controller.signal, close: ['end', STOP], highWaterMark: 1 };
    for await (const [chunk] of on(requests, 'data', options)) {
      yield chunk as Buffer;
      if (separator !== '') yield Buffer.from(separator);
    }
  }
}

/** The characters after which a nested object may begin. */
const BEFORE_OBJECT = ':,[';
/** A shorter part is joined with the next one, because each part has an overhead. */
const PART_LENGTH_MIN = 1_024;

/**
 * Yields the text of each JSON object as soon as it is complete, and any remaining text at the end. Invalid text is
 * yielded at once, because some clients leave the stream open and wait for the error. While an object is incomplete, the
 * next chunk waits for `charge`.
 */
export async function* splitJsonValues(
  chunks: AsyncIterable<Buffer>,
  bytesMax: number,
  tooLarge: () => Error,
  charge: (length: number) => Promise<void> | null,
): AsyncGenerator<string, void, undefined> {
  // The incomplete object. A single string would be copied whole for each chunk.
  const parts: string[] = [];
  let length = 0;
  let at = 0;
  let depth = 0;
  let isQuoted = false;
  let previous = '';
  const decoder = new TextDecoder('utf-8', { ignoreBOM: true });
  for await (const chunk of chunks) {
    let text = decoder.decode(chunk, { stream: true });
    let isInvalid = false;
    for (; at < text.length; at++) {
      const character = text.charAt(at);
      if (isQuoted) {
        if (character === '\\') at++;
        else if (character === '"') isQuoted = false;
        else if (character < ' ') isInvalid = true;
        continue;
      }
      if (character <= ' ') continue;
      if (character === '"') isQuoted = true;
      if (character === '{') {
        if (depth++ > 0 && !BEFORE_OBJECT.includes(previous)) isInvalid = true;
      } else if (depth === 0) isInvalid = true;
      else if (character === '}' && --depth === 0) {
        yield parts.splice(0).join('') + text.slice(0, at + 1);
        length = 0;
        text = text.slice(at + 1);
        at = -1;
      }
      previous = character;
    }
    if (isInvalid) return yield parts.join('') + text;
    // After a final backslash, this skips the first character of the next chunk.
    at -= text.length;
    length += text.length;
    if (length > bytesMax) throw tooLarge();
    if (depth === 0 && text.trim() === '') continue;
    const isLastShort = (parts.at(-1)?.length ?? Infinity) < PART_LENGTH_MIN;
    // Unlike `+`, `join` returns a flat string, which does not keep its operands alive.
    parts.push(isLastShort ? [parts.pop(), text].join('') : text);
    await charge(length);
  }
  const rest = parts.join('');
  if (rest.trim() !== '') yield rest;
}
