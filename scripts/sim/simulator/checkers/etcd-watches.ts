/** Checks that a watch receives each event once, in order, and in whole revisions (W12). */
import { utf8 } from '../../../../src/base/bytes.ts';
import { selectsKey, type KeySelector } from '../../../../src/etcd/machine/write.ts';
import { InvariantViolation } from './checker.ts';
import type { EtcdResponseChecker, ObservedEtcdServer } from './etcd-answers.ts';
import { toComparableJson, type EtcdModelItem } from './etcd-model.ts';

export interface ObservedEtcdWatch {
  readonly who: string;
  readonly at: ObservedEtcdServer;
  readonly keys: KeySelector;
  /** The first revision that the client asks for. */
  readonly from: number;
}

export class EtcdWatchChecker {
  readonly #watch: ObservedEtcdWatch;
  readonly #answers: EtcdResponseChecker;
  /** The first revision that the client has not received. */
  next: number;

  constructor(watch: ObservedEtcdWatch, answers: EtcdResponseChecker) {
    this.#watch = watch;
    this.#answers = answers;
    this.next = watch.from;
  }

  /** Called for a response that claims to contain all further events up to the revision `upTo`. */
  received(events: readonly EtcdModelItem[], upTo: number): void {
    const { who, at, keys } = this.#watch;
    const { history } = this.#answers;
    const from = this.next;
    const is = `${who} at ${at.name} receives the revisions ${from} to ${upTo}: ${toComparableJson(events)}`;
    if (upTo < from && events.length > 0)
      throw new InvariantViolation('etcd watches', `${is}, again`);
    if (upTo < from - 1)
      throw new InvariantViolation('etcd watches', `${is}, so it would resume too early`);
    this.next = upTo + 1;
    history.tallies['etcd events'] += events.length;
    this.#answers.recordRevision(at, upTo);
    history.when(upTo, () => {
      const all = history.model.events.slice(from, upTo + 1).flat();
      const right = all.filter(({ key }) => selectsKey(keys, utf8(key)));
      if (toComparableJson(right) !== toComparableJson(events))
        throw new InvariantViolation('etcd watches', `${is}, not ${toComparableJson(right)}`);
    });
  }

  /**
   * Called when the server cancels the watch because the history up to `compacted` is gone. Throws if the events that
   * the watch needs were not in fact compacted.
   */
  ends(compacted: number): void {
    const { who, at } = this.#watch;
    const { model } = this.#answers.history;
    if (at.mayReplaceState || this.next < Math.min(compacted, model.compacted)) return;
    const is = `${who} at ${at.name} misses revision ${this.next}, because the server reports a compaction at ${compacted}`;
    throw new InvariantViolation(
      'etcd watches',
      `${is}, but the last compaction was at ${model.compacted}`,
    );
  }
}
