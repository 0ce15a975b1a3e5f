/** Encodes the queries and answers of the etcd state machine. They are the payload of the client's `read` calls. */
import { decode, type DecodeResult } from '../../base/binary.ts';
import {
  constant,
  encode,
  flag,
  i64,
  list,
  optional,
  struct,
  u32,
  u53,
  union,
  type Codec,
  type UnionCodecs,
} from '../../base/codec.ts';
import { limits } from '../../base/limits.ts';
import type { SerializeFunction } from '../../machine/raw.ts';
import {
  type EtcdTransaction,
  transactionCodec,
  type EtcdFormatVersion,
} from './transaction-layout.ts';
import { storedLeaseCodec, type StoredLease } from './lease.ts';
import {
  etcdKeyCodec,
  keySelectorCodec,
  keyWriteCodec,
  writeIdCodec,
  type KeySelector,
  type KeyWrite,
  type WriteId,
} from './write.ts';

/** Long answers are paginated. Each page names the start of the next one. */
export type EtcdQuery =
  /** Reads no data. The server sends it only to learn the index up to which a quorum has applied the log (W11). */
  | { readonly type: 'nothing' }
  | { readonly type: 'state' }
  | RangeQuery
  /** Asks for the history, starting at the write `from`. */
  | { readonly type: 'history'; readonly from: WriteId }
  | { readonly type: 'writes'; readonly ids: readonly WriteId[] }
  /** Asks which branches a transaction without writes would take now. */
  | { readonly type: 'judge'; readonly transaction: EtcdTransaction }
  /** Asks for the leases from the id `from` on, ordered by their ids as unsigned numbers. */
  | { readonly type: 'leases'; readonly from: bigint }
  /** Asks for a lease, and for its keys starting at `from`. */
  | { readonly type: 'lease'; readonly lease: bigint; readonly from: Uint8Array | null };

/** A start key after all keys of a lease, for queries that need only the lease itself. */
export const NO_LEASE_KEYS: Uint8Array = new Uint8Array(limits.keyBytesMax).fill(0xff);

export interface RangeQuery {
  readonly type: 'range';
  readonly keys: KeySelector;
  /**
   * The range is read as it was just before this write; null for the newest state. Every page after the first sets it.
   */
  readonly at: WriteId | null;
  /** The maximum number of keys to return. Further keys are only counted, if `isCounting` is set. */
  readonly limit: number;
  readonly withValues: boolean;
  /** Whether to count the keys beyond `limit`. */
  readonly isCounting: boolean;
  /**
   * If the previous page ended in the middle of one key's history, the write at which to continue (its `resume`);
   * otherwise null.
   */
  readonly resume: WriteId | null;
}

export interface RevisionCounters {
  readonly revision: number;
  readonly compacted: number;
  /**
   * The revision up to which compacted records have been deleted. If it is below `compacted`, there is more to delete.
   */
  readonly swept: number;
}

export interface EtcdLease extends StoredLease {
  readonly lease: bigint;
}

export type EtcdDataQuery = Exclude<EtcdQuery, { readonly type: 'nothing' }>;

/**
 * The answer to an `EtcdDataQuery`. The query `nothing` has no variant here: its answer is empty, so that all nodes
 * give the same one.
 */
export type EtcdAnswer = RevisionCounters &
  (
    | { readonly type: 'state' }
    | {
        readonly type: 'range';
        /** The writes in the order of their keys. Without `withValues` their values are empty. */
        readonly writes: readonly KeyWrite[];
        /** How many keys were found, including those in `writes`. */
        readonly count: number;
        /** The key at which the next page begins; null on the last page. */
        readonly next: Uint8Array | null;
        readonly resume: WriteId | null;
      }
    | {
        readonly type: 'history';
        readonly writes: readonly KeyWrite[];
        readonly next: WriteId | null;
      }
    /**
     * The writes in the order of the query, with null for compacted ones. There are fewer if not all fit into the
     * answer.
     */
    | { readonly type: 'writes'; readonly writes: readonly (KeyWrite | null)[] }
    | { readonly type: 'judge'; readonly steps: readonly number[] }
    | {
        readonly type: 'leases';
        readonly leases: readonly EtcdLease[];
        readonly next: bigint | null;
      }
    | {
        readonly type: 'lease';
        readonly found: EtcdLease | null;
        readonly keys: readonly Uint8Array[];
        readonly next: Uint8Array | null;
      }
  );

export type EtcdAnswerOfType<T extends EtcdAnswer['type']> = Extract<
  EtcdAnswer,
  { readonly type: T }
>;

export const ETCD_QUERY_CODE = {
  nothing: 0,
  state: 1,
  range: 2,
  history: 3,
  writes: 4,
  judge: 5,
  leases: 6,
  lease: 7,
} as const;

export const QUERY_WRITE_IDS_MAX = 1_024;

const query: Codec<EtcdQuery, EtcdFormatVersion> = union<EtcdQuery, 'type', EtcdFormatVersion>(
  'type',
  ETCD_QUERY_CODE,
  {
    nothing: struct({ type: constant('nothing') }),
    state: struct({ type: constant('state') }),
    range: struct({
      type: constant('range'),
      keys: keySelectorCodec,
      at: optional(writeIdCodec),
      limit: u32,
      withValues: flag,
      isCounting: flag,
      resume: optional(writeIdCodec),
    }),
    history: struct({ type: constant('history'), from: writeIdCodec }),
    writes: struct({
      type: constant('writes'),
      ids: list(writeIdCodec, { min: 0, max: QUERY_WRITE_IDS_MAX, what: 'writes' }),
    }),
    judge: struct({ type: constant('judge'), transaction: transactionCodec }),
    leases: struct({ type: constant('leases'), from: i64 }),
    lease: struct({ type: constant('lease'), lease: i64, from: optional(etcdKeyCodec) }),
  },
  'unknown query',
);

export function encodeEtcdQuery(one: EtcdQuery): Uint8Array {
  return encode(query, one);
}

/** The result shares memory with `body`. Never throws. */
export function decodeEtcdQuery(
  body: Uint8Array,
  format: EtcdFormatVersion,
): DecodeResult<EtcdQuery> {
  return decode(body, (reader) => query.read(reader, format));
}

/**
 * A codec for a list in an answer. It needs no real limit on its length, because the size of the whole answer is
 * limited.
 */
function many<T>(item: Codec<T>, what: string): Codec<readonly T[]> {
  return list(item, { min: 0, max: limits.resultBytesMax, what });
}

const stateFields = { revision: u53, compacted: u53, swept: u53 };
const leaseLayout: Codec<EtcdLease> = {
  write: (writer, one) => storedLeaseCodec.write(writer.i64(one.lease), one),
  read: (reader, context) => ({ lease: reader.i64(), ...storedLeaseCodec.read(reader, context) }),
};

const ANSWERS: UnionCodecs<EtcdAnswer, 'type'> = {
  state: struct({ type: constant('state'), ...stateFields }),
  range: struct({
    type: constant('range'),
    ...stateFields,
    writes: many(keyWriteCodec, 'writes'),
    count: u53,
    next: optional(etcdKeyCodec),
    resume: optional(writeIdCodec),
  }),
  history: struct({
    type: constant('history'),
    ...stateFields,
    writes: many(keyWriteCodec, 'writes'),
    next: optional(writeIdCodec),
  }),
  writes: struct({
    type: constant('writes'),
    ...stateFields,
    writes: many(optional(keyWriteCodec), 'writes'),
  }),
  judge: struct({ type: constant('judge'), ...stateFields, steps: many(u53, 'steps') }),
  leases: struct({
    type: constant('leases'),
    ...stateFields,
    leases: many(leaseLayout, 'leases'),
    next: optional(i64),
  }),
  lease: struct({
    type: constant('lease'),
    ...stateFields,
    found: optional(leaseLayout),
    keys: many(etcdKeyCodec, 'keys'),
    next: optional(etcdKeyCodec),
  }),
};

const answer: Codec<EtcdAnswer> = union('type', ETCD_QUERY_CODE, ANSWERS, 'unknown answer');

/** All answers begin with a code and the fields of `RevisionCounters`. */
const STATE_BYTES = 1 + 3 * 8;
const stateLayout: Codec<RevisionCounters> = struct(stateFields);

/** Never throws. */
export function decodeRevisionCounters(encoded: Uint8Array): DecodeResult<RevisionCounters> {
  return decode(encoded.subarray(1, STATE_BYTES), (reader) => stateLayout.read(reader, null));
}

export function stripRevisionCounters(encoded: Uint8Array): Uint8Array {
  return encoded.subarray(STATE_BYTES);
}

/** Writes an answer. Null stands for the empty answer to the query `nothing`. */
export function etcdAnswerWriter(one: EtcdAnswer | null): SerializeFunction {
  return (writer) => (one === null ? writer : answer.write(writer, one));
}

/** The result shares memory with `bytes`. Never throws. */
export function decodeEtcdAnswer(bytes: Uint8Array): DecodeResult<EtcdAnswer> {
  return decode(bytes, (reader) => answer.read(reader, null));
}
