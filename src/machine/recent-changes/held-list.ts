/** C16: the replaced records that scans want, as bytes in a fixed space. A _position_ counts all that were ever added. */
import { CHANGE_TYPES, type ChangeType, type RecentChange } from './view.ts';
import { ByteRing, firstPosition, freeNow, RingColumn } from './rings.ts';

export interface HeldListSizes {
  readonly heldRecords: number;
  /** For their keys and values. */
  readonly heldBytes: number;
}

export class HeldList {
  readonly #slots: number;
  readonly #ring: ByteRing;
  readonly #keys: RingColumn;
  readonly #replaced: RingColumn;
  readonly #indexes: Float64Array;
  readonly #replacedAt: Float64Array;
  readonly #types: Uint8Array;
  /** The node's newest entry when the record was added. Unlike the indexes of copies, these never fall. */
  readonly #addedAt: Float64Array;
  readonly #isCopy: Uint8Array;
  /** The list has the positions from `first` up to `end`. */
  first = 0;
  end = 0;
  /** The highest index of a record that has given way. */
  floor = 0;

  constructor({ heldRecords, heldBytes }: HeldListSizes) {
    this.#slots = heldRecords;
    this.#ring = new ByteRing(heldBytes);
    this.#keys = new RingColumn(heldRecords, () => this.#ring);
    this.#replaced = new RingColumn(heldRecords, () => this.#ring);
    this.#indexes = new Float64Array(heldRecords);
    this.#replacedAt = new Float64Array(heldRecords);
    this.#types = new Uint8Array(heldRecords);
    this.#addedAt = new Float64Array(heldRecords);
    this.#isCopy = new Uint8Array(heldRecords);
  }

  /** The oldest records give way. A _copy_ is an earlier change that a new scan has found in the table. */
  add(change: RecentChange, addedAt: number, isCopy: boolean): void {
    if (this.end - this.first === this.#slots) this.#dropFirst();
    const slot = this.end++ % this.#slots;
    this.#indexes[slot] = change.index;
    this.#replacedAt[slot] = change.replacedAt;
    this.#types[slot] = CHANGE_TYPES.indexOf(change.type);
    this.#addedAt[slot] = addedAt;
    this.#isCopy[slot] = Number(isCopy);
    this.#keys.set(slot, change.key);
    this.#replaced.set(slot, change.replaced);
    while (this.first < this.end && !this.#ring.has(this.#keys.offsetOf(this.first % this.#slots)))
      this.#dropFirst();
  }

  #dropFirst(): void {
    this.floor = Math.max(this.floor, this.#indexes[this.first++ % this.#slots] as number);
  }

  /** One scan's copies, which lie from the position `from` up to `to`, and then all later records but the copies of others. */
  *read(from: number, to: number, after: number): Generator<RecentChange | null, void, undefined> {
    const firstAbove = (column: Float64Array, low: number, high: number): number =>
      firstPosition(
        Math.max(low, this.first),
        high,
        (at) => (column[at % this.#slots] as number) > after,
      );
    for (let at = firstAbove(this.#indexes, from, to); at < to; at++) yield this.#get(at);
    // Null stands for a skipped copy, so that the caller can count that work.
    for (let at = firstAbove(this.#addedAt, to, this.end); at < this.end; at++)
      yield this.#isCopy[at % this.#slots] === 0 ? this.#get(at) : null;
  }

  #get(position: number): RecentChange {
    const slot = position % this.#slots;
    return {
      index: this.#indexes[slot] as number,
      type: CHANGE_TYPES[this.#types[slot] as number] as ChangeType,
      key: this.#keys.get(slot) as Uint8Array,
      record: null,
      replacedAt: this.#replacedAt[slot] as number,
      replaced: this.#replaced.get(slot),
    };
  }

  /** The list cannot be used afterwards. */
  free(): void {
    for (const part of [this.#ring, this.#keys, this.#replaced]) part.free();
    freeNow(this.#indexes, this.#replacedAt, this.#types, this.#addedAt, this.#isCopy);
  }
}
