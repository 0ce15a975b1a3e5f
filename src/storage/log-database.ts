/**
 * The part of the interface of abstract-level databases that the log uses. `classic-level` and `memory-level` implement
 * it.
 */
import { batchesOf, type DatabaseIterator, type DatabaseKeyRange } from '../machine/database.ts';

export interface DatabaseScanRange extends DatabaseKeyRange {
  readonly reverse?: boolean;
}

export interface LogReader {
  iterator(range: DatabaseScanRange): DatabaseIterator;
}

export interface LogDatabase extends LogReader {
  clear(range: DatabaseKeyRange): Promise<void>;
  /** Frees the space of deleted pairs now, instead of at LevelDB's next compaction. */
  compactRange?(start: Uint8Array, end: Uint8Array): Promise<void>;
  /** How many bytes of tables the pairs of a range take. */
  approximateSize?(start: Uint8Array, end: Uint8Array): Promise<number>;
  /** Starts an atomic batch. */
  batch(): LogBatch;
}

export interface LogBatch {
  put(key: Uint8Array, value: Uint8Array): unknown;
  del(key: Uint8Array): unknown;
  write(options: { readonly sync: boolean }): Promise<void>;
}

/** How many rows a scan requests at once. LevelDB returns fewer if they are large. */
const SCAN_BATCH_ROWS = 32;

/** Converts LevelDB's Buffers to plain arrays. A Buffer's `slice` and equality behave differently. */
function plain(bytes: Uint8Array): Uint8Array {
  return new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}

/**
 * Reads one value through an iterator, because LevelDB's `get` is unreliable on a damaged database. It does not verify
 * the checksums of its Bloom filters, and after a repair it assumes that the table written last has the newest data.
 */
export async function readLogValue(
  database: LogDatabase,
  key: Uint8Array,
): Promise<Uint8Array | null> {
  for await (const [, value] of scanLogRange(database, {
    gte: key,
    lt: Uint8Array.from([...key, 0]),
  }))
    return value;
  return null;
}

export async function* scanLogRange(
  database: LogReader,
  range: DatabaseScanRange,
): AsyncGenerator<readonly [key: Uint8Array, value: Uint8Array], void, undefined> {
  for await (const pairs of batchesOf(database.iterator(range), SCAN_BATCH_ROWS))
    for (const [key, value] of pairs) yield [plain(key), plain(value)];
}
