/**
 * Codecs for binary layouts. A codec describes a layout once. Reading and writing both follow from that description, so
 * they cannot differ. Every value has one encoding, and reading refuses all others.
 */
import { DecodeError, type ByteReader } from './binary.ts';
import { ByteWriter } from './writer.ts';
import { utf8 } from './bytes.ts';

/** `Context` is the data that decoding needs besides the bytes. */
export interface Codec<T, Context = unknown> {
  readonly write: (writer: ByteWriter, value: T) => unknown;
  /** @throws DecodeError */
  readonly read: (reader: ByteReader, context: Context) => T;
}

export function encode<T, C>(codec: Codec<T, C>, value: T): Uint8Array {
  return ByteWriter.toBytes((writer) => codec.write(writer, value));
}

export const u8: Codec<number> = {
  write: (writer, value) => writer.u8(value),
  read: (reader) => reader.u8(),
};
export const u16: Codec<number> = {
  write: (writer, value) => writer.u16(value),
  read: (reader) => reader.u16(),
};
export const u32: Codec<number> = {
  write: (writer, value) => writer.u32(value),
  read: (reader) => reader.u32(),
};
/** A safe non-negative integer in 8 bytes. */
export const u53: Codec<number> = {
  write: (writer, value) => writer.u53(value),
  read: (reader) => reader.u53(),
};
export const u64: Codec<bigint> = {
  write: (writer, value) => writer.u64(value),
  read: (reader) => reader.u64(),
};
export const i64: Codec<bigint> = {
  write: (writer, value) => writer.i64(value),
  read: (reader) => reader.i64(),
};

/** Hexadecimal text, encoded as `length` raw bytes. */
export function hex(length: number): Codec<string> {
  return {
    write: (writer, value) => writer.hex(value),
    read: (reader) => reader.hex(length),
  };
}

/** UTF-8 with an 8-bit length prefix. */
export function text(bytesMax = 255): Codec<string> {
  return {
    write: (writer, value) => writer.text(value),
    read: (reader) => reader.text(bytesMax),
  };
}

/** Human-readable text, truncated to 255 bytes between characters so that it never makes a message invalid. */
export const clippedText: Codec<string> = {
  write: (writer, value) => {
    const all = utf8(value);
    let end = Math.min(all.length, 255);
    while (end < all.length && end > 0 && ((all[end] as number) & 0xc0) === 0x80) end--;
    writer.u8(end).raw(all.subarray(0, end));
  },
  read: (reader) => reader.text(),
};

/** Bytes with a 32-bit length prefix, read as a view of the input. */
export function bytes(max: number): Codec<Uint8Array> {
  return {
    write: (writer, value) => writer.bytes(value),
    read: (reader) => reader.bytes(max),
  };
}

/** `length` bytes, read as a view of the input. */
export function fixedBytes(length: number): Codec<Uint8Array> {
  return {
    write: (writer, value) => writer.raw(value),
    read: (reader) => reader.raw(length),
  };
}

/** All remaining bytes of the input, at most `max`, as a view. */
export function restBytes(max: number, what: string): Codec<Uint8Array> {
  return {
    write: (writer, value) => writer.raw(value),
    read: (reader) => {
      const length = reader.remaining;
      if (length > max)
        throw new DecodeError(`a ${what} has ${length} bytes, but the limit is ${max}`);
      return reader.raw(length);
    },
  };
}

/**
 * Wraps a codec so that it returns a copy of the decoded bytes. A view would keep the whole input in memory, which may
 * be a frame of several megabytes.
 */
export function copyOnRead(codec: Codec<Uint8Array>): Codec<Uint8Array> {
  return {
    write: codec.write,
    // `slice` would not copy: a frame from a socket is a Node `Buffer`, whose `slice` returns a view.
    read: (reader, context) => new Uint8Array(codec.read(reader, context)),
  };
}

export function brandedCodec<T extends number | string>(
  codec: Codec<T extends number ? number : string>,
): Codec<T> {
  return codec as unknown as Codec<T>;
}

/** A codec for a fixed value. It writes and reads no bytes. */
export function constant<const T>(value: T): Codec<T> {
  return { write: () => undefined, read: () => value };
}

/** One of a fixed list of names, encoded as its index in 8 bits. An index is never reused for another meaning. */
export function oneOf<T extends string>(names: readonly T[], what: string): Codec<T> {
  return {
    write: (writer, value) => writer.u8(names.indexOf(value)),
    read: (reader) => {
      const code = reader.u8();
      const name = names[code];
      if (name === undefined) throw new DecodeError(`unknown ${what}: ${code}`);
      return name;
    },
  };
}

export const flag: Codec<boolean> = {
  write: (writer, value) => writer.u8(value ? 1 : 0),
  read: (reader) => {
    const byte = reader.u8();
    if (byte > 1) throw new DecodeError(`invalid boolean ${byte}: expected 0 or 1`);
    return byte === 1;
  },
};

/** A byte that is 0 or 1, and the value if the byte is 1. */
export function optional<T, C>(codec: Codec<T, C>): Codec<T | null, C> {
  return {
    write: (writer, value) => (value === null ? writer.u8(0) : codec.write(writer.u8(1), value)),
    read: (reader, context) => {
      const byte = reader.u8();
      if (byte > 1) throw new DecodeError(`invalid presence flag ${byte}: expected 0 or 1`);
      return byte === 0 ? null : codec.read(reader, context);
    },
  };
}

export interface ListBounds {
  readonly min: number;
  readonly max: number;
  /** The name of the items in error messages, as a plural noun. */
  readonly what: string;
}

/** A 32-bit count, then the items. Decoding does not preallocate, because a faulty peer may send any count. */
export function list<T, C>(item: Codec<T, C>, bounds: ListBounds): Codec<readonly T[], C> {
  return {
    write: (writer, items) => {
      writer.u32(items.length);
      for (const each of items) item.write(writer, each);
    },
    read: (reader, context) => {
      const count = readListLength(reader, bounds);
      const items: T[] = [];
      for (let i = 0; i < count; i++) items.push(item.read(reader, context));
      return items;
    },
  };
}

export function readListLength(reader: ByteReader, { min, max, what }: ListBounds): number {
  const count = reader.u32();
  if (count < min || count > max)
    throw new DecodeError(`found ${count} ${what}, expected ${min} to ${max}`);
  return count;
}

type Fields<T, C> = { readonly [K in keyof T]-?: Codec<T[K], C> };

/** Encodes the fields of an object in the order in which `fields` lists them. */
export function struct<T extends object, C = unknown>(fields: Fields<T, C>): Codec<T, C> {
  const names = Object.keys(fields) as (keyof T)[];
  const codecs = names.map((name) => fields[name]);
  return {
    write: (writer, value) => {
      for (let i = 0; i < names.length; i++)
        (codecs[i] as Codec<unknown, C>).write(writer, value[names[i] as keyof T]);
    },
    read: (reader, context) => {
      const value: Partial<T> = {};
      for (let i = 0; i < names.length; i++)
        value[names[i] as keyof T] = (codecs[i] as Codec<T[keyof T], C>).read(reader, context);
      return value as T;
    },
  };
}

export function mergeStructs<A extends object, B extends object, C>(
  first: Codec<A, C>,
  second: Codec<B, C>,
): Codec<A & B, C> {
  return {
    write: (writer, value) => {
      first.write(writer, value);
      second.write(writer, value);
    },
    read: (reader, context) =>
      Object.assign(first.read(reader, context), second.read(reader, context)),
  };
}

/** The codecs of a union's members, by the value of the field `Tag`. */
export type UnionCodecs<T, Tag extends keyof T, C = unknown> = {
  readonly [K in T[Tag] & string]: Codec<T & { readonly [tag in Tag]: K }, C>;
};

/**
 * A tagged union: an 8-bit code for the type, then the object. Codes are never reused for another meaning. Reading a
 * type that is not among `members` fails with the message `<type> is <fault>`, such as `put is no query`.
 */
export function union<T extends object, Tag extends keyof T, C = unknown>(
  tag: Tag,
  codes: Readonly<Record<string, number>>,
  members: UnionCodecs<T, Tag, C>,
  fault: string,
): Codec<T, C> {
  type Entry = { readonly code: number; readonly codec: Codec<T, C> };
  const byTag = new Map<unknown, Entry>();
  const byCode = new Map<number, Codec<T, C>>();
  for (const [name, codec] of Object.entries(members) as [string, Codec<T, C>][]) {
    const code = codes[name] as number;
    byTag.set(name, { code, codec });
    byCode.set(code, codec);
  }
  return {
    write: (writer, value) => {
      const { code, codec } = byTag.get(value[tag]) as Entry;
      codec.write(writer.u8(code), value);
    },
    read: (reader, context) => {
      const code = reader.u8();
      const codec = byCode.get(code);
      if (codec !== undefined) return codec.read(reader, context);
      const name = Object.keys(codes).find((each) => codes[each] === code);
      throw new DecodeError(`${fault}: ${name ?? code}`);
    },
  };
}

export function mapCodec<T, U, C>(
  codec: Codec<U, C>,
  toLayout: (value: T) => U,
  fromLayout: (read: U, context: C) => T,
): Codec<T, C> {
  return {
    write: (writer, value) => codec.write(writer, toLayout(value)),
    read: (reader, context) => fromLayout(codec.read(reader, context), context),
  };
}

/** Validates each decoded value. `fault` returns null for a valid value, and otherwise the reason. */
export function withDecodeCheck<T, C>(
  codec: Codec<T, C>,
  fault: (value: T, context: C) => string | null,
): Codec<T, C> {
  return {
    write: codec.write,
    read: (reader, context) => {
      const value = codec.read(reader, context);
      const reason = fault(value, context);
      if (reason !== null) throw new DecodeError(reason);
      return value;
    },
  };
}
