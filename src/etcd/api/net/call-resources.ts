/**
 * P5: finds the keys and leases that a call names. Access control needs nothing else to decide whether the call is
 * allowed.
 */
import { toMapKey } from '../../../base/collections.ts';
import type { AccessMode, KeyRangeAccess } from '../../../base/role.ts';
import {
  transactionAccesses,
  transactionPuts,
  accessToKeys,
  accessToAllKeys,
} from '../../machine/permission.ts';
import { NO_LEASE } from '../../machine/write.ts';
import { flattenOperations, toEtcdTransaction } from '../kv/command.ts';
import { toKeySelector } from '../kv/keys.ts';
import type { Int64 } from '../messages/numbers.ts';
import type { InboundProto } from '../messages/types.ts';
import { lockQueueRange } from '../recipes/queue-cache.ts';

export interface CallKeysAndLeases {
  readonly keys: readonly KeyRangeAccess[];
  /** The leases that the call reads, renews or ends, or to which it attaches keys. */
  readonly leases?: { readonly access: AccessMode; readonly ids: readonly bigint[] };
}

const NOTHING: CallKeysAndLeases = { keys: [] };

interface KeyRange {
  readonly key: Uint8Array;
  readonly range_end: Uint8Array;
}

function range(access: AccessMode, { key, range_end }: KeyRange): KeyRangeAccess {
  return accessToKeys(access, toKeySelector(key, range_end));
}

function leases(access: AccessMode, ids: readonly bigint[]): Required<CallKeysAndLeases>['leases'] {
  const distinct = new Map(ids.map((id) => [toMapKey(id), id]));
  return { access, ids: [...distinct.values()].filter((id) => id !== NO_LEASE) };
}

function transaction(request: InboundProto<'TxnRequest'>): CallKeysAndLeases {
  const command = toEtcdTransaction(request);
  const read = flattenOperations(request).flatMap(({ request_range }) =>
    request_range === null ? [] : [range('read', request_range)],
  );
  return {
    keys: [...transactionAccesses(command), ...read],
    leases: leases(
      'write',
      transactionPuts(command).map(({ lease }) => lease ?? NO_LEASE),
    ),
  };
}

/**
 * A lock or an election needs write access to all keys below its name, because each waiting client writes one of these
 * keys and reads the others.
 */
function queue({
  name,
  lease,
}: {
  readonly name: Uint8Array;
  readonly lease: Int64;
}): CallKeysAndLeases {
  return {
    keys: [accessToKeys('write', lockQueueRange(name))],
    leases: leases('write', [lease.toBigInt()]),
  };
}

function leader({
  leader: entry,
}: {
  readonly leader: InboundProto<'LeaderKey'> | null;
}): CallKeysAndLeases {
  if (entry === null) return NOTHING;
  const keys = [accessToKeys('write', { isRange: false, key: entry.key })];
  return { keys, leases: leases('write', [entry.lease.toBigInt()]) };
}

function onLease(access: AccessMode): (request: { readonly ID: Int64 }) => CallKeysAndLeases {
  return ({ ID }) => ({ keys: [], leases: leases(access, [ID.toBigInt()]) });
}

function queueReader({ name }: InboundProto<'LeaderRequest'>): CallKeysAndLeases {
  return { keys: [accessToKeys('read', lockQueueRange(name))] };
}

const nothing = (): CallKeysAndLeases => NOTHING;

/**
 * The keys and leases that each method uses. The parameter has the type `never`, because each method has its own
 * request type.
 */
const CALLS: Readonly<Record<string, (request: never) => CallKeysAndLeases>> = {
  'etcdserverpb.KV.Range': (request: KeyRange) => ({ keys: [range('read', request)] }),
  'etcdserverpb.KV.Put': ({ key, lease: id }: InboundProto<'PutRequest'>) => ({
    keys: [accessToKeys('write', { isRange: false, key })],
    leases: leases('write', [id.toBigInt()]),
  }),
  'etcdserverpb.KV.DeleteRange': (request: KeyRange) => ({ keys: [range('write', request)] }),
  'etcdserverpb.KV.Txn': transaction,
  // Needs no check here, because the Watch service checks each watch separately, and refuses only the forbidden ones.
  'etcdserverpb.Watch.Watch': nothing,
  // Needs no check here, because the Lease service limits the new lease to a prefix that the caller may write.
  'etcdserverpb.Lease.LeaseGrant': nothing,
  'etcdserverpb.Lease.LeaseRevoke': onLease('write'),
  // The Lease service checks the renewals of a stream concurrently. A check here would hold up the next request.
  'etcdserverpb.Lease.LeaseKeepAlive': nothing,
  'etcdserverpb.Lease.LeaseTimeToLive': onLease('read'),
  'etcdserverpb.Lease.LeaseLeases': () => ({ keys: [accessToAllKeys('read')] }),
  'v3lockpb.Lock.Lock': queue,
  'v3lockpb.Lock.Unlock': ({ key }: InboundProto<'UnlockRequest'>) => ({
    keys: [accessToKeys('write', { isRange: false, key })],
  }),
  'v3electionpb.Election.Campaign': queue,
  'v3electionpb.Election.Proclaim': leader,
  'v3electionpb.Election.Resign': leader,
  'v3electionpb.Election.Leader': queueReader,
  'v3electionpb.Election.Observe': queueReader,
  'etcdserverpb.Cluster.MemberList': nothing,
  'etcdserverpb.Maintenance.Status': nothing,
  'etcdserverpb.Maintenance.Alarm': nothing,
  'etcdserverpb.Auth.AuthStatus': nothing,
  'etcdserverpb.Auth.Authenticate': nothing,
  'etcdserverpb.Auth.UserList': nothing,
  'etcdserverpb.Auth.UserGet': nothing,
  'etcdserverpb.Auth.RoleList': nothing,
  'etcdserverpb.Auth.RoleGet': nothing,
  'grpc.health.v1.Health.Check': nothing,
  'grpc.health.v1.Health.Watch': nothing,
};

/** Methods that are not listed above require the right to write all keys. */
export function keysAndLeasesOfCall(method: string, request: object): CallKeysAndLeases {
  const named = CALLS[method];
  return named === undefined ? { keys: [accessToAllKeys('write')] } : named(request as never);
}
