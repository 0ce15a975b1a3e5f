/** P5: finds the keys and leases that a call names. They alone determine whether a program may make the call. */
import type { Access, Touched } from '../../../base/role.ts';
import type { Operation, Transaction } from '../../machine/transaction-layout.ts';
import { touchedBy, touches, touchesAll } from '../../machine/permission.ts';
import { NO_LEASE } from '../../machine/write.ts';
import { operationsOf, toTransaction } from '../kv/command.ts';
import { keysOf } from '../kv/keys.ts';
import type { Int64 } from '../messages/numbers.ts';
import type { Received } from '../messages/types.ts';
import { placesIn } from '../recipes/queue.ts';

export interface Named {
  readonly keys: readonly Touched[];
  /** The leases that the call reads, renews or ends, or to which it attaches keys. */
  readonly leases?: { readonly access: Access; readonly ids: readonly bigint[] };
}

const NOTHING: Named = { keys: [] };

interface KeyRange {
  readonly key: Uint8Array;
  readonly range_end: Uint8Array;
}

function range(access: Access, { key, range_end }: KeyRange): Touched {
  return touches(access, keysOf(key, range_end));
}

function leases(access: Access, ...ids: readonly bigint[]): Required<Named>['leases'] {
  return { access, ids: [...new Set(ids)].filter((id) => id !== NO_LEASE) };
}

function leasesIn({ then, else: otherwise }: Transaction): readonly bigint[] {
  return [...then, ...otherwise].flatMap((operation: Operation) => {
    if (operation.type === 'transaction') return leasesIn(operation);
    return operation.type === 'put' ? [operation.lease ?? NO_LEASE] : [];
  });
}

function transaction(request: Received<'TxnRequest'>): Named {
  const command = toTransaction(request);
  const read = operationsOf(request).flatMap(({ request_range }) =>
    request_range === null ? [] : [range('read', request_range)],
  );
  return {
    keys: [...touchedBy(command), ...read],
    leases: leases('write', ...leasesIn(command)),
  };
}

/** A client's position in a queue is a key below the queue's name. A waiting client reads all of these keys. */
function queue({ name, lease }: { readonly name: Uint8Array; readonly lease: Int64 }): Named {
  return {
    keys: [touches('write', placesIn(name))],
    leases: leases('write', lease.toBigInt()),
  };
}

function leader({ leader: place }: { readonly leader: Received<'LeaderKey'> | null }): Named {
  if (place === null) return NOTHING;
  const keys = [touches('write', { isRange: false, key: place.key })];
  return { keys, leases: leases('write', place.lease.toBigInt()) };
}

function onLease(access: Access): (request: { readonly ID: Int64 }) => Named {
  return ({ ID }) => ({ keys: [], leases: leases(access, ID.toBigInt()) });
}

function places({ name }: Received<'LeaderRequest'>): Named {
  return { keys: [touches('read', placesIn(name))] };
}

const nothing = (): Named => NOTHING;

/** The functions have parameters of type `never`, because each gets the request of its method. */
const CALLS: Readonly<Record<string, (request: never) => Named>> = {
  'etcdserverpb.KV.Range': (request: KeyRange) => ({ keys: [range('read', request)] }),
  'etcdserverpb.KV.Put': ({ key, lease: id }: Received<'PutRequest'>) => ({
    keys: [touches('write', { isRange: false, key })],
    leases: leases('write', id.toBigInt()),
  }),
  'etcdserverpb.KV.DeleteRange': (request: KeyRange) => ({ keys: [range('write', request)] }),
  'etcdserverpb.KV.Txn': transaction,
  // The service checks each watch separately, and refuses only those that are not allowed.
  'etcdserverpb.Watch.Watch': nothing,
  // The service chooses a prefix that the program may write.
  'etcdserverpb.Lease.LeaseGrant': nothing,
  'etcdserverpb.Lease.LeaseRevoke': onLease('write'),
  'etcdserverpb.Lease.LeaseKeepAlive': onLease('write'),
  'etcdserverpb.Lease.LeaseTimeToLive': onLease('read'),
  'etcdserverpb.Lease.LeaseLeases': () => ({ keys: [touchesAll('read')] }),
  'v3lockpb.Lock.Lock': queue,
  'v3lockpb.Lock.Unlock': ({ key }: Received<'UnlockRequest'>) => ({
    keys: [touches('write', { isRange: false, key })],
  }),
  'v3electionpb.Election.Campaign': queue,
  'v3electionpb.Election.Proclaim': leader,
  'v3electionpb.Election.Resign': leader,
  'v3electionpb.Election.Leader': places,
  'v3electionpb.Election.Observe': places,
  'etcdserverpb.Cluster.MemberList': nothing,
  'etcdserverpb.Maintenance.Status': nothing,
  'etcdserverpb.Maintenance.Alarm': nothing,
  'etcdserverpb.Auth.AuthStatus': nothing,
  'etcdserverpb.Auth.Authenticate': nothing,
  'grpc.health.v1.Health.Check': nothing,
  'grpc.health.v1.Health.Watch': nothing,
};

/** Methods that are not listed above require the right to write all keys. */
export function namedBy(method: string, request: object): Named {
  const named = CALLS[method];
  return named === undefined ? { keys: [touchesAll('write')] } : named(request as never);
}
