/** Results of commands and their encoding. Runs in a browser too. */
import { decode, type DecodeResult } from '../base/binary.ts';
import {
  constant,
  encode,
  flag,
  i64,
  mergeStructs,
  list,
  optional,
  struct,
  union,
  type Codec,
  type UnionCodecs,
} from '../base/codec.ts';
import { KEY_VALUE_OPCODES } from '../base/node-codes.ts';
import { limits } from '../base/limits.ts';
import { ERROR_RESULT_TAG, errorResultCodec, type ErrorResult } from '../machine/error-result.ts';
import {
  rangeBoundCodec,
  expiringValueCodec,
  keyCodec,
  revisionCodec,
  type ExpiringValue,
  type KeyValueItem,
  type Revision,
} from './value.ts';

export interface PutResult {
  readonly type: 'put';
  readonly revision: Revision;
}

export interface GetResult {
  readonly type: 'get';
  readonly found: (ExpiringValue & { readonly revision: Revision }) | null;
}

export interface DeleteResult {
  readonly type: 'delete';
  readonly existed: boolean;
}

export interface IncrementResult {
  readonly type: 'increment';
  readonly value: bigint;
  readonly revision: Revision;
}

export interface ScanResult {
  readonly type: 'scan';
  readonly items: readonly KeyValueItem[];
  /**
   * The key to continue from; null at the end of the range. A page may have no items even though `next` is not null.
   */
  readonly next: Uint8Array | null;
}

export type OperationResult = PutResult | GetResult | DeleteResult | IncrementResult;

export interface TransactionResult {
  readonly type: 'transaction';
  /** Whether the compares held, so that `then` was executed. */
  readonly succeeded: boolean;
  readonly results: readonly OperationResult[];
}

export type KeyValueResult = OperationResult | ScanResult | TransactionResult | ErrorResult;

const OPERATION_RESULTS: UnionCodecs<OperationResult, 'type'> = {
  put: struct({ type: constant('put'), revision: revisionCodec }),
  get: struct({
    type: constant('get'),
    found: optional(mergeStructs(struct({ revision: revisionCodec }), expiringValueCodec)),
  }),
  delete: struct({ type: constant('delete'), existed: flag }),
  increment: struct({ type: constant('increment'), value: i64, revision: revisionCodec }),
};

/** A result has the code of its command. */
const RESULT_CODE = { error: ERROR_RESULT_TAG, ...KEY_VALUE_OPCODES };

const RESULTS: UnionCodecs<KeyValueResult, 'type'> = {
  ...OPERATION_RESULTS,
  error: errorResultCodec,
  scan: struct({
    type: constant('scan'),
    items: list(
      mergeStructs(struct({ key: keyCodec, revision: revisionCodec }), expiringValueCodec),
      {
        min: 0,
        max: limits.scanLimitMax,
        what: 'items',
      },
    ),
    next: optional(rangeBoundCodec),
  }),
  transaction: struct({
    type: constant('transaction'),
    succeeded: flag,
    results: list(union('type', RESULT_CODE, OPERATION_RESULTS, 'unknown operation result type'), {
      min: 0,
      max: limits.operationsPerTransactionMax,
      what: 'results',
    }),
  }),
};

export const resultCodec: Codec<KeyValueResult> = union(
  'type',
  RESULT_CODE,
  RESULTS,
  'unknown result',
);

export function encodeResult(one: KeyValueResult): Uint8Array {
  return encode(resultCodec, one);
}

/** Decodes a result as views of `bytes`; never throws. */
export function decodeResult(bytes: Uint8Array): DecodeResult<KeyValueResult> {
  return decode(bytes, (reader) => resultCodec.read(reader, null));
}

/** An upper bound for the size of a value and its revision in a result. */
export function maxEncodedValueBytes({ value, expiresAtMs }: ExpiringValue): number {
  const bytes = typeof value === 'bigint' ? 8 : value.length;
  return 19 + (expiresAtMs === undefined ? 0 : 8) + bytes;
}
