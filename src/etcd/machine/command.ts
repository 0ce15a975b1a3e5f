/** Encodes the commands and results of the etcd state machine. They are the payload of the client's `propose` calls. */
import { decode, DecodeError, type DecodeResult } from '../../base/binary.ts';
import {
  bytes,
  withDecodeCheck,
  constant,
  encode,
  i64,
  list,
  optional,
  struct,
  u53,
  u8,
  union,
  type Codec,
  type UnionCodecs,
} from '../../base/codec.ts';
import type { SerializeFunction } from '../../machine/raw.ts';
import {
  transactionCodec,
  TRANSACTION_OPERATIONS_MAX,
  type EtcdFormatVersion,
  type EtcdTransaction,
} from './transaction-layout.ts';
import { leasePrefixCodec } from './lease.ts';
import { etcdKeyCodec, keySelectorCodec, NO_LEASE, type KeySelector } from './write.ts';

/** W6: no lease was renewed at this log index. So an `end` that names it does nothing, and is the _empty command_. */
export const NO_RENEWAL = 0;

export interface LeaseGrantCommand {
  readonly type: 'grant';
  readonly lease: bigint;
  /** In seconds. */
  readonly ttl: number;
  /** P4: only clients with access to this key prefix may use the lease; undefined means all keys. */
  readonly prefix?: string | undefined;
}

/** All commands except `piece` and `assemble`, which carry a transaction that is too large for one request. */
export type UnsplitEtcdCommand =
  | EtcdTransaction
  /** Deletes as many of the keys as one command may (W5). */
  | { readonly type: 'delete-some'; readonly keys: KeySelector }
  | LeaseGrantCommand
  | { readonly type: 'renew'; readonly lease: bigint }
  /**
   * Ends a lease, and deletes as many of its keys as one command may. If `renewed` is set, the command takes effect
   * only if the lease was last renewed at that log index (W6).
   */
  | { readonly type: 'end'; readonly lease: bigint; readonly renewed: number | null }
  | { readonly type: 'compact'; readonly revision: number }
  /** Deletes a batch of compacted records, if `from` is still where the last sweep ended. */
  | { readonly type: 'sweep'; readonly from: number };

export type EtcdCommand =
  | UnsplitEtcdCommand
  /**
   * Stores one piece of the transaction with the id `of`, which is too large for a request. A client can send only one
   * such transaction at a time.
   */
  | {
      readonly type: 'piece';
      readonly of: bigint;
      readonly place: number;
      readonly bytes: Uint8Array;
    }
  /** Joins the stored pieces of the transaction with the id `of`, and executes it. `pieces` is their number. */
  | { readonly type: 'assemble'; readonly of: bigint; readonly pieces: number };

/** A code is never reused for another meaning. */
export const ETCD_COMMAND_CODE = {
  transaction: 1,
  'delete-some': 2,
  grant: 3,
  renew: 4,
  end: 5,
  compact: 6,
  sweep: 7,
  piece: 8,
  assemble: 9,
} as const;

/** With pieces of up to `TRANSACTION_PIECE_BYTES_MAX`, this is enough for etcd's largest transaction, 1.5 MiB. */
export const TRANSACTION_PIECES_MAX = 2;
export const TRANSACTION_PIECE_BYTES_MAX = 1_048_576;
export const LEASE_TTL_MAX = 9_000_000_000;

const lease: Codec<bigint> = withDecodeCheck(i64, (id) =>
  id === NO_LEASE ? 'the lease id is 0' : null,
);
const ttl: Codec<number> = withDecodeCheck(u53, (seconds) =>
  seconds < 1 || seconds > LEASE_TTL_MAX ? `a TTL of ${seconds} s is out of range` : null,
);

/**
 * The prefix of a lease follows the other fields. It is only written if there is one, and format version 1 does not
 * support it.
 */
const optionalPrefix: Codec<string | undefined, EtcdFormatVersion> = {
  write: (writer, name) => name && leasePrefixCodec.write(writer, name),
  read: (reader, format) =>
    format === 1 || reader.remaining === 0 ? undefined : leasePrefixCodec.read(reader, null),
};

function sinceFormatVersion2<T extends object>(
  fields: Parameters<typeof struct<T, EtcdFormatVersion>>[0],
): Codec<T, EtcdFormatVersion> {
  const layout = struct<T, EtcdFormatVersion>(fields);
  return {
    write: layout.write,
    read: (reader, format) => {
      if (format === 1) throw new DecodeError('the command needs a later format version');
      return layout.read(reader, format);
    },
  };
}

const COMMANDS: UnionCodecs<EtcdCommand, 'type', EtcdFormatVersion> = {
  transaction: transactionCodec,
  'delete-some': struct({ type: constant('delete-some'), keys: keySelectorCodec }),
  grant: struct<LeaseGrantCommand, EtcdFormatVersion>({
    type: constant('grant'),
    lease,
    ttl,
    prefix: optionalPrefix,
  }),
  renew: struct({ type: constant('renew'), lease }),
  end: struct({ type: constant('end'), lease, renewed: optional(u53) }),
  compact: struct({ type: constant('compact'), revision: u53 }),
  sweep: struct({ type: constant('sweep'), from: u53 }),
  piece: sinceFormatVersion2({
    of: i64,
    place: withDecodeCheck(u8, (place) =>
      place < TRANSACTION_PIECES_MAX ? null : 'a transaction has too many pieces',
    ),
    bytes: bytes(TRANSACTION_PIECE_BYTES_MAX),
    type: constant('piece'),
  }),
  assemble: sinceFormatVersion2({
    of: i64,
    pieces: withDecodeCheck(u8, (count) =>
      count > 0 && count <= TRANSACTION_PIECES_MAX ? null : `${count} pieces`,
    ),
    type: constant('assemble'),
  }),
};

const command: Codec<EtcdCommand, EtcdFormatVersion> = union(
  'type',
  ETCD_COMMAND_CODE,
  COMMANDS,
  'unknown command',
);

export function encodeEtcdCommand(one: EtcdCommand): Uint8Array {
  return encode(command, one);
}

/** The result shares memory with `encoded`. Never throws. */
export function decodeEtcdCommand(
  encoded: Uint8Array,
  format: EtcdFormatVersion,
): DecodeResult<EtcdCommand> {
  return decode(encoded, (reader) => command.read(reader, format));
}

export interface EtcdCommandResult {
  /** The newest revision after the command. If the command wrote anything, this is the revision of its writes. */
  readonly revision: number;
  /**
   * The effects of the command, in order.
   * - A transaction: 1 if its compares held, otherwise 0, and then its operations. A delete adds the number of deleted
   *   keys, and a put adds nothing.
   * - `delete-some`: the number of deleted keys.
   * - `end`: the number of deleted keys, and 1 if there are more, otherwise 0. Nothing if the lease was renewed or is
   *   gone.
   * - `renew`: the lease's TTL.
   * - `sweep`: 1 if there is more to do, otherwise 0.
   */
  readonly steps: readonly number[];
  /** For `delete-some`: the key to continue from, or null if all are deleted. */
  readonly next: Uint8Array | null;
}

/** An upper bound for the steps of the largest transaction. */
const STEPS_MAX = 2 * TRANSACTION_OPERATIONS_MAX;
const done: Codec<EtcdCommandResult> = struct({
  revision: u53,
  steps: list(u53, { min: 0, max: STEPS_MAX, what: 'steps' }),
  next: optional(etcdKeyCodec),
});

export function commandResultWriter(one: EtcdCommandResult): SerializeFunction {
  return (writer) => done.write(writer, one);
}

export function decodeCommandResult(result: Uint8Array): DecodeResult<EtcdCommandResult> {
  return decode(result, (reader) => done.read(reader, null));
}

/** Codes of rejected commands, which changed nothing. Some rejections also carry a revision as their text. */
export type EtcdRejectionCode =
  | 'lease-not-found'
  /**
   * The client's role does not permit the operation on the lease, or the transaction that was assembled from pieces.
   */
  | 'forbidden'
  | 'lease-exists'
  /** Q4: a value is plaintext, but its key's prefix accepts only sealed values. */
  | 'not-sealed'
  | 'key-not-found'
  | 'duplicate-key'
  | 'too-many-operations'
  /** The rejection's text is the compacted revision. */
  | 'compacted'
  /** The rejection's text is the newest revision. */
  | 'future-revision';
