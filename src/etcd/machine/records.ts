/** Records of the etcd machine (W3): their keys, whose order is the order of the records, and their values. */
import { decode } from '../../base/binary.ts';
import { prefixRange, toHex } from '../../base/bytes.ts';
import {
  bytes,
  encode,
  flag,
  i64,
  optional,
  struct,
  u32,
  u53,
  type Codec,
} from '../../base/codec.ts';
import { Writer } from '../../base/writer.ts';
import { DamagedState, type KeyRange, type RawReader, type Written } from '../../machine/raw.ts';
import { PIECE_BYTES_MAX } from './command.ts';
import { storedLease, type StoredLease } from './lease.ts';
import type { State } from './query.ts';
import { FIRST_REVISION, key, value, writeId, type Write, type WriteId } from './write.ts';

/** The name of the machine and of this format in a data directory. */
export const ETCD_RECORDS = 'etcd-1';

export const SPACE = {
  state: 0x73,
  key: 0x6b,
  write: 0x76,
  lease: 0x6c,
  attached: 0x61,
  piece: 0x70,
} as const;

/** One kind of record. `name` appears in messages about damaged records. */
interface Layout<T> {
  readonly name: string;
  readonly codec: Codec<T>;
}

export const STATE: Layout<State> = {
  name: 'revision',
  codec: struct({ revision: u53, compacted: u53, swept: u53 }),
};

export const EMPTY: State = { revision: FIRST_REVISION, compacted: 0, swept: 0 };

/** The newest write to a key, without its value. */
export interface Newest extends WriteId {
  readonly isDeleted: boolean;
  readonly created: number;
  readonly version: number;
  readonly lease: bigint;
  /** The size of the value. */
  readonly bytes: number;
}

export const NEWEST: Layout<Newest> = {
  name: 'key',
  codec: struct({
    revision: u53,
    place: u32,
    isDeleted: flag,
    created: u53,
    version: u53,
    lease: i64,
    bytes: u32,
  }),
};

/** The fields of a write's record. Its id is in the record's key. */
type Stored = Omit<Write, keyof WriteId>;

export const WRITE: Layout<Stored> = {
  name: 'write',
  codec: struct({
    key,
    value: optional(value),
    created: u53,
    version: u53,
    lease: i64,
    previous: optional(writeId),
  }),
};

export const LEASE: Layout<StoredLease> = { name: 'lease', codec: storedLease };

/** A part of the transaction `of`. */
export interface Piece {
  readonly of: bigint;
  readonly bytes: Uint8Array;
}

export const PIECE: Layout<Piece> = {
  name: 'piece of a transaction',
  codec: struct({ of: i64, bytes: bytes(PIECE_BYTES_MAX) }),
};

export function pieceKey(client: string, place: number): Uint8Array {
  return new Writer(34).u8(SPACE.piece).hex(client).u8(place).finish();
}

/** The record of an attached key has an empty value, because its record key contains everything. */
export const NOTHING: Uint8Array = new Uint8Array();

export const STATE_KEY: Uint8Array = Uint8Array.of(SPACE.state);

export const atState: Written = (writer) => writer.u8(SPACE.state);
export const atNewest =
  (of: Uint8Array): Written =>
  (writer) =>
    writer.u8(SPACE.key).raw(of);
export const atWrite =
  ({ revision, place }: WriteId): Written =>
  (writer) =>
    writer.u8(SPACE.write).u53(revision).u32(place);

/** The record key for the newest write to `of`. The empty key gives the start of these records. */
export function newestKey(of: Uint8Array): Uint8Array {
  return Writer.written(atNewest(of));
}

export function writeKey(id: WriteId): Uint8Array {
  return Writer.written(atWrite(id));
}

export function leaseKey(lease: bigint): Uint8Array {
  return new Writer(9).u8(SPACE.lease).i64(lease).finish();
}

export function attachedKey(lease: bigint, of: Uint8Array): Uint8Array {
  return new Writer(9 + of.length).u8(SPACE.attached).i64(lease).raw(of).finish();
}

/** The range of all keys of a lease, or of those from `from` on. */
export function attachedRange(lease: bigint, from: Uint8Array = new Uint8Array()): KeyRange {
  const { end } = prefixRange(attachedKey(lease, new Uint8Array()));
  return { start: attachedKey(lease, from), end };
}

/** The range of all records of one kind, from `record` on. */
export function upFrom(record: Uint8Array): KeyRange {
  return { start: record, end: Uint8Array.of((record[0] as number) + 1) };
}

export function newestRange(start: Uint8Array, end: Uint8Array | null): KeyRange {
  return end === null ? upFrom(newestKey(start)) : { start: newestKey(start), end: newestKey(end) };
}

/** The key that a record of the newest write belongs to; the inverse of `newestKey`. */
export function keyOfNewest(record: Uint8Array): Uint8Array {
  return record.subarray(1);
}

export function idOfWrite(record: Uint8Array): WriteId {
  return read(record, { name: 'write', codec: writeId }, record.subarray(1));
}

export function leaseOf(record: Uint8Array): bigint {
  return read(record, { name: 'lease', codec: i64 }, record.subarray(1, 9));
}

export function keyOfAttached(record: Uint8Array): Uint8Array {
  return record.subarray(9);
}

/** @throws DamagedState */
export function read<T>(
  at: Uint8Array | Written,
  { name, codec }: Layout<T>,
  record: Uint8Array,
): T {
  const decoded = decode(record, (reader) => codec.read(reader, null));
  if (decoded.ok) return decoded.value;
  const named = typeof at === 'function' ? Writer.written(at) : at;
  throw new DamagedState(`record of a ${name} (${toHex(named)})`, decoded.reason);
}

export function find<T>(state: RawReader, at: Uint8Array, layout: Layout<T>): T | null {
  const record = state.get(at);
  return record === null ? null : read(at, layout, record);
}

/** Encodes a record into an array of its own, because the state keeps the array. */
export function recordOf<T>({ codec }: Layout<T>, content: T): Uint8Array {
  return encode(codec, content);
}
