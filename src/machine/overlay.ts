/** The state while an entry is applied: the database, and the entry's writes on top of it. */
import { toBinaryString } from '../base/bytes.ts';
import { partitionPoint } from '../base/collections.ts';
import { ByteWriter } from '../base/writer.ts';
import type {
  DatabaseIterator,
  DatabaseReader,
  DatabaseKeyRange,
  MachineDatabase,
} from './database.ts';
import {
  mergeRowsWithWrites,
  type DatabaseRow,
  type MergedRow,
  type PendingWrite,
  type WriteStack,
} from './merge.ts';
import { ReadBytesExceeded } from './raw.ts';

/** A change to the node-local index; see `RawStore.mark`. */
interface Mark {
  readonly key: Uint8Array;
  readonly isSet: boolean;
  readonly writesBefore: number;
}

/** Returns SHA-256 in hexadecimal. It is passed in, so that nodes can use a native implementation. */
export type StateDigestFunction = (bytes: Uint8Array) => string;

const DIGEST_TAG = 'tangaroa state 1';
/** A7: skipping a deleted row takes as long as reading this many bytes. */
const SKIPPED_ROW_BYTES = 256;
const NO_BYTES = new Uint8Array();

/**
 * An entry's pending writes, layered over the database or over the previous entry's overlay. Reads see these writes as
 * if they were already stored.
 */
export class WriteOverlay implements DatabaseReader {
  /** One buffer for all records of the entry, to save allocations. */
  readonly arena: ByteWriter;
  readonly index: number;
  /** A7: iterators fail once they have read more bytes of records that this entry's writes hide. */
  hiddenBytesLeft: number = Infinity;
  #below: DatabaseReader;
  readonly #writes: PendingWrite[] = [];
  readonly #marks: Mark[] = [];
  /**
   * The newest write to each key, among the first `#indexed` writes; undefined if all writes to the key were undone.
   * The map is updated only on a read, so that puts stay cheap.
   */
  readonly #newest = new Map<string, PendingWrite | undefined>();
  #indexed = 0;
  /** For each of the first `#indexed` writes, the earlier write to the same key, if any. */
  readonly #replaced: (PendingWrite | undefined)[] = [];
  /** The keys that had a write at any range query so far. Iterators keep the array, so it is replaced, never changed. */
  #sorted: readonly string[] = [];
  /** The keys that have got their first write since the last range query, in that order. */
  readonly #unsorted: string[] = [];

  constructor(below: DatabaseReader, index: number, arena: ByteWriter) {
    this.#below = below;
    this.index = index;
    this.arena = arena;
  }

  get count(): number {
    return this.#writes.length;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#writes.push({ key, value });
  }

  delete(key: Uint8Array): void {
    this.#writes.push({ key, value: null });
  }

  /**
   * Sets or deletes a key in the node-local index. The change is stored together with the entry's writes, but does not
   * affect the state digest.
   */
  mark(key: Uint8Array, isSet: boolean): void {
    this.#marks.push({ key, isSet, writesBefore: this.#writes.length });
  }

  writesSince(count: number): readonly PendingWrite[] {
    return this.#writes.slice(count);
  }

  /** Undoes all writes but the first `count`. */
  undo(count: number): void {
    while ((this.#marks.at(-1)?.writesBefore ?? -1) >= count) this.#marks.pop();
    for (; this.#indexed > count; this.#indexed--) {
      const { key } = this.#writes[this.#indexed - 1] as PendingWrite;
      const earlier = this.#replaced.pop();
      // Scans are charged only for the writes that stay, so they must not meet the others.
      const name = earlier === undefined ? this.#unsorted.pop() : undefined;
      this.#newest.set(name ?? toBinaryString(key), earlier);
    }
    this.#writes.length = count;
  }

  #latest(): ReadonlyMap<string, PendingWrite | undefined> {
    for (; this.#indexed < this.#writes.length; this.#indexed++) {
      const write = this.#writes[this.#indexed] as PendingWrite;
      const key = toBinaryString(write.key);
      const earlier = this.#newest.get(key);
      if (earlier === undefined) this.#unsorted.push(key);
      this.#replaced.push(earlier);
      this.#newest.set(key, write);
    }
    return this.#newest;
  }

  /** The newest write to each key that the writes from index `count` on name, in the order of the keys' first writes. */
  changesSince(count: number): readonly PendingWrite[] {
    const writes = this.writesSince(count);
    return [...new Map(writes.map((write) => [toBinaryString(write.key), write])).values()];
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    const write = this.#writes.length === 0 ? undefined : this.#latest().get(toBinaryString(key));
    return write === undefined ? this.#below.getSync(key) : (write.value ?? undefined);
  }

  /**
   * Iterates over the stored rows merged with this entry's writes. Deleted rows are skipped, so that a scan is charged
   * for the same rows whether or not this entry is already stored. The range must get no writes meanwhile, because the
   * iterator looks at each write only when it gets there.
   */
  iterator(range: DatabaseKeyRange): DatabaseIterator {
    const stored = this.#below.iterator(range);
    const writes = this.#cursor(range);
    let merged: Iterator<MergedRow> = [].values();
    let isLastBatch = false;
    return {
      nextv: async (size) => {
        for (;;) {
          const rows = this.#takeRows(merged, size);
          if (rows.length > 0 || isLastBatch) return rows;
          const batch = await stored.nextv(size);
          isLastBatch = batch.length === 0;
          merged = mergeRowsWithWrites(batch, writes);
        }
      },
      close: () => stored.close(),
    };
  }

  #takeRows(merged: Iterator<MergedRow>, size: number): DatabaseRow[] {
    const rows: DatabaseRow[] = [];
    while (rows.length < size) {
      const next = merged.next();
      if (next.done === true) break;
      const { key, value, hiddenBytes = 0 } = next.value;
      this.hiddenBytesLeft -= value === null ? hiddenBytes + SKIPPED_ROW_BYTES : hiddenBytes;
      if (this.hiddenBytesLeft < 0) throw new ReadBytesExceeded('busy');
      if (value !== null) rows.push([key, value]);
    }
    return rows;
  }

  /**
   * Sends further reads to `database`, which must show the same state. So a cache, or the overlay of an entry that has
   * been written, can be garbage-collected.
   */
  settle(database: DatabaseReader): void {
    this.#below = database;
  }

  /** The newest write to each key of a range, in descending order of the keys. */
  range(range: DatabaseKeyRange): PendingWrite[] {
    const cursor = this.#cursor(range);
    const writes: PendingWrite[] = [];
    for (let write = cursor.pop(); write !== undefined; write = cursor.pop()) writes.push(write);
    return writes.reverse();
  }

  #cursor({ gte, lt }: DatabaseKeyRange): WriteStack {
    const newest = this.#latest();
    if (this.#unsorted.length > 0) this.#sorted = mergeKeys(this.#sorted, this.#unsorted.splice(0));
    const sorted = this.#sorted;
    const end = rankOf(toBinaryString(lt), sorted);
    let position = rankOf(toBinaryString(gte), sorted);
    let top: PendingWrite | undefined;
    const pop = (): PendingWrite | undefined => {
      const popped = top;
      top = undefined;
      while (top === undefined && position < end) top = newest.get(sorted[position++] as string);
      return popped;
    };
    pop();
    return { at: () => top, pop };
  }

  /** The running digest: H(previous digest ‖ index ‖ every write in order). */
  digest(previous: string, digest: StateDigestFunction): string {
    return ByteWriter.withShared((writer) => {
      writer.text(DIGEST_TAG).hex(previous).u53(this.index).u32(this.#writes.length);
      for (const { key, value } of this.#writes)
        if (value === null) writer.u8(0).bytes(key);
        else writer.u8(1).bytes(key).bytes(value);
    }, digest);
  }

  /**
   * Writes everything in one batch, and passes each key to `onWrite`. Writes that are known to be overwritten are
   * omitted.
   */
  async write(database: MachineDatabase, onWrite?: (key: Uint8Array) => void): Promise<void> {
    const batch = database.batch();
    for (const write of this.#indexed === 0 ? this.#writes : this.#latest().values()) {
      if (write === undefined) continue;
      onWrite?.(write.key);
      if (write.value === null) batch.del(write.key);
      else batch.put(write.key, write.value);
    }
    for (const { key, isSet } of this.#marks)
      if (isSet) batch.put(key, NO_BYTES);
      else batch.del(key);
    await batch.write();
  }
}

function rankOf(key: string, sorted: readonly string[]): number {
  return partitionPoint(sorted, (each) => each < key);
}

/** Returns the sorted union. It compares few keys, because they may be long, and an entry may scan after each write. */
function mergeKeys(sorted: readonly string[], added: readonly string[]): readonly string[] {
  const merged: string[] = [];
  let at = 0;
  for (const key of added.toSorted()) {
    for (const rank = rankOf(key, sorted); at < rank; at++) merged.push(sorted[at] as string);
    if (sorted[at] !== key) merged.push(key);
  }
  return merged.concat(sorted.slice(at));
}
