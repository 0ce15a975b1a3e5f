/**
 * Writes the records that the core wants stored, by group commit. At most one write is under way. The next write
 * contains all records that arrived in the meantime, so they share one sync.
 */
import { assert } from '../base/assert.ts';
import { limits } from '../base/limits.ts';
import type { DiskWriteTicket } from '../consensus/core.ts';
import { memoryBytesOf } from '../consensus/model/entry.ts';
import type { StoreRecord } from '../consensus/model/record.ts';
import type { ReplicaComponentDeps } from './replica-deps.ts';

export interface GroupCommitWriterDeps extends Pick<
  ReplicaComponentDeps,
  'store' | 'syncs' | 'nowMs'
> {
  /** Called when all records up to this ticket are durable. */
  readonly onDurable: (ticket: DiskWriteTicket) => void;
  /** Called after a failed write. The writer writes nothing more. */
  readonly onFailure: (error: unknown) => void;
}

export class GroupCommitWriter {
  readonly #deps: GroupCommitWriterDeps;
  #waiting: StoreRecord[] = [];
  /** The memory of queued entries. They take it even if the core has dropped them. */
  #waitingBytes = 0;
  #writingBytes = 0;
  #highest: DiskWriteTicket = 0;
  #durable: DiskWriteTicket = 0;
  #state: 'idle' | 'writing' | 'failed' = 'idle';

  constructor(deps: GroupCommitWriterDeps) {
    this.#deps = deps;
  }

  get durable(): DiskWriteTicket {
    return this.#durable;
  }

  get idle(): boolean {
    return this.#state !== 'writing' && this.#waiting.length === 0;
  }

  /** How many records wait for the current write to end. */
  get waiting(): number {
    return this.#waiting.length;
  }

  /**
   * Whether too much data waits for the disk. The core's own limit is not enough: in each new term it may drop its
   * entries and accept as many again, and the dropped ones are still written.
   */
  get isFull(): boolean {
    return this.#waitingBytes + this.#writingBytes > limits.writesBytesMax;
  }

  add(ticket: DiskWriteTicket, records: readonly StoreRecord[]): void {
    assert(ticket >= this.#highest, 'tickets ascend');
    this.#highest = ticket;
    for (const record of records) {
      this.#waiting.push(record);
      if (record.type === 'entry') this.#waitingBytes += memoryBytesOf(record.entry);
    }
  }

  /** Starts to write everything that waits, unless a write is under way. */
  flush(): void {
    if (this.#state !== 'idle' || this.#waiting.length === 0) return;
    this.#state = 'writing';
    const group = this.#waiting;
    const ticket = this.#highest;
    this.#waiting = [];
    this.#writingBytes = this.#waitingBytes;
    this.#waitingBytes = 0;
    const { store, syncs, nowMs } = this.#deps;
    const sinceMs = nowMs();
    store.write(group).then(
      () => {
        syncs.add(nowMs() - sinceMs);
        this.#state = 'idle';
        this.#writingBytes = 0;
        this.#durable = ticket;
        this.#deps.onDurable(ticket);
      },
      (error: unknown) => {
        this.#state = 'failed';
        this.#waiting = [];
        this.#deps.onFailure(error);
      },
    );
  }
}
