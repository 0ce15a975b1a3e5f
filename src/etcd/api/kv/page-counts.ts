/**
 * Caches how many keys follow the end of a page (W11). Otherwise each page would have to count the rest of the range
 * again.
 */
import type { Keys, WriteId } from '../../machine/write.ts';
import { keyAfter } from './keys.ts';

/** The size of the cache. After an eviction, the keys are counted again. */
const LISTS_MAX = 1_024;

export interface Counted {
  readonly at: WriteId;
  /** How often the node had replaced its state (K6). Counts from before may be wrong. */
  readonly statesInstalled: number;
}

function nameOf(
  start: Uint8Array,
  end: Uint8Array | null,
  { at: { revision, place }, statesInstalled }: Counted,
): string {
  const hex = (bytes: Uint8Array | null): string =>
    bytes === null ? '' : Buffer.from(bytes).toString('hex');
  return `${statesInstalled} ${revision}.${place} ${hex(start)} ${hex(end)}`;
}

export class PageCounts {
  /** Ordered by insertion, oldest first. */
  readonly #counts = new Map<string, number>();

  /** `last`: the last key of a page of `keys`. `count`: how many keys follow it. */
  keep(keys: Keys, state: Counted, last: Uint8Array, count: number): void {
    if (!keys.isRange) return;
    if (this.#counts.size >= LISTS_MAX) {
      const [oldest = ''] = this.#counts.keys();
      this.#counts.delete(oldest);
    }
    this.#counts.set(nameOf(keyAfter(last), keys.end, state), count);
  }

  /** Returns the cached count for a page that begins at the start of `keys`; null if there is none. */
  take(keys: Keys, state: Counted): number | null {
    return keys.isRange ? (this.#counts.get(nameOf(keys.start, keys.end, state)) ?? null) : null;
  }
}
