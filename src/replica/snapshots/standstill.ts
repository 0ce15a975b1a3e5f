/**
 * K2: begins a snapshot when the log stands still and the voters share none. Voters forget unstable snapshots when they
 * restart, so each may sign another one in a new epoch. A voter that needs a state then gets none. If the quorum needs
 * that voter, no entry commits, and no further snapshot is ever due.
 */
import type { Linked } from '../../consensus/model/entry.ts';
import type { Hash } from '../../consensus/model/ids.ts';
import type { SnapshotsDeps } from './ports.ts';

/** Two seconds, in calls of `step`. In this time Checkpoints arrive, and the voters reach the same entry. */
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
  /** Doubles with each attempt, or a voter that withholds its Checkpoints could cause a snapshot after every entry. */
  #stepsNeeded = STEPS;

  constructor(deps: StandstillDeps) {
    this.#deps = deps;
  }

  /** A snapshot has become stable. */
  settled(): void {
    this.#stepsNeeded = STEPS;
  }

  step(): void {
    const { applied, atRest, isNeeded, cut, onFailure } = this.#deps;
    this.#steps = applied() === this.#index && isNeeded() ? this.#steps + 1 : 0;
    this.#index = applied();
    if (this.#steps < this.#stepsNeeded) return;
    this.#steps = 0;
    atRest((last, stateDigest) => {
      if (!isNeeded()) return;
      this.#stepsNeeded *= 2;
      cut(last, stateDigest);
    }).catch((error: unknown) => {
      this.#stepsNeeded *= 2;
      onFailure(error);
    });
  }
}
