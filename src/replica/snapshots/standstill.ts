/**
 * K2: orders a snapshot when the log stands still and the voters share none. Voters forget unstable snapshots when they
 * restart, so each may sign another one in a new epoch. A voter that needs a state then gets none. If the quorum needs
 * that voter, no entry commits, and no further snapshot is ever due.
 */
import type { Linked } from '../../consensus/model/entry.ts';
import type { Hash } from '../../consensus/model/ids.ts';
import type { SnapshotsDeps } from './ports.ts';

/** How many steps the log stands still first. Meanwhile Checkpoints arrive, and voters reach the same entry. */
const STEPS = 8;

export interface StandstillDeps extends Pick<SnapshotsDeps, 'applied' | 'atRest'> {
  /** Whether a snapshot of the present state is missing. */
  readonly isNeeded: () => boolean;
  readonly cut: (last: Linked, stateDigest: Hash) => void;
  readonly onFailure: (error: unknown) => void;
}

export class Standstill {
  readonly #deps: StandstillDeps;
  #index = 0;
  #steps = 0;
  /** Whether this standstill has had its snapshot. One that failed is not tried again, as no other one is. */
  #isCut = false;

  constructor(deps: StandstillDeps) {
    this.#deps = deps;
  }

  step(): void {
    const { applied, atRest, isNeeded, cut, onFailure } = this.#deps;
    if (applied() !== this.#index || !isNeeded()) this.#steps = 0;
    if (applied() !== this.#index) this.#isCut = false;
    this.#index = applied();
    if (this.#isCut || ++this.#steps % STEPS !== 0) return;
    atRest((last, stateDigest) => {
      if (!isNeeded()) return;
      this.#isCut = true;
      cut(last, stateDigest);
    }).catch(onFailure);
  }
}
