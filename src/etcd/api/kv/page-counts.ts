/**
 * Caches how many keys follow the end of a page (W11). Otherwise each page would have to count the rest of the range
 * again.
 */
import type { KeySelector, WriteId } from '../../machine/write.ts';
import { nextPossibleKey } from './keys.ts';

export interface KeyCountStateVersion {
  readonly at: WriteId;
  /**
   * How often the node has replaced its state (K6). It is part of the cache key, because counts from a replaced state
   * may be wrong.
   */
  readonly statesInstalled: number;
}

function cacheKey(
  start: Uint8Array,
  end: Uint8Array | null,
  { at: { revision, place }, statesInstalled }: KeyCountStateVersion,
): string {
  const hex = (bytes: Uint8Array | null): string =>
    bytes === null ? '' : Buffer.from(bytes).toString('hex');
  return `${statesInstalled} ${revision}.${place} ${hex(start)} ${hex(end)}`;
}

export class PageCountCache {
  /** Ordered by insertion, oldest first. */
  readonly #counts = new Map<string, number>();
  readonly #countsMax: number;

  constructor(countsMax: number) {
    this.#countsMax = countsMax;
  }

  /** Caches that `count` keys of the range `keys` follow `last`, the last key of a page. */
  keep(keys: KeySelector, state: KeyCountStateVersion, last: Uint8Array, count: number): void {
    if (!keys.isRange) return;
    if (this.#counts.size >= this.#countsMax) {
      const [oldest = ''] = this.#counts.keys();
      this.#counts.delete(oldest);
    }
    this.#counts.set(cacheKey(nextPossibleKey(last), keys.end, state), count);
  }

  /** Returns the cached count for a page that begins at the start of `keys`; null if there is none. */
  take(keys: KeySelector, state: KeyCountStateVersion): number | null {
    return keys.isRange ? (this.#counts.get(cacheKey(keys.start, keys.end, state)) ?? null) : null;
  }
}
