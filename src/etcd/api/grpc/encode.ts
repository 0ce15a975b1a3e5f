/** Encodes gRPC messages with their length prefix, whole or in chunks. */
import protobuf from 'protobufjs';
import type { ProtoMessage } from '../messages/schema.ts';
import { ChunkedField, SharedMessagePart, type ChunkedMessage } from '../chunked-message.ts';
import type { MemoryReservation } from '../pool.ts';
import { GRPC_PREFIX_BYTES } from './requests.ts';

/** Messages up to this size are read once, and kept in memory until they are sent. */
const KEPT_BYTES_MAX = 16_777_216;
/** The pieces of a message up to this size are copied into one buffer, because each buffer costs a write. */
const COPIED_BYTES_MAX = 16_384;
/** The protobuf wire type of nested messages and bytes. */
const LENGTH_DELIMITED = 2;

export function grpcLengthPrefix(length: number): Buffer {
  const bytes = Buffer.alloc(GRPC_PREFIX_BYTES);
  bytes.writeUInt32BE(length, 1);
  return bytes;
}

function encode(type: protobuf.Type, message: ProtoMessage | SharedMessagePart): Uint8Array {
  if (message instanceof SharedMessagePart)
    return (message.encoded ??= encode(type, message.message));
  return type.encode(message).finish();
}

export interface EncodedMessage {
  readonly buffers: readonly Uint8Array[];
  /** The size without any `SharedMessagePart`, whose memory is counted elsewhere. */
  readonly ownBytes: number;
}

export function encodeMessageParts(
  type: protobuf.Type,
  parts: readonly (ProtoMessage | SharedMessagePart)[],
): EncodedMessage {
  let length = 0;
  let sharedBytes = 0;
  const encoded = parts.map((part) => {
    const bytes = encode(type, part);
    length += bytes.length;
    if (part instanceof SharedMessagePart) sharedBytes += bytes.length;
    return bytes;
  });
  const whole = joined(length, encoded);
  return length <= COPIED_BYTES_MAX ? whole : { ...whole, ownBytes: length - sharedBytes };
}

function joined(length: number, encoded: readonly Uint8Array[]): EncodedMessage {
  const all = [grpcLengthPrefix(length), ...encoded];
  return { buffers: length <= COPIED_BYTES_MAX ? [Buffer.concat(all)] : all, ownBytes: length };
}

function encodeTagAndLength(type: protobuf.Type, field: string, length: number): Uint8Array {
  const id = type.fields[field]?.id ?? 0;
  return protobuf.Writer.create()
    .uint32((id << 3) | LENGTH_DELIMITED)
    .uint32(length)
    .finish();
}

function typeOf(type: protobuf.Type, field: string): protobuf.Type {
  return type.fields[field]?.resolvedType as protobuf.Type;
}

/** Measures a chunked message, and encodes it once its length is known. */
export class ChunkedMessageEncoder {
  readonly #type: protobuf.Type;
  readonly #message: ChunkedMessage;
  readonly #memory: Pick<MemoryReservation, 'add' | 'give' | 'isScarce'>;
  readonly #lengths: number[] = [];
  /** The encoded message; null if it is too large to be kept. */
  #kept: Uint8Array[] | null = [];
  #keptBytes = 0;
  #readBytes = 0;
  readonly #keptBytesMax: number;
  length = 0;

  /** The bytes that are kept are charged to `memory`. */
  constructor(
    type: protobuf.Type,
    message: ChunkedMessage,
    memory: Pick<MemoryReservation, 'add' | 'give' | 'isScarce'>,
    keptBytesMax: number = KEPT_BYTES_MAX,
  ) {
    this.#keptBytesMax = keptBytesMax;
    this.#type = type;
    this.#message = message;
    this.#memory = memory;
  }

  /** Stops early when `isOver` returns true for the number of bytes read so far. */
  async measure(isOver: (bytes: number) => boolean): Promise<void> {
    this.length = await this.#measure(this.#type, this.#message, isOver);
  }

  async #measure(
    type: protobuf.Type,
    message: ChunkedMessage,
    isOver: (bytes: number) => boolean,
  ): Promise<number> {
    let length = 0;
    for await (const part of message.read()) {
      if (part instanceof ChunkedField) {
        const at = this.#lengths.push(0) - 1;
        const head = this.#kept?.push(grpcLengthPrefix(0));
        const nested = await this.#measure(typeOf(type, part.field), part, isOver);
        this.#lengths[at] = nested;
        const encoded = encodeTagAndLength(type, part.field, nested);
        if (this.#kept !== null && head !== undefined) this.#kept[head - 1] = encoded;
        length += encoded.length + nested;
      } else {
        const encoded = encode(type, part);
        length += encoded.length;
        this.#readBytes += encoded.length;
        this.#keep(encoded);
      }
      if (isOver(this.#readBytes)) break;
    }
    return length;
  }

  #keep(encoded: Uint8Array): void {
    if (this.#kept === null) return;
    this.#kept.push(encoded);
    this.#keptBytes += encoded.length;
    this.#memory.add(encoded.length);
    if (this.#keptBytes > this.#keptBytesMax || this.#memory.isScarce) this.drop();
  }

  drop(): void {
    if (this.#kept !== null) this.#memory.give(this.#keptBytes);
    this.#kept = null;
  }

  /** The message with its gRPC length prefix; null if it was too large to buffer. `encoded` then streams it. */
  get whole(): EncodedMessage | null {
    return this.#kept && joined(this.length, this.#kept);
  }

  /** Reads the message again, and encodes it without its prefix. */
  encoded(): AsyncGenerator<Uint8Array, void, undefined> {
    return this.#encode(this.#type, this.#message, this.#lengths.values());
  }

  async *#encode(
    type: protobuf.Type,
    message: ChunkedMessage,
    lengths: Iterator<number>,
  ): AsyncGenerator<Uint8Array, void, undefined> {
    for await (const part of message.read())
      if (part instanceof ChunkedField) {
        yield encodeTagAndLength(type, part.field, Number(lengths.next().value));
        yield* this.#encode(typeOf(type, part.field), part, lengths);
      } else yield encode(type, part);
  }
}
