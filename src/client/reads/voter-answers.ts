/**
 * C5: the answers of the voters to a question, and which of them count. They belong to one epoch: what the voters of
 * one epoch have prepared, or that f+1 of them agree, says nothing about the next one.
 */
import type { Hash, NodeId } from '../../consensus/model/ids.ts';
import type { ReadReply } from '../../consensus/model/message.ts';
import {
  blockingValue,
  faultsTolerated,
  isQuorum,
  quorumValue,
} from '../../consensus/model/quorum.ts';
import type { Identity } from '../identity.ts';
import type { Link } from '../connection/link.ts';

export interface VoterAnswer extends Pick<ReadReply, 'signed'> {
  /** The results in the order of the queries; none if the voter does not know such a question. */
  readonly results: readonly Uint8Array[];
}

type Answers = Map<NodeId, VoterAnswer>;

export class VoterAnswers {
  readonly #voters: readonly NodeId[];
  /** The answers to the last round of the question. */
  readonly #answers: Answers = new Map();
  /** The answer with which each voter has named its lowest prepared index since the question began. */
  readonly #lowest: Answers = new Map();

  constructor(voters: readonly NodeId[]) {
    this.#voters = voters;
  }

  get size(): number {
    return this.#answers.size;
  }

  /** How many of the answers may be lies. */
  get faults(): number {
    return faultsTolerated(this.#voters.length);
  }

  get isQuorum(): boolean {
    return isQuorum(this.#voters, new Set(this.#answers.keys()));
  }

  #preparedBy(voter: NodeId, none: number): number {
    return this.#lowest.get(voter)?.signed.statement.prepared ?? none;
  }

  /**
   * Everything that was committed before the question is at or below the highest index that a quorum names. Any quorum
   * suffices, so the one with the lowest indexes counts. Then f voters that claim too much delay nothing.
   */
  get bound(): number {
    return -quorumValue(this.#voters, (voter) => -this.#preparedBy(voter, Infinity));
  }

  /** The highest index up to the bound that an honest voter has prepared. Voters can wait until they have applied it. */
  get awaited(): number {
    return Math.min(
      this.bound,
      blockingValue(this.#voters, (voter) => this.#preparedBy(voter, 0)),
    );
  }

  add(answer: VoterAnswer): void {
    const { signer, statement } = answer.signed;
    this.#answers.set(signer, answer);
    if (statement.prepared < this.#preparedBy(signer, Infinity)) this.#lowest.set(signer, answer);
  }

  /** The results with this digest, if a voter has given them already. */
  known(digest: Hash): readonly Uint8Array[] | undefined {
    for (const { signed, results } of this.#answers.values())
      if (signed.statement.resultDigest === digest) return results;
    return undefined;
  }

  /** The answers from states that contain this entry, or, for null, all that was committed before the question. */
  since(index: number | null): readonly VoterAnswer[] {
    const least = index ?? this.bound;
    return [...this.#answers.values()].filter(
      ({ signed, results }) => signed.statement.applied >= least && results.length > 0,
    );
  }

  /** The client asks again. */
  clear(): void {
    this.#answers.clear();
  }

  /** What the bound rests on, for checkers. */
  get lowest(): readonly VoterAnswer[] {
    return [...this.#lowest.values()];
  }
}

/** Whether an answer counts: signed by a voter of this epoch. An invalid signature ends the link. */
export function isOfVoter(
  { configuration: { epoch, voters }, trust }: Identity,
  link: Link,
  reply: ReadReply,
): boolean {
  if (reply.signed.statement.epoch !== epoch || !voters.includes(link.id)) return false;
  const verdict = trust.check(reply);
  if (typeof verdict === 'object') link.drop(verdict.invalid);
  return verdict === 'valid';
}
