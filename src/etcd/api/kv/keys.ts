/** Converts the `key` and `range_end` of a request to the state machine's key ranges. */
import { prefixRange } from '../../../base/bytes.ts';
import { limits } from '../../../base/limits.ts';
import type { KeySelector } from '../../machine/write.ts';

/** An empty end means the single key, and an end of one zero byte means all keys from `key` on. */
export function toKeySelector(key: Uint8Array, end: Uint8Array): KeySelector {
  if (end.length === 0) return { isRange: false, key };
  const isOpen = end.length === 1 && end[0] === 0;
  const start = boundOf(key);
  if (start !== null) return { isRange: true, start, end: isOpen ? null : boundOf(end) };
  // The range begins after the last possible key, so it is empty.
  const last = key.subarray(0, limits.keyBytesMax);
  return { isRange: true, start: last, end: last };
}

/**
 * Converts a bound that is longer than any key to the next possible key, or to null if there is none. Such bounds occur
 * because clients append a byte to the last key to get the next page.
 */
function boundOf(bytes: Uint8Array): Uint8Array | null {
  const { keyBytesMax } = limits;
  return bytes.length <= keyBytesMax ? bytes : prefixRange(bytes.subarray(0, keyBytesMax)).end;
}

export function nextPossibleKey(key: Uint8Array): Uint8Array {
  const next = new Uint8Array(key.length + 1);
  next.set(key);
  return next;
}

export function withRangeStart(keys: KeySelector, start: Uint8Array): KeySelector {
  return keys.isRange ? { ...keys, start } : keys;
}
