/**
 * Reads for clients: of the state (C5), and of the results of repeated requests (C2). The threads that read also write
 * the log, so only a few reads run at once. Clients take turns.
 */
import { FairQueue } from '../base/fair-queue.ts';
import { limits } from '../base/limits.ts';
import type { ClientId } from '../consensus/model/ids.ts';
import type { ClientFairScheduler } from './client-accounts.ts';

/** The queue calls exactly one of the two functions, unless it is cleared first. */
export interface QueuedRead {
  readonly run: () => Promise<void>;
  /** Called if the queue is full, or if the read is later evicted in favour of a client with fewer reads. */
  readonly refuse: () => void;
}

export interface ReadQueueDeps {
  readonly accounts: Pick<ClientFairScheduler, 'isTurnOver'>;
  readonly mayServe: (client: ClientId) => boolean;
  /** Called when a read has ended. */
  readonly wake: () => void;
  readonly onFailure: (error: unknown) => void;
}

export class ReadQueue {
  readonly #deps: ReadQueueDeps;
  readonly #waiting = new FairQueue<ClientId, QueuedRead>(
    { laneBytesMax: limits.clientQueueBytesMax, bytesMax: limits.queuesBytesMax },
    (read) => read.refuse(),
  );
  #running = 0;

  constructor(deps: ReadQueueDeps) {
    this.#deps = deps;
  }

  get length(): number {
    return this.#waiting.length + this.#running;
  }

  get isReady(): boolean {
    return this.#running < limits.readsAtOnceMax && this.#waiting.hasFor(this.#deps.mayServe);
  }

  add(client: ClientId, bytes: number, read: QueuedRead): void {
    if (this.#waiting.lengthOf(client) >= limits.readsPerClientMax) return read.refuse();
    this.#waiting.push(client, read, bytes);
    this.begin();
  }

  begin(): void {
    const { accounts, mayServe, wake, onFailure } = this.#deps;
    while (this.#running < limits.readsAtOnceMax && !accounts.isTurnOver) {
      const next = this.#waiting.take(mayServe);
      if (next === null) return;
      this.#running++;
      next.item.run().then(() => {
        this.#running--;
        this.begin();
        wake();
      }, onFailure);
    }
  }

  clear(): void {
    this.#waiting.clear();
  }
}
