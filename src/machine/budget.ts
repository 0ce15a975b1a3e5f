/**
 * Limits how much an entry and a request may read, execute and return. The limits depend only on the log, so all nodes
 * agree.
 */
import { limits } from '../base/limits.ts';
import type { ResultCode } from './error-result.ts';
import type { Budget } from './raw.ts';

/** Every result of a put, delete or increment, and every error, fits this size. */
export const SMALL_RESULT_BYTES_MAX = 32;

/**
 * The reads and result bytes that all requests of a log entry share, so that no batch of reads can block the cluster or
 * fill its memory.
 */
export class EntryExecutionBudget {
  resultBytes: number = limits.entryResultBytesMax;
  reads: number = limits.entryReadsMax;
  /**
   * The bytes left for replies to duplicate requests. This does not affect the state: a reply that does not fit is just
   * not sent now.
   */
  #repeatedBytes: number = limits.entryResultBytesMax;

  /** Reserves bytes for the reply to a duplicate request. Returns false if too few are left. */
  repeat(bytes: number): boolean {
    if (bytes > this.#repeatedBytes) return false;
    this.#repeatedBytes -= bytes;
    return true;
  }
}

export class RequestBudget implements Budget {
  readonly #entry: EntryExecutionBudget;
  #operations: number = limits.operationsPerRequestMax;
  #resultBytes: number = limits.resultBytesMax;
  #work = 0;
  /** Commands without a result so far. `SMALL_RESULT_BYTES_MAX` are reserved for each. */
  #unanswered: number;

  constructor(entry: EntryExecutionBudget, commands: number) {
    this.#entry = entry;
    this.#unanswered = commands;
  }

  /**
   * The cost of the request so far: for each command the larger of its operations and reads, plus the rows that scans
   * have read.
   */
  get work(): number {
    return this.#work;
  }

  get reads(): number {
    return this.#entry.reads;
  }

  /** Reserves a command's operations, and its reads if it reads. Returns null, or the error for the command. */
  begin(operations: number, reads: number): ResultCode | null {
    if (operations > this.#operations) return 'too-many-operations';
    if (reads > 0 && reads > this.#entry.reads) return 'busy';
    this.#operations -= operations;
    this.#entry.reads -= reads;
    this.#work += Math.max(operations, reads);
    return null;
  }

  /** Counts another read of a scan. Returns false if the entry has none left. */
  readOne(): boolean {
    if (this.#entry.reads === 0) return false;
    this.#entry.reads--;
    this.#work++;
    return true;
  }

  #bytesLeftInRequest(): number {
    return this.#resultBytes - SMALL_RESULT_BYTES_MAX * (this.#unanswered - 1);
  }

  room(): number {
    return Math.min(this.#bytesLeftInRequest(), this.#entry.resultBytes);
  }

  /** Null if a result of this size fits, otherwise the error that replaces it. */
  refuses(resultBytes: number): ResultCode | null {
    if (resultBytes <= SMALL_RESULT_BYTES_MAX) return null;
    if (resultBytes > this.#bytesLeftInRequest()) return 'result-too-large';
    return resultBytes > this.#entry.resultBytes ? 'busy' : null;
  }

  /** Ends a command, and charges the size of its result to the request and the entry. */
  end(resultBytes: number): void {
    this.#resultBytes -= resultBytes;
    this.#entry.resultBytes = Math.max(0, this.#entry.resultBytes - resultBytes);
    this.#unanswered--;
  }
}
