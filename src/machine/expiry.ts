/**
 * X2: deletes the records of a machine once they have expired. An index by time finds them, and belongs to the state. So
 * all nodes delete the same records in the same entry. X3: hides those from queries that have expired since.
 */
import { u53 } from '../base/codec.ts';
import type { DatabaseReader } from './database.ts';
import {
  EXPIRED_KEY,
  EXPIRIES,
  expiryIn,
  expiryKey,
  isItemKey,
  itemKey,
  keyOfItem,
  recordLayout,
} from './layout.ts';
import type { Write } from './merge.ts';
import type { Overlay } from './overlay.ts';
import type { RawMachine } from './raw.ts';

/** How many expired records an entry deletes before its commands, and how many for each of its own writes after them. */
const DELETED_FIRST = 1_024;
const DELETED_PER_WRITE = 2;

const EXPIRED = recordLayout(u53, () => 'time of the last expiry');
const NO_BYTES = new Uint8Array();

export type ExpiryOf = NonNullable<RawMachine['expiryOf']>;

export interface ExpiryOptions {
  /** The timestamp of the entry. */
  readonly nowMs: number;
  /** No record expires before this time. It is `Infinity` only if none ever does. This saves the search in most entries. */
  readonly nextMs: number;
}

/** The deletions of one entry. */
export class Expiry {
  readonly #state: Overlay;
  readonly #expiryOf: ExpiryOf;
  readonly #nowMs: number;
  #nextMs: number;
  /** The first write after those of `begin`. */
  #first = 0;
  #hasDeleted = false;

  /** Null if no record of the machine can expire. */
  static of(state: Overlay, { expiryOf }: RawMachine, options: ExpiryOptions): Expiry | null {
    return expiryOf === undefined ? null : new Expiry(state, expiryOf, options);
  }

  private constructor(state: Overlay, expiryOf: ExpiryOf, { nowMs, nextMs }: ExpiryOptions) {
    this.#state = state;
    this.#expiryOf = expiryOf;
    this.#nowMs = nowMs;
    this.#nextMs = nextMs;
  }

  /** See `ExpiryOptions`, for the next entry. */
  get nextMs(): number {
    return this.#nextMs;
  }

  /** Whether expired records are left. */
  get hasLeft(): boolean {
    return this.#nextMs <= this.#nowMs;
  }

  /** Makes room for the commands of the entry. */
  async begin(): Promise<void> {
    await this.#delete(DELETED_FIRST);
    this.#first = this.#state.count;
  }

  /** Updates the index, and deletes more, so that expired records cannot become more and more. */
  async end(): Promise<void> {
    const writes = this.#state.count - this.#first;
    this.#index();
    await this.#delete(DELETED_PER_WRITE * writes);
    if (this.hasLeft) this.#state.put(EXPIRED_KEY, EXPIRED.encode(this.#state.arena, this.#nowMs));
    else if (this.#hasDeleted && this.#state.getSync(EXPIRED_KEY) !== undefined)
      this.#state.delete(EXPIRED_KEY);
  }

  /** Reads the replaced records only if some record of the state can expire. */
  #index(): void {
    const state = this.#state;
    const endOf = (at: Uint8Array, record: Uint8Array | null): number | null =>
      record && this.#expiryOf(keyOfItem(at), record);
    const expires = ({ key, value }: Write): boolean =>
      isItemKey(key) && endOf(key, value) !== null;
    if (this.#nextMs === Infinity && !state.writesSince(this.#first).some(expires)) return;
    for (const { key, before, after } of [...state.changesSince(this.#first)]) {
      if (!isItemKey(key)) continue;
      const [was, is] = [endOf(key, before), endOf(key, after)];
      if (was === is) continue;
      if (was !== null) state.delete(expiryKey(was, keyOfItem(key)));
      if (is === null) continue;
      state.put(expiryKey(is, keyOfItem(key)), NO_BYTES);
      this.#nextMs = Math.min(this.#nextMs, is);
    }
  }

  async #delete(most: number): Promise<void> {
    if (this.#nextMs > this.#nowMs) return;
    const rows = this.#state.iterator(EXPIRIES);
    const expired: Uint8Array[] = [];
    this.#nextMs = Infinity;
    try {
      while (this.#nextMs === Infinity) {
        const found = await rows.nextv(most + 1 - expired.length);
        if (found.length === 0) break;
        for (const [indexKey] of found) {
          const [expiresAtMs] = expiryIn(indexKey);
          if (expiresAtMs <= this.#nowMs && expired.length < most) expired.push(indexKey);
          else {
            this.#nextMs = expiresAtMs;
            break;
          }
        }
      }
    } finally {
      await rows.close();
    }
    for (const indexKey of expired) {
      this.#state.delete(itemKey(expiryIn(indexKey)[1]));
      this.#state.delete(indexKey);
    }
    this.#hasDeleted ||= expired.length > 0;
  }
}

/** How soon a clock that is set back may show a record again. */
const HIDDEN_MS = 10_000;

/** X3: the time by which a query judges records: the clock of this node, or that of the log if it is ahead. */
export class QueryTime {
  readonly #state: Pick<DatabaseReader, 'getSync'>;
  readonly #clockMs: number;
  /** Whether the query did not show a record for which the time of the log may not have come. */
  hasHidden = false;
  /** After how many milliseconds the answer may be another one, although nobody writes. */
  holdsMs: number = Infinity;

  constructor(state: Pick<DatabaseReader, 'getSync'>, clockMs: number) {
    this.#state = state;
    this.#clockMs = clockMs;
  }

  readonly isPast: (expiresAtMs: number) => boolean = (expiresAtMs) => {
    if (expiresAtMs === Infinity) return false;
    const isPast = expiresAtMs <= this.#clockMs || expiresAtMs <= this.#leftBehindMs();
    if (isPast) this.hasHidden = true;
    const holdsMs = isPast ? HIDDEN_MS : expiresAtMs - this.#clockMs;
    this.holdsMs = Math.min(this.holdsMs, holdsMs);
    return isPast;
  };

  /** The state can only contain records that the log has passed if an entry had to leave them behind. */
  #leftBehindMs(): number {
    const record = this.#state.getSync(EXPIRED_KEY);
    return record === undefined ? 0 : EXPIRED.decode(EXPIRED_KEY, record);
  }
}
