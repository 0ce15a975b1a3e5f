/**
 * B6: the positions that this node remembers signing in this epoch, and the highest Response that it has received from
 * each other voter.
 */
import { maxOf } from '../../base/collections.ts';
import type { LogIndex, NodeId, Term } from '../model/ids.ts';
import type { AppendEntriesResponse } from '../model/message.ts';
import type { RecoveredState } from '../model/record.ts';
import { certificateRankOf } from '../model/certificate.ts';
import type { ResponseStatement } from '../model/statement.ts';

/** How many terms a node remembers. Peers never send back Responses of much older terms. */
const TERMS_MAX = 64;

export class ResponseHistory {
  /**
   * For each term, in ascending order, the highest index that this node's Responses may have named. The node knows
   * nothing about terms before the first one in the map. An empty map means that the node has entered no term of this
   * epoch, and has signed nothing in it.
   */
  readonly named: Map<Term, LogIndex> = new Map();
  readonly highestBySigner: Map<NodeId, AppendEntriesResponse> = new Map();
  /**
   * When the link to each other voter came up after this node started; null once the rollback check is over. During the
   * check, the node sends no binding messages, so that the voters have time to send back any Response that it has
   * forgotten.
   */
  linkedAtMs: Map<NodeId, number> | null;

  constructor({ term, accepted, prepared }: RecoveredState, withholdsPromises: boolean) {
    this.linkedAtMs = withholdsPromises ? new Map() : null;
    if (term === null) return;
    this.named.set(term.term, 0 as LogIndex);
    // V3: includes `highestAbandonedIndex`, because after a switch of chains it is the only record of the indexes
    // named on the old chain.
    if (accepted !== null)
      raiseNamedIndex(
        this.named,
        accepted.term,
        accepted.position.index,
        accepted.highestAbandonedIndex,
      );
    if (prepared !== null)
      raiseNamedIndex(
        this.named,
        certificateRankOf(prepared).term,
        certificateRankOf(prepared).index,
      );
  }

  /** Records a Response that this node is about to sign. */
  sign({ term, accepted, prepared }: ResponseStatement): void {
    if (!this.named.has(term)) this.named.set(term, 0 as LogIndex);
    raiseNamedIndex(this.named, term, accepted.index, prepared.index);
    const [oldest] = this.named.keys();
    if (this.named.size > TERMS_MAX && oldest !== undefined) this.named.delete(oldest);
  }

  /** Whether a Response that bears this node's signature goes beyond what the node remembers signing. */
  hasForgotten(statement: ResponseStatement): boolean {
    const { term } = statement;
    const [oldest = 0] = this.named.keys();
    return term >= oldest && highestIn(statement) > (this.named.get(term) ?? -1);
  }
}

/**
 * Raises the highest index recorded for `term`. Does nothing for a term that is not in the map, such as the earlier
 * term of a stored certificate.
 */
function raiseNamedIndex(
  named: Map<Term, LogIndex>,
  term: Term,
  ...indexes: readonly LogIndex[]
): void {
  const known = named.get(term);
  if (known !== undefined) named.set(term, maxOf(indexes, known) as LogIndex);
}

function highestIn({ accepted, prepared }: ResponseStatement): number {
  return Math.max(accepted.index, prepared.index);
}

/** Compares by term, then by the highest index named. */
export function isLaterResponse(one: AppendEntriesResponse, other: AppendEntriesResponse): boolean {
  const [a, b] = [one.signed.statement, other.signed.statement];
  return a.term > b.term || (a.term === b.term && highestIn(a) > highestIn(b));
}
