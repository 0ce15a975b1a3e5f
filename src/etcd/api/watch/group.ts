/**
 * Watches that need the history from the same revision on. The history is read once for all of them, and each write
 * finds its watches in an index, so a watch without events costs nothing (W22).
 */
import { toBinaryString } from '../../../base/bytes.ts';
import type { KeySelector, KeyWrite } from '../../machine/write.ts';
import type { HistoryBatch } from './history.ts';
import { END_OF_KEYS, RangeIndex, type StringRange } from './range-index.ts';
import type { EtcdWatch } from './watch.ts';

/** The writes to the keys of some watches, in the order of the history. */
export interface WatchMatch {
  readonly watches: readonly EtcdWatch[];
  readonly writes: readonly KeyWrite[];
}

function toStringRange(keys: KeySelector): StringRange {
  if (!keys.isRange) {
    const start = toBinaryString(keys.key);
    return { start, end: `${start}\0` };
  }
  const end = keys.end === null ? END_OF_KEYS : toBinaryString(keys.end);
  return { start: toBinaryString(keys.start), end };
}

export class WatchGroup {
  /** The first revision that the watches have not received. A watch may begin later (`EtcdWatch.next`). */
  next: number;
  readonly #watches = new Set<EtcdWatch>();
  readonly #byRange: RangeIndex<Set<EtcdWatch>>;

  constructor(next: number, random: () => number) {
    this.next = next;
    this.#byRange = new RangeIndex(random);
  }

  get watches(): ReadonlySet<EtcdWatch> {
    return this.#watches;
  }

  /** Moves a watch here from its present group, if it has one. */
  add(watch: EtcdWatch): void {
    watch.group?.delete(watch);
    watch.group = this;
    this.#watches.add(watch);
    const range = toStringRange(watch.options.keys);
    const same = this.#byRange.get(range);
    if (same === undefined) this.#byRange.add(range, new Set([watch]));
    else same.add(watch);
  }

  /** Removes a watch, which then knows its own position. */
  delete(watch: EtcdWatch): void {
    watch.next = Math.max(watch.next, this.next);
    watch.group = null;
    this.#watches.delete(watch);
    const range = toStringRange(watch.options.keys);
    const same = this.#byRange.get(range);
    same?.delete(watch);
    if (same?.size === 0) this.#byRange.delete(range);
  }

  /** Finds the watches of the batch's writes. `to` is the first revision that the matches do not cover. */
  match(
    batch: HistoryBatch,
    matchesMax: number,
  ): { readonly matches: readonly WatchMatch[]; readonly to: number } {
    const found = new Map<ReadonlySet<EtcdWatch>, KeyWrite[]>();
    let { to } = batch;
    let count = 0;
    for (const write of batch.writes) {
      if (write.revision >= to) break;
      for (const watches of this.#byRange.containing(toBinaryString(write.key))) {
        const writes = found.get(watches);
        if (writes === undefined) found.set(watches, [write]);
        else writes.push(write);
        if (++count === matchesMax) to = write.revision + 1;
      }
    }
    const matches = Array.from(found, ([watches, writes]) => ({ watches: [...watches], writes }));
    return { matches, to };
  }
}
