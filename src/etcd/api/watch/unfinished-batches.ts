/**
 * Keeps the batches of the history that were sent only in part. Large previous values can end a batch after one write,
 * and reading its whole page again for each would take most of the time.
 */
import { unsealErrorOf } from '../state/sealing.ts';
import type { EtcdStateReader } from '../state/state-reader.ts';
import type { HistoryBatch } from './history.ts';

/** Watches at so many places in the history can take turns. Each batch holds up to one page. */
const BATCHES_MAX = 4;

export class UnfinishedBatches {
  #batches: readonly HistoryBatch[] = [];

  keep(batch: HistoryBatch): void {
    // W21: a missing sealing key may have arrived by the next read.
    if (batch.writes.some((write) => unsealErrorOf(write) !== null)) return;
    this.#batches = [...this.#batches, batch].slice(-BATCHES_MAX);
  }

  /** Removes the batch that has the revision `from`, and returns it from there on; null if the history must be read. */
  async take(state: EtcdStateReader, from: number): Promise<HistoryBatch | null> {
    const batch = this.#batches.find(
      ({ writes, to }) => (writes[0]?.revision ?? to) <= from && from < to,
    );
    if (batch === undefined) return null;
    this.#batches = this.#batches.filter((each) => each !== batch);
    const { compacted, revision } = await state.ask({ type: 'state' }, 'known');
    if (compacted >= from) return null;
    const writes = batch.writes.filter((write) => write.revision >= from);
    return { writes, to: batch.to, newest: Math.max(batch.newest, revision) };
  }

  clear(): void {
    this.#batches = [];
  }
}
