/** Merges rows of a database with the writes of an entry. */
import { compareBytes } from '../base/bytes.ts';

export type DatabaseRow = readonly [key: Uint8Array, value: Uint8Array];

/** Writes with the lowest key on top, such as an array in descending order of the keys. */
export interface WriteStack {
  at(top: -1): PendingWrite | undefined;
  pop(): PendingWrite | undefined;
}

/**
 * Merges a batch of stored rows with the entry's pending writes, `own`, in key order. An empty batch marks the end of
 * the range, and yields the remaining writes.
 */
export function* mergeRowsWithWrites(
  stored: readonly DatabaseRow[],
  own: WriteStack,
): Generator<MergedRow> {
  for (const [key, value] of stored) {
    let row: MergedRow = { key, value };
    for (let next = own.at(-1); next !== undefined; next = own.at(-1)) {
      const order = compareBytes(next.key, key);
      if (order > 0) break;
      own.pop();
      if (order === 0) row = { hiddenBytes: value.length, ...next };
      else yield next;
    }
    yield row;
  }
  if (stored.length > 0) return;
  for (let next = own.pop(); next !== undefined; next = own.pop()) yield next;
}

export interface MergedRow extends PendingWrite {
  /** A7: the size of the stored record that a write hides. The database has read it all the same. */
  readonly hiddenBytes?: number;
}

export interface PendingWrite {
  readonly key: Uint8Array;
  /** Null for a deletion. */
  readonly value: Uint8Array | null;
}
