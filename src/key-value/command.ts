/** Commands of the key-value state machine and their encoding. Runs in a browser too. */
import { decode, type DecodeResult } from '../base/binary.ts';
import {
  withDecodeCheck,
  constant,
  encode,
  flag,
  i64,
  mergeStructs,
  oneOf,
  optional,
  struct,
  u32,
  union,
  type Codec,
  type UnionCodecs,
} from '../base/codec.ts';
import { limits } from '../base/limits.ts';
import { KEY_VALUE_OPCODES, NEWEST_KEY_VALUE_FORMAT_VERSION } from '../base/node-codes.ts';
import { transactionList, type OrderRelation } from '../base/transaction.ts';
import {
  rangeBoundCodec,
  keyCodec,
  valueWithTtlCodec,
  revisionCodec,
  valueCodec,
  type KeyValueFormatVersion,
  type ValueWithTtl,
  type Revision,
  type Value,
} from './value.ts';

export interface PutCommand extends ValueWithTtl {
  readonly type: 'put';
  readonly key: Uint8Array;
}

export interface GetCommand {
  readonly type: 'get';
  readonly key: Uint8Array;
}

export interface DeleteCommand {
  readonly type: 'delete';
  readonly key: Uint8Array;
}

/** Adds to a counter. A key that does not exist counts as 0. */
export interface IncrementCommand {
  readonly type: 'increment';
  readonly key: Uint8Array;
  readonly by: bigint;
}

/**
 * Reads items in the order of their keys, from `start` (inclusive) to `end` (exclusive), or to the last key if `end` is
 * null. For a prefix use `prefixRange`. To continue, use the answer's `next` as `start`.
 */
export interface ScanCommand {
  readonly type: 'scan';
  readonly start: Uint8Array;
  readonly end: Uint8Array | null;
  /**
   * The most items to return: 1 to `limits.scanLimitMax`. A scan returns fewer if its answer reaches the size limit.
   */
  readonly limit: number;
}

/**
 * `not-equal` is the opposite of `equal`. `less` and `greater` are false if the values cannot be ordered, such as bytes
 * and a counter.
 */
export type Relation = OrderRelation;

export type TransactionCompare =
  | {
      readonly type: 'value';
      readonly key: Uint8Array;
      readonly relation: Relation;
      readonly value: Value;
    }
  | {
      readonly type: 'revision';
      readonly key: Uint8Array;
      readonly relation: Relation;
      readonly revision: Revision;
    }
  | { readonly type: 'exists'; readonly key: Uint8Array; readonly exists: boolean };

export type KeyValueOperation = PutCommand | GetCommand | DeleteCommand | IncrementCommand;

/** Executes `then` if every compare holds, otherwise `else`. If one operation fails, none takes effect. */
export interface TransactionCommand {
  readonly type: 'transaction';
  readonly compares: readonly TransactionCompare[];
  readonly then: readonly KeyValueOperation[];
  readonly else: readonly KeyValueOperation[];
}

export type KeyValueCommand = KeyValueOperation | ScanCommand | TransactionCommand;

const relation = oneOf<Relation>(['equal', 'not-equal', 'less', 'greater'], 'relation');

const compare: Codec<TransactionCompare> = union(
  'type',
  { value: 1, revision: 2, exists: 3 },
  {
    value: struct({ type: constant('value'), key: keyCodec, relation, value: valueCodec }),
    revision: struct({
      type: constant('revision'),
      key: keyCodec,
      relation,
      revision: revisionCodec,
    }),
    exists: struct({ type: constant('exists'), key: keyCodec, exists: flag }),
  },
  'unknown compare',
);

const OPERATIONS: UnionCodecs<KeyValueOperation, 'type', KeyValueFormatVersion> = {
  put: mergeStructs(struct({ type: constant('put'), key: keyCodec }), valueWithTtlCodec),
  get: struct({ type: constant('get'), key: keyCodec }),
  delete: struct({ type: constant('delete'), key: keyCodec }),
  increment: struct({ type: constant('increment'), key: keyCodec, by: i64 }),
};

const operations = transactionList(
  union('type', KEY_VALUE_OPCODES, OPERATIONS, 'unknown operation'),
  'operations',
);

const COMMANDS: UnionCodecs<KeyValueCommand, 'type', KeyValueFormatVersion> = {
  ...OPERATIONS,
  scan: struct({
    type: constant('scan'),
    start: rangeBoundCodec,
    end: optional(rangeBoundCodec),
    limit: withDecodeCheck(u32, (limit) =>
      limit < 1 || limit > limits.scanLimitMax ? `invalid scan limit ${limit}` : null,
    ),
  }),
  transaction: struct({
    type: constant('transaction'),
    compares: transactionList(compare, 'compares'),
    then: operations,
    else: operations,
  }),
};

const command: Codec<KeyValueCommand, KeyValueFormatVersion> = union(
  'type',
  KEY_VALUE_OPCODES,
  COMMANDS,
  'unknown command',
);

/** Encodes a command for which `commandProblem` returns null. */
export function encodeCommand(one: KeyValueCommand): Uint8Array {
  return encode(command, one);
}

/** Decodes a command as views of `bytes`; never throws. */
export function decodeCommand(
  bytes: Uint8Array,
  version: KeyValueFormatVersion = NEWEST_KEY_VALUE_FORMAT_VERSION,
): DecodeResult<KeyValueCommand> {
  return decode(bytes, (reader) => command.read(reader, version));
}

/** Decodes a get or a scan. Returns null for anything else, without decoding it. */
export function decodeReadCommand(bytes: Uint8Array): GetCommand | ScanCommand | null {
  if (bytes[0] !== KEY_VALUE_OPCODES.get && bytes[0] !== KEY_VALUE_OPCODES.scan) return null;
  const decoded = decodeCommand(bytes);
  return decoded.ok ? (decoded.value as GetCommand | ScanCommand) : null;
}

/**
 * A dummy command that an administrator's client sends through the log to learn the newest epoch, in which the voters
 * sign their replies. The result does not matter, so a state machine may reject the command.
 */
export const EPOCH_PROBE_COMMAND: Extract<KeyValueCommand, { readonly type: 'get' }> = {
  type: 'get',
  key: Uint8Array.of(0),
};
