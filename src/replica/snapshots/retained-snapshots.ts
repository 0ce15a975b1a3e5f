/**
 * K4: the snapshots that a node keeps: the snapshot that replaces the log's deleted entries, the previous such
 * snapshot, and those that may still replace it.
 */
import type { Hash, LogIndex } from '../../consensus/model/ids.ts';
import type { SnapshotPartStore } from './ports.ts';
import type { LocalSnapshot } from './snapshot-builder.ts';
import { limits } from '../../base/limits.ts';

export class RetainedSnapshots {
  #named: LocalSnapshot | null = null;
  /** The previous value of `#named`. It is kept until the next truncation, because peers may still be downloading it. */
  #previous: LocalSnapshot | null = null;
  #newest: readonly LocalSnapshot[] = [];

  /**
   * The snapshot that the durable log names as the replacement for its deleted entries; null unless all its parts are
   * stored.
   */
  get named(): LocalSnapshot | null {
    return this.#named;
  }

  /** The snapshots that the node signs (K2). */
  get all(): readonly LocalSnapshot[] {
    return this.#named === null ? this.#newest : [this.#named, ...this.#newest];
  }

  at(index: LogIndex): LocalSnapshot | undefined {
    return this.all.findLast(({ position }) => position.index === index);
  }

  /** The parts that must not be deleted. */
  get parts(): readonly Hash[] {
    return [this.#previous, ...this.all].flatMap(snapshotFileDigests);
  }

  add(own: LocalSnapshot): void {
    this.#newest = [...this.#newest, own].sort((a, b) => a.position.index - b.position.index);
  }

  /** K2: keeps only as many as peers keep Checkpoints of. */
  keepNewest(): void {
    this.#newest = this.#newest.slice(-limits.checkpointsPerVoterMax);
  }

  keep(isKept: (index: LogIndex) => boolean): void {
    this.#newest = this.#newest.filter(({ position }) => isKept(position.index));
  }

  /** Records that this snapshot now replaces the log's deleted entries. */
  name(own: LocalSnapshot): void {
    if (own.snapshot !== this.#named?.snapshot) this.#previous = this.#named;
    this.#named = own;
    this.#newest = this.#newest.filter(({ position }) => position.index > own.position.index);
  }

  dropPrevious(): void {
    this.#previous = null;
  }

  /** Records that the node's state was replaced by this snapshot. */
  replace(own: LocalSnapshot): void {
    this.#newest = [own];
  }
}

export function snapshotFileDigests(own: LocalSnapshot | null): readonly Hash[] {
  return own === null ? [] : [own.snapshot, ...own.manifest.parts];
}

/** K8: whether no file of the snapshot is known to be lost. */
export function isSnapshotWhole(
  own: LocalSnapshot,
  parts: Pick<SnapshotPartStore, 'has'>,
): boolean {
  return parts.has(own.snapshot) && own.manifest.parts.every((part) => parts.has(part));
}
