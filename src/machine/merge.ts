/** Merges rows of a database with the writes of an entry. */
import { compareBytes } from '../base/bytes.ts';

export type Row = readonly [key: Uint8Array, value: Uint8Array];

/**
 * Merges a batch of stored rows with the writes in `own`. An empty batch means the end of the range. `own` is in
 * descending order, and merged writes are removed from it.
 */
export function* merge(stored: readonly Row[], own: Write[]): Generator<Write> {
  for (const [key, value] of stored) {
    let row: Write = { key, value };
    for (let next = own.at(-1); next !== undefined; next = own.at(-1)) {
      const order = compareBytes(next.key, key);
      if (order > 0) break;
      own.pop();
      if (order === 0) row = next;
      else yield next;
    }
    yield row;
  }
  if (stored.length === 0) yield* own.splice(0).reverse();
}

export interface Write {
  readonly key: Uint8Array;
  /** Null for a deletion. */
  readonly value: Uint8Array | null;
}
