/** K4: truncates the log once a checkpoint entry is committed, as far as this node's snapshots replace the entries. */
import { checkpointOf, type Entry } from '../../consensus/model/entry.ts';
import type { EntryHeader } from '../../consensus/model/header.ts';
import type { Epoch, Hash, LogIndex } from '../../consensus/model/ids.ts';
import type { Position } from '../../consensus/model/position.ts';
import type { CheckpointedSnapshot } from './checkpoint-entries.ts';
import type { CertifiedSnapshot } from './checkpoints.ts';
import { DEFAULT_SNAPSHOT_SIZES, snapshotSpacingBytes, type SnapshotManagerDeps } from './ports.ts';
import {
  isSnapshotWhole,
  snapshotFileDigests,
  type RetainedSnapshots,
} from './retained-snapshots.ts';
import type { LocalSnapshot } from './snapshot-builder.ts';

/** After its last request, a peer has a minute, and a second for each MB, to install a snapshot and fetch later entries. */
const RETURN_MS = 60_000;
const RETURN_BYTES_PER_MS = 1_000;

interface TruncationOwner {
  readonly own: RetainedSnapshots;
  readonly isStopped: () => boolean;
  readonly isBuilding: (index: LogIndex) => boolean;
  readonly previousOrigin: () => Position | null;
  /** Called when the log's base record durably names this snapshot. */
  readonly onTruncated: (own: LocalSnapshot) => void;
  readonly onFailure: (error: unknown) => void;
}

export class LogTruncator {
  readonly #deps: SnapshotManagerDeps;
  readonly #owner: TruncationOwner;
  /** The snapshot for which the log is being truncated; null if no truncation is under way. */
  #truncating: LocalSnapshot | null = null;
  /** When a peer last asked for a snapshot's proof or part. */
  #requestedAtMs = -Infinity;
  /** The size of the entries since the log named its snapshot. It is unknown after a start, so no restart extends a hold. */
  #grownBytes = Infinity;

  constructor(deps: SnapshotManagerDeps, owner: TruncationOwner) {
    this.#deps = deps;
    this.#owner = owner;
  }

  /** The parts that the truncation under way needs. */
  get parts(): readonly Hash[] {
    return snapshotFileDigests(this.#truncating);
  }

  onApplied({ payload }: Entry): void {
    this.#grownBytes += payload.length;
  }

  onSnapshotRequested(): void {
    this.#requestedAtMs = this.#deps.clock.now().monotonicMs;
  }

  /**
   * Whether truncations wait for a peer that downloads. They wait only for as much growth as lies between scheduled
   * snapshots (K1). So a peer that pretends to download merely cancels the effect of backups on the log.
   */
  get #isHeld(): boolean {
    const { parts, sizes = DEFAULT_SNAPSHOT_SIZES } = this.#deps;
    const { named } = this.#owner.own;
    if (named === null || !this.#isPeerReturning) return false;
    const spacingBytes = snapshotSpacingBytes(named.manifest.bytes, sizes);
    return this.#grownBytes < spacingBytes && isSnapshotWhole(named, parts);
  }

  get #isPeerReturning(): boolean {
    const stateBytes = this.#owner.own.named?.manifest.bytes ?? 0;
    const elapsedMs = this.#deps.clock.now().monotonicMs - this.#requestedAtMs;
    return elapsedMs < RETURN_MS + stateBytes / RETURN_BYTES_PER_MS;
  }

  /**
   * Starts a truncation for the first of these snapshots that this node has, unless one is under way. If it has none,
   * it still deletes what the other nodes delete, as far as its named snapshot reaches.
   */
  review(committed: readonly CheckpointedSnapshot[]): void {
    if (this.#isHeld) return;
    const { own, onFailure } = this.#owner;
    const next = committed.find(
      (each) => own.at(each.index)?.snapshot === each.snapshot && this.#isNewer(each),
    );
    const snapshot = next === undefined ? this.#namedIfOverdue() : own.at(next.index);
    if (snapshot === undefined || this.#truncating !== null) return;
    if (!isSnapshotWhole(snapshot, this.#deps.parts)) return;
    this.#truncating = snapshot;
    void (next === undefined ? this.#truncateToNamed(snapshot) : this.#truncate(next, snapshot))
      .catch(onFailure)
      .finally(() => (this.#truncating = null));
  }

  /** The named snapshot, if a later one has a checkpoint entry, and the log still holds entries that it replaces. */
  #namedIfOverdue(): LocalSnapshot | undefined {
    const { own, previousOrigin } = this.#owner;
    const { base } = this.#deps.store;
    if (base === null || own.named?.snapshot !== checkpointOf(base.checkpoints).snapshot) return;
    const { index } = own.named.position;
    return base.header.index < index && index <= (previousOrigin()?.index ?? 0)
      ? own.named
      : undefined;
  }

  async #truncateToNamed(named: LocalSnapshot): Promise<void> {
    const { store, parts } = this.#deps;
    const { own, isStopped, onTruncated } = this.#owner;
    if (parts.check !== undefined) await parts.check();
    await store.idle();
    if (!isSnapshotWhole(named, parts)) return;
    if (isStopped() || store.base === null || this.#namedIfOverdue() !== named) return;
    const base = { ...store.base, header: named.manifest.header };
    await store.compact(base);
    if (store.base !== base) return;
    own.dropPrevious();
    onTruncated(named);
  }

  /**
   * Whether the log should be truncated for this snapshot: its base record names an older snapshot, or names this one
   * but lacks its checkpoint entry.
   */
  #isNewer({ index }: CertifiedSnapshot): boolean {
    const { base } = this.#deps.store;
    const named = base === null ? 0 : checkpointOf(base.checkpoints).index;
    return index > named || (index === named && base?.commit === undefined);
  }

  /**
   * Whether the log may still name this one of the `committed` snapshots. They must not pile up during a hold, so then
   * only the newest finished one counts.
   */
  mayName(snapshot: CertifiedSnapshot, committed: readonly CertifiedSnapshot[]): boolean {
    const { own, isBuilding } = this.#owner;
    if (!this.#isNewer(snapshot)) return false;
    const finished = committed.filter(({ index }) => own.at(index) !== undefined);
    const kept = this.#isHeld ? finished.slice(0, 1) : finished;
    return isBuilding(snapshot.index) || kept.includes(snapshot);
  }

  /**
   * Writes this snapshot into the log's base record, and deletes the entries up to the previous snapshot. Does nothing
   * until a proof is stored that the snapshot's checkpoint entry is committed.
   */
  async #truncate(next: CheckpointedSnapshot, snapshot: LocalSnapshot): Promise<void> {
    const { store, parts, epochs, epoch } = this.#deps;
    const { own, isStopped, onTruncated } = this.#owner;
    const { checkpoints, entryIndex: index } = next;
    const certificate = await store.readCertificate(index);
    const hasEnded = checkpointOf(checkpoints).epoch < epoch();
    if (certificate === null && !hasEnded) return;
    const before = await this.#headerBefore(snapshot);
    if (parts.check !== undefined) await parts.check();
    await store.idle();
    if (!isSnapshotWhole(snapshot, parts)) return;
    // K6: check again, because the node may have installed another snapshot during the waits above.
    if (isStopped() || own.at(next.index) !== snapshot || !this.#isNewer(next)) return;
    const deleted = store.base?.header ?? epochs.beginningOf(0 as Epoch).header;
    const header = before !== undefined && before.index > deleted.index ? before : deleted;
    const commit = { index, certificate: hasEnded ? null : certificate };
    const base = { header, checkpoints, commit };
    await store.compact(base);
    if (store.base !== base) return;
    this.#grownBytes = 0;
    onTruncated(snapshot);
  }

  /**
   * The last entry of the snapshot before this one: the named one, or a later one that this node has skipped. A
   * returning peer was offered the named one, and needs the entries above it.
   */
  async #headerBefore({ position, manifest }: LocalSnapshot): Promise<EntryHeader | undefined> {
    const named = this.#owner.own.named?.manifest.header;
    const origin = this.#isPeerReturning ? null : this.#owner.previousOrigin();
    if (origin === null || origin.index <= (named?.index ?? 0))
      return named !== undefined && named.index < position.index ? named : undefined;
    if (origin.index >= position.index) return manifest.header;
    return (await this.#deps.store.readAncestors(origin.index, origin, 0)).headers[0];
  }
}
