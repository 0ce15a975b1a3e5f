/** Validates requests before they reach the cluster. The errors and their order are those of etcd. */
import { limits } from '../../../base/limits.ts';
import { TRANSACTION_OPERATIONS_MAX } from '../../machine/transaction-layout.ts';
import { etcdError } from '../errors.ts';
import type { InboundProto } from '../messages/types.ts';
import { isValidSort } from './order.ts';

type RequestedKeys = Pick<InboundProto<'RangeRequest'>, 'key' | 'range_end'>;

/** A key that is too long gets the error of a request that is too large. */
export function checkEtcdKey(key: Uint8Array): void {
  if (key.length === 0) throw etcdError('empty-key');
  if (key.length > limits.keyBytesMax) throw etcdError('too-large');
}

/** Checks the length only of a single key, because the bounds of a range may be longer than a key. */
export function checkKeyRange({ key, range_end }: RequestedKeys): void {
  if (range_end.length === 0 || key.length === 0) checkEtcdKey(key);
}

export function checkRangeRequest(request: InboundProto<'RangeRequest'>): void {
  checkKeyRange(request);
  if (!isValidSort(request)) throw etcdError('invalid-sort');
  checkRevision(request.revision.toNumber());
}

/**
 * Refuses numbers too large to be exact in JavaScript (about 2^53) as future revisions. No real revision gets that
 * high.
 */
export function checkRevision(revision: number): void {
  if (revision >= Number.MAX_SAFE_INTEGER) throw etcdError('future-revision');
}

export function checkPutRequest(request: InboundProto<'PutRequest'>): void {
  const { key, value, lease, ignore_value, ignore_lease } = request;
  checkEtcdKey(key);
  if (ignore_value && value.length > 0) throw etcdError('value-provided');
  if (ignore_lease && lease.toBigInt() !== 0n) throw etcdError('lease-provided');
  checkValueSize(value);
}

export function checkValueSize(value: Uint8Array): void {
  if (value.length > limits.valueBytesMax) throw etcdError('too-large');
}

/** Does not check for keys that are written twice, because the state machine does that (W2). */
export function checkTransaction(request: InboundProto<'TxnRequest'>): void {
  checkOperations(request, limits.operationsPerTransactionMax);
  if (countOf(request) > TRANSACTION_OPERATIONS_MAX) throw etcdError('too-many-operations');
}

/** Counts as the state machine does: all compares, and the operations of both branches (W5). */
function countOf({ compare, success, failure }: InboundProto<'TxnRequest'>): number {
  const within = [...success, ...failure].map(({ request_txn }) =>
    request_txn === null ? 1 : countOf(request_txn),
  );
  return within.reduce((sum, count) => sum + count, 1 + compare.length);
}

/** As in etcd, the limit for a nested transaction is `max` minus the length of the outer transaction's longest list. */
function checkOperations(request: InboundProto<'TxnRequest'>, max: number): void {
  const { compare, success, failure } = request;
  const longest = Math.max(compare.length, success.length, failure.length);
  if (longest > max) throw etcdError('too-many-operations');
  for (const one of compare) {
    checkKeyRange(one);
    checkValueSize(one.value);
  }
  for (const operation of [...success, ...failure]) checkOperation(operation, max - longest);
}

function checkOperation(operation: InboundProto<'RequestOp'>, max: number): void {
  const { request_range, request_put, request_delete_range, request_txn } = operation;
  if (request_range !== null) checkRangeRequest(request_range);
  else if (request_put !== null) checkPutRequest(request_put);
  else if (request_delete_range !== null) checkKeyRange(request_delete_range);
  else if (request_txn !== null) checkOperations(request_txn, max);
  else throw etcdError('key-not-found');
}
