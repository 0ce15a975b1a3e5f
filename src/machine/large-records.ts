/**
 * Keeps the large records that an entry has read last. Otherwise a single large value would let a short request cause
 * a thousand large reads. The budget (A7) counts each read all the same, so this changes no result.
 */
import { toBinaryString } from '../base/bytes.ts';
import { limits } from '../base/limits.ts';
import type { DatabaseIterator, DatabaseKeyRange, DatabaseReader } from './database.ts';

/** Smaller records cost too little to be worth keeping. */
const LARGE_BYTES = 16_384;

export class LargeRecordCache implements DatabaseReader {
  readonly #database: DatabaseReader;
  /** The oldest record comes first. */
  readonly #records = new Map<string, Uint8Array>();
  #bytes = 0;

  /** `database` must not change while the cache is in use. */
  constructor(database: DatabaseReader) {
    this.#database = database;
  }

  getSync(key: Uint8Array): Uint8Array | undefined {
    const kept = this.#bytes === 0 ? undefined : this.#records.get(toBinaryString(key));
    if (kept !== undefined) return kept;
    const record = this.#database.getSync(key);
    if (record !== undefined && record.length >= LARGE_BYTES) this.#keep(key, record);
    return record;
  }

  #keep(key: Uint8Array, record: Uint8Array): void {
    this.#records.set(toBinaryString(key), record);
    this.#bytes += record.length;
    for (const [oldest, { length }] of this.#records) {
      if (this.#bytes <= limits.entryReadBytesMax) return;
      this.#records.delete(oldest);
      this.#bytes -= length;
    }
  }

  iterator(range: DatabaseKeyRange): DatabaseIterator {
    return this.#database.iterator(range);
  }
}
