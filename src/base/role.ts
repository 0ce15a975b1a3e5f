/**
 * P1: the rights of a client. A role is `admin`, or a list such as `reader,writer:acme/`. Each part permits the client
 * to read or to write all keys, or those that begin with a prefix. The right to write keys includes the right to read
 * them. A list may begin with one _privilege_, an administrative right that gives no access to keys: `signer`, or
 * `compactor,writer:acme/`.
 */
import { compareBytes, prefixRange, utf8 } from './bytes.ts';
import { limits } from './limits.ts';
import { quoteValue } from './text.ts';

/** The roles without key prefixes. Each is encoded as its index, so the order must not change. */
export const BASIC_CLIENT_ROLES = ['reader', 'writer', 'admin'] as const;
export type BasicClientRole = (typeof BASIC_CLIENT_ROLES)[number];

/**
 * Privileges are administrative rights: `signer` signs configuration changes (G3), `backup` makes backups (B1), and
 * `compactor` compacts etcd's history (P4).
 */
export const ADMIN_PRIVILEGES = ['signer', 'backup', 'compactor'] as const;
export type AdminPrivilege = (typeof ADMIN_PRIVILEGES)[number];
export type Role =
  BasicClientRole | AdminPrivilege | `${AdminPrivilege},${string}` | `${string}:${string}`;

export type AccessMode = 'read' | 'write';

/** A range of keys from `start` up to but not including `end`, or up to the last key if `end` is null. */
export interface KeyInterval {
  readonly start: Uint8Array;
  readonly end: Uint8Array | null;
}

export interface KeyRangeAccess extends KeyInterval {
  readonly access: AccessMode;
}

interface Grant {
  readonly access: AccessMode;
  /** Empty for all keys. */
  readonly prefix: string;
}

const PART = /^(reader|writer)(?::([^\s,\p{Cc}]+))?$/u;
export const ROLE_SYNTAX =
  'reader, writer or admin, or a role with prefixes such as writer:acme/, or signer, backup or compactor';

function grantsIn(role: string): readonly (Grant | null)[] {
  return role.split(',').map((part) => {
    const [, name, prefix = ''] = PART.exec(part) ?? [];
    return name === undefined ? null : { access: name === 'reader' ? 'read' : 'write', prefix };
  });
}

export function isBasicClientRole(role: string): role is BasicClientRole {
  return role === 'writer' || role === 'admin' || role === 'reader';
}

export function findAdminPrivilege(role: string): AdminPrivilege | undefined {
  return ADMIN_PRIVILEGES.find(
    (privilege) => role === privilege || role.startsWith(`${privilege},`),
  );
}

/** Whether a role grants an administrative right. The role `admin` grants all of them. */
export function roleHasPrivilege(role: string, privilege: AdminPrivilege): boolean {
  return role === 'admin' || findAdminPrivilege(role) === privilege;
}

/** Returns null for a valid role. */
export function roleProblem(text: string): string | null {
  if (isBasicClientRole(text)) return null;
  if (utf8(text).length > limits.roleBytesMax)
    return `a role of more than ${limits.roleBytesMax} bytes`;
  const startsWithPrivilege = findAdminPrivilege(text) !== undefined;
  const at = grantsIn(text).indexOf(null, startsWithPrivilege ? 1 : 0);
  if (at < 0)
    return startsWithPrivilege || text.includes(':')
      ? null
      : `${quoteValue(text)} is not ${ROLE_SYNTAX}`;
  const part = text.split(',')[at] ?? '';
  if (findAdminPrivilege(part) !== undefined)
    return `${quoteValue(part)} must begin the role, and a role has only one of ${ADMIN_PRIVILEGES.join(', ')}`;
  const isBare = part === 'reader:' || part === 'writer:';
  return isBare
    ? `${quoteValue(part)} has an empty prefix: omit the colon to match all keys`
    : `${quoteValue(part)} is not ${ROLE_SYNTAX}`;
}

/** A role with its prefixes as intervals, sorted by their starts. */
interface ParsedRole extends Readonly<Record<AccessMode, readonly KeyInterval[]>> {
  readonly isValid: boolean;
}

/** A cache, because one request can name 100,000 keys, and parsing a role takes far longer than checking a key. */
const parsedRoles = new Map<string, ParsedRole>();

function parseRole(role: string): ParsedRole {
  const cached = parsedRoles.get(role);
  if (cached !== undefined) return cached;
  const intervals = (access: AccessMode): readonly KeyInterval[] =>
    permittedPrefixes(role, access)
      .map(prefixInterval)
      .toSorted((a, b) => compareBytes(a.start, b.start));
  const parsed = {
    isValid: roleProblem(role) === null,
    read: intervals('read'),
    write: intervals('write'),
  };
  if (parsedRoles.size >= limits.clientsMax) parsedRoles.clear();
  if (parsed.isValid) parsedRoles.set(role, parsed);
  return parsed;
}

export function isRole(text: string): text is Role {
  return isBasicClientRole(text) || (text.length <= limits.roleBytesMax && parseRole(text).isValid);
}

/** P2: whether a role permits this access to every key of a range. The whole range must lie within one prefix. */
export function mayAccess(role: string, access: AccessMode, { start, end }: KeyInterval): boolean {
  if (role === 'writer' || role === 'admin' || (role === 'reader' && access === 'read'))
    return true;
  return parseRole(role)[access].some((own) => {
    if (own.start.length === 0) return true;
    // No prefix covers a range without an end.
    return (
      end !== null &&
      own.end !== null &&
      compareBytes(start, own.start) >= 0 &&
      compareBytes(end, own.end) <= 0
    );
  });
}

/** The keys that a role may not read, in ascending order. */
export function unreadableIntervals(role: string): readonly KeyInterval[] {
  if (isBasicClientRole(role)) return [];
  const gaps: KeyInterval[] = [];
  let start: Uint8Array = new Uint8Array();
  for (const own of parseRole(role).read) {
    if (compareBytes(start, own.start) < 0) gaps.push({ start, end: own.start });
    if (own.end === null) return gaps;
    if (compareBytes(start, own.end) < 0) start = own.end;
  }
  return [...gaps, { start, end: null }];
}

export function permittedPrefixes(role: string, access: AccessMode): readonly string[] {
  return grantsIn(role).flatMap((grant) =>
    grant === null || (access === 'write' && grant.access === 'read') ? [] : [grant.prefix],
  );
}

export function mayWrite(role: string): boolean {
  if (isBasicClientRole(role)) return role !== 'reader';
  return parseRole(role).write.length > 0;
}

export function mayWriteAllKeys(role: string): boolean {
  return role === 'admin' || permittedPrefixes(role, 'write').includes('');
}

/** The rights of one role that another lacks. An empty prefix stands for all keys. */
export interface MissingRights extends Readonly<Record<AccessMode, readonly string[]>> {
  readonly privileges: readonly AdminPrivilege[];
}

export function rightsMissingFrom(role: string, other: string): MissingRights {
  const prefixes = (access: AccessMode): readonly string[] =>
    [...new Set(permittedPrefixes(other === 'admin' ? 'writer' : other, access))].filter(
      (prefix) => !mayAccess(role, access, prefixInterval(prefix)),
    );
  const privileges = ADMIN_PRIVILEGES.filter(
    (each) => roleHasPrivilege(other, each) && !roleHasPrivilege(role, each),
  );
  return { read: prefixes('read'), write: prefixes('write'), privileges };
}

/** Adds the right to write a prefix to a role. Advice must name the whole role, because a new role replaces the old one. */
export function withWriter(role: string, prefix: string): string {
  return `${role},writer:${prefix}`;
}

/** Whether no request of a client with this role can change anything. */
export function isReadOnlyRole(role: string): boolean {
  return !mayWrite(role) && findAdminPrivilege(role) === undefined;
}

export function prefixInterval(prefix: string): KeyInterval {
  return prefixRange(utf8(prefix));
}

export function singleKeyRange(key: Uint8Array): KeyInterval {
  const end = new Uint8Array(key.length + 1);
  end.set(key);
  return { start: key, end };
}
