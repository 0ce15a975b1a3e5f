/**
 * P2, P4: the keys that commands and queries name, and whether a role permits them. The etcd server applies the same
 * rules to its callers.
 */
import {
  type AccessMode,
  roleHasPrivilege,
  isBasicClientRole,
  isRole,
  prefixInterval,
  mayAccess,
  singleKeyRange,
  type KeyRangeAccess,
  mayWrite,
} from '../../base/role.ts';
import { findUnsealedValue, type WrittenValue } from '../../base/sealed-prefixes.ts';
import { Rejected } from '../../machine/api.ts';
import type { EtcdCommand } from './command.ts';
import type { EtcdTransaction, PutOperation } from './transaction-layout.ts';
import type { StoredLease } from './lease.ts';
import type { EtcdQuery } from './query.ts';
import type { KeySelector } from './write.ts';

/** Describes access to all keys, which a command or query needs if it names no specific keys. */
export function accessToAllKeys(access: AccessMode): KeyRangeAccess {
  return { access, ...prefixInterval('') };
}

export function accessToKeys(access: AccessMode, keys: KeySelector): KeyRangeAccess {
  const { start, end } = keys.isRange ? keys : singleKeyRange(keys.key);
  return { access, start, end };
}

/**
 * Lists the accesses of both branches, including nested transactions, because a client's rights must not depend on
 * which branch runs.
 */
export function transactionAccesses(
  transaction: EtcdTransaction,
  found: KeyRangeAccess[] = [],
): readonly KeyRangeAccess[] {
  for (const { keys } of transaction.compares) found.push(accessToKeys('read', keys));
  for (const branch of [transaction.then, transaction.else])
    for (const operation of branch)
      if (operation.type === 'transaction') transactionAccesses(operation, found);
      else if (operation.type === 'delete') found.push(accessToKeys('write', operation.keys));
      else found.push(accessToKeys('write', { isRange: false, key: operation.key }));
  return found;
}

/** Q4: whether a transaction may write a plaintext value below a sealed prefix. */
export function writesUnsealedValue(
  transaction: EtcdTransaction,
  sealed: readonly string[],
): boolean {
  return findUnsealedValue(() => writtenBy(transaction), sealed) !== null;
}

/** The values that the puts in all branches write. A put that keeps the current value is left out. */
function writtenBy(transaction: EtcdTransaction): readonly WrittenValue[] {
  return transactionPuts(transaction).filter(({ value }) => value !== null);
}

/** The puts of both branches, including those of nested transactions. */
export function transactionPuts(
  transaction: EtcdTransaction,
  found: PutOperation[] = [],
): readonly PutOperation[] {
  for (const branch of [transaction.then, transaction.else])
    for (const operation of branch)
      if (operation.type === 'transaction') transactionPuts(operation, found);
      else if (operation.type === 'put') found.push(operation);
  return found;
}

export function permitsAccesses(role: string, touched: readonly KeyRangeAccess[]): boolean {
  return touched.every((keys) => mayAccess(role, keys.access, keys));
}

/**
 * P4: compaction affects the old values of all keys, so it needs the `compactor` privilege or the right to write all
 * keys.
 */
export function mayCompact(role: string): boolean {
  return roleHasPrivilege(role, 'compactor') || permitsAccesses(role, [accessToAllKeys('write')]);
}

/** Whether the role permits the command. Rights to a specific lease are checked later, when the lease is looked up. */
export function permitsCommand(role: string, command: EtcdCommand): boolean {
  if (role === 'writer' || role === 'admin') return true;
  // A `reader` is refused every command, because nodes of all releases must give the same result for that role.
  if (role === 'reader' || !isRole(role)) return false;
  switch (command.type) {
    case 'transaction':
      return permitsAccesses(role, transactionAccesses(command));
    case 'delete-some':
      return permitsAccesses(role, [accessToKeys('write', command.keys)]);
    case 'compact':
    case 'sweep':
      return mayCompact(role);
    // The rights to the transaction are checked once it is assembled.
    case 'piece':
    case 'assemble':
    case 'grant':
    case 'renew':
    case 'end':
      return mayWrite(role);
  }
}

/**
 * Whether the role permits the query. If a `history`, `writes` or `leases` query is ordered in the log (`isOrdered`),
 * it needs the right to read all keys. Earlier releases demand that, and all releases must give the same answer to an
 * ordered query (W7).
 */
export function permitsQuery(role: string, query: EtcdQuery, isOrdered: boolean): boolean {
  if (isBasicClientRole(role)) return true;
  if (!isRole(role)) return false;
  switch (query.type) {
    case 'nothing':
    case 'state':
    case 'lease':
      return true;
    case 'range':
      return permitsAccesses(role, [accessToKeys('read', query.keys)]);
    case 'judge':
      return permitsAccesses(role, transactionAccesses(query.transaction));
    case 'history':
    case 'writes':
    case 'leases':
      return !isOrdered || permitsAccesses(role, [accessToAllKeys('read')]);
  }
}

/** Whether `permitsQuery` demands more for this query if it is ordered in the log. */
export function needsAllKeysInLog({ type }: EtcdQuery): boolean {
  return type === 'history' || type === 'writes' || type === 'leases';
}

/** P2: returns a predicate for the keys that this role may see in the history and in lists of writes. */
export function readableKeyFilter(role: string): (key: Uint8Array) => boolean {
  return isBasicClientRole(role)
    ? () => true
    : (key) => mayAccess(role, 'read', singleKeyRange(key));
}

type LeaseScope = Pick<StoredLease, 'prefix'>;

/** P4: the role must permit this access to all keys with the lease's prefix. */
export function mayUseLease(
  role: string,
  access: AccessMode,
  { prefix = '' }: LeaseScope,
): boolean {
  return mayAccess(role, access, prefixInterval(prefix));
}

/** @throws Rejected */
export function checkLeaseAccess(role: string, access: AccessMode, owned: LeaseScope): void {
  if (!mayUseLease(role, access, owned)) throw new Rejected('forbidden');
}
