/**
 * Converts requests to commands of the state machine. Range operations are left out, because the server answers them
 * (W10).
 */
import type { OrderRelation } from '../../../base/transaction.ts';
import type {
  EtcdCompare,
  EtcdOperation,
  PutOperation,
  EtcdTransaction,
} from '../../machine/transaction-layout.ts';
import { EtcdError } from '../errors.ts';
import type { InboundProto } from '../messages/types.ts';
import { toKeySelector } from './keys.ts';

/** Indexed by etcd's enum values. */
const RELATIONS: readonly OrderRelation[] = ['equal', 'greater', 'less', 'not-equal'];
const TARGETS: readonly EtcdCompare['target'][] = [
  'version',
  'created',
  'modified',
  'value',
  'lease',
];

export function toPutOperation(request: InboundProto<'PutRequest'>): PutOperation {
  const { key, value, lease, ignore_value, ignore_lease } = request;
  return {
    type: 'put',
    key,
    value: ignore_value ? null : value,
    lease: ignore_lease ? null : lease.toBigInt(),
  };
}

function toCompare(request: InboundProto<'Compare'>): EtcdCompare {
  const keys = toKeySelector(request.key, request.range_end);
  const relation = RELATIONS[request.result];
  const target = TARGETS[request.target];
  if (relation === undefined || target === undefined)
    throw new EtcdError('INVALID_ARGUMENT', 'etcdserver: unknown compare type in txn');
  if (target === 'value') return { target, keys, relation, value: request.value };
  const number = {
    version: request.version,
    created: request.create_revision,
    modified: request.mod_revision,
    lease: request.lease,
  }[target];
  return { target, keys, relation, number: number.toBigInt() };
}

function toOperation(operation: InboundProto<'RequestOp'>): readonly EtcdOperation[] {
  const { request_put, request_delete_range, request_txn } = operation;
  if (request_put !== null) return [toPutOperation(request_put)];
  if (request_delete_range !== null) {
    const { key, range_end } = request_delete_range;
    return [{ type: 'delete', keys: toKeySelector(key, range_end) }];
  }
  return request_txn === null ? [] : [toEtcdTransaction(request_txn)];
}

export function toEtcdTransaction(request: InboundProto<'TxnRequest'>): EtcdTransaction {
  const { compare, success, failure } = request;
  return {
    type: 'transaction',
    compares: compare.map(toCompare),
    then: success.flatMap(toOperation),
    else: failure.flatMap(toOperation),
  };
}

/**
 * Lists the operations of both branches, and replaces nested transactions by their operations. A nested transaction
 * without operations stays in the list, because it still has compares.
 */
export function flattenOperations(
  request: InboundProto<'TxnRequest'>,
  found: InboundProto<'RequestOp'>[] = [],
): readonly InboundProto<'RequestOp'>[] {
  for (const operation of [...request.success, ...request.failure]) {
    const before = found.length;
    if (operation.request_txn !== null) flattenOperations(operation.request_txn, found);
    if (found.length === before) found.push(operation);
  }
  return found;
}

export function isReadOnlyTxn(request: InboundProto<'TxnRequest'>): boolean {
  return flattenOperations(request).every(
    ({ request_range, request_txn }) => request_range !== null || request_txn !== null,
  );
}

/**
 * Whether the transaction may read a stale state: it must have operations, and all of them must be serializable ranges.
 */
export function isSerializableTxn(request: InboundProto<'TxnRequest'>): boolean {
  const operations = flattenOperations(request);
  const isStale = operations.every(({ request_range }) => request_range?.serializable === true);
  return isStale && operations.length > 0;
}
