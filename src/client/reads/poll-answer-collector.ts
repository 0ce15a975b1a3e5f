/**
 * C5: collects the voters' answers to a quorum read, and decides which of them count. All answers must come from one
 * epoch, because answers from one epoch prove nothing about the next.
 */
import type { NodeId } from '../../consensus/model/ids.ts';
import {
  highestValueOfBlockingSet,
  faultsTolerated,
  isQuorum,
  highestValueOfQuorum,
} from '../../consensus/model/quorum.ts';
import { decodeBuiltInQueryResult } from '../../machine/built-in-query.ts';
import type { ClientLink } from '../connection/link.ts';
import type { ClientLinkSet } from '../connection/links.ts';
import type { PairedAnswer } from './open-queries.ts';

export interface VoterPollAnswer extends Pick<PairedAnswer, 'signed'> {
  /** The results in the order of the queries; empty if the voter does not support the request. */
  readonly results: readonly Uint8Array[];
}

type Answers = Map<NodeId, VoterPollAnswer>;

export class PollAnswerCollector {
  /** The nodes to ask. */
  readonly voters: readonly NodeId[];
  /** The answers of the latest round. */
  readonly #answers: Answers = new Map();
  /** For each voter, its answer with the lowest prepared index in any round. */
  readonly #lowest: Answers = new Map();

  constructor(voters: readonly NodeId[]) {
    this.voters = voters;
  }

  get size(): number {
    return this.#answers.size;
  }

  /** How many of the answers may come from faulty voters. */
  get faults(): number {
    return faultsTolerated(this.voters.length);
  }

  get isQuorum(): boolean {
    return isQuorum(this.voters, new Set(this.#answers.keys()));
  }

  #preparedBy(voter: NodeId, none: number): number {
    return this.#lowest.get(voter)?.signed.statement.prepared ?? none;
  }

  /**
   * An upper bound on the index of every entry that was committed before the poll. The highest prepared index in any
   * quorum is such a bound. This uses the quorum with the lowest indexes, so that f voters cannot delay the read by
   * claiming a high index.
   */
  get bound(): number {
    return -highestValueOfQuorum(this.voters, (voter) => -this.#preparedBy(voter, Infinity));
  }

  /**
   * The index that voters are asked to apply before they answer: the highest one up to `bound` that f+1 voters, and so
   * an honest one, have prepared.
   */
  get awaited(): number {
    return Math.min(
      this.bound,
      highestValueOfBlockingSet(this.voters, (voter) => this.#preparedBy(voter, 0)),
    );
  }

  add(answer: VoterPollAnswer): void {
    this.#answers.set(answer.signed.signer, answer);
    this.notePrepared(answer);
  }

  /** An answer to any round counts for the bound, because the voter gave it after the poll had begun. */
  notePrepared(answer: VoterPollAnswer): void {
    const { signer, statement } = answer.signed;
    if (statement.prepared < this.#preparedBy(signer, Infinity)) this.#lowest.set(signer, answer);
  }

  /** Returns an empty list unless the voter answered every query. Most voters give the same answer, which is decoded once. */
  resultsIn(reply: PairedAnswer, queries: number): readonly Uint8Array[] {
    for (const { signed, results } of this.#answers.values())
      if (signed.statement.resultDigest === reply.signed.statement.resultDigest) return results;
    const decoded = decodeBuiltInQueryResult(reply.result);
    const results = decoded.ok && decoded.value.type === 'all' ? decoded.value.results : [];
    return results.length === queries ? results : [];
  }

  /** The answers with results from voters that have applied the entry at `index`; null stands for `this.bound`. */
  since(index: number | null): readonly VoterPollAnswer[] {
    const least = index ?? this.bound;
    return [...this.#answers.values()].filter(
      ({ signed, results }) => signed.statement.applied >= least && results.length > 0,
    );
  }

  startNextRound(): void {
    this.#answers.clear();
  }

  /** The answers that determine `bound`, for the simulator's checkers. */
  get lowest(): readonly VoterPollAnswer[] {
    return [...this.#lowest.values()];
  }
}

/** Plain Raft: the client asks one node, which obtains the bound itself (ReadIndex), and applies it before it answers. */
export class ReadIndexAnswerCollector extends PollAnswerCollector {
  /** Chooses the presumed leader, unless it is silent and another node is not. */
  constructor(leader: ClientLink | null, links: ClientLinkSet) {
    const connected = [leader ?? [], links.all].flat().filter(({ isUp }) => isUp);
    const link = connected.find(({ whyMissing }) => whyMissing === null) ?? connected[0];
    super(link === undefined ? [] : [link.id]);
  }

  override get bound(): number {
    return 0;
  }
}

/**
 * Returns the first group of more than `faults` equal answers, which must include an honest voter's answer; empty if
 * there is no such group.
 */
export function findAgreeingAnswers<T>(
  answers: readonly T[],
  faults: number,
  equal: (a: T, b: T) => boolean,
): readonly T[] {
  for (const answer of answers) {
    const group = answers.filter((other) => equal(answer, other));
    if (group.length > faults) return group;
  }
  return [];
}
