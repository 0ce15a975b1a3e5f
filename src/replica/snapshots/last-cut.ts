/**
 * K1: records how the last snapshot divided the state into key ranges, and which ranges were written to since. A
 * snapshot for a backup (B1) reuses the parts of all unchanged ranges.
 */
import { compareBytes } from '../../base/bytes.ts';
import type { Hash } from '../../consensus/model/ids.ts';
import type { KeysBetween } from '../../machine/database.ts';
import { RECORDS } from '../../machine/layout.ts';

/** A range of keys whose records fill whole parts. */
export interface Stretch extends KeysBetween {
  /** The parts with its records; null if the records have to be read. */
  readonly parts: readonly Hash[] | null;
  readonly bytes: number;
}

const UNKNOWN: Stretch = { ...RECORDS, parts: null, bytes: 0 };

export interface Begun {
  /** The ranges that cover all keys, in order. */
  readonly stretches: readonly Stretch[];
  /** Called with the new snapshot's ranges when it is complete. */
  readonly end: (cut: readonly Stretch[]) => void;
}

export class LastCut {
  /** How many snapshots have begun. */
  #begun = 0;
  /**
   * The value of `#begun` at the start of the snapshot that produced the current ranges. Later writes make a range
   * dirty.
   */
  #since = 0;
  #stretches: readonly Stretch[] = [UNKNOWN];
  /** For each range, the value of `#begun` at its last write. */
  #writtenAt: number[] = [0];

  /** Called for each key that an entry writes or deletes, before the next snapshot begins. */
  written(key: Uint8Array): void {
    // Every entry writes the machine's position, which is not a part of snapshots.
    if (compareBytes(key, RECORDS.gte) >= 0) this.#writtenAt[this.#find(key)] = this.#begun;
  }

  /** K6: the state was replaced, so all ranges are dirty. This also holds for a snapshot that has already begun. */
  forget(): void {
    this.#stretches = [UNKNOWN];
    this.#writtenAt = [this.#begun];
  }

  /** Begins a snapshot. `isWhole`: it reads the whole state, and reuses no parts. */
  begin(isWhole: boolean): Begun {
    const since = ++this.#begun;
    const known = (stretch: Stretch, at: number): Stretch =>
      (this.#writtenAt[at] as number) < this.#since ? stretch : { ...stretch, parts: null };
    return {
      stretches: isWhole ? [UNKNOWN] : this.#stretches.map(known),
      end: (cut) => {
        this.#writtenAt = cut.map((stretch) => this.#lastWriteIn(stretch));
        this.#stretches = cut;
        this.#since = since;
      },
    };
  }

  #lastWriteIn({ gte, lt }: KeysBetween): number {
    let at = this.#find(gte);
    let last = this.#writtenAt[at] as number;
    while (compareBytes((this.#stretches[at] as Stretch).lt, lt) < 0)
      last = Math.max(last, this.#writtenAt[++at] as number);
    return last;
  }

  /** The index of the range that contains this key. */
  #find(key: Uint8Array): number {
    let [at, beyond] = [0, this.#stretches.length];
    while (beyond - at > 1) {
      const middle = (at + beyond) >>> 1;
      if (compareBytes((this.#stretches[middle] as Stretch).gte, key) <= 0) at = middle;
      else beyond = middle;
    }
    return at;
  }
}
