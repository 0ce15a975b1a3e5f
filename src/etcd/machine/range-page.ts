/** Lists one page of the keys in a range, at the current or an earlier revision (W3). */
import type { RawQueryContext, RawStoreReader } from '../../machine/raw.ts';
import { findVersionBefore, type PastVersionResult } from './past-versions.ts';
import { PageBudget } from './page-budget.ts';
import type { RangeQuery, RevisionCounters, EtcdAnswerOfType } from './query.ts';
import {
  parseNewestWriteRecordKey,
  NEWEST_WRITE_RECORD,
  newestWriteRecordRange,
  decodeEtcdRecord,
  type NewestWrite,
} from './records.ts';
import { readNewestWriteOfKey } from './stored-writes.ts';
import type { KeySelector, KeyWrite, WriteId } from './write.ts';
import type { EtcdMachineSizes } from './sizes.ts';

type Result<T> = T | Promise<T>;
type RangeAnswer = EtcdAnswerOfType<'range'>;

/** Where the next page begins. */
interface PageEnd {
  readonly next: Uint8Array;
  readonly resume: WriteId | null;
}

export class RangePageBuilder {
  readonly #query: RangeQuery;
  readonly #at: WriteId;
  readonly #context: RawQueryContext;
  readonly #budget: PageBudget;
  readonly #searchesMax: number;
  readonly #writes: KeyWrite[] = [];
  #count = 0;
  #resume: WriteId | null;

  constructor(query: RangeQuery, at: WriteId, context: RawQueryContext, sizes: EtcdMachineSizes) {
    this.#query = query;
    this.#at = at;
    this.#context = context;
    this.#budget = new PageBudget(context, sizes);
    this.#searchesMax = sizes.searchesMax;
    this.#resume = query.resume;
  }

  answer({ revision, compacted, swept }: RevisionCounters, end: PageEnd | null): RangeAnswer {
    const { next, resume } = end ?? { next: null, resume: null };
    const writes = this.#writes;
    return {
      type: 'range',
      revision,
      compacted,
      swept,
      writes,
      count: this.#count,
      next,
      resume,
    };
  }

  async readRange({
    start,
    end,
  }: KeySelector & { readonly isRange: true }): Promise<PageEnd | null> {
    const range = newestWriteRecordRange(start, end);
    /** Searches for old versions run concurrently, because each of them waits for a storage thread. */
    const searching: VersionSearch[] = [];
    try {
      for await (const [at, record] of this.#context.state.scan(range.start, range.end)) {
        const [key, newest] = [
          parseNewestWriteRecordKey(at),
          decodeEtcdRecord(at, NEWEST_WRITE_RECORD, record),
        ];
        if (this.#isFull) return (await this.#addAll(searching)) ?? { next: key, resume: null };
        const past = this.#findBefore(key, newest);
        let ended: PageEnd | null = null;
        if (past instanceof Promise || searching.length > 0) {
          searching.push({ key, newest, past: Promise.resolve(past) });
          if (searching.length === this.#searchesMax) ended = await this.#addAll(searching);
        } else ended = this.#add(key, newest, past);
        if (ended !== null) return ended;
      }
      return await this.#addAll(searching);
    } finally {
      // Waits for all searches, because they read a state that is only held until this query ends.
      await Promise.allSettled(searching.map(({ past }) => past));
    }
  }

  readOne(key: Uint8Array, newest: NewestWrite): Result<PageEnd | null> {
    if (this.#isFull) return { next: key, resume: null };
    const past = this.#findBefore(key, newest);
    return past instanceof Promise
      ? past.then((found) => this.#add(key, newest, found))
      : this.#add(key, newest, past);
  }

  get #isBelowLimit(): boolean {
    return this.#writes.length < this.#query.limit;
  }

  get #isFull(): boolean {
    return this.#budget.isExhausted || !(this.#isBelowLimit || this.#query.isCounting);
  }

  #findBefore(key: Uint8Array, newest: NewestWrite): Result<PastVersionResult> {
    const search = { context: this.#context, budget: this.#budget };
    const past = findVersionBefore(this.#at, key, newest, this.#resume, search);
    this.#resume = null;
    // The search may fail while the scan waits for the disk. `#addAll` throws its error later.
    if (past instanceof Promise) past.catch(() => undefined);
    return past;
  }

  /** Waits for the searches, adds their keys to the page in order, and empties `searching`. */
  async #addAll(searching: VersionSearch[]): Promise<PageEnd | null> {
    const found = await Promise.allSettled(searching.map(({ past }) => past));
    for (const [at, { key, newest }] of searching.splice(0).entries()) {
      const past = found[at] as PromiseSettledResult<PastVersionResult>;
      if (past.status === 'rejected') throw past.reason;
      const ended = this.#add(key, newest, past.value);
      if (ended !== null) return ended;
    }
    return null;
  }

  /** Adds a key. Returns where to continue if the page is full, and otherwise null. */
  #add(key: Uint8Array, newest: NewestWrite, past: PastVersionResult): PageEnd | null {
    if (!this.#isBelowLimit && !this.#query.isCounting) return { next: key, resume: null };
    if (past.type === 'more') return { next: key, resume: past.from };
    if (past.type === 'none') return null;
    if (this.#isBelowLimit) {
      const { withValues } = this.#query;
      const { state } = this.#context;
      const write = past.write ?? writeOf(key, newest, withValues, state, this.#budget);
      const shown = withValues ? write : { ...write, value: NO_VALUE };
      if (!this.#budget.takeWrite(shown)) return { next: key, resume: null };
      this.#writes.push(shown);
    }
    this.#count++;
    return null;
  }
}

interface VersionSearch {
  readonly key: Uint8Array;
  readonly newest: NewestWrite;
  readonly past: Promise<PastVersionResult>;
}

const NO_VALUE = new Uint8Array();

function writeOf(
  key: Uint8Array,
  newest: NewestWrite,
  withValue: boolean,
  state: RawStoreReader,
  budget: PageBudget,
): KeyWrite {
  const { revision, place, created, version, lease } = newest;
  if (!withValue)
    return { revision, place, key, value: NO_VALUE, created, version, lease, previous: null };
  budget.lookUp(newest.bytes);
  return readNewestWriteOfKey(state, newest);
}
