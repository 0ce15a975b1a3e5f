/** C18, C19: compares feeds, watches of prefixes and scans with the committed log. */
import { compareBytes, toHex, utf8 } from '../../../../src/base/bytes.ts';
import type { Item, KeyChange } from '../../../../src/client/api.ts';
import { decodeBuiltInQueryResult } from '../../../../src/machine/built-in-query.ts';
import { readErrorCode } from '../../../../src/machine/error-result.ts';
import { InvariantViolation } from './checker.ts';
import { FeedHistory, type ShownState } from './feed-history.ts';
import type { KeyValueModel } from './model.ts';

export const FEED_PREFIX = 'fed/';

/** What was true when a read began. */
export interface FeedReadStart {
  readonly executed: number;
  readonly losses: number;
}

export class FeedChecker {
  readonly name = 'feeds';
  readonly history: FeedHistory = new FeedHistory(utf8(FEED_PREFIX));
  /** Checks that wait until an honest node has executed an entry, or else until the end. */
  #waiting: { readonly index: number; readonly check: () => string | null }[] = [];
  #executed = 0;
  #timestamp = 0;
  /** How often honest nodes have answered `history-lost`. */
  #losses = 0;
  readonly #tallies: Record<string, number> = {};

  get tallies(): Readonly<Record<string, number>> {
    return this.#tallies;
  }

  /** Called after an honest node and the model have executed an entry. */
  executed(index: number, timestamp: number, written: KeyValueModel['written']): void {
    this.#executed = index;
    this.#timestamp = timestamp;
    this.history.add(index, timestamp, written);
    this.#checkUpTo(index);
  }

  /** Called with each answer of an honest node to a query. */
  answered(result: Uint8Array): void {
    const decoded = decodeBuiltInQueryResult(result);
    const results = decoded.ok && decoded.value.type === 'all' ? decoded.value.results : [];
    if (results.some((bytes) => readErrorCode(bytes) === 'history-lost')) this.#losses++;
  }

  begin(): FeedReadStart {
    return { executed: this.#executed, losses: this.#losses };
  }

  /** The first batch of a feed without a cursor has no changes, and is not stale. */
  started(start: FeedReadStart, index: number, changes: readonly KeyChange[]): void {
    this.#checkFresh('a feed', start, index);
    this.batch(index, index, changes);
  }

  /** The batches of a feed with `initial`, up to its first cursor, add up to the range after that entry. */
  loaded(start: FeedReadStart, index: number, batches: readonly (readonly KeyChange[])[]): void {
    this.#checkFresh('a feed', start, index);
    this.#count(batches.length > 1 ? 'initial feeds of several batches' : 'states shown', 1);
    const copy = new Map<string, Item>();
    for (const change of batches.flat()) {
      const key = toHex(change.key);
      if (change.type !== 'put') copy.delete(key);
      else if (change.revision > (copy.get(key)?.revision ?? -1n)) copy.set(key, change);
      else throw new InvariantViolation(this.name, 'a feed with initial repeats or reorders a put');
    }
    const items = [...copy.values()].sort((a, b) => compareBytes(a.key, b.key));
    this.#when(index, () => {
      const fault = this.history.checkState({ items, index, isExact: true });
      return fault && `a feed with initial ${fault}`;
    });
  }

  batch(after: number, index: number, changes: readonly KeyChange[]): void {
    this.#count('changes followed', changes.length);
    this.#when(index, () => this.history.checkBatch(after, index, changes));
  }

  state(what: 'a watch' | 'a scan', start: FeedReadStart, shown: ShownState): void {
    this.#checkFresh(what, start, shown.index);
    this.#count(what === 'a scan' && shown.isExact ? 'scans of several pages' : 'states shown', 1);
    // A page may show a later entry, which perhaps no node has executed yet (C7). So the check waits for the end.
    this.#when(Infinity, () => {
      if (shown.index > this.#executed) return null;
      const expiredMs = what === 'a scan' ? this.#timestamp : -Infinity;
      const fault = this.history.checkState({ ...shown, expiredMs });
      return fault && `${what} ${fault}`;
    });
  }

  /** Traitors alone must not end a feed or a scan. */
  lost(what: 'a feed' | 'a scan', start: FeedReadStart): void {
    this.#count('histories lost', 1);
    if (this.#losses === start.losses)
      throw new InvariantViolation(
        this.name,
        `${what} fails with history-lost, but no honest node has said so`,
      );
  }

  finished(): void {
    this.#waiting = this.#waiting.filter(({ index }) => index === Infinity);
    this.#checkUpTo(Infinity);
  }

  #checkFresh(what: string, { executed }: FeedReadStart, index: number): void {
    if (index < executed)
      throw new InvariantViolation(
        this.name,
        `${what} shows entry ${index}, but entry ${executed} had been executed before it was asked`,
      );
  }

  #when(index: number, check: () => string | null): void {
    this.#waiting.push({ index, check });
    this.#checkUpTo(this.#executed);
  }

  #checkUpTo(last: number): void {
    const due = this.#waiting.filter(({ index }) => index <= last);
    if (due.length > 0) this.#waiting = this.#waiting.filter(({ index }) => index > last);
    for (const { check } of due) {
      const fault = check();
      if (fault !== null) throw new InvariantViolation(this.name, fault);
    }
  }

  #count(name: string, count: number): void {
    this.#tallies[name] = (this.#tallies[name] ?? 0) + count;
  }
}
