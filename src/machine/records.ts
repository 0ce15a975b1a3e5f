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
import { PREFETCH_ROWS } from './scan-prefetcher.ts';

/**
 * Each batch of a scan is this many times larger than the previous one. Every batch waits for a database thread, so a
 * long scan should need few batches.
 */
const ROWS_GROWTH = 4;
const ROWS_MAX = 1_024;

export class MachineRecordStore implements RawStore {
  readonly #execution: EntryExecutionState;
  readonly #budget: RequestBudget;

  constructor(execution: EntryExecutionState, budget: RequestBudget) {
    this.#execution = execution;
    this.#budget = budget;
  }

  get(key: Uint8Array): Uint8Array | null {
    return this.#execution.state.getSync(toItemDbKey(key)) ?? null;
  }

  find(key: SerializeFunction): Uint8Array | null {
    const { state } = this.#execution;
    return ByteWriter.withShared(
      (writer) => key(writer.u8(ITEM_KEY_PREFIX)),
      (item) => state.getSync(item) ?? null,
    );
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const { state } = this.#execution;
    state.put(toItemDbKey(key), value);
    this.#execution.written++;
  }

  write(key: SerializeFunction, value: SerializeFunction): void {
    const { state } = this.#execution;
    const { arena } = state;
    const start = arena.length;
    key(arena.u8(ITEM_KEY_PREFIX));
    const end = arena.length;
    const item = arena.since(start);
    value(arena);
    state.put(item, arena.since(end));
    this.#execution.written++;
  }

  delete(key: Uint8Array): void {
    this.#execution.state.delete(toItemDbKey(key));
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
    const { iterator, first } = scans.take(range, commandIndex);
    try {
      const own = state.range(itemDbKeyRange(range.start, range.end));
      let stored = await first;
      for (let rows = PREFETCH_ROWS; ; stored = await iterator.nextv(rows)) {
        for (const { key, value } of mergeRowsWithWrites(stored, own)) {
          if (!this.#budget.readOne()) throw new ReadBudgetError(fromItemDbKey(key));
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
