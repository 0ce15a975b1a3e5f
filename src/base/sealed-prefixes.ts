/** Q4: key prefixes under which nodes accept only sealed values, which the client has encrypted. */
import { compareBytes, startsWith, utf8 } from './bytes.ts';
import type { KeyInterval } from './role.ts';
import { isSealed } from './sealed-value.ts';

/**
 * A key and the value that a command writes to it. `value` is null for a value that cannot be sealed, such as a
 * counter.
 */
export interface WrittenValue {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

/**
 * Returns the first unsealed value that a command writes under a sealed prefix, or null. Calls `written` only if there
 * are sealed prefixes, because most clusters have none.
 */
export function findUnsealedValue(
  written: () => readonly WrittenValue[],
  prefixes: readonly string[],
): (WrittenValue & { readonly prefix: string }) | null {
  if (prefixes.length === 0) return null;
  const encoded = prefixes.map(utf8);
  for (const { key, value } of written()) {
    if (value !== null && isSealed(value)) continue;
    const prefix = prefixes.find((_, at) => startsWith(key, encoded[at] as Uint8Array));
    if (prefix !== undefined) return { key, value, prefix };
  }
  return null;
}

/**
 * Returns a sealed prefix of which nodes would learn a plain value if a transaction compared these keys with `value`. An
 * empty value reveals nothing. Null stands for a counter.
 */
export function findExposedPrefix(
  { start, end }: KeyInterval,
  value: Uint8Array | null,
  prefixes: readonly string[],
): string | undefined {
  if (value !== null && (value.length === 0 || isSealed(value))) return undefined;
  return prefixes.find((each) => {
    const prefix = utf8(each);
    if (startsWith(start, prefix)) return true;
    return compareBytes(start, prefix) < 0 && (end === null || compareBytes(prefix, end) < 0);
  });
}
