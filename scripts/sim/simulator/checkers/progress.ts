/**
 * Checks the steps of "Why it makes progress" in docs/specification/protocol.md, from the moment at which the network
 * becomes timely. Each excuse quotes its sentence of docs/fault-model.md.
 */
import type { CoreStatus } from '../../../../src/consensus/core.ts';
import {
  compareEpochTerm,
  type Epoch,
  type NodeId,
  type Term,
} from '../../../../src/consensus/model/ids.ts';
import { faultsTolerated } from '../../../../src/consensus/model/quorum.ts';
import type { Signed } from '../../../../src/consensus/model/statement.ts';
import type { LocalNodeStatus } from '../../../../src/replica/clients/status.ts';
import type { ConfigurationHistory } from '../changes/configuration-history.ts';
import { InvariantViolation, type InvariantChecker } from './checker.ts';

export interface ProgressCheckerDeps {
  readonly history: Pick<ConfigurationHistory, 'candidateOf' | 'configuration'>;
  readonly scheduler: { readonly nowMs: number };
  isHonest(node: NodeId): boolean;
}

type EpochTerm = Pick<CoreStatus, 'epoch' | 'term'>;

/** The terms that must serve and stay: those of honest candidates, unless the faults may have doomed them. */
export class ProtectedTerms {
  readonly #deps: ProgressCheckerDeps;
  /** The first term that the faults cannot have doomed. */
  from: EpochTerm = { epoch: Infinity as Epoch, term: 0 as Term };

  constructor(deps: ProgressCheckerDeps) {
    this.#deps = deps;
  }

  /** Returns null if the term may fail. */
  candidateOf(at: EpochTerm): NodeId | null {
    if (compareEpochTerm(at, this.from) < 0) return null;
    const candidate = this.#deps.history.candidateOf(at.epoch, at.term);
    return candidate !== null && this.#deps.isHonest(candidate) ? candidate : null;
  }
}

interface VoterView {
  termOf(voter: NodeId): Term;
  /** "It is much farther from the voters than they are from each other", and this voter has measured that (S5). */
  findsDistant(voter: NodeId, candidate: NodeId): boolean;
}

/** Steps 1, 2, 4 and 5. One honest Suspect is enough for the traitors (S6), so the checker waits for no election. */
export class HonestTermChecker implements InvariantChecker {
  readonly name = 'honest terms';
  readonly #terms: ProtectedTerms;
  readonly #voters: VoterView;

  constructor(terms: ProtectedTerms, voters: VoterView) {
    this.#terms = terms;
    this.#voters = voters;
  }

  signed(node: NodeId, { statement }: Signed): void {
    if (statement.kind !== 'suspect' || statement.reason === 'joined') return;
    const { epoch, wanted, reason } = statement;
    for (let term = (wanted - 1) as Term; term >= this.#voters.termOf(node); term--) {
      const candidate = this.#terms.candidateOf({ epoch, term });
      if (candidate === null) continue;
      if (reason === 'stalled' && this.#voters.findsDistant(node, candidate)) continue;
      const text = `${node} gives up term ${term} of the honest ${candidate}: ${reason}`;
      throw new InvariantViolation(this.name, text);
    }
  }
}

/** S3: the stable period, in request timeouts. One more is the margin for the election, and for clocks that drift. */
const STABLE_TIMEOUTS = 4;

/** Step 7. */
export class BackoffChecker implements InvariantChecker {
  readonly name = 'backoff';
  readonly tallies = { 'timeouts halved': 0 };
  readonly #terms: ProtectedTerms;
  readonly #deps: ProgressCheckerDeps;
  readonly #seen = new Map<NodeId, { term: Term; backoff: number; max: number; sinceMs: number }>();

  constructor(terms: ProtectedTerms, deps: ProgressCheckerDeps) {
    this.#terms = terms;
    this.#deps = deps;
  }

  polled(node: NodeId, { core }: Pick<LocalNodeStatus, 'core'>): void {
    if (compareEpochTerm(core, this.#terms.from) < 0) return;
    const { voters, parameters } = this.#deps.history.configuration;
    const { nowMs } = this.#deps.scheduler;
    const { term, backoff } = core;
    const last = this.#seen.get(node);
    const max = last?.max ?? backoff + faultsTolerated(voters.length) + 1;
    const sinceMs = last?.term === term && last.backoff === backoff ? last.sinceMs : nowMs;
    this.#seen.set(node, { term, backoff, max, sinceMs });
    if (last?.term === term && backoff < last.backoff) this.tallies['timeouts halved']++;
    if (backoff > max)
      throw new InvariantViolation(
        this.name,
        `${node} has doubled its timeouts more than f+1 times`,
      );
    const leader = this.#terms.candidateOf(core);
    const boundMs = (STABLE_TIMEOUTS + 1) * parameters.requestTimeoutMs * 2 ** backoff;
    if (leader === null || backoff === 0 || nowMs - sinceMs <= boundMs) return;
    const text = `${node} has kept a backoff of ${backoff} for ${boundMs} ms under the honest ${leader}`;
    throw new InvariantViolation(this.name, text);
  }
}

/** The fault model's times, in election timeouts. Any traitor may single out the client that waits. */
const USUAL_TIMEOUTS = 3;
const SINGLED_OUT_TIMEOUTS = 5;

/** Steps 3 and 6: the deadline of one write or change. The other checkers bound the terms and their backoff. */
export class ProgressDeadline {
  readonly #name: 'timely writes' | 'timely changes';
  readonly #terms: ProtectedTerms;
  readonly #deps: ProgressCheckerDeps;
  readonly #sinceMs: number;
  /** The highest backoff in each term that may fail. */
  readonly #backoffs = new Map<Term, number>();

  constructor(
    name: 'timely writes' | 'timely changes',
    terms: ProtectedTerms,
    deps: ProgressCheckerDeps,
    retryMs = 0,
  ) {
    this.#name = name;
    this.#terms = terms;
    this.#deps = deps;
    // "After slow answers, a client's first retry can add up to 5 s"
    this.#sinceMs = deps.scheduler.nowMs + retryMs;
  }

  /** Must be called regularly during the wait, with the status of each honest voter. */
  check(honest: readonly Pick<CoreStatus, 'epoch' | 'term' | 'backoff'>[]): void {
    for (const { epoch, term, backoff } of honest)
      // A node that is still starting has term 0.
      if (term > 0 && this.#terms.candidateOf({ epoch, term }) === null)
        this.#backoffs.set(term, Math.max(backoff, this.#backoffs.get(term) ?? 0));
    let timeouts = 0;
    for (const backoff of this.#backoffs.values()) timeouts += SINGLED_OUT_TIMEOUTS * 2 ** backoff;
    const { history, scheduler } = this.#deps;
    const boundMs =
      Math.max(USUAL_TIMEOUTS, timeouts) * history.configuration.parameters.electionTimeoutMs;
    if (scheduler.nowMs - this.#sinceMs <= boundMs) return;
    const text = `an honest client has waited for more than ${boundMs} ms, in which ${this.#backoffs.size} terms could fail`;
    throw new InvariantViolation(this.#name, text);
  }
}
