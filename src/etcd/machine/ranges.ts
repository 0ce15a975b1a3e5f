/**
 * Prefetches the ranges that a transaction compares or deletes. Only range scans wait for the disk, so the transaction
 * can then run synchronously. A prefetched range lacks the keys that the transaction itself puts, so `transaction.ts`
 * adds them when it deletes the range.
 */
import { Rejected } from '../../machine/api.ts';
import { internalBudgetOf, ReadBudgetError, type RawQueryContext } from '../../machine/raw.ts';
import type { EtcdTransaction } from './transaction-layout.ts';
import {
  parseNewestWriteRecordKey,
  NEWEST_WRITE_RECORD,
  NEWEST_WRITE_RECORD_BYTES,
  newestWriteRecordRange,
  decodeEtcdRecord,
  REVISION_COUNTERS_KEY,
  type NewestWrite,
} from './records.ts';
import { findNewestWrite, readNewestWriteOfKey } from './stored-writes.ts';
import type { KeySelector } from './write.ts';
import type { EtcdMachineSizes } from './sizes.ts';

/**
 * The most ranges in a transaction. An entry's unused read budget is enough to start this many scans and then read
 * `RECORD_READS_MAX` records.
 */
export const TRANSACTION_RANGES_MAX = 192;
/** Reading a value costs one extra read for every `READ_BYTES` of its size. */
const READ_BYTES = 1_024;

export function valueReadCost(valueBytes: number): number {
  return 1 + Math.floor(valueBytes / READ_BYTES);
}

/**
 * Charges the reads of a single-record lookup. Scans need no such call, because the store charges their rows. @throws
 * ReadBudgetError
 */
export function chargeLookupBudget(
  reads: number,
  { budget }: Pick<RawQueryContext, 'budget'>,
): void {
  if (budget.begin(0, reads) !== null) throw new ReadBudgetError(REVISION_COUNTERS_KEY);
}

export interface ExistingKey {
  readonly key: Uint8Array;
  readonly newest: NewestWrite;
}

export interface ExistingKeyPage {
  readonly found: readonly ExistingKey[];
  /** The key to continue from, or null at the end. */
  readonly next: Uint8Array | null;
}

/** Returns one page of the range's existing keys, with at most as many keys as one command may change. */
export async function scanExistingKeys(
  range: KeySelector & { readonly isRange: true },
  context: Pick<RawQueryContext, 'state'>,
  { commandReadsMax, changedKeysMax, changedBytesMax }: EtcdMachineSizes,
): Promise<ExistingKeyPage & { readonly reads: number }> {
  const { start, end } = newestWriteRecordRange(range.start, range.end);
  const found: ExistingKey[] = [];
  let reads = 0;
  let bytes = 0;
  for await (const [at, record] of context.state.scan(start, end)) {
    const key = parseNewestWriteRecordKey(at);
    const newest = decodeEtcdRecord(at, NEWEST_WRITE_RECORD, record);
    bytes += newest.bytes;
    const isFull = found.length === changedKeysMax || (bytes > changedBytesMax && found.length > 0);
    if (isFull || reads === commandReadsMax) return { found, next: key, reads };
    reads++;
    if (!newest.isDeleted) found.push({ key, newest });
  }
  return { found, next: null, reads };
}

export class PrefetchedRanges {
  readonly #context: RawQueryContext;
  readonly #pages: ReadonlyMap<KeySelector, ExistingKeyPage>;
  #readsLeft: number;

  constructor(
    context: RawQueryContext,
    left: number,
    pages: ReadonlyMap<KeySelector, ExistingKeyPage> = new Map(),
  ) {
    this.#context = context;
    this.#pages = pages;
    this.#readsLeft = left;
  }

  static async read(
    ranges: readonly KeySelector[],
    context: RawQueryContext,
    sizes: EtcdMachineSizes,
  ): Promise<PrefetchedRanges> {
    const pages = new Map<KeySelector, ExistingKeyPage>();
    let left = sizes.commandReadsMax;
    for (const range of ranges) {
      if (!range.isRange) continue;
      const rest = { ...sizes, commandReadsMax: left, changedKeysMax: Infinity };
      const page = await scanExistingKeys(range, context, rest);
      left -= page.reads;
      pages.set(range, page);
    }
    return new PrefetchedRanges(context, left, pages);
  }

  /** All existing keys of a range. Throws if there are too many, because an incomplete list would be wrong. */
  all(named: KeySelector): readonly ExistingKey[] {
    if (!named.isRange) {
      const newest = findNewestWrite(this.#context.state, named.key);
      return newest === null || newest.isDeleted ? [] : [{ key: named.key, newest }];
    }
    const page = this.#pages.get(named);
    if (page === undefined || page.next !== null) throw new Rejected('too-many-operations');
    return page.found;
  }

  /**
   * W7: releases before 0.11.0 look up a key that the transaction has put once for each range that deletes it. The bytes
   * still count, because they decide whether later commands of the entry get `busy` (A7).
   */
  chargeSkippedLookups(count: number): void {
    if (count > 0) internalBudgetOf(this.#context).countBytes(count * NEWEST_WRITE_RECORD_BYTES);
  }

  value(newest: NewestWrite): Uint8Array {
    const reads = valueReadCost(newest.bytes);
    this.#readsLeft -= reads;
    if (this.#readsLeft < 0) throw new Rejected('too-many-operations');
    chargeLookupBudget(reads, this.#context);
    return readNewestWriteOfKey(this.#context.state, newest).value;
  }
}

/** All ranges in a transaction, including those of nested transactions and of both branches. */
export function transactionRanges(
  transaction: EtcdTransaction,
  found: KeySelector[] = [],
): readonly KeySelector[] {
  for (const { keys } of transaction.compares) if (keys.isRange) found.push(keys);
  for (const branch of [transaction.then, transaction.else])
    for (const operation of branch)
      if (operation.type === 'transaction') transactionRanges(operation, found);
      else if (operation.type === 'delete' && operation.keys.isRange) found.push(operation.keys);
  return found;
}
