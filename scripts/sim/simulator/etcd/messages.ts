/** Converts the model's operations to etcd requests, and etcd responses to the model's form. */
import { utf8 } from '../../../../src/base/bytes.ts';
import { toProtoInt64 } from '../../../../src/etcd/api/messages/numbers.ts';
import type { InboundProto, OutboundProto } from '../../../../src/etcd/api/messages/types.ts';
import type { EtcdCompare } from '../../../../src/etcd/machine/transaction-layout.ts';
import type { KeySelector } from '../../../../src/etcd/machine/write.ts';
import {
  etcdDeletionEvent,
  toAbbreviatedText,
  type EtcdModelTxn,
  type EtcdModelItem,
  type EtcdModelResponse,
  type EtcdModelOperation,
} from '../checkers/etcd-model.ts';

const ALL_ABOVE = Uint8Array.of(0);
const RESULT = { equal: 0, greater: 1, less: 2, 'not-equal': 3 } as const;
const TARGET = { version: 0, created: 1, modified: 2, value: 3, lease: 4 } as const;
const NUMBER = {
  version: 'version',
  created: 'create_revision',
  modified: 'mod_revision',
  lease: 'lease',
} as const;

export function toEtcdKeyRange(keys: KeySelector): {
  readonly key: Uint8Array;
  readonly range_end?: Uint8Array;
} {
  return keys.isRange ? { key: keys.start, range_end: keys.end ?? ALL_ABOVE } : { key: keys.key };
}

function compareOf(compare: EtcdCompare): OutboundProto<'Compare'> {
  const { target, relation, keys } = compare;
  const named = { ...toEtcdKeyRange(keys), result: RESULT[relation], target: TARGET[target] };
  return compare.target === 'value'
    ? { ...named, value: compare.value }
    : { ...named, [NUMBER[compare.target]]: toProtoInt64(compare.number) };
}

function transactionOf(step: EtcdModelTxn, serializable: boolean): OutboundProto<'TxnRequest'> {
  const operation = (one: EtcdModelOperation): OutboundProto<'RequestOp'> =>
    toEtcdRequestOp(one, serializable);
  return {
    compare: step.compares.map(compareOf),
    success: step.then.map(operation),
    failure: step.else.map(operation),
  };
}

export function toEtcdRequestOp(
  step: EtcdModelOperation,
  serializable: boolean,
): OutboundProto<'RequestOp'> {
  switch (step.type) {
    case 'range':
      return { request_range: { ...toEtcdKeyRange(step.keys), limit: step.limit, serializable } };
    case 'put': {
      const { key, value, lease, isCurious = false } = step;
      return {
        request_put: {
          key,
          prev_kv: isCurious,
          ...(value === null ? { ignore_value: true } : { value }),
          ...(lease === null ? { ignore_lease: true } : { lease: toProtoInt64(lease) }),
        },
      };
    }
    case 'delete':
      return {
        request_delete_range: { ...toEtcdKeyRange(step.keys), prev_kv: step.isCurious === true },
      };
    case 'transaction':
      return { request_txn: transactionOf(step, serializable) };
  }
}

function itemOf(kv: InboundProto<'KeyValue'>): EtcdModelItem {
  return {
    key: toAbbreviatedText(kv.key),
    value: toAbbreviatedText(kv.value),
    created: kv.create_revision.toNumber(),
    modified: kv.mod_revision.toNumber(),
    version: kv.version.toNumber(),
    lease: kv.lease.toBigInt(),
  };
}

export function toEtcdModelEvent({ type, kv }: InboundProto<'Event'>): EtcdModelItem {
  const item = itemOf(kv as InboundProto<'KeyValue'>);
  return type === 1 ? etcdDeletionEvent(item.key, item.modified) : item;
}

export function toEtcdModelResponse({
  response_range: range,
  response_put: put,
  response_delete_range: deleted,
  response_txn: txn,
}: Partial<InboundProto<'ResponseOp'>>): EtcdModelResponse {
  if (range) return { type: 'range', items: range.kvs.map(itemOf), count: range.count.toNumber() };
  if (put) return { type: 'put', previous: put.prev_kv && itemOf(put.prev_kv) };
  if (deleted)
    return {
      type: 'delete',
      deleted: deleted.deleted.toNumber(),
      previous: deleted.prev_kvs.map(itemOf),
    };
  return {
    type: 'transaction',
    held: txn?.succeeded === true,
    shown: (txn?.responses ?? []).map(toEtcdModelResponse),
  };
}

/** The range of keys that begin with `prefix`, starting at `from`. */
export function keysWithPrefix(prefix: string, from: string = prefix): KeySelector {
  const last = prefix.charCodeAt(prefix.length - 1);
  const end = `${prefix.slice(0, -1)}${String.fromCharCode(last + 1)}`;
  return { isRange: true, start: utf8(from), end: utf8(end) };
}

export function singleEtcdKey(key: string): KeySelector {
  return { isRange: false, key: utf8(key) };
}
