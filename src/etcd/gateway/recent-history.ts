/**
 * Caches the newest part of the history. A gateway receives it with each new log entry, so synced watches cause no
 * further queries.
 */
import type { RevisionCounters, EtcdAnswerOfType } from '../machine/query.ts';
import { endOfRevision, isEarlierWrite, type KeyWrite, type WriteId } from '../machine/write.ts';

type History = EtcdAnswerOfType<'history'>;

const SHARE_AFTER_EVICTION = 0.875;
const WRITE_BYTES = 256;

function bytesOf({ key, value }: KeyWrite): number {
  return WRITE_BYTES + key.length + (value?.length ?? 0);
}

export class RecentHistoryCache {
  /** The id of the first cached write. All later writes up to `#state.revision` are cached, too. */
  #from: WriteId;
  #state: RevisionCounters;
  #writes: KeyWrite[] = [];
  #bytes = 0;
  readonly #bytesMax: number;

  constructor(state: RevisionCounters, bytesMax: number) {
    this.#bytesMax = bytesMax;
    this.#from = endOfRevision(state.revision);
    this.#state = state;
  }

  /** The first write that is not known yet. */
  get next(): WriteId {
    return endOfRevision(this.#state.revision);
  }

  /** Appends the writes of an answer that begins at `next`, and advances to the answer's revision. */
  add({ writes, revision, compacted, swept }: History): void {
    // Ignores an answer with an earlier revision, which has no new writes. Such an answer can occur even if it proves a
    // later log entry.
    if (revision < this.#state.revision) return;
    this.#state = { revision, compacted, swept };
    for (const { key, value, ...write } of writes) {
      // Copies the bytes, because subarrays would keep the nodes' whole messages in memory.
      const own = { ...write, key: key.slice(), value: value && value.slice() };
      this.#writes.push(own);
      this.#bytes += bytesOf(own);
    }
    if (this.#bytes > this.#bytesMax) this.#evict();
  }

  /** Evicts whole revisions, and more than necessary, because each eviction moves all other writes. */
  #evict(): void {
    const bytesMax = SHARE_AFTER_EVICTION * this.#bytesMax;
    let count = 0;
    for (const write of this.#writes) {
      if (this.#bytes <= bytesMax && !isEarlierWrite(write, this.#from)) break;
      this.#from = endOfRevision(write.revision);
      this.#bytes -= bytesOf(write);
      count++;
    }
    this.#writes.splice(0, count);
  }

  /** Returns the writes from `from` on; null if some of them were evicted. */
  read(from: WriteId): History | null {
    if (isEarlierWrite(from, this.#from) || from.revision < this.#state.compacted) return null;
    const last = this.#writes.findLastIndex((write) => isEarlierWrite(write, from));
    const writes = this.#writes.slice(last + 1);
    return { type: 'history', ...this.#state, writes, next: null };
  }
}
