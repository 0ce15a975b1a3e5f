/** The watches that are behind, in groups by the revision that they need next. Groups that meet are merged (W22). */
import { partitionPoint } from '../../../base/collections.ts';
import { WatchGroup } from './group.ts';
import type { EtcdWatch } from './watch.ts';

export class LaggingWatches {
  readonly #random: () => number;
  /** Ordered by `next`, which is different for each group. */
  readonly #groups: WatchGroup[] = [];
  /** The same groups. The one that has waited longest comes first. */
  readonly #waiting = new Set<WatchGroup>();
  #turn = 0;

  constructor(random: () => number) {
    this.#random = random;
  }

  /** The earliest revision that a group needs; Infinity if there is none. */
  get earliest(): number {
    return this.#groups[0]?.next ?? Infinity;
  }

  #positionOf(revision: number): number {
    return partitionPoint(this.#groups, ({ next }) => next < revision);
  }

  addWatch(watch: EtcdWatch): void {
    const group = new WatchGroup(watch.next, this.#random);
    group.add(watch);
    this.add(group);
  }

  add(group: WatchGroup): void {
    if (group.watches.size === 0) return;
    const at = this.#positionOf(group.next);
    const same = this.#groups[at];
    if (same?.next !== group.next) {
      this.#groups.splice(at, 0, group);
      this.#waiting.add(group);
    } else if (same.watches.size >= group.watches.size) {
      for (const watch of group.watches) same.add(watch);
    } else {
      for (const watch of same.watches) group.add(watch);
      this.#groups[at] = group;
      this.#waiting.delete(same);
      this.#waiting.add(group);
    }
  }

  /** Removes and returns the groups that need a revision from `from` to `to`, which is not included. */
  takeBetween(from: number, to: number): readonly WatchGroup[] {
    const start = this.#positionOf(from);
    const taken = this.#groups.splice(start, Math.max(0, this.#positionOf(to) - start));
    for (const group of taken) this.#waiting.delete(group);
    return taken;
  }

  /**
   * Removes and returns the group to serve next. Three groups take turns. The earliest collects all others on its way,
   * so the history is read about three times at most. The latest has nearly caught up, and must not wait for that. The
   * one that has waited longest keeps any group from starving.
   */
  takeNext(): WatchGroup | undefined {
    const [longest] = this.#waiting;
    const group = [this.#groups[0], this.#groups.at(-1), longest][this.#turn++ % 3];
    return group && this.takeBetween(group.next, group.next + 1)[0];
  }
}
