/**
 * A1: hides the database's timing from a command that scans concurrently. Scans are the only store operations that
 * wait. Their results and charges would depend on which read ends first, on where its batch ends, and on how far the
 * command's other promises have come by then. So a command gets its rows
 *
 * - in pages that depend only on the records,
 * - in the order in which it has asked for them,
 * - and only while none of its promises can continue.
 */
import type { DatabaseIterator } from './database.ts';
import type { DatabaseRow } from './merge.ts';
import { PREFETCH_ROWS, type PrefetchedScan } from './scan-prefetcher.ts';
import { isStackOverflow, requireFreeStack } from './stack.ts';

/**
 * A page ends with the row that exceeds this size. Results depend on it, so it must never change. LevelDB's batches
 * end there in 0.6.0, so a replay takes an order that a node of that release could have taken.
 */
const PAGE_BYTES = 131_072;
/**
 * At the end of a range, LevelDB answers without the disk, and in 0.6.0 after this many microtasks. A command's other
 * promises advance meanwhile, which decides the order of its writes. So these numbers must never change either.
 */
const MICROTASKS_AT_END = { read: 4, closeAfter: { 'last-rows': 7, 'empty-page': 5 } } as const;

declare function setImmediate(callback: () => void): unknown;
/** Taken at the import, because a program's tests may fake it later. Browsers lack it, and the playground loads this file. */
const realSetImmediate = typeof setImmediate === 'undefined' ? null : setImmediate;

/** Resolves when all pending promise callbacks have run. It reads no clock, and built-in machines never need it. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => void (realSetImmediate ?? setImmediate)(resolve));
}

async function afterMicrotasks<T>(count: number, value: T): Promise<T> {
  for (let left = count; left > 0; left--) await Promise.resolve();
  return value;
}

function never(): Promise<never> {
  return new Promise(() => undefined);
}

/** Regroups the batches of a database into pages. */
class PageReader {
  readonly #iterator: DatabaseIterator;
  #first: PrefetchedScan['first'] | null;
  /** The rest of the last batch, in descending order. */
  #rest: DatabaseRow[] = [];
  #closed: Promise<void> | null = null;
  /** A scan ends with an empty page. Once a page has reached the end of the range, the scan needs the disk no more. */
  progress: 'reading' | 'last-rows' | 'empty-page' = 'reading';

  constructor({ iterator, first }: PrefetchedScan) {
    this.#iterator = iterator;
    this.#first = first;
  }

  async read(size: number): Promise<readonly DatabaseRow[]> {
    const page: DatabaseRow[] = [];
    for (let bytes = 0; page.length < size && bytes <= PAGE_BYTES;) {
      if (this.#rest.length === 0)
        this.#rest = (await (this.#first ?? this.#iterator.nextv(size - page.length))).toReversed();
      this.#first = null;
      const row = this.#rest.pop();
      if (row === undefined) {
        this.progress = page.length > 0 ? 'last-rows' : 'empty-page';
        break;
      }
      page.push(row);
      bytes += row[0].length + row[1].length;
    }
    return page;
  }

  close(): Promise<void> {
    this.#rest = [];
    return (this.#closed ??= this.#iterator.close());
  }
}

type Answer = Uint8Array | Promise<Uint8Array>;

/** Sequences the scans of one command or query, and records the errors of the database (A2). */
export class ScanSequencer {
  readonly #scans: PageReader[] = [];
  /** Resolves when all operations so far have had their turn. */
  #last: Promise<unknown> = Promise.resolve();
  #hasEnded = false;
  #failure: { readonly error: unknown } | null = null;

  /**
   * Runs the command, and then closes its scans, also those that it has abandoned.
   *
   * @throws the first error of the database, even if the command has caught it, or has not waited for it (A2)
   */
  run(command: () => Answer): Answer {
    try {
      const answer = command();
      if ('then' in answer || this.#needsCleanup) return this.#endAfter(() => answer);
      this.#hasEnded = true;
      return answer;
    } catch (error) {
      return this.#endAfter(() => {
        throw error;
      });
    }
  }

  get #needsCleanup(): boolean {
    return this.#scans.length > 0 || this.#failure !== null;
  }

  /** A2: an error of `call` stops the node when the command ends. So `call` must not use the state machine's arrays. */
  callDatabase<T>(call: () => T): T {
    try {
      return call();
    } catch (error) {
      if (!isStackOverflow(error)) this.#failure ??= { error };
      throw error;
    }
  }

  /**
   * Begins a scan. Its caller must await each operation before the next one. A2: each operation first checks the stack,
   * because an overflow within it would count as an error of the database.
   */
  open(begin: () => PrefetchedScan): PrefetchedScan {
    if (this.#hasEnded) return { iterator: { nextv: never, close: never }, first: never() };
    requireFreeStack();
    const pages = new PageReader(this.callDatabase(begin));
    this.#scans.push(pages);
    const iterator: DatabaseIterator = {
      nextv: (size) => {
        requireFreeStack();
        if (pages.progress === 'reading') return this.#enqueue(() => pages.read(size));
        pages.progress = 'empty-page';
        return afterMicrotasks(MICROTASKS_AT_END.read, []);
      },
      close: () => {
        requireFreeStack();
        if (pages.progress === 'reading') return this.#enqueue(() => pages.close());
        void this.#watch(pages.close());
        return afterMicrotasks(MICROTASKS_AT_END.closeAfter[pages.progress], undefined);
      },
    };
    return { iterator, first: this.#enqueue(() => pages.read(PREFETCH_ROWS)) };
  }

  /** Starts an operation at once, so that reads overlap, but withholds its outcome until its turn. */
  async #enqueue<T>(start: () => Promise<T>): Promise<T> {
    if (this.#hasEnded) return never();
    const operation = start();
    this.#last = Promise.all([this.#watch(operation), this.#last.then(nextTurn)]);
    await this.#last;
    // A2: an abandoned scan must neither charge nor write in a later command.
    return this.#hasEnded ? never() : operation;
  }

  async #watch(operation: Promise<unknown>): Promise<void> {
    await operation.catch((error: unknown) => (this.#failure ??= { error }));
  }

  async #endAfter(outcome: () => Answer): Promise<Uint8Array> {
    try {
      return await outcome();
    } finally {
      this.#hasEnded = true;
      if (this.#needsCleanup) await this.#closeAll();
    }
  }

  async #closeAll(): Promise<void> {
    // An abandoned loop may still be running through its page.
    await this.#last.then(nextTurn);
    // D9: only a closed scan is known to be complete.
    await Promise.all(this.#scans.map((pages) => this.#watch(pages.close())));
    if (this.#failure !== null) throw this.#failure.error;
  }
}
