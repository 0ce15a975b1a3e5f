/** G7: tracks the sizes of the last committed entries, so that a leader can measure the lag of a node in bytes. */
import { limits } from '../../base/limits.ts';
import type { Entry } from '../model/entry.ts';

interface CommittedEntrySize {
  readonly index: number;
  readonly bytes: number;
  readonly committedAtMs: number;
}

export class RecentCommittedBytes {
  /** The oldest entry comes first. Entries that this process has not seen count as empty. */
  readonly #entries: CommittedEntrySize[] = [];
  /** A node that has not committed this index lags, however few bytes it lacks. */
  #requiredIndex = 0;

  get sizes(): Readonly<Record<'entries', number>> {
    return { entries: this.#entries.length };
  }

  add({ header: { index }, payload }: Entry, committedAtMs: number): void {
    // A node without any entry of this epoch does not follow the leader yet.
    this.#requiredIndex ||= index;
    this.#entries.push({ index, bytes: payload.length, committedAtMs });
    if (this.#entries.length <= limits.readyLagMax) return;
    this.#entries.shift();
    this.#requiredIndex = index - limits.readyLagMax;
  }

  /** Whether a node with this commit index lacks too much. Bytes count only if they were committed by `dueMs`. */
  isLagging(committed: number, dueMs: number): boolean {
    const missingBytes = this.#entries
      .filter(({ index, committedAtMs }) => index > committed && committedAtMs <= dueMs)
      .reduce((sum, { bytes }) => sum + bytes, 0);
    return committed < this.#requiredIndex || missingBytes > limits.readyLagBytesMax;
  }
}
