/**
 * K1: records how the last snapshot divided the state into key ranges, and which ranges were written to since. A
 * snapshot for a backup (B1) reuses the parts of all unchanged ranges.
 */
import { compareBytes } from '../../base/bytes.ts';
import type { Hash } from '../../consensus/model/ids.ts';
import type { DatabaseKeyRange } from '../../machine/database.ts';
import { STATE_RECORDS_RANGE } from '../../machine/layout.ts';

/** A range of keys whose records fill whole parts. */
export interface SnapshotRange extends DatabaseKeyRange {
  /** The parts with its records; null if the records have to be read. */
  readonly parts: readonly Hash[] | null;
  readonly bytes: number;
}

const UNKNOWN: SnapshotRange = { ...STATE_RECORDS_RANGE, parts: null, bytes: 0 };

export interface SnapshotBuildPlan {
  /** The ranges that cover all keys, in order. */
  readonly ranges: readonly SnapshotRange[];
  /** Called with the new snapshot's ranges when it is complete. */
  readonly end: (ranges: readonly SnapshotRange[]) => void;
}

export class SnapshotLayout {
  /** How many snapshots have begun. */
  #begun = 0;
  /**
   * The value of `#begun` at the start of the snapshot that produced the current ranges. Later writes make a range
   * dirty.
   */
  #since = 0;
  #ranges: readonly SnapshotRange[] = [UNKNOWN];
  /** For each range, the value of `#begun` at its last write. */
  #writtenAt: number[] = [0];

  /** Called for each key that an entry writes or deletes, before the next snapshot begins. */
  written(key: Uint8Array): void {
    // Every entry writes the machine's position, which is not a part of snapshots.
    if (compareBytes(key, STATE_RECORDS_RANGE.gte) >= 0)
      this.#writtenAt[this.#findRangeIndex(key)] = this.#begun;
  }

  /** K6: the state was replaced, so all ranges are dirty. This also holds for a snapshot that has already begun. */
  invalidate(): void {
    this.#ranges = [UNKNOWN];
    this.#writtenAt = [this.#begun];
  }

  /** With `readsAll`, the snapshot reuses no parts. */
  begin(readsAll: boolean): SnapshotBuildPlan {
    const since = ++this.#begun;
    const known = (range: SnapshotRange, at: number): SnapshotRange =>
      (this.#writtenAt[at] as number) < this.#since ? range : { ...range, parts: null };
    return {
      ranges: readsAll ? [UNKNOWN] : this.#ranges.map(known),
      end: (ranges) => {
        this.#writtenAt = ranges.map((range) => this.#lastWriteIn(range));
        this.#ranges = ranges;
        this.#since = since;
      },
    };
  }

  #lastWriteIn({ gte, lt }: DatabaseKeyRange): number {
    let at = this.#findRangeIndex(gte);
    let last = this.#writtenAt[at] as number;
    while (compareBytes((this.#ranges[at] as SnapshotRange).lt, lt) < 0)
      last = Math.max(last, this.#writtenAt[++at] as number);
    return last;
  }

  #findRangeIndex(key: Uint8Array): number {
    let [at, beyond] = [0, this.#ranges.length];
    while (beyond - at > 1) {
      const middle = (at + beyond) >>> 1;
      if (compareBytes((this.#ranges[middle] as SnapshotRange).gte, key) <= 0) at = middle;
      else beyond = middle;
    }
    return at;
  }
}
