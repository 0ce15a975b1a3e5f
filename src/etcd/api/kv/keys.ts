/** Converts the keys that a request names to bounds of the machine. */
import { prefixRange } from '../../../base/bytes.ts';
import { limits } from '../../../base/limits.ts';
import type { Keys } from '../../machine/write.ts';

/**
 * The range that `key` and `end` describe. An empty end means the single key, and an end of one zero byte means all
 * keys from `key` on.
 */
export function keysOf(key: Uint8Array, end: Uint8Array): Keys {
  if (end.length === 0) return { isRange: false, key };
  const isOpen = end.length === 1 && end[0] === 0;
  return { isRange: true, start: boundOf(key) ?? key, end: isOpen ? null : boundOf(end) };
}

/**
 * Converts a bound that may be one byte longer than any key. Programs add a byte to the last key to continue a list
 * behind it. Such a bound stands for the next possible key; null if there is none.
 */
function boundOf(bytes: Uint8Array): Uint8Array | null {
  const { keyBytesMax } = limits;
  return bytes.length <= keyBytesMax ? bytes : prefixRange(bytes.subarray(0, keyBytesMax)).end;
}

/** The next possible key. */
export function keyAfter(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

/** The same keys from `start` on. */
export function keysFrom(keys: Keys, start: Uint8Array): Keys {
  return keys.isRange ? { ...keys, start } : keys;
}
