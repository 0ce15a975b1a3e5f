/**
 * The history of keys. A write is identified by its command's revision and its `place` within that command, which etcd
 * calls the sub-revision.
 */
import { DecodeError } from '../../base/binary.ts';
import { compareBytes, equalBytes } from '../../base/bytes.ts';
import {
  bytes,
  checked,
  flag,
  i64,
  optional,
  struct,
  u32,
  u53,
  type Codec,
} from '../../base/codec.ts';
import { limits } from '../../base/limits.ts';

/** Identifies a write. Used as a bound, it means the state before that write. */
export interface WriteId {
  readonly revision: number;
  readonly place: number;
}

/** A key with its value, which etcd calls a KeyValue, and the previous write to the key. */
export interface Write extends WriteId {
  readonly key: Uint8Array;
  /** Null if the key was deleted. */
  readonly value: Uint8Array | null;
  /** The revision in which the key was created. Deletions have 0 here, and in `version` and `lease`. */
  readonly created: number;
  /** The number of writes since the key was created, including this one. */
  readonly version: number;
  readonly lease: bigint;
  /** The previous write to this key, which may have been compacted. */
  readonly previous: WriteId | null;
}

/** The empty state has revision 1, so the first write has 2, as in etcd. */
export const FIRST_REVISION = 1;
export const NO_LEASE = 0n;

export const writeId: Codec<WriteId> = struct({ revision: u53, place: u32 });

export function isBefore(a: WriteId, b: WriteId): boolean {
  return a.revision === b.revision ? a.place < b.place : a.revision < b.revision;
}

/** The bound that stands for the state after all writes of a revision. */
export function after(revision: number): WriteId {
  return { revision: revision + 1, place: 0 };
}

/** The revision that a state must have reached to contain everything before this write. */
export function revisionAt({ revision, place }: WriteId): number {
  return place === 0 ? revision - 1 : revision;
}

const anyKey: Codec<Uint8Array> = {
  write: (writer, one) => writer.u16(one.length).raw(one),
  read: (reader) => {
    const length = reader.u16();
    if (length > limits.keyBytesMax) throw new DecodeError(`a key of ${length} bytes`);
    return reader.raw(length);
  },
};

export const key: Codec<Uint8Array> = checked(anyKey, ({ length }) =>
  length === 0 ? 'an empty key' : null,
);
export const value: Codec<Uint8Array> = bytes(limits.valueBytesMax);

export const write: Codec<Write> = struct({
  revision: u53,
  place: u32,
  key,
  value: optional(value),
  created: u53,
  version: u53,
  lease: i64,
  previous: optional(writeId),
});

/** One key, or a range from `start` up to but not including `end`. A null `end` means no upper bound. */
export type Keys =
  | { readonly isRange: false; readonly key: Uint8Array }
  | { readonly isRange: true; readonly start: Uint8Array; readonly end: Uint8Array | null };

const range = struct({ start: anyKey, end: optional(anyKey) });

export const keys: Codec<Keys> = {
  write: (writer, named) => {
    flag.write(writer, named.isRange);
    if (named.isRange) range.write(writer, named);
    else key.write(writer, named.key);
  },
  read: (reader, context) =>
    flag.read(reader, context)
      ? { isRange: true, ...range.read(reader, context) }
      : { isRange: false, key: key.read(reader, context) },
};

export function includes(named: Keys, one: Uint8Array): boolean {
  if (!named.isRange) return equalBytes(named.key, one);
  const { start, end } = named;
  return compareBytes(start, one) <= 0 && (end === null || compareBytes(one, end) < 0);
}
