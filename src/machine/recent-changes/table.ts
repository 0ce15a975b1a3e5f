/**
 * C16: the newest changes of items, in memory. A table has the index and the key of each. Their records are in two
 * rings, by size, so that large values do not displace small ones. A _position_ counts all changes that were ever added.
 */
import { compareBytes } from '../../base/bytes.ts';
import { partitionPoint } from '../../base/collections.ts';
import { mayAccess, type KeyInterval } from '../../base/role.ts';
import {
  CHANGE_TYPES,
  type ChangeType,
  type ExpiryBacklog,
  type RecentChange,
  type RecentChangesReader,
} from './view.ts';
import type { HeldListSizes } from './held-list.ts';
import { ByteRing, firstPosition, RingColumn } from './rings.ts';

export interface RecentChangesSizes extends HeldListSizes {
  /** The slots of the table: a multiple of `blockChanges`. */
  readonly changes: number;
  /** A query skips a block of this many slots, at most 65,536, if no key in it is in its range. */
  readonly blockChanges: number;
  readonly keyBytes: number;
  /** The ring for records of up to `smallRecordBytesMax`, and that for the others. */
  readonly smallBytes: number;
  readonly largeBytes: number;
  readonly smallRecordBytesMax: number;
  /** An entry stops reading the records that it replaces after this many bytes. */
  readonly replacedBytesMax: number;
  /** The most changes in one answer. Voters agree only if they have the same figure. */
  readonly answerChangesMax: number;
}

const MIB = 1_048_576;

/** These take `limits.recentChangesReserveBytes`. */
export const RECENT_CHANGES_SIZES: RecentChangesSizes = {
  changes: 131_072,
  blockChanges: 1_024,
  keyBytes: 12 * MIB,
  smallBytes: 12 * MIB,
  largeBytes: 24 * MIB,
  smallRecordBytesMax: 16_384,
  replacedBytesMax: 64 * MIB,
  heldRecords: 262_144,
  heldBytes: 64 * MIB,
  answerChangesMax: 8_192,
};

/** L2: comparing this many bytes of a key takes as long as examining a slot. */
const KEY_BYTES_PER_SLOT = 64;
/** Four new roles for every client. Beyond that, the changes before the oldest one are lost. */
const FORMER_ROLES_MAX = 4_096;

/** P2: the role that a client had until the entry `index`; null if it was not listed. */
interface FormerRole {
  readonly index: number;
  readonly client: string;
  readonly role: string | null;
}

export class RecentChangesTable implements RecentChangesReader {
  readonly #sizes: RecentChangesSizes;
  readonly #keyRing: ByteRing;
  readonly #keys: RingColumn;
  readonly #records: RingColumn;
  readonly #replaced: RingColumn;
  readonly #indexes: Float64Array;
  readonly #replacedAt: Float64Array;
  readonly #types: Uint8Array;
  /** For each block, its slots in the order of their keys, and the position at which it began when it was sorted. */
  readonly #sorted: Uint16Array;
  readonly #sortedAt: Float64Array;
  /** The table has the positions from `#first` up to `#end`, and so all changes of the entries above `#floor`. */
  #first = 0;
  #end = 0;
  #floor = 0;
  #roles: FormerRole[] = [];
  /** Each of these entries has a change, so the table bounds their number. */
  #backlogs: ExpiryBacklog[] = [];
  examined = 0;

  constructor(sizes: RecentChangesSizes) {
    const { changes, blockChanges, smallRecordBytesMax } = sizes;
    const [small, large] = [new ByteRing(sizes.smallBytes), new ByteRing(sizes.largeBytes)];
    const ringFor = (length: number): ByteRing => (length > smallRecordBytesMax ? large : small);
    this.#sizes = sizes;
    this.#keyRing = new ByteRing(sizes.keyBytes);
    this.#keys = new RingColumn(changes, () => this.#keyRing);
    this.#records = new RingColumn(changes, ringFor);
    this.#replaced = new RingColumn(changes, ringFor);
    this.#indexes = new Float64Array(changes);
    this.#replacedAt = new Float64Array(changes);
    this.#types = new Uint8Array(changes);
    this.#sorted = new Uint16Array(changes);
    this.#sortedAt = new Float64Array(changes / blockChanges).fill(-1);
  }

  /** Forgets everything. The next change is of an entry above `index`. */
  reset(index: number): void {
    this.#floor = index;
    this.#first = this.#end;
    this.#backlogs = [];
    this.#roles = [];
  }

  add({ index, type, key, record, replaced, replacedAt }: RecentChange): void {
    const { changes } = this.#sizes;
    if (this.#end - this.#first === changes) this.#dropFirst();
    const slot = this.#end++ % changes;
    this.#indexes[slot] = index;
    this.#types[slot] = CHANGE_TYPES.indexOf(type);
    this.#replacedAt[slot] = replacedAt;
    this.#keys.set(slot, key);
    this.#records.set(slot, record);
    this.#replaced.set(slot, replaced);
    while (this.#first < this.#end && !(this.#hasKey(this.#first) && this.#hasKey(this.#end - 1)))
      this.#dropFirst();
  }

  #hasKey(position: number): boolean {
    return this.#keyRing.has(this.#keys.offsetOf(position % this.#sizes.changes));
  }

  #dropFirst(): void {
    this.#floor = Math.max(this.#floor, this.#indexAt(this.#first++));
    while ((this.#backlogs[0]?.index ?? Infinity) <= this.#floor) this.#backlogs.shift();
    while ((this.#roles[0]?.index ?? Infinity) <= this.#floor) this.#roles.shift();
  }

  addBacklog(backlog: ExpiryBacklog): void {
    this.#backlogs.push(backlog);
  }

  addFormerRole(former: FormerRole): void {
    if (this.#roles.push(former) > FORMER_ROLES_MAX)
      this.#floor = Math.max(this.#floor, (this.#roles.shift() as FormerRole).index);
  }

  backlogsAfter(after: number, countMax: number): readonly ExpiryBacklog[] {
    const first = partitionPoint(this.#backlogs, ({ index }) => index <= after);
    return this.#backlogs.slice(first, first + countMax);
  }

  reaches(after: number, client: string, range: KeyInterval): boolean {
    if (after < this.#floor) return false;
    const later = this.#roles.slice(partitionPoint(this.#roles, ({ index }) => index <= after));
    this.examined += later.length;
    return later.every(
      (former) =>
        former.client !== client || (former.role !== null && mayAccess(former.role, 'read', range)),
    );
  }

  /** How many quarters of the table all changes have filled. `isAging` need only be asked when this has grown. */
  get quarters(): number {
    return Math.floor(this.#quartersOf(this.#end, this.#keyRing.written));
  }

  isAging(after: number): boolean {
    const position = this.#firstAfter(after);
    if (position === this.#end) return false;
    const offset = this.#keys.offsetOf(position % this.#sizes.changes);
    return this.#quartersOf(this.#end - position, this.#keyRing.written - offset) >= 1;
  }

  /** Either the slots or the bytes for keys may run out first, so both count. */
  #quartersOf(changes: number, keyBytes: number): number {
    return 4 * (changes / this.#sizes.changes + keyBytes / this.#sizes.keyBytes);
  }

  *read(range: KeyInterval, after: number): Generator<RecentChange, void, undefined> {
    const { changes, blockChanges } = this.#sizes;
    let position = this.#firstAfter(after);
    while (position < this.#end) {
      const block = position - (position % blockChanges);
      const next = Math.min(block + blockChanges, this.#end);
      if (!this.#mayHave(block, range)) position = next;
      for (; position < next; position++) {
        const key = this.#keyAt(position);
        if (!this.isIn(range, key)) continue;
        const slot = position % changes;
        yield {
          index: this.#indexAt(position),
          type: CHANGE_TYPES[this.#types[slot] as number] as ChangeType,
          key,
          record: this.#records.get(slot),
          replacedAt: this.#replacedAt[slot] as number,
          replaced: this.#replaced.get(slot),
        };
      }
    }
  }

  /** Counts as examined. */
  isIn({ start, end }: KeyInterval, key: Uint8Array): boolean {
    return this.#compare(key, start) >= 0 && (end === null || this.#compare(key, end) < 0);
  }

  /** The entry of the last change that was added. */
  get newestIndex(): number {
    return this.#indexAt(this.#end - 1);
  }

  #indexAt(position: number): number {
    return this.#indexes[position % this.#sizes.changes] as number;
  }

  #keyAt(position: number): Uint8Array {
    return this.#keys.get(position % this.#sizes.changes) as Uint8Array;
  }

  #compare(a: Uint8Array, b: Uint8Array): number {
    this.examined += 1 + Math.floor(Math.min(a.length, b.length) / KEY_BYTES_PER_SLOT);
    return compareBytes(a, b);
  }

  /** The position of the first change of an entry above `after`. */
  #firstAfter(after: number): number {
    return firstPosition(this.#first, this.#end, (at) => this.#indexAt(at) > after);
  }

  /** Searches a full block, which is sorted on its first use. Otherwise each quiet feed would examine each write. */
  #mayHave(block: number, { start, end }: KeyInterval): boolean {
    const { changes, blockChanges } = this.#sizes;
    if (block < this.#first || block + blockChanges > this.#end) return true;
    const slot = block % changes;
    const sorted = this.#sorted.subarray(slot, slot + blockChanges);
    if (this.#sortedAt[slot / blockChanges] !== block) {
      this.#sortedAt[slot / blockChanges] = block;
      const keys = Array.from(sorted, (_, at) => this.#keyAt(block + at));
      const order = keys.map((_, at) => at);
      sorted.set(order.sort((a, b) => this.#compare(keys[a] as Uint8Array, keys[b] as Uint8Array)));
    }
    const first =
      sorted[partitionPoint(sorted, (at) => this.#compare(this.#keyAt(block + at), start) < 0)];
    if (first === undefined) return false;
    return end === null || this.#compare(this.#keyAt(block + first), end) < 0;
  }
}
