/**
 * P2: the keys that a command names, and whether its client may use them. The state machine refuses commands by these
 * rules, and clients use the same rules to explain a refusal.
 */
import {
  isRole,
  mayAccess,
  singleKeyRange,
  type AccessMode,
  type KeyRangeAccess,
} from '../base/role.ts';
import type { WrittenValue } from '../base/sealed-prefixes.ts';
import type { KeyValueCommand, KeyValueOperation } from './command.ts';

const ANY_WRITE: KeyRangeAccess = { access: 'write', start: new Uint8Array(), end: null };

/** The first key range that the role does not permit; null if the client may execute the whole command. */
export function findForbiddenRange(command: KeyValueCommand, role: string): KeyRangeAccess | null {
  if (role === 'writer' || role === 'admin') return null;
  // The role `reader` may run no transaction, not even a read-only one. The first releases refused them, and nodes of
  // all releases must return the same result.
  const isRefused = role === 'reader' ? command.type === 'transaction' : !isRole(role);
  if (isRefused) return ANY_WRITE;
  return touchedBy(command).find((keys) => !mayAccess(role, keys.access, keys)) ?? null;
}

/**
 * The key ranges that a command may access. Both branches of a transaction count, because a client's rights must not
 * depend on the data.
 */
function touchedBy(command: KeyValueCommand): readonly KeyRangeAccess[] {
  switch (command.type) {
    case 'scan':
      return [{ access: 'read', start: command.start, end: command.end }];
    case 'transaction':
      return [
        ...command.compares.map(({ key }) => accessToKey('read', key)),
        ...command.then.map(touchedByOne),
        ...command.else.map(touchedByOne),
      ];
    case 'put':
    case 'get':
    case 'delete':
    case 'increment':
      return [touchedByOne(command)];
  }
}

/** Q4: the values that a command may write, in either branch of a transaction. */
export function valuesWrittenBy(command: KeyValueCommand): readonly WrittenValue[] {
  switch (command.type) {
    case 'put':
      return [
        { key: command.key, value: typeof command.value === 'bigint' ? null : command.value },
      ];
    case 'increment':
      return [{ key: command.key, value: null }];
    case 'transaction':
      return [...command.then, ...command.else].flatMap(valuesWrittenBy);
    case 'get':
    case 'delete':
    case 'scan':
      return [];
  }
}

function touchedByOne({ type, key }: KeyValueOperation): KeyRangeAccess {
  return accessToKey(type === 'get' ? 'read' : 'write', key);
}

function accessToKey(access: AccessMode, key: Uint8Array): KeyRangeAccess {
  return { access, start: key, end: singleKeyRange(key).end };
}
