/**
 * K1, B1: decides after which entries a node takes snapshots. The _origin_ is the newest snapshot that has a checkpoint
 * entry. A snapshot is due where the log above the origin passes a _mark_, and each mark is twice the previous one. Only
 * the committed log decides this, so all nodes choose the same entries.
 */
import { assert } from '../../base/assert.ts';
import { limits } from '../../base/limits.ts';
import { checkpointOf, positionOf, type Entry } from '../../consensus/model/entry.ts';
import type { Epoch, LogIndex } from '../../consensus/model/ids.ts';
import type { Position } from '../../consensus/model/position.ts';
import {
  DEFAULT_SNAPSHOT_SIZES,
  snapshotSpacingBytes,
  type SnapshotManagerDeps,
  type SnapshotSizeSettings,
} from './ports.ts';

export interface DueSnapshot {
  /** An `aligned` snapshot is the fallback for nodes whose origins differ. A `replacement` is for a lost one (K8). */
  readonly cause: 'mark' | 'backup' | 'aligned' | 'replacement';
  /** False once the node knows that the state is too large for this mark. */
  readonly isWorthwhile: () => boolean;
}

interface SnapshotScheduleDeps extends Pick<
  SnapshotManagerDeps,
  'store' | 'epochs' | 'sizes' | 'onLogUnreadable'
> {
  /** The oldest snapshot that this node has at or above an index. */
  readonly ownFrom: (
    index: LogIndex,
  ) => { readonly position: Position; readonly manifest: { readonly bytes: number } } | undefined;
  /** The size of this node's newest snapshot. */
  readonly stateBytes: () => number;
}

/** The log is overdue at this multiple of the spacing, where it has passed two marks. */
const OVERDUE_SPACINGS = 4;
/** B1: an order after this pause counts as the first, so that regular backups work while the origin cannot move. */
const ORDER_PAUSE_MS = 60_000;
/** How much of the log is read at once. Decoding it blocks the event loop for a few milliseconds. */
const READ_BYTES = 262_144;

export class SnapshotSchedule {
  readonly #deps: SnapshotScheduleDeps;
  readonly #sizes: SnapshotSizeSettings;
  #origin!: Position;
  #previousOrigin: Position | null = null;
  /** `#bytes` is the size of the entries above the origin, up to the index `#counted`. */
  #counted = 0;
  #bytes = 0;
  /** The value of `#bytes` at each due snapshot, which may become the next origin. */
  #offsets = new Map<LogIndex, number>();
  /** The backup orders that this process has seen since the origin last moved, or since their last pause. */
  #orders = 0;
  /** The timestamp of the last order's entry. */
  #orderedAtMs = -Infinity;
  /** The last applied entry, while earlier ones are read from the log. */
  #reading: { upTo: Position } | null = null;

  constructor(deps: SnapshotScheduleDeps) {
    this.#deps = deps;
    this.#sizes = deps.sizes ?? DEFAULT_SNAPSHOT_SIZES;
    this.reset();
  }

  /** K4: the origin before the present one; null if the origin has not moved since the last `reset`. */
  get previousOrigin(): Position | null {
    return this.#previousOrigin;
  }

  /** Counts again from the snapshot that the log names, or from the genesis. Called when the state was replaced. */
  reset(): void {
    const { store, epochs } = this.#deps;
    const { base } = store;
    const named = base
      ? checkpointOf(base.checkpoints)
      : positionOf(epochs.beginningOf(0 as Epoch));
    this.#offsets.clear();
    this.#previousOrigin = null;
    this.#moveOrigin(named);
  }

  /** Returns the snapshot that is due after this entry, if any. */
  applied(entry: Entry, isBackupOrder: boolean): DueSnapshot | null {
    const { index } = entry.header;
    if (index <= this.#counted) return null;
    this.#followCheckpointEntry(entry);
    const isNext = this.#reading === null && index === this.#counted + 1;
    if (!isNext) this.#readUpTo(positionOf(entry));
    const mark = isNext ? this.#count(entry) : 0;
    const due = (isBackupOrder ? this.#dueAtOrder(entry) : null) ?? this.#dueAtMark(mark, index);
    if (!isNext) return due;
    const any = due ?? this.#dueAtAlignedIndex(index);
    if (any !== null) this.#offsets.set(index, this.#bytes);
    return any;
  }

  /** B1: only the 1st, 2nd, 4th, 8th… order causes a snapshot, so that every node can keep up with all of them. */
  #dueAtOrder({ header: { timestamp } }: Entry): DueSnapshot | null {
    if (timestamp - this.#orderedAtMs >= ORDER_PAUSE_MS) this.#orders = 0;
    this.#orderedAtMs = timestamp;
    if (!Number.isInteger(Math.log2(++this.#orders))) return null;
    return { cause: 'backup', isWorthwhile: () => true };
  }

  /** A snapshot should cost less than the log that it replaces. All nodes that have the origin agree on its size. */
  #dueAtMark(mark: number, index: LogIndex): DueSnapshot | null {
    const origin = this.#origin.index;
    const isWorthwhile = (): boolean =>
      mark >= snapshotSpacingBytes(this.#originBytes(origin, index), this.#sizes);
    return mark > 0 && isWorthwhile() ? { cause: 'mark', isWorthwhile } : null;
  }

  /**
   * The origin's size, or else a low estimate, so that this node takes the snapshot at `due` if the others do. Half of
   * a snapshot between the two is low enough, unless the state grows faster than the log.
   */
  #originBytes(origin: LogIndex, due: LogIndex): number {
    const own = this.#deps.ownFrom(origin);
    if (own === undefined || own.position.index >= due) return 0;
    return own.position.index === origin ? own.manifest.bytes : own.manifest.bytes / 2;
  }

  /**
   * Logs that name no checkpoint entry, as those of releases before 0.4.0, can have different origins. So an overdue
   * node also takes snapshots at multiples of the highest power of two up to its number of entries above the origin.
   * Nodes with different powers share the multiples of the higher one.
   */
  #dueAtAlignedIndex(index: LogIndex): DueSnapshot | null {
    const spacingBytes = snapshotSpacingBytes(this.#deps.stateBytes(), this.#sizes);
    if (this.#bytes < OVERDUE_SPACINGS * spacingBytes) return null;
    const power = 2 ** Math.floor(Math.log2(index - this.#origin.index));
    return index % power === 0 ? { cause: 'aligned', isWorthwhile: () => true } : null;
  }

  /** Returns the highest mark that the entry passes; 0 if it passes none. */
  #count({ header, payload }: Entry): number {
    const before = this.#bytes;
    this.#counted = header.index;
    this.#bytes += payload.length;
    let passed = 0;
    for (let mark = this.#sizes.spacingBytesMin; mark <= this.#bytes; mark *= 2) passed = mark;
    if (passed <= before) return 0;
    this.#offsets.set(header.index, this.#bytes);
    return passed;
  }

  #followCheckpointEntry({ content }: Entry): void {
    const next = content.kind === 'checkpoint' ? checkpointOf(content.checkpoints) : null;
    if (next === null || next.index <= this.#origin.index) return;
    this.#previousOrigin = this.#origin;
    this.#moveOrigin(next);
  }

  /** If this node did not find the new origin due, it must read the entries above it again. */
  #moveOrigin({ index, hash }: Position): void {
    const offset = this.#offsets.get(index);
    const later = offset === undefined ? [] : [...this.#offsets].filter(([at]) => at > index);
    this.#offsets = new Map(later.map(([at, bytes]) => [at, bytes - (offset ?? 0)]));
    this.#origin = { index, hash };
    this.#orders = 0;
    if (offset !== undefined) return void (this.#bytes -= offset);
    this.#counted = index;
    this.#bytes = 0;
    this.#reading = null;
  }

  /** Counts the entries that were applied before a restart, or without a replica. Their marks are missed. */
  #readUpTo(upTo: Position): void {
    if (this.#reading !== null) return void (this.#reading.upTo = upTo);
    const reading = { upTo };
    this.#reading = reading;
    this.#read(reading).catch(async (error: unknown) => {
      // K6: the entries may be gone because the node is installing a snapshot, which ends with `reset`.
      await this.#deps.store.idle();
      if (this.#reading === reading) this.#deps.onLogUnreadable(error);
    });
  }

  async #read(reading: { readonly upTo: Position }): Promise<void> {
    const { store } = this.#deps;
    while (this.#counted < reading.upTo.index) {
      const from = (this.#counted + 1) as LogIndex;
      const { upTo } = reading;
      const entries = await store.readCommitted(from, upTo, limits.fetchEntriesTarget, READ_BYTES);
      assert(entries.length > 0, 'what is committed is stored');
      for (const entry of entries) {
        if (this.#reading !== reading) return;
        this.#followCheckpointEntry(entry);
        if (this.#reading === null) return this.#readUpTo(reading.upTo);
        this.#count(entry);
      }
    }
    this.#reading = null;
  }
}
