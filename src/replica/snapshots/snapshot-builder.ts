/** K1: builds a snapshot of the state when one is due, while further entries are applied. */
import { errorText } from '../../base/text.ts';
import { positionOf } from '../../consensus/model/entry.ts';
import type { Entry } from '../../consensus/model/entry.ts';
import type { Hash, LogIndex } from '../../consensus/model/ids.ts';
import type { Position } from '../../consensus/model/position.ts';
import type { DatabaseIterator } from '../../machine/database.ts';
import type { SnapshotManifest } from '../../wire/snapshot.ts';
import type { SnapshotKeyRange } from './snapshot-layout.ts';
import { SnapshotPartWriter } from './parts.ts';
import { DEFAULT_SNAPSHOT_SIZES } from './ports.ts';
import type { FrozenStateView, SnapshotManagerDeps, SnapshotSizeSettings } from './ports.ts';

/** How many rows, or bytes, are read in one batch, which takes a millisecond or two. */
const SCAN_BATCH_ROWS = 1_024;
export const SNAPSHOT_SCAN_BATCH_BYTES = 262_144;
/**
 * The bounds of the pause after each batch of rows. While entries are being applied, the pause is nine times as long as
 * the batch took. Snapshots must not slow a node down, because all nodes take them at the same time, and so writes
 * would slow down too.
 */
const PAUSE_MS = 5;
const PAUSE_MS_MAX = 1_000;
const BUSY_PAUSE_FACTOR = 9;

/** A snapshot that this node made, or installed. */
export interface LocalSnapshot {
  readonly position: Position;
  readonly snapshot: Hash;
  readonly manifest: SnapshotManifest;
}

interface SnapshotBuilderDeps extends Pick<
  SnapshotManagerDeps,
  'parts' | 'openState' | 'layout' | 'digest' | 'clock' | 'log' | 'sizes' | 'onUnreadable'
> {
  /** Called with the finished snapshot, or with null after a failure, which is logged. */
  readonly onBuilt: (own: LocalSnapshot | null) => void;
}

export class SnapshotBuilder {
  readonly #deps: SnapshotBuilderDeps;
  readonly #sizes: SnapshotSizeSettings;
  /**
   * How much the log has grown since the last snapshot began. `seen` is the value of `entries` at the last pause, and
   * shows whether entries were applied since.
   */
  #grown = { entries: 0, bytes: 0, seen: 0 };
  #stateBytes = 0;
  #inProgress: {
    readonly index: LogIndex;
    readonly writer: SnapshotPartWriter;
    readonly readsAll: boolean;
  } | null = null;

  constructor(deps: SnapshotBuilderDeps) {
    this.#deps = deps;
    this.#sizes = deps.sizes ?? DEFAULT_SNAPSHOT_SIZES;
  }

  /** The parts that are stored so far. */
  get parts(): readonly Hash[] {
    return this.#inProgress?.writer.parts ?? [];
  }

  /** How many bytes of the state the snapshot in progress has read. */
  get bytes(): number {
    return this.#inProgress?.writer.bytes ?? 0;
  }

  get index(): LogIndex | null {
    return this.#inProgress?.index ?? null;
  }

  /** Abandons any snapshot in progress. Called when the node's state was replaced. */
  reset(stateBytes: number): void {
    this.#inProgress = null;
    this.#stateBytes = stateBytes;
    this.#grown = { entries: 0, bytes: 0, seen: 0 };
  }

  applied(entry: Entry, stateDigest: Hash, isForBackup = false): void {
    this.#grown.entries++;
    this.#grown.bytes += entry.payload.length;
    const growth = { ...this.#grown, stateBytes: this.#stateBytes };
    // B1: a snapshot for a backup replaces the one in progress.
    if (
      !isForBackup &&
      (this.#inProgress !== null || !isSnapshotDue(entry.header.index, growth, this.#sizes))
    )
      return;
    // K7: a backup's snapshot normally reuses unchanged parts. If it replaces a snapshot that reads the whole state, it
    // reads the whole state too, because only that detects disk corruption.
    this.#begin(entry, stateDigest, !isForBackup || this.#inProgress?.readsAll === true);
  }

  /** Starts to build a snapshot. If `readsAll` is true, it reads the whole state and reuses no parts. */
  #begin(entry: Entry, stateDigest: Hash, readsAll: boolean): void {
    const position = positionOf(entry);
    this.#grown = { entries: 0, bytes: 0, seen: 0 };
    const writer = new SnapshotPartWriter(this.#deps.parts, this.#deps.digest, this.#sizes);
    this.#inProgress = { index: position.index, writer, readsAll };
    const plan = this.#deps.layout.begin(readsAll);
    // The state is opened at once, because the snapshot must not contain later entries.
    const state = this.#deps.openState();
    void this.#build(state, plan.ranges, writer)
      .then(async (isDone) => (isDone ? writer.end({ header: entry.header, stateDigest }) : null))
      .catch((error: unknown) => {
        if (this.#inProgress?.writer === writer) this.#warn(position, errorText(error));
        return null;
      })
      .then((written) => {
        if (this.#inProgress?.writer !== writer) return;
        this.#inProgress = null;
        if (written !== null) {
          this.#stateBytes = writer.bytes;
          plan.end(writer.ranges);
        }
        this.#deps.onBuilt(written && { position, ...written });
      });
  }

  /** Writes the snapshot's parts. Returns false if the snapshot was abandoned. */
  async #build(
    state: FrozenStateView,
    ranges: readonly SnapshotKeyRange[],
    writer: SnapshotPartWriter,
  ): Promise<boolean> {
    try {
      for (const range of ranges) {
        if (writer.reuse(range)) continue;
        if (!(await this.#read(state.iterator(range), writer))) return false;
      }
      return true;
    } finally {
      await state.close();
    }
  }

  async #read(records: DatabaseIterator, writer: SnapshotPartWriter): Promise<boolean> {
    const { clock } = this.#deps;
    try {
      for (;;) {
        const sinceMs = clock.now().monotonicMs;
        const rows = await records.nextv(SCAN_BATCH_ROWS).catch((error: unknown) => {
          if (this.#inProgress?.writer === writer) this.#deps.onUnreadable(error);
          throw error;
        });
        if (rows.length === 0) return true;
        await writer.add(rows);
        await this.#pause(clock.now().monotonicMs - sinceMs);
        if (this.#inProgress?.writer !== writer) return false;
      }
    } finally {
      await records.close();
    }
  }

  #pause(roundMs: number): Promise<void> {
    const grown = this.#grown;
    const busyPauseMs = grown.entries > grown.seen ? BUSY_PAUSE_FACTOR * roundMs : 0;
    grown.seen = grown.entries;
    return new Promise((resolve) => {
      const pauseMs = Math.min(Math.max(PAUSE_MS, busyPauseMs), PAUSE_MS_MAX);
      const end = this.#deps.clock.every(pauseMs, () => {
        end();
        resolve();
      });
    });
  }

  #warn({ index }: Position, reason: string): void {
    const text = `there is no snapshot of the state after entry ${index}, and the log keeps its entries until there is a later one: ${reason}`;
    this.#deps.log('error', 'snapshot-failed', text, { index });
  }
}

interface GrowthSinceSnapshot {
  readonly entries: number;
  readonly bytes: number;
  /** The size of the state at the last snapshot. */
  readonly stateBytes: number;
}

/**
 * Whether to take a snapshot after this entry. A snapshot should cost less than the log that it replaces, so the log
 * must grow by twice the state's size between snapshots. That distance, in entries, is rounded up to a power of two,
 * and snapshots are taken at its multiples. So nodes that arrive at different powers still take some snapshots at the
 * same indexes.
 */
export function isSnapshotDue(
  index: number,
  { entries, bytes, stateBytes }: GrowthSinceSnapshot,
  { spacingBytesMin, spacingOfState }: SnapshotSizeSettings = DEFAULT_SNAPSHOT_SIZES,
): boolean {
  let spacing = 1;
  while (index % (2 * spacing) === 0) spacing *= 2;
  return spacing * bytes >= Math.max(spacingOfState * stateBytes, spacingBytesMin) * entries;
}
