/** Checks that a watch receives each event once, in order, and in whole revisions (W12). */
import { utf8 } from '../../../base/bytes.ts';
import { includes, type Keys } from '../../../etcd/machine/write.ts';
import { Violation } from './checker.ts';
import type { EtcdAnswers, Told } from './etcd-answers.ts';
import { asText, type Item } from './etcd-model.ts';

export interface Watch {
  readonly who: string;
  readonly at: Told;
  readonly keys: Keys;
  /** The first revision that the client asks for. */
  readonly from: number;
}

export class Hearing {
  readonly #watch: Watch;
  readonly #answers: EtcdAnswers;
  /** The first revision that the client has not received. */
  next: number;

  constructor(watch: Watch, answers: EtcdAnswers) {
    this.#watch = watch;
    this.#answers = answers;
    this.next = watch.from;
  }

  /** Called for a response that claims to contain all further events up to the revision `upTo`. */
  hears(events: readonly Item[], upTo: number): void {
    const { who, at, keys } = this.#watch;
    const { history } = this.#answers;
    const from = this.next;
    const is = `${who} at ${at.name} hears of the revisions ${from} to ${upTo}: ${asText(events)}`;
    if (upTo < from && events.length > 0) throw new Violation('etcd watches', `${is}, again`);
    if (upTo < from - 1) throw new Violation('etcd watches', `${is}, so it would resume too early`);
    this.next = upTo + 1;
    history.tallies['etcd events'] += events.length;
    this.#answers.tell(at, upTo);
    history.when(upTo, () => {
      const all = history.model.events.slice(from, upTo + 1).flat();
      const right = all.filter(({ key }) => includes(keys, utf8(key)));
      if (asText(right) !== asText(events))
        throw new Violation('etcd watches', `${is}, not ${asText(right)}`);
    });
  }

  /** The server has ended the watch, because the history up to `compacted` is gone. */
  ends(compacted: number): void {
    const { who, at } = this.#watch;
    const { model } = this.#answers.history;
    if (at.mayReplaceState || this.next < Math.min(compacted, model.compacted)) return;
    const is = `${who} at ${at.name} misses revision ${this.next}, since ${compacted} is compacted`;
    throw new Violation('etcd watches', `${is}, and only ${model.compacted} is`);
  }
}
