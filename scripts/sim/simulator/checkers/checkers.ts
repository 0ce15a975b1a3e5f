/** All checkers of a run. Events are passed to each of them in turn. */
import type { CoreStatus, Effect } from '../../../../src/consensus/core.ts';
import type { NodeId } from '../../../../src/consensus/model/ids.ts';
import type { LocalNodeStatus } from '../../../../src/replica/clients/status.ts';
import { AgreementChecker } from './agreement.ts';
import type { InvariantChecker } from './checker.ts';
import { QuorumReadChecker } from './quorum-reads.ts';
import { LocalReadChecker } from './local-reads.ts';
import { LinearizabilityChecker } from './linearizability.ts';
import { WriteOutcomeChecker } from './outcomes.ts';
import { EqualStateChecker } from './state.ts';
import { StoredPromiseChecker } from './stored-promises.ts';

type ProtocolSpecificEvent = 'received' | 'decided' | 'polled';
/** The events that occur under every protocol. */
type Events = Required<Omit<InvariantChecker, 'name' | 'tallies' | ProtocolSpecificEvent>>;

/** A `CheckerSet` without the events that depend on a protocol, for code that serves both protocols. */
export type CommonCheckerSet = Omit<CheckerSet<never, never>, ProtocolSpecificEvent>;

/** Combines the protocol-independent checkers with those for one protocol's messages `M` and core state `S`. */
export class CheckerSet<M, S> {
  readonly agreement: AgreementChecker = new AgreementChecker();
  readonly requests: LinearizabilityChecker = new LinearizabilityChecker();
  readonly localReads: LocalReadChecker = new LocalReadChecker();
  readonly countedReads: QuorumReadChecker = new QuorumReadChecker();
  readonly outcomes: WriteOutcomeChecker = new WriteOutcomeChecker((answer) =>
    this.requests.shown.acknowledged(answer),
  );
  readonly #all: InvariantChecker<M, S>[];
  #firstViolation: { readonly error: unknown } | null = null;

  constructor(own: readonly InvariantChecker<M, S>[]) {
    this.#all = [
      this.agreement,
      new EqualStateChecker(),
      ...own,
      new StoredPromiseChecker(),
      this.localReads,
      this.countedReads,
      this.requests,
      this.outcomes,
    ];
  }

  /** Adds a checker to a run that has not begun. */
  add(checker: InvariantChecker): void {
    this.#all.push(checker);
  }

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

  polled(node: NodeId, status: LocalNodeStatus, state: S): void {
    this.#each((checker) => checker.polled?.(node, status, state));
  }

  finished(): void {
    this.throwFirstViolation();
    this.notify('finished');
  }

  /** Called after every event of a run, because the node or client that caused a violation may have caught it. */
  throwFirstViolation(): void {
    if (this.#firstViolation !== null) throw this.#firstViolation.error;
  }

  /** Runs a check, and saves its violation. Every check that the product's code calls must go through here. */
  guard(check: () => void): void {
    try {
      check();
    } catch (error) {
      this.#firstViolation ??= { error };
      throw error;
    }
  }

  #each(check: (checker: InvariantChecker<M, S>) => void): void {
    this.guard(() => {
      for (const checker of this.#all) check(checker);
    });
  }
}
