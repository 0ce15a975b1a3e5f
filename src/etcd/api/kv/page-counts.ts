/**
 * W22: caches how many keys a range has, and how many follow the end of a page. Otherwise each count and each page would
 * read all keys again. For a request at a later revision, a node's history shows how that number has changed.
 */
import { toBinaryString } from '../../../base/bytes.ts';
import type { EtcdAnswerOfType } from '../../machine/query.ts';
import {
  endOfRevision,
  isEarlierWrite,
  selectsKey,
  type KeySelector,
  type WriteId,
} from '../../machine/write.ts';
import { isEtcdError } from '../errors.ts';
import type { RevisionView } from '../state/view.ts';
import { readRange } from './history.ts';

/** Even an empty page of the history costs a query, which takes about this share of a full page's time. */
const EMPTY_PAGE_SHARE = 1 / 16;

/** The number of keys in a range, just before the write `at`. */
export interface KeyCount {
  readonly at: WriteId;
  readonly count: number;
}

interface CachedKeyCount extends KeyCount {
  /** The epoch in which the count was looked up. */
  readonly epoch: number;
}

/** K6: counts from a replaced state may be wrong, so `statesInstalled` is a part of the key. */
function cacheKey(
  { statesInstalled }: RevisionView,
  { start, end }: KeySelector & { readonly isRange: true },
  at: WriteId | null,
): string {
  const moment = at === null ? 'last' : `${at.revision}.${at.place}`;
  const bounds = toBinaryString(start) + (end === null ? '' : toBinaryString(end));
  return `${statesInstalled} ${moment} ${start.length} ${bounds}`;
}

export class PageCountCache {
  /** Ordered by insertion, oldest first. Each count is stored for its own moment, and as the last one of its range. */
  readonly #counts = new Map<string, KeyCount>();
  readonly #countsMax: number;
  readonly #epoch: () => number;

  constructor(countsMax: number, epoch: () => number) {
    this.#countsMax = countsMax;
    this.#epoch = epoch;
  }

  keep(view: RevisionView, keys: KeySelector, counted: KeyCount): void {
    if (!keys.isRange) return;
    for (const key of [cacheKey(view, keys, counted.at), cacheKey(view, keys, null)]) {
      this.#counts.delete(key);
      const [oldest = key] = this.#counts.set(key, counted).keys();
      if (this.#counts.size > 2 * this.#countsMax) this.#counts.delete(oldest);
    }
  }

  /**
   * Returns the range's count at `at`, or else its last one if that is worth correcting, or null. The caller reads its
   * page afterwards.
   */
  find(view: RevisionView, keys: KeySelector, at: WriteId | null): CachedKeyCount | null {
    if (!keys.isRange) return null;
    const last = this.#counts.get(cacheKey(view, keys, null));
    const isLong = (last?.count ?? 0) >= EMPTY_PAGE_SHARE * view.sizes.keysPerHistoryPage;
    const exact = at === null ? undefined : this.#counts.get(cacheKey(view, keys, at));
    const found = exact ?? (isLong ? last : undefined);
    return found === undefined ? null : { ...found, epoch: this.#epoch() };
  }

  /** Derives the range's count at `at` from the result of `find`, or counts again. */
  async countAt(
    view: RevisionView,
    keys: KeySelector,
    at: WriteId,
    cached: CachedKeyCount,
  ): Promise<number> {
    if (at.revision === cached.at.revision && at.place === cached.at.place) return cached.count;
    const updated = await updateCount(view, keys, at, cached).catch((error: unknown) => {
      if (isEtcdError(error, 'compacted') || isEtcdError(error, 'forbidden')) return null;
      throw error;
    });
    // P2: the history omits what a gateway's role may not read. Only the role that has read the page covers the range.
    if (updated !== null && this.#epoch() === cached.epoch) return updated;
    const options = { keys, at, limit: 0, withValues: false, isCounting: true };
    return (await readRange(view, options)).count;
  }
}

/**
 * Corrects an earlier count by the creations and deletions before `to`. Returns null if the history cannot show them, or
 * would take longer to read than the keys.
 */
async function updateCount(
  view: RevisionView,
  keys: KeySelector,
  to: WriteId,
  earlier: KeyCount,
): Promise<number | null> {
  // A gateway would download the history from every voter, with the values of all keys.
  if (view.isGateway) return null;
  let { at: from, count } = earlier;
  if (from.place > 0 || to.place > 0 || to.revision < from.revision) return null;
  for (let left = earlier.count; left > 0; left -= view.sizes.keysPerHistoryPage) {
    const page: EtcdAnswerOfType<'history'> = await view.ask({ type: 'history', from });
    for (const { revision, key, value, version, previous } of page.writes) {
      if (revision >= to.revision || !selectsKey(keys, key)) continue;
      // W2, W4: if the compacted revision wrote a key twice, a sweep may have deleted the first write.
      if (previous?.revision === revision) return null;
      count += value === null ? -1 : Number(version === 1);
    }
    if (!isEarlierWrite(page.next ?? endOfRevision(page.revision), to)) return count;
    if (page.next === null) return null;
    from = page.next;
  }
  return null;
}
