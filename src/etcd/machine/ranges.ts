/**
 * The ranges that a transaction needs. They are read before the command runs, because only range scans wait for the
 * disk. So everything else runs synchronously. When a transaction deletes a range, it includes the keys that it has put
 * itself.
 */
import { Rejected } from '../../machine/api.ts';
import { Exhausted, type RawQueryContext } from '../../machine/raw.ts';
import type { Transaction } from './transaction-layout.ts';
import { keyOfNewest, NEWEST, newestRange, read, STATE_KEY, type Newest } from './records.ts';
import { findNewest, presentWrite } from './stored-writes.ts';
import type { Keys } from './write.ts';

/**
 * W5: the most keys that a command may change, and the most bytes of their values. Watches send all of them at once.
 */
export const CHANGES_MAX = 1_024;
export const CHANGED_BYTES_MAX = 16_777_216;
/** The most records that a command or a query reads, so that other clients do not wait long for it. */
export const READS_MAX = 16_384;
/**
 * The most ranges in a transaction. An empty entry has enough reads to begin them all and then read `READS_MAX`
 * records.
 */
export const RANGES_MAX = 192;
/** Reading a large value counts as one more read for each of this many bytes. */
const READ_BYTES = 1_024;

export function readsOf(valueBytes: number): number {
  return 1 + Math.floor(valueBytes / READ_BYTES);
}

/** Counts a lookup as reads of the entry. The store itself counts the rows of scans. @throws Exhausted */
export function countLookup(reads: number, { budget }: Pick<RawQueryContext, 'budget'>): void {
  if (budget.begin(0, reads) !== null) throw new Exhausted(STATE_KEY);
}

export interface Found {
  readonly key: Uint8Array;
  readonly newest: Newest;
}

export interface Portion {
  readonly found: readonly Found[];
  /** The key to continue from, or null at the end. */
  readonly next: Uint8Array | null;
}

/** Existing keys, at most as many as a command may change. */
export async function readRange(
  range: Keys & { readonly isRange: true },
  context: Pick<RawQueryContext, 'state'>,
  readsMax: number,
  changesMax: number = CHANGES_MAX,
): Promise<Portion & { readonly reads: number }> {
  const { start, end } = newestRange(range.start, range.end);
  const found: Found[] = [];
  let reads = 0;
  let bytes = 0;
  for await (const [at, record] of context.state.scan(start, end)) {
    const key = keyOfNewest(at);
    const newest = read(at, NEWEST, record);
    bytes += newest.bytes;
    const isFull = found.length === changesMax || (bytes > CHANGED_BYTES_MAX && found.length > 0);
    if (isFull || reads === readsMax) return { found, next: key, reads };
    reads++;
    if (!newest.isDeleted) found.push({ key, newest });
  }
  return { found, next: null, reads };
}

export class Ranges {
  readonly #context: RawQueryContext;
  readonly #portions: ReadonlyMap<Keys, Portion>;
  /** How many of the `READS_MAX` reads are left. */
  #left: number;

  constructor(
    context: RawQueryContext,
    portions: ReadonlyMap<Keys, Portion> = new Map(),
    left: number = READS_MAX,
  ) {
    this.#context = context;
    this.#portions = portions;
    this.#left = left;
  }

  static async read(ranges: readonly Keys[], context: RawQueryContext): Promise<Ranges> {
    const portions = new Map<Keys, Portion>();
    let left = READS_MAX;
    for (const range of ranges) {
      if (!range.isRange) continue;
      const portion = await readRange(range, context, left, READS_MAX);
      left -= portion.reads;
      portions.set(range, portion);
    }
    return new Ranges(context, portions, left);
  }

  /** All existing keys of a range. Throws if there are too many, because an incomplete list would be wrong. */
  all(named: Keys): readonly Found[] {
    if (!named.isRange) {
      const newest = findNewest(this.#context.state, named.key);
      return newest === null || newest.isDeleted ? [] : [{ key: named.key, newest }];
    }
    const portion = this.#portions.get(named);
    if (portion === undefined || portion.next !== null) throw new Rejected('too-many-operations');
    return portion.found;
  }

  value(newest: Newest): Uint8Array {
    const reads = readsOf(newest.bytes);
    this.#left -= reads;
    if (this.#left < 0) throw new Rejected('too-many-operations');
    countLookup(reads, this.#context);
    return presentWrite(this.#context.state, newest).value;
  }
}

/** All ranges in a transaction, including those of nested transactions and of both branches. */
export function rangesOf(transaction: Transaction, found: Keys[] = []): readonly Keys[] {
  for (const { keys } of transaction.compares) if (keys.isRange) found.push(keys);
  for (const branch of [transaction.then, transaction.else])
    for (const operation of branch)
      if (operation.type === 'transaction') rangesOf(operation, found);
      else if (operation.type === 'delete' && operation.keys.isRange) found.push(operation.keys);
  return found;
}
