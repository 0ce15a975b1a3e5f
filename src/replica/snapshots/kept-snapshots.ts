/** K4: the snapshots that a node keeps: the newest, the newest stable one, and the one that its log needs. */
import { limits } from '../../base/limits.ts';
import type { Header } from '../../consensus/model/header.ts';
import type { Hash, LogIndex } from '../../consensus/model/ids.ts';
import type { OwnSnapshot } from './state-cutter.ts';

export interface KeptSnapshot extends OwnSnapshot {
  /** The last entry that the node deletes once this snapshot is stable. Its Checkpoint announces that (K6). */
  readonly cutTo: Header | null;
}

export class KeptSnapshots {
  #all: readonly KeptSnapshot[] = [];
  #stable: KeptSnapshot | null = null;
  /** Where the log may be cut: the last entries of stable snapshots, ascending. */
  #ends: readonly Header[] = [];
  /** The snapshot that the durable log names as the replacement of its deleted entries. */
  #named: OwnSnapshot | null = null;

  get all(): readonly KeptSnapshot[] {
    return this.#all;
  }

  get stable(): OwnSnapshot | null {
    return this.#stable;
  }

  at(index: LogIndex): KeptSnapshot | undefined {
    return this.#all.find(({ position }) => position.index === index);
  }

  /** The parts that must not be deleted. */
  get parts(): readonly Hash[] {
    const needed = this.#named === null ? this.#all : [this.#named, ...this.#all];
    return needed.flatMap(({ snapshot, manifest }) => [snapshot, ...manifest.parts]);
  }

  /**
   * `deletable`: the highest index up to which this snapshot may replace the log. `deleted`: the last entry that is
   * gone already. If the snapshot deletes no more, the log still has to name it, or a restart would forget it.
   */
  add(made: OwnSnapshot, deletable: number, deleted: Header | null): KeptSnapshot {
    const cutTo = this.#ends.findLast(({ index }) => index <= deletable) ?? deleted;
    this.#ends = this.#ends.filter(({ index }) => index >= (cutTo?.index ?? 0));
    const own = { ...made, cutTo };
    const others = [...this.#all.filter((each) => each !== this.#stable), own];
    const newest = others.slice(-limits.checkpointsPerVoterMax);
    this.#all = this.#stable === null ? newest : [this.#stable, ...newest];
    return own;
  }

  /** A quorum has signed the snapshot, too. */
  settle(own: KeptSnapshot): void {
    const from = (this.#stable ?? own).position.index;
    this.#stable = own;
    this.#ends = [...this.#ends, own.manifest.header];
    this.#all = this.#all.filter(({ position }) => position.index >= from);
  }

  /** The durable log now begins after this snapshot. Reports may arrive late, so an older snapshot changes nothing. */
  name(own: OwnSnapshot): void {
    if (own.position.index > (this.#named?.position.index ?? 0)) this.#named = own;
  }

  /** The node's state was replaced by this snapshot. */
  replace(own: OwnSnapshot): void {
    this.#stable = { ...own, cutTo: null };
    this.#all = [this.#stable];
    this.#ends = [own.manifest.header];
  }
}
