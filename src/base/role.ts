/**
 * P1: the rights of a client. A role is `admin`, or a list such as `reader,writer:acme/`. Each part permits the client
 * to read or to write all keys, or those that begin with a prefix. The right to write keys includes the right to read
 * them. A list may begin with one duty, which gives no access to keys: `signer`, or `compactor,writer:acme/`.
 */
import { compareBytes, prefixRange, utf8 } from './bytes.ts';
import { limits } from './limits.ts';
import { quoted } from './text.ts';

/** The roles without key prefixes. Each is encoded as its index, so the order must not change. */
export const PLAIN_ROLES = ['reader', 'writer', 'admin'] as const;
export type PlainRole = (typeof PLAIN_ROLES)[number];

/** `signer` signs changes (G3), `backup` makes backups (B1), and `compactor` compacts the history of etcd (P4). */
export const DUTIES = ['signer', 'backup', 'compactor'] as const;
export type Duty = (typeof DUTIES)[number];
export type Role = PlainRole | Duty | `${Duty},${string}` | `${string}:${string}`;

export type Access = 'read' | 'write';

/** A range of keys from `start` up to but not including `end`, or up to the last key if `end` is null. */
export interface Keys {
  readonly start: Uint8Array;
  readonly end: Uint8Array | null;
}

export interface Touched extends Keys {
  readonly access: Access;
}

interface Grant {
  readonly access: Access;
  /** Empty for all keys. */
  readonly prefix: string;
}

const PART = /^(reader|writer)(?::([^\s,\p{Cc}]+))?$/u;
export const ROLE_FORM =
  'reader, writer or admin, or a role with prefixes such as writer:acme/, or signer, backup or compactor';

function grantsIn(role: string): readonly (Grant | null)[] {
  return role.split(',').map((part) => {
    const [, name, prefix = ''] = PART.exec(part) ?? [];
    return name === undefined ? null : { access: name === 'reader' ? 'read' : 'write', prefix };
  });
}

export function isPlainRole(role: string): role is PlainRole {
  return role === 'writer' || role === 'admin' || role === 'reader';
}

export function dutyIn(role: string): Duty | undefined {
  return DUTIES.find((duty) => role === duty || role.startsWith(`${duty},`));
}

/** Whether a role includes a duty. `admin` includes all of them. */
export function hasDuty(role: string, duty: Duty): boolean {
  return role === 'admin' || dutyIn(role) === duty;
}

/** Returns why `text` is not a valid role, or null if it is valid. */
export function roleProblem(text: string): string | null {
  if (isPlainRole(text)) return null;
  if (utf8(text).length > limits.roleBytesMax)
    return `a role of more than ${limits.roleBytesMax} bytes`;
  const hasFirst = dutyIn(text) !== undefined;
  const at = grantsIn(text).indexOf(null, hasFirst ? 1 : 0);
  if (at < 0) return hasFirst || text.includes(':') ? null : `${quoted(text)} is not ${ROLE_FORM}`;
  const part = text.split(',')[at] ?? '';
  if (dutyIn(part) !== undefined)
    return `${quoted(part)} must begin the role, and a role has only one of ${DUTIES.join(', ')}`;
  const isBare = part === 'reader:' || part === 'writer:';
  return isBare
    ? `${quoted(part)} names no prefix: leave out the colon, for all keys`
    : `${quoted(part)} is not ${ROLE_FORM}`;
}

export function isRole(text: string): text is Role {
  return isPlainRole(text) || roleProblem(text) === null;
}

/** P2: whether a role permits this access to every key of a range. The whole range must lie within one prefix. */
export function mayAccess(role: string, access: Access, { start, end }: Keys): boolean {
  if (role === 'writer' || role === 'admin' || (role === 'reader' && access === 'read'))
    return true;
  return prefixesIn(role, access).some((prefix) => {
    if (prefix === '') return true;
    const own = keysUnder(prefix);
    // No prefix covers a range without an end.
    return (
      end !== null &&
      own.end !== null &&
      compareBytes(start, own.start) >= 0 &&
      compareBytes(end, own.end) <= 0
    );
  });
}

export function prefixesIn(role: string, access: Access): readonly string[] {
  return grantsIn(role).flatMap((grant) =>
    grant === null || (access === 'write' && grant.access === 'read') ? [] : [grant.prefix],
  );
}

export function writes(role: string): boolean {
  return role === 'admin' || prefixesIn(role, 'write').length > 0;
}

/** All keys that begin with a prefix; all keys if the prefix is empty. */
export function keysUnder(prefix: string): Keys {
  return prefixRange(utf8(prefix));
}

export function onlyKey(key: Uint8Array): Keys {
  const end = new Uint8Array(key.length + 1);
  end.set(key);
  return { start: key, end };
}
