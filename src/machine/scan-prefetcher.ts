/**
 * Prefetches the first rows of an entry's scans in parallel. Otherwise each scan would wait for a database thread in
 * turn, and delay all clients. The prefetched rows cannot become stale, because an entry is written only after all its
 * commands have run.
 */
import { equalBytes } from '../base/bytes.ts';
import type { DatabaseIterator, DatabaseReader } from './database.ts';
import { itemDbKeyRange } from './layout.ts';
import type { EntryToExecute } from './machine.ts';
import type { KeyRange, RawMachine } from './raw.ts';

/**
 * How many scans are prefetched at once. Each holds its first rows in memory, and more scans would delay the log's
 * writes, which use the same threads.
 */
const AHEAD = 16;
/** Most scans end within this many rows. A1: concurrent scans take turns by this size, so it must never change. */
export const PREFETCH_ROWS = 64;

export interface PrefetchedScan {
  readonly iterator: DatabaseIterator;
  readonly first: ReturnType<DatabaseIterator['nextv']>;
}

export interface PlannedScan extends KeyRange {
  readonly commandIndex: number;
}

/** The scans of an entry, in the order in which its commands run. */
export function planScans(
  { requests }: EntryToExecute,
  machine: RawMachine,
): readonly PlannedScan[] {
  const scans: PlannedScan[] = [];
  if (machine.scanOf === undefined) return scans;
  let commandIndex = 0;
  for (const { commands } of requests)
    for (const command of commands) {
      const range = machine.scanOf(command);
      if (range !== null) scans.push({ ...range, commandIndex });
      commandIndex++;
    }
  return scans;
}

export class ScanPrefetcher {
  readonly #database: Pick<DatabaseReader, 'iterator'>;
  readonly #planned: readonly PlannedScan[];
  /**
   * `#at` is the index of the next scan in `#planned`. `#begun` holds the scans from that index on that are already
   * prefetching.
   */
  #at = 0;
  readonly #begun: PrefetchedScan[] = [];
  /** The prefetched scans that no command used. After the first, nothing more is prefetched: it could be in vain, too. */
  readonly #closing: Promise<void>[] = [];

  /** `planned` is in the order in which the commands run. */
  constructor(database: Pick<DatabaseReader, 'iterator'>, planned: readonly PlannedScan[] = []) {
    this.#database = database;
    this.#planned = planned;
  }

  /**
   * Returns the command's prefetched scan of `range`, or starts a new scan. The caller must close it. Also closes the
   * unused scans of earlier commands.
   */
  take(range: KeyRange, commandIndex: number): PrefetchedScan {
    const ahead = this.#planned;
    let at = this.#at;
    while ((ahead[at]?.commandIndex ?? Infinity) < commandIndex) at++;
    this.#drop(at - this.#at);
    this.#at = at;
    const next = ahead[at];
    if (next?.commandIndex !== commandIndex || !isSame(next, range)) return this.#begin(range);
    const end = at + (this.#closing.length === 0 ? AHEAD : 1);
    for (const each of ahead.slice(at + this.#begun.length, end))
      this.#begun.push(this.#begin(each));
    this.#at++;
    return this.#begun.shift() as PrefetchedScan;
  }

  #begin({ start, end }: KeyRange): PrefetchedScan {
    const iterator = this.#database.iterator(itemDbKeyRange(start, end));
    const first = iterator.nextv(PREFETCH_ROWS);
    // This prevents an unhandled rejection. The command that uses the scan still gets the error.
    first.catch(() => undefined);
    return { iterator, first };
  }

  /** Closes the scans that were not used. */
  async close(): Promise<void> {
    this.#drop(this.#begun.length);
    await Promise.all(this.#closing);
  }

  #drop(count: number): void {
    // Nobody has used their rows, so it does not matter whether those were complete (D9).
    for (const { iterator } of this.#begun.splice(0, count))
      this.#closing.push(iterator.close().catch(() => undefined));
  }
}

function isSame(a: KeyRange, b: KeyRange): boolean {
  if (a.end === null || b.end === null) return a.end === b.end && equalBytes(a.start, b.start);
  return equalBytes(a.start, b.start) && equalBytes(a.end, b.end);
}
