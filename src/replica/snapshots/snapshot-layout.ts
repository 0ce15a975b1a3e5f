/**
 * K1: records how the last snapshot divided the state into key ranges, and which ranges have changed since. A snapshot
 * for a backup (B1) reuses the parts of all unchanged ranges.
 */
import { compareBytes } from '../../base/bytes.ts';
import type { Hash } from '../../consensus/model/ids.ts';
import type { DatabaseKeyRange } from '../../machine/database.ts';
import { STATE_RECORDS_RANGE } from '../../machine/layout.ts';

/** A range of keys whose records fill whole parts. */
export interface SnapshotKeyRange extends DatabaseKeyRange {
  /** The parts that hold this range's records; null if the records must be read from the state. */
  readonly parts: readonly Hash[] | null;
  readonly bytes: number;
}

const UNKNOWN: SnapshotKeyRange = { ...STATE_RECORDS_RANGE, parts: null, bytes: 0 };

export interface SnapshotBuildPlan {
  /** The ranges that cover all keys, in order. */
  readonly ranges: readonly SnapshotKeyRange[];
  /** Called with the new snapshot's ranges when it is complete. */
  readonly end: (ranges: readonly SnapshotKeyRange[]) => void;
}

export class SnapshotRangeTracker {
  /** How many snapshots have begun. It serves as a logical clock for writes. */
  #begun = 0;
  /**
   * The value of `#begun` when the snapshot that produced `#ranges` began. A range that was written to at or after this
   * value is dirty.
   */
  #since = 0;
  #ranges: readonly SnapshotKeyRange[] = [UNKNOWN];
  /** For each range, the value of `#begun` at its last write. */
  #writtenAt: number[] = [0];

  /** Called for each key that an entry writes or deletes, before the next snapshot begins. */
  written(key: Uint8Array): void {
    // Ignore keys below the state's records. Every entry writes the state machine's position there, and snapshots do
    // not include it.
    if (compareBytes(key, STATE_RECORDS_RANGE.gte) >= 0)
      this.#writtenAt[this.#findRangeIndex(key)] = this.#begun;
  }

  /**
   * K6: marks all ranges as dirty after the state was replaced, including the ranges of a snapshot that has already
   * begun.
   */
  invalidate(): void {
    this.#ranges = [UNKNOWN];
    this.#writtenAt = [this.#begun];
  }

  /** Plans a new snapshot. If `readsAll` is true, the plan reuses no parts. */
  begin(readsAll: boolean): SnapshotBuildPlan {
    const since = ++this.#begun;
    const known = (range: SnapshotKeyRange, at: number): SnapshotKeyRange =>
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
    while (compareBytes((this.#ranges[at] as SnapshotKeyRange).lt, lt) < 0)
      last = Math.max(last, this.#writtenAt[++at] as number);
    return last;
  }

  #findRangeIndex(key: Uint8Array): number {
    let [at, beyond] = [0, this.#ranges.length];
    while (beyond - at > 1) {
      const middle = (at + beyond) >>> 1;
      if (compareBytes((this.#ranges[middle] as SnapshotKeyRange).gte, key) <= 0) at = middle;
      else beyond = middle;
    }
    return at;
  }
}
