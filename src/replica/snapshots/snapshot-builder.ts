/** K1: freezes the state whenever a snapshot is due, and builds one snapshot at a time while further entries are applied. */
import { errorText } from '../../base/text.ts';
import { positionOf, type Entry } from '../../consensus/model/entry.ts';
import type { Hash, LogIndex } from '../../consensus/model/ids.ts';
import type { Position } from '../../consensus/model/position.ts';
import type { DatabaseIterator } from '../../machine/database.ts';
import type { SnapshotManifest } from '../../wire/snapshot.ts';
import type { SnapshotBuildPlan, SnapshotKeyRange } from './snapshot-layout.ts';
import { SnapshotPartWriter } from './parts.ts';
import {
  snapshotSpacingBytes,
  DEFAULT_SNAPSHOT_SIZES,
  type FrozenStateView,
  type SnapshotManagerDeps,
  type SnapshotSizeSettings,
} from './ports.ts';
import type { DueSnapshot } from './schedule.ts';

/** How many rows, or bytes, are read in one batch, which takes a millisecond or two. */
const SCAN_BATCH_ROWS = 1_024;
export const SNAPSHOT_SCAN_BATCH_BYTES = 262_144;
/**
 * The bounds of the pause after each batch of rows. While entries are being applied, the pause is nine times as long as
 * the batch took. Snapshots must not slow a node down, because all nodes take them at the same time, and so writes
 * would slow down too. Only a snapshot that the log has outrun gets all the time that it can use.
 */
const PAUSE_MS = 5;
const PAUSE_MS_MAX = 1_000;
const BUSY_PAUSE_FACTOR = 9;
/** Doubling distances keep the frozen states far below this number, unless no checkpoint entry comes for a long time. */
const WAITING_MAX = 32;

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

interface FrozenSnapshot extends DueSnapshot, Pick<SnapshotManifest, 'header' | 'stateDigest'> {
  readonly position: Position;
  readonly state: FrozenStateView;
  readonly plan: SnapshotBuildPlan;
  readonly readsAll: boolean;
  /** The builder's count of applied bytes when the state was frozen. */
  readonly atBytes: number;
  /** Whether its checkpoint entry is committed. */
  hasEntry: boolean;
}

export class SnapshotBuilder {
  readonly #deps: SnapshotBuilderDeps;
  readonly #sizes: SnapshotSizeSettings;
  /** The size of all applied entries. */
  #appliedBytes = 0;
  /** The value of `#appliedBytes` for the last snapshot that read the whole state. */
  #verifiedAtBytes = 0;
  /** Whether an entry was applied since the last pause. */
  #isBusy = false;
  #stateBytes = 0;
  /** The oldest first. */
  #waiting: readonly FrozenSnapshot[] = [];
  #inProgress: { readonly of: FrozenSnapshot; readonly writer: SnapshotPartWriter } | null = null;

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

  /** The size of the last snapshot that the node has built or installed. */
  get stateBytes(): number {
    return this.#stateBytes;
  }

  /** Whether the snapshot at this index is in progress, or waits for its turn. */
  has(index: LogIndex): boolean {
    return this.#find(index) !== undefined;
  }

  #find(index: LogIndex): FrozenSnapshot | undefined {
    return [this.#inProgress?.of, ...this.#waiting].find((each) => each?.position.index === index);
  }

  /** Abandons all snapshots. Called when the node's state was replaced. */
  reset(stateBytes: number): void {
    this.#inProgress = null;
    this.#stateBytes = stateBytes;
    this.#keepWaiting(() => false);
  }

  /** Must be called before the next entry is applied, because a snapshot must not contain later entries. */
  applied(entry: Entry, stateDigest: Hash, due: DueSnapshot | null): void {
    this.#appliedBytes += entry.payload.length;
    this.#isBusy = true;
    if (due === null) return;
    // K7: a backup's snapshot normally reuses unchanged parts. If backups take the place of the other snapshots, some
    // read the whole state, because only that detects disk corruption.
    const readsAll = due.cause !== 'backup' || this.#hasLogGrownSince(this.#verifiedAtBytes);
    const frozen: FrozenSnapshot = {
      ...due,
      header: entry.header,
      position: positionOf(entry),
      stateDigest,
      plan: this.#deps.layout.begin(readsAll),
      state: this.#deps.openState(),
      readsAll,
      atBytes: this.#appliedBytes,
      hasEntry: false,
    };
    const kept = this.#waiting.slice(1 - WAITING_MAX);
    this.#keepWaiting((each) => each.hasEntry || kept.includes(each));
    this.#waiting = [...this.#waiting, frozen];
    this.#beginNext();
  }

  /** Whether the log has grown by the spacing of snapshots. */
  #hasLogGrownSince(atBytes: number): boolean {
    return this.#appliedBytes - atBytes >= snapshotSpacingBytes(this.#stateBytes, this.#sizes);
  }

  /**
   * Called when the snapshot at `index` has got its checkpoint entry. Abandons earlier snapshots, but not one in
   * progress that has an entry, too: a slow node would otherwise never finish any.
   */
  onCheckpointed(index: LogIndex): void {
    const checkpointed = this.#find(index);
    if (checkpointed !== undefined) checkpointed.hasEntry = true;
    const current = this.#inProgress?.of;
    if (current?.hasEntry === false && current.position.index < index) this.#inProgress = null;
    this.#keepWaiting(({ position }) => position.index >= index);
    this.#beginNext();
  }

  #keepWaiting(isKept: (frozen: FrozenSnapshot) => boolean): void {
    const kept = this.#waiting.filter(isKept);
    for (const { state } of this.#waiting.filter((each) => !kept.includes(each)))
      state.close().catch(this.#deps.onUnreadable);
    this.#waiting = kept;
  }

  /** Prefers the snapshot that has a checkpoint entry, and then the newest, on which a quorum is likeliest to meet. */
  #beginNext(): void {
    if (this.#inProgress !== null) return;
    this.#keepWaiting((each) => each.hasEntry || each.isWorthwhile());
    const next =
      this.#waiting.find(({ hasEntry }) => hasEntry) ??
      this.#waiting.findLast(({ cause }) => cause !== 'aligned') ??
      this.#waiting.at(-1);
    if (next === undefined) return;
    this.#waiting = this.#waiting.filter((each) => each !== next);
    const { header, stateDigest, position, state, plan } = next;
    const writer = new SnapshotPartWriter(this.#deps.parts, this.#deps.digest, this.#sizes);
    this.#inProgress = { of: next, writer };
    this.#isBusy = false;
    void this.#build(state, plan.ranges, writer)
      .then(async (isDone) => (isDone ? writer.end({ header, stateDigest }) : null))
      .catch((error: unknown) => {
        if (this.#inProgress?.writer === writer) this.#warn(position, errorText(error));
        return null;
      })
      .then((written) => {
        if (this.#inProgress?.writer !== writer) return;
        this.#inProgress = null;
        if (written !== null) {
          this.#stateBytes = writer.bytes;
          if (next.readsAll) this.#verifiedAtBytes = Math.max(this.#verifiedAtBytes, next.atBytes);
          plan.end(writer.ranges);
        }
        this.#deps.onBuilt(written && { position, ...written });
        this.#beginNext();
      });
  }

  /** Writes the snapshot's parts. Returns false if the snapshot was abandoned. */
  async #build(
    state: FrozenStateView,
    ranges: readonly SnapshotKeyRange[],
    writer: SnapshotPartWriter,
  ): Promise<boolean> {
    const { parts } = this.#deps;
    try {
      // K8: the writer skips the parts that the store has.
      if (parts.check !== undefined) await parts.check();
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
        if (this.#inProgress?.writer === writer)
          await this.#pause(clock.now().monotonicMs - sinceMs);
        if (this.#inProgress?.writer !== writer) return false;
      }
    } finally {
      await records.close();
    }
  }

  #pause(roundMs: number): Promise<void> {
    const isOutrun = this.#hasLogGrownSince(this.#inProgress?.of.atBytes ?? 0);
    const busyPauseMs = this.#isBusy && !isOutrun ? BUSY_PAUSE_FACTOR * roundMs : 0;
    this.#isBusy = false;
    return new Promise((resolve) => {
      const pauseMs = Math.min(Math.max(PAUSE_MS, busyPauseMs), PAUSE_MS_MAX);
      const end = this.#deps.clock.every(pauseMs, () => {
        end();
        resolve();
      });
    });
  }

  #warn({ index }: Position, reason: string): void {
    const text = `cannot take a snapshot at entry ${index}, so the log keeps growing until a later one succeeds: ${reason}`;
    this.#deps.log('error', 'snapshot-failed', text, { index });
  }
}
