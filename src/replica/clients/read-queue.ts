/**
 * Queues the reads of clients, which read the state (C5) or the results of repeated requests (C2). Clients take turns.
 * Only a few reads run at once, because they share a thread pool with the log's writes.
 */
import { FairQueue } from '../../base/fair-queue.ts';
import { limits } from '../../base/limits.ts';
import type { ClientId } from '../../consensus/model/ids.ts';
import type { ClientFairScheduler } from './client-scheduler.ts';

/** A waiting read. The queue calls either `run` or `refuse`, or neither if it is cleared first. */
export interface QueuedRead {
  readonly run: () => Promise<void>;
  /** Called if the queue is full, or if the read is later evicted in favour of a client with fewer reads. */
  readonly refuse: () => void;
}

export interface ReadQueueDeps {
  readonly scheduler: Pick<ClientFairScheduler, 'isTurnOver'>;
  readonly mayServe: (client: ClientId) => boolean;
  /** How many connections a client has. Each may have `readsPerClientMax` waiting reads. */
  readonly connectionsOf: (client: ClientId) => number;
  /** Called when a read has ended. */
  readonly wake: () => void;
  readonly onFailure: (error: unknown) => void;
}

export class ReadQueue {
  readonly #deps: ReadQueueDeps;
  readonly #waiting = new FairQueue<ClientId, QueuedRead>(
    { laneBytesMax: limits.clientQueueBytesMax, bytesMax: limits.queuedReadsBytesMax },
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
    const readsMax = limits.readsPerClientMax * Math.max(1, this.#deps.connectionsOf(client));
    if (this.#waiting.lengthOf(client) >= readsMax) return read.refuse();
    this.#waiting.push(client, read, bytes);
    this.begin();
  }

  begin(): void {
    const { scheduler, mayServe, wake, onFailure } = this.#deps;
    while (this.#running < limits.readsAtOnceMax && !scheduler.isTurnOver) {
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
