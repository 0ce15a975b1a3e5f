/** Q4: the prefixes of keys below which nodes accept only sealed values. */
import { startsWith, utf8 } from './bytes.ts';
import { isSealed } from './sealed-value.ts';

/** `value` is null if it cannot be sealed, as for a counter. */
export interface WrittenValue {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

/**
 * Returns the first unsealed value that a command writes under a sealed prefix, or null. `written` is lazy, because
 * most clusters have no sealed prefix.
 */
export function findUnsealedValue(
  written: () => readonly WrittenValue[],
  prefixes: readonly string[],
): (WrittenValue & { readonly prefix: string }) | null {
  if (prefixes.length === 0) return null;
  for (const { key, value } of written()) {
    if (value !== null && isSealed(value)) continue;
    const prefix = prefixes.find((each) => startsWith(key, utf8(each)));
    if (prefix !== undefined) return { key, value, prefix };
  }
  return null;
}
