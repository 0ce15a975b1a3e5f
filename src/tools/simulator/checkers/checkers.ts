/** All checkers of a run. Events are passed to each of them in turn. */
import type { CoreStatus, Effect } from '../../../consensus/core.ts';
import type { NodeId } from '../../../consensus/model/ids.ts';
import type { HostStatus } from '../../../replica/status.ts';
import { Agreement } from './agreement.ts';
import type { Checker } from './checker.ts';
import { CountedReads } from './counted-reads.ts';
import { LocalReads } from './local-reads.ts';
import { Requests } from './requests.ts';
import { EqualState } from './state.ts';

type OfProtocol = 'received' | 'decided' | 'polled';
/** The events that occur under every protocol. */
type Events = Required<Omit<Checker, 'name' | 'tallies' | OfProtocol>>;

/** The checkers for code that is independent of a protocol's messages. */
export type Watchers = Omit<Checkers<never, never>, OfProtocol>;

/** Combines the protocol-independent checkers with those for one protocol's messages `M` and core state `S`. */
export class Checkers<M, S> {
  readonly agreement: Agreement = new Agreement();
  readonly requests: Requests = new Requests();
  readonly localReads: LocalReads = new LocalReads();
  readonly countedReads: CountedReads = new CountedReads();
  readonly #all: Checker<M, S>[];
  #firstViolation: { readonly error: unknown } | null = null;

  constructor(own: readonly Checker<M, S>[]) {
    this.#all = [
      this.agreement,
      new EqualState(),
      ...own,
      this.localReads,
      this.countedReads,
      this.requests,
    ];
  }

  /** Adds a checker to a run that has not begun. */
  add(checker: Checker): void {
    this.#all.push(checker);
  }

  /** Counts of what the checkers have checked, for the summary. */
  get tallies(): Readonly<Record<string, number>> {
    return Object.assign({}, ...this.#all.map(({ tallies = {} }) => tallies)) as Record<
      string,
      number
    >;
  }

  notify<E extends keyof Events>(event: E, ...details: Parameters<Events[E]>): void {
    this.#each((checker) => {
      const handler = checker[event] as ((...all: readonly unknown[]) => void) | undefined;
      handler?.apply(checker, details);
    });
  }

  decided(node: NodeId, effects: readonly Effect<M>[], status: () => CoreStatus): void {
    this.#each((checker) => checker.decided?.(node, effects, status));
  }

  received(node: NodeId, from: NodeId, message: M, status: CoreStatus): void {
    this.#each((checker) => checker.received?.(node, from, message, status));
  }

  polled(node: NodeId, status: HostStatus, state: S): void {
    this.#each((checker) => checker.polled?.(node, status, state));
  }

  finished(): void {
    if (this.#firstViolation !== null) throw this.#firstViolation.error;
    this.notify('finished');
  }

  /** Keeps the first violation for `finished`, because the node that caused it may catch the error and go on. */
  #each(check: (checker: Checker<M, S>) => void): void {
    try {
      for (const checker of this.#all) check(checker);
    } catch (error) {
      this.#firstViolation ??= { error };
      throw error;
    }
  }
}
