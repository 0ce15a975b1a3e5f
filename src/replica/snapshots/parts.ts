/**
 * Divides a state into snapshot parts by content-defined chunking (K1). The parts contain the records in key order, and
 * the hashes of the keys decide where a part ends. So a key range that is equal in two states gives equal parts, which
 * need not be stored or fetched twice.
 */
import { compareBytes, concatBytes } from '../../base/bytes.ts';
import { pushAll } from '../../base/collections.ts';
import { limits } from '../../base/limits.ts';
import { ByteWriter } from '../../base/writer.ts';
import type { HashFunction, Hash } from '../../consensus/model/ids.ts';
import { STATE_RECORDS_RANGE } from '../../machine/layout.ts';
import { encodeManifest, type SnapshotManifest } from '../../wire/snapshot.ts';
import type { SnapshotKeyRange } from './snapshot-layout.ts';
import {
  DEFAULT_SNAPSHOT_SIZES,
  type SnapshotPartStore,
  type SnapshotSizeSettings,
} from './ports.ts';

export type StateRecord = readonly [key: Uint8Array, value: Uint8Array];

/** A part that is long enough ends with the next key whose hash is divisible by this number. */
const BOUNDARY_MODULUS = 512;

export class SnapshotChunker {
  readonly #min: number;
  readonly #max: number;
  #writer: ByteWriter;

  constructor({ partBytesMin, partBytesMax }: SnapshotSizeSettings = DEFAULT_SNAPSHOT_SIZES) {
    this.#min = partBytesMin;
    this.#max = partBytesMax;
    this.#writer = new ByteWriter(2 * partBytesMin);
  }

  /** Returns the parts that this record completes: at most one, unless the record is larger than a part. */
  add(record: StateRecord): readonly Uint8Array[] {
    const [key, value] = record;
    this.#writer.u32(key.length).raw(key).u32(value.length).raw(value);
    const { length } = this.#writer;
    return length >= this.#max || (length >= this.#min && isBoundaryKey(key)) ? this.end() : [];
  }

  get isBetweenParts(): boolean {
    return this.#writer.length === 0;
  }

  /** Returns the remaining bytes as a last part. */
  end(): readonly Uint8Array[] {
    const bytes = this.#writer.finish();
    this.#writer = new ByteWriter(2 * this.#min);
    const parts: Uint8Array[] = [];
    for (let at = 0; at < bytes.length; at += this.#max)
      parts.push(bytes.subarray(at, at + this.#max));
    return parts;
  }
}

/**
 * How many parts are written concurrently. This halves the disk time per part, and the next parts are built meanwhile.
 */
const WRITES_MAX = 4;

/** Divides records into parts, and stores the new ones. */
export class SnapshotPartWriter {
  /** The digests of all parts so far, in their order. */
  readonly parts: Hash[] = [];
  bytes = 0;
  /** The key ranges whose parts are complete. They are contiguous, and reach up to the key that ended the last part. */
  readonly ranges: SnapshotKeyRange[] = [];
  readonly #chunker: SnapshotChunker;
  readonly #store: Pick<SnapshotPartStore, 'has' | 'write'>;
  readonly #digest: HashFunction;
  /** Writes that are under way or have failed. */
  readonly #writes = new Set<Promise<void>>();

  constructor(
    store: Pick<SnapshotPartStore, 'has' | 'write'>,
    digest: HashFunction,
    sizes?: SnapshotSizeSettings,
  ) {
    this.#chunker = new SnapshotChunker(sizes);
    this.#store = store;
    this.#digest = digest;
  }

  async add(records: readonly StateRecord[]): Promise<void> {
    for (const record of records) {
      const chunks = this.#chunker.add(record);
      if (chunks.length > 0)
        await this.#storeRange(chunks, concatBytes(record[0], Uint8Array.of(0)));
    }
  }

  /**
   * Reuses the stored parts of an unchanged key range. Returns false if that is impossible, for example in the middle
   * of a part; the caller must then add the range's records.
   */
  reuse(range: SnapshotKeyRange): boolean {
    const { parts, bytes } = range;
    if (parts === null || !this.#chunker.isBetweenParts) return false;
    if (!parts.every((part) => this.#store.has(part))) return false;
    pushAll(this.parts, parts);
    this.bytes += bytes;
    // Extend the range back to the end of the previous one, so that no key written later falls between two ranges.
    this.ranges.push({ ...range, gte: this.#nextRangeStart });
    return true;
  }

  get #nextRangeStart(): Uint8Array {
    return this.ranges.at(-1)?.lt ?? STATE_RECORDS_RANGE.gte;
  }

  /** Ends the last part, and returns the snapshot. */
  async end(of: Pick<SnapshotManifest, 'header' | 'stateDigest'>): Promise<WrittenSnapshot> {
    if (compareBytes(this.#nextRangeStart, STATE_RECORDS_RANGE.lt) < 0)
      await this.#storeRange(this.#chunker.end(), STATE_RECORDS_RANGE.lt);
    await Promise.all(this.#writes);
    if (this.parts.length > limits.snapshotPartsMax)
      throw new Error(`the snapshot has more than ${limits.snapshotPartsMax} parts`);
    const manifest: SnapshotManifest = { ...of, bytes: this.bytes, parts: [...this.parts] };
    const encoded = encodeManifest(manifest);
    const snapshot = this.#digest(encoded);
    this.parts.push(snapshot);
    await this.#store.write(snapshot, encoded);
    return { snapshot, manifest };
  }

  /** Stores the parts of a range that ends below the key `lt`. */
  async #storeRange(chunks: readonly Uint8Array[], lt: Uint8Array): Promise<void> {
    const [before, bytesBefore] = [this.parts.length, this.bytes];
    for (const part of chunks) {
      const name = this.#digest(part);
      this.parts.push(name);
      this.bytes += part.length;
      if (this.#store.has(name)) continue;
      if (this.#writes.size >= WRITES_MAX) await Promise.race(this.#writes);
      const write = this.#store.write(name, part).then(() => {
        this.#writes.delete(write);
      });
      this.#writes.add(write);
      // Avoid an unhandled rejection: a later `add` or `end` throws the error.
      write.catch(() => undefined);
    }
    const [parts, bytes] = [this.parts.slice(before), this.bytes - bytesBefore];
    this.ranges.push({ gte: this.#nextRangeStart, lt, parts, bytes });
  }
}

export interface WrittenSnapshot {
  readonly snapshot: Hash;
  readonly manifest: SnapshotManifest;
}

/**
 * Whether a part may end after this key, by its FNV-1a hash. A client that chooses its keys can influence where parts
 * end, but only within the bounds for their size.
 */
function isBoundaryKey(key: Uint8Array): boolean {
  let hash = 0x811c9dc5;
  for (const byte of key) hash = Math.imul(hash ^ byte, 0x01000193);
  return (hash >>> 0) % BOUNDARY_MODULUS === 0;
}

export class SnapshotRecordReader {
  /** The beginning of a record that continues in the next part. */
  #rest: Uint8Array = new Uint8Array();

  /** Returns the records that end in this part. */
  take(part: Uint8Array): readonly StateRecord[] {
    const bytes = this.#rest.length === 0 ? part : concatBytes(this.#rest, part);
    const { buffer, byteOffset, length } = bytes;
    const view = new DataView(buffer, byteOffset, length);
    const records: StateRecord[] = [];
    /**
     * The end offset of the length-prefixed field at `start`. It exceeds `length` if the field continues in the next
     * part.
     */
    const endOf = (start: number): number =>
      start + 4 > length ? Infinity : start + 4 + view.getUint32(start);
    let start = 0;
    for (;;) {
      const middle = endOf(start);
      const end = endOf(middle);
      if (end > length) break;
      records.push([bytes.subarray(start + 4, middle), bytes.subarray(middle + 4, end)]);
      start = end;
    }
    this.#rest = bytes.subarray(start);
    return records;
  }

  get isAtEnd(): boolean {
    return this.#rest.length === 0;
  }
}
