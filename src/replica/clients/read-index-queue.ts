/**
 * Plain Raft: holds linearizable reads until the core has obtained a read index, and this node has applied it
 * (`consensus/raft/read-index.ts`). Reads that arrive meanwhile share the next request, because the index of the
 * present one may be too old for them.
 */
import { FairQueue } from '../../base/fair-queue.ts';
import { limits } from '../../base/limits.ts';
import type { ClientId, LogIndex } from '../../consensus/model/ids.ts';
import type { ReceivedRead } from './client-responder.ts';

export interface ReadIndexQueueDeps {
  readonly applied: () => number;
  /** Asks the core for a read index. `onReadIndex` gets the answer. */
  readonly request: () => void;
  readonly answer: (read: ReceivedRead) => void;
  /** Notifies the client that it must order the read in the log. */
  readonly fail: (read: ReceivedRead) => void;
}

export class ReadIndexQueue {
  readonly #deps: ReadIndexQueueDeps;
  readonly #waiting: FairQueue<ClientId, ReceivedRead>;
  /** The reads of the present request. `index` is Infinity until the core has answered. */
  #batch: { readonly reads: ReceivedRead[]; index: number } | null = null;

  constructor(deps: ReadIndexQueueDeps) {
    this.#deps = deps;
    const bounds = {
      laneBytesMax: limits.clientQueueBytesMax,
      bytesMax: limits.queuedReadsBytesMax,
    };
    this.#waiting = new FairQueue(bounds, deps.fail);
  }

  add(read: ReceivedRead): void {
    const { client } = read.statement;
    if (this.#waiting.lengthOf(client) >= limits.readsPerClientMax) this.#deps.fail(read);
    else this.#waiting.push(client, read, read.query.length);
  }

  /** Requests an index for the waiting reads, unless earlier reads still wait for theirs. */
  flush(): void {
    if (this.#batch !== null || this.#waiting.length === 0) return;
    this.#batch = { reads: this.#takeWaiting(), index: Infinity };
    this.#deps.request();
  }

  onReadIndex(index: LogIndex | null): void {
    if (this.#batch === null) return;
    if (index === null) return this.#endBatch(this.#deps.fail);
    this.#batch.index = index;
    this.onApplied(this.#deps.applied());
  }

  onApplied(index: number): void {
    if (this.#batch !== null && index >= this.#batch.index) this.#endBatch(this.#deps.answer);
  }

  /** Fails all reads. The caller adds none afterwards. */
  close(): void {
    this.#endBatch(this.#deps.fail);
    for (const read of this.#takeWaiting()) this.#deps.fail(read);
  }

  #endBatch(end: (read: ReceivedRead) => void): void {
    const reads = this.#batch?.reads ?? [];
    this.#batch = null;
    for (const read of reads) end(read);
  }

  #takeWaiting(): ReceivedRead[] {
    const reads: ReceivedRead[] = [];
    for (let next = this.#waiting.take(); next !== null; next = this.#waiting.take())
      reads.push(next.item);
    return reads;
  }
}
