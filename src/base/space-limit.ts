/** Q1: a limit on the space that the keys under a prefix may take. */
import { utf8 } from './bytes.ts';
import { limits } from './limits.ts';
import { quoted } from './text.ts';

export interface SpaceLimit {
  /** The empty prefix covers all keys. */
  readonly prefix: string;
  readonly bytes: number;
}

export interface UsedSpace {
  readonly prefix: string;
  readonly used: number;
  /** Q3: whether all records are counted. Until then the limit is not enforced. */
  readonly isCounted: boolean;
}

/** A limit counts as full when less than this share of it is free. */
const ROOM = 0.05;

export function isFull(used: number, bytes: number): boolean {
  return used >= (1 - ROOM) * bytes;
}

/** Whether a prefix has a limit and the limit is full. Calls `sums` only if there is a limit. */
export function isPrefixFull(
  wanted: string,
  all: readonly SpaceLimit[],
  sums: () => readonly UsedSpace[],
): boolean {
  const limit = all.find(({ prefix }) => prefix === wanted);
  if (limit === undefined) return false;
  return isFull(sums().find(({ prefix }) => prefix === wanted)?.used ?? 0, limit.bytes);
}

const PREFIX = /^[^\s,=\p{Cc}]*$/u;
/** Describes valid prefixes in error messages. */
export const PREFIX_FORM: string = `up to ${limits.roleBytesMax} bytes without spaces, commas and =`;

export function isPrefix(text: string): boolean {
  return PREFIX.test(text) && utf8(text).length <= limits.roleBytesMax;
}

/** Returns null if a configuration may have these limits, otherwise the reason. */
export function limitsProblem(all: readonly SpaceLimit[]): string | null {
  if (all.length > limits.spaceLimitsMax)
    return `${all.length} of them, where ${limits.spaceLimitsMax} are allowed`;
  for (const [at, { prefix, bytes }] of all.entries()) {
    if (!isPrefix(prefix)) return `${quoted(prefix)} is not a prefix: ${PREFIX_FORM}`;
    if (!Number.isSafeInteger(bytes) || bytes < 1) return `${bytes} is not a number of bytes`;
    const before = all[at - 1];
    if (before !== undefined && before.prefix >= prefix) return 'not sorted, or a prefix twice';
  }
  return null;
}

/** `bytes: null` removes the limit. */
export type NewLimit = Pick<SpaceLimit, 'prefix'> & { readonly bytes: number | null };

export function keptLimits(all: readonly NewLimit[]): readonly SpaceLimit[] {
  return all.flatMap(({ prefix, bytes }) => (bytes === null ? [] : [{ prefix, bytes }]));
}

export function sortLimits(all: readonly SpaceLimit[]): readonly SpaceLimit[] {
  return [...all].sort((a, b) => (a.prefix < b.prefix ? -1 : 1));
}
