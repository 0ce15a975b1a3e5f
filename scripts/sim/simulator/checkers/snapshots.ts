/**
 * K2 to K4: checks that every snapshot that an honest node signs is on its disk. It also checks at every write that the
 * disk alone could bring a peer up to date. The disk needs a complete snapshot that an honest node signed, the proof of
 * that snapshot's checkpoint entry, and all committed entries above the truncated ones.
 */
import {
  certifiedPosition,
  certificateRankOf,
} from '../../../../src/consensus/model/certificate.ts';
import {
  checkpointOf,
  endsEpoch,
  positionOf,
  type Entry,
} from '../../../../src/consensus/model/entry.ts';
import type {
  CompactionRecord,
  RecoveredState,
  StoreRecord,
} from '../../../../src/consensus/model/record.ts';
import type { Hash, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { Signed } from '../../../../src/consensus/model/statement.ts';
import { decodeManifest } from '../../../../src/wire/snapshot.ts';
import { InvariantViolation, type InvariantChecker, type DiskContents } from './checker.ts';

interface Disk {
  readonly data: DiskContents;
  /** The log's newest compaction record, set as soon as its write starts. Null if the log was never compacted. */
  base: CompactionRecord | null;
  /**
   * The log's newest durable compaction record. Null if the log was never compacted, or if the disk has lost parts of
   * the record's snapshot.
   */
  whole: CompactionRecord | null;
  /** The commit index of the node; 0 until it has read its log, and repaired it (D6). */
  committed: number;
}

export class SnapshotChecker implements InvariantChecker {
  readonly name = 'snapshots';
  readonly #signed = new Map<Hash, number>();
  readonly #disks = new Map<NodeId, Disk>();
  readonly #committed = new Map<number, Entry>();
  /** The index at which each epoch has ended. */
  readonly #ends = new Map<number, number>();
  /** B3: whether the run began from a restored backup, whose log names no checkpoint entry. */
  #isRestored = false;
  #truncations = 0;
  #fetched = 0;
  /** D6: how often peers returned entries that a disk had lost. */
  #repaired = 0;

  get tallies(): Readonly<Record<string, number>> {
    const repaired = this.#repaired === 0 ? {} : { 'logs repaired': this.#repaired };
    if (this.#signed.size === 0) return repaired;
    return {
      'snapshots signed': this.#signed.size,
      'logs cut': this.#truncations,
      'states fetched': this.#fetched,
      ...repaired,
    };
  }

  signed(node: NodeId, { statement }: Signed): void {
    if (statement.kind !== 'checkpoint') return;
    const { snapshot, index } = statement;
    this.#signed.set(snapshot, index);
    const missing = describeMissingParts(snapshot, this.#diskOf(node).data);
    if (missing !== null)
      this.#fail(`${node} signs the snapshot at entry ${index}, but ${missing}`);
  }

  opened(node: NodeId, base: CompactionRecord | null, data: DiskContents): void {
    const isWhole = base !== null && faultOf(base, data) === null;
    this.#disks.set(node, { data, base, whole: isWhole ? base : null, committed: 0 });
    if (base !== null && base.commit === undefined) this.#isRestored = true;
  }

  started(node: NodeId, { committed }: RecoveredState): void {
    const disk = this.#disks.get(node);
    if (disk !== undefined) disk.committed = committed.index;
  }

  committed(node: NodeId, entries: readonly Entry[]): void {
    const disk = this.#disks.get(node);
    for (const entry of entries) {
      const { index, epoch } = entry.header;
      this.#committed.set(index, entry);
      if (endsEpoch(entry)) this.#ends.set(epoch, index);
      if (disk !== undefined) disk.committed = index;
    }
  }

  /**
   * Checks a compaction record when its write starts, and not in `stored`, because the entries below it may be deleted
   * from that moment.
   */
  storing(node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records) if (record.type === 'base') this.#begins(node, record.record);
  }

  #begins(node: NodeId, base: CompactionRecord): void {
    const disk = this.#diskOf(node);
    const { snapshot, index } = checkpointOf(base.checkpoints);
    if (this.#signed.get(snapshot) !== index)
      this.#fail(`${node} uses a snapshot at entry ${index} that no honest node has signed`);
    this.#assertComplete(node, base);
    const fault = this.#proofFault(base, disk);
    if (fault !== null)
      this.#fail(`${node} records the snapshot at entry ${index}, but has ${fault}`);
    disk.base = base;
  }

  /** Returns why this disk could not prove the snapshot in the new compaction record, or null if it could. */
  #proofFault(
    { header, checkpoints, commit }: CompactionRecord,
    { committed }: Disk,
  ): string | null {
    if (commit === undefined) return this.#isRestored ? null : 'no checkpoint entry';
    const { epoch, index } = checkpointOf(checkpoints);
    const { certificate } = commit;
    if (certificate !== null && certificateRankOf(certificate).epoch !== epoch)
      return 'a quorum certificate of another epoch';
    const anchor =
      certificate === null
        ? (this.#ends.get(epoch) ?? Infinity)
        : certifiedPosition(certificate).index;
    if (commit.index <= index || anchor < commit.index)
      return `a checkpoint entry at ${commit.index} that is proven only up to ${anchor}`;
    // Exempt a node that installs a peer's snapshot, because it gets the entries of the proof only while it catches up.
    const isInstalled = header.index === index;
    return isInstalled || anchor <= committed ? null : 'a proof above its commit index';
  }

  stored(node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records) {
      if (record.type !== 'base') continue;
      this.#truncations++;
      this.#diskOf(node).whole = record.record;
    }
    this.partsDeleted(node);
  }

  /** Checks the disk after a write, or after snapshot parts were deleted. */
  partsDeleted(node: NodeId): void {
    const disk = this.#disks.get(node);
    if (disk === undefined || disk.base === null) return;
    const { base, whole, committed, data } = disk;
    if (whole !== null) this.#assertComplete(node, whole);
    for (let index = base.header.index + 1; index <= committed; index++) {
      const entry = this.#committed.get(index);
      if (entry === undefined) continue;
      if (!data.hasEntry(positionOf(entry)))
        this.#fail(
          `${node} lacks entry ${index}, although its log is truncated only up to entry ${base.header.index}`,
        );
      if (index === base.commit?.index && !isEntryOf(base, entry))
        this.#fail(
          `${node} records entry ${index} as the checkpoint entry of its snapshot, but it is not`,
        );
    }
  }

  #assertComplete(node: NodeId, base: CompactionRecord): void {
    const fault = faultOf(base, this.#diskOf(node).data);
    if (fault === null) return;
    const { index } = checkpointOf(base.checkpoints);
    this.#fail(
      `${node} has compacted its log up to entry ${base.header.index}, but cannot use its snapshot at entry ${index}: ${fault}`,
    );
  }

  reported(_node: NodeId, { code }: { readonly code: string }): void {
    if (code === 'fetching-state') this.#fetched++;
    if (code === 'entries-repaired') this.#repaired++;
  }

  #diskOf(node: NodeId): Disk {
    return this.#disks.get(node) as Disk;
  }

  #fail(what: string): never {
    throw new InvariantViolation(this.name, what);
  }
}

function isEntryOf({ checkpoints }: CompactionRecord, { content }: Entry): boolean {
  const { snapshot } = checkpointOf(checkpoints);
  return content.kind === 'checkpoint' && checkpointOf(content.checkpoints).snapshot === snapshot;
}

/** Describes what the disk lacks of the snapshot in a compaction record. Returns null if the snapshot is complete. */
function faultOf(base: CompactionRecord, data: DiskContents): string | null {
  const { snapshot, index } = checkpointOf(base.checkpoints);
  return index < base.header.index
    ? 'the snapshot is older than the start of the log'
    : describeMissingParts(snapshot, data);
}

function describeMissingParts(snapshot: Hash, { parts: { files } }: DiskContents): string | null {
  const bytes = files.get(snapshot);
  const manifest = bytes === undefined ? null : decodeManifest(bytes);
  if (manifest?.ok !== true) return 'the manifest is not on its disk';
  const missing = manifest.value.parts.filter((part) => !files.has(part)).length;
  return missing === 0 ? null : `${missing} parts are not on its disk`;
}
