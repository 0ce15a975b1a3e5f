/**
 * L2: backpressure for reads. While a connection has not taken its earlier answers, its reads wait here, where they
 * take far less memory than their answers would.
 */
import { limits } from '../../base/limits.ts';
import { SharedBudget } from '../../base/shared-budget.ts';
import type { ClientId } from '../../consensus/model/ids.ts';
import type { ClientConnection, Links } from '../ports.ts';
import { connectionKeyOf } from './client-inbox.ts';
import type { QueuedRead, ReadQueue } from './read-queue.ts';

/** The memory that a waiting read takes besides its query. */
export const READ_OVERHEAD_BYTES = 1_024;

export interface DeferrableRead extends QueuedRead {
  readonly from: ClientConnection;
  /** The same for all copies of a query. */
  readonly answerId: string;
  readonly queryBytes: number;
}

export interface DeferredReadsDeps {
  readonly links: Pick<Links, 'isAnswerInTransit' | 'isBacklogged' | 'whenDrained'>;
  readonly reads: Pick<ReadQueue, 'add'>;
}

export class DeferredReads {
  readonly #deps: DeferredReadsDeps;
  /** By `connectionKeyOf`, and then by answer id, in order of arrival. */
  readonly #waiting = new Map<string, Map<string, DeferrableRead>>();
  readonly #budget = new SharedBudget<ClientId, DeferrableRead>(
    limits.deferredReadsBytesMax,
    (read) => {
      this.#waiting.get(connectionKeyOf(read.from))?.delete(read.answerId);
      read.refuse();
    },
  );

  constructor(deps: DeferredReadsDeps) {
    this.#deps = deps;
  }

  /** Passes a read to the queue once its connection can take the answer. The backlog may also begin while it is queued. */
  add(read: DeferrableRead): void {
    if (this.#holdsBack(read)) return;
    this.#deps.reads.add(read.from.client, read.queryBytes, {
      run: () => (this.#holdsBack(read) ? Promise.resolve() : read.run()),
      refuse: read.refuse,
    });
  }

  /** Returns false if the read may run now. Otherwise it waits, is refused, or is dropped as a copy (C4). */
  #holdsBack(read: DeferrableRead): boolean {
    const { links } = this.#deps;
    if (links.isAnswerInTransit(read.from, read.answerId)) return true;
    if (!links.isBacklogged(read.from)) return false;
    const key = connectionKeyOf(read.from);
    const waiting = this.#waiting.get(key) ?? new Map<string, DeferrableRead>();
    if (waiting.has(read.answerId)) return true;
    const isFull =
      waiting.size >= limits.readsPerClientMax ||
      !this.#budget.add(read.from.client, read, read.queryBytes + READ_OVERHEAD_BYTES);
    if (isFull) {
      read.refuse();
      return true;
    }
    if (!this.#waiting.has(key)) this.#resumeWhenDrained(read.from);
    this.#waiting.set(key, waiting.set(read.answerId, read));
    return true;
  }

  #resumeWhenDrained(from: ClientConnection): void {
    this.#deps.links.whenDrained(from, () => {
      for (const read of this.#take(from)) this.add(read);
    });
  }

  drop(ended: ClientConnection): void {
    this.#take(ended);
  }

  clear(): void {
    this.#waiting.clear();
    this.#budget.clear();
  }

  #take(from: ClientConnection): readonly DeferrableRead[] {
    const reads = [...(this.#waiting.get(connectionKeyOf(from))?.values() ?? [])];
    this.#waiting.delete(connectionKeyOf(from));
    for (const read of reads) this.#budget.delete(from.client, read);
    return reads;
  }
}
