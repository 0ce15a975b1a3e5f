/** The records of a machine, as its commands see and change them. Their keys have a prefix in the database. */
import { Writer } from '../base/writer.ts';
import type { RequestBudget } from './budget.ts';
import type { Execution } from './execution.ts';
import { ITEM, itemKey, itemRange, keyOfItem, markKey } from './layout.ts';
import { merge, type Row } from './merge.ts';
import { Exhausted, type KeyRange, type RawStore, type Written } from './raw.ts';
import { FIRST_ROWS } from './scans-ahead.ts';

/** The growth factor of a scan's batches. Each batch waits for a thread, so a long scan should need few of them. */
const ROWS_GROWTH = 4;
const ROWS_MAX = 1_024;

export class Records implements RawStore {
  readonly #execution: Execution;
  readonly #budget: RequestBudget;

  constructor(execution: Execution, budget: RequestBudget) {
    this.#execution = execution;
    this.#budget = budget;
  }

  get(key: Uint8Array): Uint8Array | null {
    return this.#execution.state.getSync(itemKey(key)) ?? null;
  }

  find(key: Written): Uint8Array | null {
    const { state } = this.#execution;
    return Writer.passing(
      (writer) => key(writer.u8(ITEM)),
      (item) => state.getSync(item) ?? null,
    );
  }

  put(key: Uint8Array, value: Uint8Array): void {
    const { state } = this.#execution;
    state.put(itemKey(key), value);
    this.#execution.written++;
  }

  write(key: Written, value: Written): void {
    const { state } = this.#execution;
    const { arena } = state;
    const start = arena.length;
    key(arena.u8(ITEM));
    const end = arena.length;
    const item = arena.since(start);
    value(arena);
    state.put(item, arena.since(end));
    this.#execution.written++;
  }

  delete(key: Uint8Array): void {
    this.#execution.state.delete(itemKey(key));
    this.#execution.written++;
  }

  mark(key: Uint8Array, isSet: boolean): void {
    this.#execution.state.mark(markKey(key), isSet);
  }

  scan(start: Uint8Array, end: Uint8Array | null): AsyncIterable<Row> {
    return this.#rows({ start, end });
  }

  async *#rows(range: KeyRange): AsyncGenerator<Row, void, undefined> {
    const { state, scans, place } = this.#execution;
    const { iterator, first } = scans.take(range, place);
    try {
      const own = state.range(itemRange(range.start, range.end));
      let stored = await first;
      for (let rows = FIRST_ROWS; ; stored = await iterator.nextv(rows)) {
        for (const { key, value } of merge(stored, own)) {
          if (!this.#budget.readOne()) throw new Exhausted(keyOfItem(key));
          if (value !== null) yield [keyOfItem(key), value];
        }
        if (stored.length === 0) return;
        rows = Math.min(ROWS_MAX, ROWS_GROWTH * rows);
      }
    } finally {
      await iterator.close();
    }
  }
}
