/**
 * D9: a read is complete, or it fails. LevelDB's iterators skip what they cannot read, and only remember the error.
 * classic-level asks for it at the end of the range, which a page of a scan never reaches, or when the iterator is
 * aborted. So an iterator that is closed early is aborted first, and read once more.
 */
import { errorCodes } from '../../platform/error-code.ts';
import type { SeekingIterator } from '../restore-state.ts';

type Rows = ReturnType<SeekingIterator['nextv']>;

/** The abort itself, or a snapshot or database that was closed first, because nobody awaits the answer any more. */
const NO_READ_ERROR = /^LEVEL_(?:ABORTED|\w+_NOT_OPEN)$/u;

/** Keeps the first error. */
export class FailureLatch {
  #first: { readonly error: unknown } | null = null;

  raise(error: unknown): never {
    this.#first ??= { error };
    throw error;
  }

  throwIfSet(): void {
    if (this.#first !== null) throw this.#first.error;
  }
}

export class CheckedIterator implements SeekingIterator {
  readonly #inner: SeekingIterator;
  readonly #owner: FailureLatch;
  /** classic-level reports an error once, and then pretends that the range has ended. */
  readonly #own = new FailureLatch();
  #abort = (): void => undefined;
  /** The last read, which resolves to whether its rows are unconfirmed. */
  #isUnconfirmed = Promise.resolve(false);
  #closing: Promise<void> | null = null;

  /** `owner` gets the errors that show only when the iterator is closed. */
  constructor(open: (signal: AbortSignal) => SeekingIterator, owner: FailureLatch) {
    // Not a real signal, because abstract-level refuses to read once `aborted` is true.
    const signal = {
      addEventListener: (_: string, abort: () => void) => void (this.#abort = abort),
      removeEventListener: () => undefined,
    };
    this.#inner = open(signal as unknown as AbortSignal);
    this.#owner = owner;
  }

  seek(key: Uint8Array): void {
    this.#inner.seek(key);
  }

  async nextv(size: number): Rows {
    this.#own.throwIfSet();
    // Once the iterator is closed, the read below fails.
    if (this.#closing !== null) await this.#closing;
    const read = this.#inner.nextv(size).catch((error: unknown) => this.#own.raise(error));
    this.#isUnconfirmed = read.then(
      (rows) => rows.length > 0,
      () => false,
    );
    return read;
  }

  close(): Promise<void> {
    return (this.#closing ??= this.#close());
  }

  async #close(): Promise<void> {
    try {
      if (!(await this.#isUnconfirmed)) return;
      this.#abort();
      await this.#inner.nextv(1);
    } catch (error) {
      if (!errorCodes(error).some((code) => NO_READ_ERROR.test(code))) this.#owner.raise(error);
    } finally {
      await this.#inner.close();
    }
  }
}
