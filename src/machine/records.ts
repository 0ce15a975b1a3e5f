/**
 * The records of a state machine, as its commands read and write them. This layer adds and strips the prefix that their
 * keys have in the database.
 */
import { ByteWriter } from '../base/writer.ts';
import type { RequestBudget } from './budget.ts';
import type { EntryExecutionState } from './execution.ts';
import {
  ITEM_KEY_PREFIX,
  toItemDbKey,
  itemDbKeyRange,
  fromItemDbKey,
  localIndexDbKey,
} from './layout.ts';
import { mergeRowsWithWrites, type DatabaseRow } from './merge.ts';
import { ReadBudgetError, type KeyRange, type RawStore, type SerializeFunction } from './raw.ts';
import { PREFETCH_ROWS, type PrefetchedScan } from './scan-prefetcher.ts';
import type { ScanSequencer } from './scan-sequencer.ts';

/**
 * Each batch of a scan is this many times larger than the previous one. Every batch waits for a database thread, so a
 * long scan should need few batches. A1: concurrent scans take turns by these sizes, so they must never change.
 */
const ROWS_GROWTH = 4;
const ROWS_MAX = 1_024;

export class MachineRecordStore implements RawStore {
  readonly #execution: EntryExecutionState;
  readonly #budget: RequestBudget;
  /** That of the running command; null if the state machine is sequential. */
  sequencer: ScanSequencer | null = null;

  constructor(execution: EntryExecutionState, budget: RequestBudget) {
    this.#execution = execution;
    this.#budget = budget;
  }

  get(key: Uint8Array): Uint8Array | null {
    return this.#read(toItemDbKey(key));
  }

  find(key: SerializeFunction): Uint8Array | null {
    return ByteWriter.withShared(
      (writer) => key(writer.u8(ITEM_KEY_PREFIX)),
      (item) => this.#read(item),
    );
  }

  #read(item: Uint8Array): Uint8Array | null {
    this.#budget.countBytes(0);
    this.#budget.countKey(item);
    const { sequencer } = this;
    const { state } = this.#execution;
    const stored =
      sequencer === null ? state.getSync(item) : sequencer.callDatabase(() => state.getSync(item));
    const record = stored ?? null;
    this.#budget.countBytes(record?.length ?? 0);
    return record;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#replace(toItemDbKey(key), value);
  }

  write(key: SerializeFunction, value: SerializeFunction): void {
    const { arena } = this.#execution.state;
    const start = arena.length;
    key(arena.u8(ITEM_KEY_PREFIX));
    const end = arena.length;
    const item = arena.since(start);
    value(arena);
    this.#replace(item, arena.since(end));
  }

  delete(key: Uint8Array): void {
    // A7: the key counts, because the entry holds it, and no other limit bounds the keys that a command deletes.
    this.#budget.countBytes(key.length);
    this.#replace(toItemDbKey(key), null);
  }

  /** Q1, X2: space limits and the expiry index need the record that a write replaces. Without them, nothing is read. */
  #replace(item: Uint8Array, record: Uint8Array | null): void {
    const { state, usage, expiry } = this.#execution;
    if (usage !== null || expiry?.hasRecords === true) {
      const before = this.#read(item);
      usage?.count(item, before, record);
      expiry?.onReplace(item, before);
    }
    this.#budget.countKey(item);
    if (record === null) state.delete(item);
    else state.put(item, record);
    this.#execution.written++;
  }

  mark(key: Uint8Array, isSet: boolean): void {
    this.#execution.state.mark(localIndexDbKey(key), isSet);
  }

  scan(start: Uint8Array, end: Uint8Array | null): AsyncIterable<DatabaseRow> {
    return this.#rows({ start, end });
  }

  async *#rows(range: KeyRange): AsyncGenerator<DatabaseRow, void, undefined> {
    const { state, scans, commandIndex } = this.#execution;
    this.#budget.countBytes(0);
    const begin = (): PrefetchedScan => scans.take(range, commandIndex);
    const { iterator, first } = this.sequencer?.open(begin) ?? begin();
    try {
      const own = state.range(itemDbKeyRange(range.start, range.end));
      let stored = await first;
      for (let rows = PREFETCH_ROWS; ; stored = await iterator.nextv(rows)) {
        for (const { key, value, hiddenBytes = 0 } of mergeRowsWithWrites(stored, own)) {
          if (!this.#budget.readOne()) throw new ReadBudgetError(fromItemDbKey(key));
          this.#budget.countBytes(key.length + (value?.length ?? 0) + hiddenBytes);
          if (value !== null) yield [fromItemDbKey(key), value];
        }
        if (stored.length === 0) return;
        rows = Math.min(ROWS_MAX, ROWS_GROWTH * rows);
      }
    } finally {
      await iterator.close();
    }
  }
}
