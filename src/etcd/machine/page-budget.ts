/** Bounds the work and size of one page of an answer, so that other clients do not wait long. */
import { limits } from '../../base/limits.ts';
import type { RawQueryContext } from '../../machine/raw.ts';
import { chargeLookupBudget, valueReadCost } from './ranges.ts';
import type { KeyWrite } from './write.ts';
import type { EtcdMachineSizes } from './sizes.ts';

/**
 * The bytes that each write adds to an answer, besides its key and value. `ANSWER_BYTES` is the fixed overhead of the
 * answer, including its continuation key.
 */
export const ANSWER_OVERHEAD_PER_WRITE = 64;
const ANSWER_BYTES = 64 + limits.keyBytesMax;
/**
 * Looking up a record delays the node's other work more than reading it in a scan, so a lookup counts as several reads.
 */
const LOOKUP_READS = 8;

/** Tracks how many more reads and bytes a page may use. The first write always fits, however large it is. */
export class PageBudget {
  #reads: number;
  #bytes: number;
  #isEmpty = true;
  readonly #context: RawQueryContext;

  constructor(context: RawQueryContext, sizes: EtcdMachineSizes) {
    this.#context = context;
    this.#reads = sizes.pageReadsMax;
    this.#bytes = Math.min(context.budget.room() - ANSWER_BYTES, sizes.pageBytesMax);
  }

  get isExhausted(): boolean {
    return this.#reads <= 0;
  }

  /** Counts a row of a scan. `skippedBytes` is the size of its value, if the answer omits that. */
  read(skippedBytes = 0): void {
    this.#reads -= valueReadCost(skippedBytes);
  }

  /** Charges the lookup of a single record, which costs more than a row of a scan. */
  lookUp(valueBytes: number): void {
    const reads = LOOKUP_READS + valueReadCost(valueBytes);
    this.#reads -= reads;
    chargeLookupBudget(reads, this.#context);
  }

  /** Charges a search in the sparse index of writes (`past-versions.ts`), which costs as much as starting a scan. */
  seek(): void {
    const { scanReads } = this.#context;
    this.#reads -= scanReads;
    chargeLookupBudget(scanReads, this.#context);
  }

  /** Returns false if the bytes do not fit into the page. */
  take(bytes: number): boolean {
    const fits = this.#isEmpty || bytes <= this.#bytes;
    if (fits) {
      this.#bytes -= bytes;
      this.#isEmpty = false;
    }
    return fits;
  }

  takeWrite({ key, value }: KeyWrite): boolean {
    return this.take(key.length + (value?.length ?? 0) + ANSWER_OVERHEAD_PER_WRITE);
  }
}
