/** V1: evidence, which consists of two conflicting statements of one node. */
import type { EntryHeader } from './header.ts';
import type { Epoch, LogIndex, NodeId } from './ids.ts';
import type { AppendEntriesStatement, ResponseStatement, Signed } from './statement.ts';

/** One half of an equivocation: a signed statement, and the headers that link it to the conflicting index. */
export interface ConflictingStatement {
  readonly signed: Signed<AppendEntriesStatement> | Signed<ResponseStatement>;
  /**
   * The headers from the conflicting index up to a position that the AppendEntries statement names; empty if the
   * statement names the conflicting index itself. Always empty for a Response, which vouches only for the indexes that
   * it names: a certificate may move an honest voter to another chain within a term (N2, V3).
   */
  readonly headers: readonly EntryHeader[];
}

/** V1: two statements of one signer and one (epoch, term) with different hashes at one index. */
export interface EvidenceBody {
  readonly culprit: NodeId;
  readonly epoch: Epoch;
  readonly index: LogIndex;
  readonly first: ConflictingStatement;
  readonly second: ConflictingStatement;
}
