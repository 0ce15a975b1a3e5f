/**
 * P2, P4: the keys that commands and queries name, and whether a role permits them. The server uses the same rules for
 * its programs.
 */
import {
  type Access,
  hasDuty,
  isPlainRole,
  isRole,
  keysUnder,
  mayAccess,
  onlyKey,
  type Touched,
  writes,
} from '../../base/role.ts';
import { plainIn, type Written } from '../../base/sealed-prefixes.ts';
import { Rejected } from '../../machine/api.ts';
import type { Command } from './command.ts';
import type { Operation, Transaction } from './transaction-layout.ts';
import type { StoredLease } from './lease.ts';
import type { Query } from './query.ts';
import type { Keys } from './write.ts';

/** The access of a command or query that names no keys. It needs the right to all keys. */
export function touchesAll(access: Access): Touched {
  return { access, ...keysUnder('') };
}

export function touches(access: Access, keys: Keys): Touched {
  return keys.isRange
    ? { access, start: keys.start, end: keys.end }
    : { access, ...onlyKey(keys.key) };
}

/** Both branches count, with everything nested in them, because a client's rights must not depend on the data. */
export function touchedBy(transaction: Transaction): readonly Touched[] {
  return [
    ...transaction.compares.map(({ keys }) => touches('read', keys)),
    ...[...transaction.then, ...transaction.else].flatMap(touchedByOne),
  ];
}

/** Q4: whether a transaction may write a plaintext value below a sealed prefix. */
export function hasPlain(transaction: Transaction, sealed: readonly string[]): boolean {
  return plainIn(() => writtenBy(transaction), sealed) !== null;
}

/** The values in all branches. An operation that keeps a present value writes none. */
function writtenBy({ then, else: otherwise }: Transaction): readonly Written[] {
  return [...then, ...otherwise].flatMap((operation) => {
    if (operation.type === 'transaction') return writtenBy(operation);
    const { key, value } = operation.type === 'put' ? operation : { key: null, value: null };
    return key === null || value === null ? [] : [{ key, value }];
  });
}

function touchedByOne(operation: Operation): readonly Touched[] {
  if (operation.type === 'transaction') return touchedBy(operation);
  if (operation.type === 'delete') return [touches('write', operation.keys)];
  return [{ access: 'write', ...onlyKey(operation.key) }];
}

export function mayTouch(role: string, touched: readonly Touched[]): boolean {
  return touched.every((keys) => mayAccess(role, keys.access, keys));
}

/** P4: compaction removes the old values of all keys, and changes no current value. */
export function mayCompact(role: string): boolean {
  return hasDuty(role, 'compactor') || mayTouch(role, [touchesAll('write')]);
}

/** Whether a role permits a command. The rights to leases are checked where the leases are looked up. */
export function mayOrder(role: string, command: Command): boolean {
  if (role === 'writer' || role === 'admin') return true;
  // Nodes of all releases must give the same result for the role `reader`.
  if (role === 'reader' || !isRole(role)) return false;
  switch (command.type) {
    case 'transaction':
      return mayTouch(role, touchedBy(command));
    case 'delete-some':
      return mayTouch(role, [touches('write', command.keys)]);
    case 'compact':
    case 'sweep':
      return mayCompact(role);
    // The rights to the transaction are checked once it is assembled.
    case 'piece':
    case 'assemble':
    case 'grant':
    case 'renew':
    case 'end':
      return writes(role);
  }
}

/**
 * Whether a role permits a query. `isOrdered` says that the query is ordered in the log. Nodes of all releases must
 * give the same answer to such queries (W7), and earlier releases show the history only to clients that may read all
 * keys.
 */
export function mayAsk(role: string, query: Query, isOrdered: boolean): boolean {
  if (isPlainRole(role)) return true;
  if (!isRole(role)) return false;
  switch (query.type) {
    case 'nothing':
    case 'state':
    case 'lease':
      return true;
    case 'range':
      return mayTouch(role, [touches('read', query.keys)]);
    case 'judge':
      return mayTouch(role, touchedBy(query.transaction));
    case 'history':
    case 'writes':
    case 'leases':
      return !isOrdered || mayTouch(role, [touchesAll('read')]);
  }
}

/** P2: whether a key is shown to a client, in the history and in lists of writes. */
export function readableBy(role: string): (key: Uint8Array) => boolean {
  return isPlainRole(role) ? () => true : (key) => mayAccess(role, 'read', onlyKey(key));
}

type Owned = Pick<StoredLease, 'prefix'>;

/** P4: whether a role permits the use of a lease. It must permit this access to all keys with the lease's prefix. */
export function mayUseLease(role: string, access: Access, { prefix = '' }: Owned): boolean {
  return mayAccess(role, access, keysUnder(prefix));
}

/** @throws Rejected */
export function checkLease(role: string, access: Access, owned: Owned): void {
  if (!mayUseLease(role, access, owned)) throw new Rejected('forbidden');
}
