/**
 * B6: the positions that this node remembers signing in this epoch, and the highest Response that it has received from
 * each other voter.
 */
import type { LogIndex, NodeId, Term } from '../model/ids.ts';
import type { AppendEntriesResponse } from '../model/message.ts';
import type { RecoveredState } from '../model/record.ts';
import { rankOf } from '../model/certificate.ts';
import type { ResponseStatement } from '../model/statement.ts';

/** How many terms a node remembers. Peers never show Responses of much older terms. */
const TERMS_MAX = 64;

export class ResponseHistory {
  /**
   * By term, ascending: the highest index that this node may have named. The node knows nothing about terms below the
   * first one here. If this is empty, the node has entered no term of this epoch and has signed nothing in it.
   */
  readonly named: Map<Term, LogIndex> = new Map();
  readonly highestBySigner: Map<NodeId, AppendEntriesResponse> = new Map();
  /**
   * When the link to each other voter came up after this node started. The node withholds its promises until these
   * voters have had time to show it any statements that it has forgotten. After that, the field is null.
   */
  linkedAtMs: Map<NodeId, number> | null;

  constructor({ term, accepted, prepared }: RecoveredState, withholdsPromises: boolean) {
    this.linkedAtMs = withholdsPromises ? new Map() : null;
    if (term === null) return;
    this.named.set(term.term, 0 as LogIndex);
    // V3: after a change of chains, only `silentUpTo` shows which indexes were named before.
    if (accepted !== null)
      raiseNamedIndex(this.named, accepted.term, accepted.position.index, accepted.silentUpTo);
    if (prepared !== null)
      raiseNamedIndex(this.named, rankOf(prepared).term, rankOf(prepared).index);
  }

  /** Records a Response that this node is about to sign. */
  sign({ term, accepted, prepared }: ResponseStatement): void {
    if (!this.named.has(term)) this.named.set(term, 0 as LogIndex);
    raiseNamedIndex(this.named, term, accepted.index, prepared.index);
    const [oldest] = this.named.keys();
    if (this.named.size > TERMS_MAX && oldest !== undefined) this.named.delete(oldest);
  }

  /** This node must have signed the statement. */
  hasForgotten(statement: ResponseStatement): boolean {
    const { term } = statement;
    const [oldest = 0] = this.named.keys();
    return term >= oldest && highestIn(statement) > (this.named.get(term) ?? -1);
  }
}

/** Ignores a term that the node has not entered, because the stored certificate may be of an earlier term. */
function raiseNamedIndex(
  named: Map<Term, LogIndex>,
  term: Term,
  ...indexes: readonly LogIndex[]
): void {
  const known = named.get(term);
  if (known !== undefined) named.set(term, Math.max(known, ...indexes) as LogIndex);
}

function highestIn({ accepted, prepared }: ResponseStatement): number {
  return Math.max(accepted.index, prepared.index);
}

/** Compares by term, then by the highest index named. */
export function isLaterResponse(one: AppendEntriesResponse, other: AppendEntriesResponse): boolean {
  const [a, b] = [one.signed.statement, other.signed.statement];
  return a.term > b.term || (a.term === b.term && highestIn(a) > highestIn(b));
}
