/** Finds keys of a transaction by range. Keys are binary strings here, which compare much faster than bytes. */
import { toBinaryString } from '../../base/bytes.ts';
import { partitionPoint } from '../../base/collections.ts';
import type { KeySelector } from './write.ts';

/** The keys from `start` up to but not including `end`. */
export interface TextRange {
  readonly start: string;
  readonly end: string;
}

const AFTER_ALL_KEYS = '\u0100';

export function toTextRange(keys: KeySelector): TextRange {
  const start = toBinaryString(keys.isRange ? keys.start : keys.key);
  if (!keys.isRange) return { start, end: `${start}\0` };
  return { start, end: keys.end === null ? AFTER_ALL_KEYS : toBinaryString(keys.end) };
}

/** A sorted multiset. An array suffices for the few thousand keys of a transaction (W5). */
export class SortedKeys {
  readonly #keys: string[] = [];

  /** The number of keys before `key`. */
  rank(key: string): number {
    return partitionPoint(this.#keys, (each) => each < key);
  }

  countIn({ start, end }: TextRange): number {
    return Math.max(0, this.rank(end) - this.rank(start));
  }

  add(key: string): void {
    this.#keys.splice(this.rank(key), 0, key);
  }

  /** The key must be present. */
  remove(key: string): void {
    this.#keys.splice(this.rank(key), 1);
  }

  /** Removes the keys of a range, and returns them. */
  take(range: TextRange): string[] {
    return this.#keys.splice(this.rank(range.start), this.countIn(range));
  }
}
