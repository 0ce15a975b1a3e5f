/** G7: tracks the sizes of the last committed entries, so that a leader can measure the lag of a node in bytes. */
import { limits } from '../../base/limits.ts';
import type { Entry } from '../model/entry.ts';

export class RecentCommittedBytes {
  /** The oldest entry comes first. */
  readonly #entries: { readonly index: number; readonly bytes: number }[] = [];
  #bytes = 0;
  /** A node that has not committed this index lags too far. Entries that this process has not seen count as empty. */
  requiredIndex = 0;

  get sizes(): Readonly<Record<'entries', number>> {
    return { entries: this.#entries.length };
  }

  add({ header: { index }, payload }: Entry): void {
    // A node without any entry of this epoch does not follow the leader yet, however little it lacks.
    this.requiredIndex ||= index;
    this.#entries.push({ index, bytes: payload.length });
    this.#bytes += payload.length;
    for (let oldest = this.#entries[0]; oldest !== undefined; oldest = this.#entries[0]) {
      if (this.#bytes <= limits.readyLagBytesMax && this.#entries.length <= limits.readyLagMax)
        return;
      this.#entries.shift();
      this.#bytes -= oldest.bytes;
      this.requiredIndex = oldest.index;
    }
  }
}
