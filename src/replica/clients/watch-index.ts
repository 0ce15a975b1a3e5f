/**
 * C9: finds the watchers that a write may concern. It keeps a hash of each watched key or prefix in place of its bytes,
 * so a watcher takes little memory. The hash is Rabin and Karp's, which yields all prefixes of a key in one pass. A
 * collision costs only a needless read.
 */
import { equalBytes, prefixRange } from '../../base/bytes.ts';
import type { WatchedRead } from '../../wire/watch-query.ts';

/** A prime below 2^31. Its product with a base below 2^22 is a safe integer. */
const MODULUS = 2_147_483_629;
const BASE_MIN = 2_097_152;
/** Follows a whole key, whose hash thus differs from that of the same bytes as a prefix. */
const END_OF_KEY = 256;

/** The watchers with one hash form a doubly linked list. */
export interface IndexedWatcher<Self> {
  readonly hash: number;
  newer: Self | undefined;
  older: Self | undefined;
}

export class WatchIndex<Watcher extends IndexedWatcher<Watcher>> {
  readonly #base: number;
  readonly #newest = new Map<number, Watcher>();

  /** `seed` is a natural number that clients do not know, so that they cannot choose keys that collide. */
  constructor(seed: number) {
    this.#base = BASE_MIN + (seed % BASE_MIN);
  }

  /** The hash of a single key, or else of a prefix that the whole range has. */
  hashOf({ start, end }: Pick<WatchedRead, 'start' | 'end'>): number {
    const isKey = end?.at(-1) === 0 && equalBytes(end.subarray(0, -1), start);
    let hash = 0;
    for (const byte of isKey ? start : prefixOf(start, end)) hash = this.#extend(hash, byte);
    return isKey ? this.#extend(hash, END_OF_KEY) : hash;
  }

  #extend(hash: number, symbol: number): number {
    return ((hash * this.#base + symbol + 1) % MODULUS) | 0;
  }

  add(watcher: Watcher): void {
    watcher.older = this.#newest.get(watcher.hash);
    if (watcher.older !== undefined) watcher.older.newer = watcher;
    this.#newest.set(watcher.hash, watcher);
  }

  delete(watcher: Watcher): void {
    const { hash, newer, older } = watcher;
    if (older !== undefined) older.newer = newer;
    if (newer !== undefined) newer.older = older;
    else if (older !== undefined) this.#newest.set(hash, older);
    else this.#newest.delete(hash);
    watcher.newer = watcher.older = undefined;
  }

  /** Calls `visit` with the newest watcher of each prefix of `key`, and of the key itself. */
  visit(key: Uint8Array, visit: (newest: Watcher) => void): void {
    for (let hash = 0, at = 0; at <= key.length + 1; at++) {
      const newest = this.#newest.get(hash);
      if (newest !== undefined) visit(newest);
      hash = this.#extend(hash, key[at] ?? END_OF_KEY);
    }
  }
}

/** A prefix that all keys from `start` up to `end` share. Keys outside that range may have the prefix too. */
function prefixOf(start: Uint8Array, end: Uint8Array | null): Uint8Array {
  const { end: last } = prefixRange(start);
  const isPrefix = end === null || last === null ? end === last : equalBytes(end, last);
  if (isPrefix) return start;
  const length = start.findIndex((byte, at) => byte !== end?.[at]);
  return length < 0 ? start : start.subarray(0, length);
}
