/**
 * Plain Raft's messages between nodes (figure 2 of the extended paper; pre-vote and leadership transfer of Ongaro's
 * dissertation, 9.6 and 3.10). They are not signed: the link identifies the sender, and the receiver trusts it.
 */
import type { Entry } from '../model/entry.ts';
import type { LogIndex, Term } from '../model/ids.ts';
import type { Position } from '../model/position.ts';
import type { ClientRequest } from '../model/request.ts';

export interface RaftAppendEntries {
  readonly kind: 'append-entries';
  readonly term: Term;
  /** prevLogIndex, and the hash of the entry there. It is never below the genesis. */
  readonly previous: Position;
  /** prevLogTerm. */
  readonly previousTerm: Term;
  /** Terms ascend, and each entry's parent is the hash of the entry before it. Empty for a heartbeat. */
  readonly entries: readonly Entry[];
  /** leaderCommit. */
  readonly committed: LogIndex;
}

export interface RaftAppendEntriesResponse {
  readonly kind: 'append-entries-response';
  readonly term: Term;
  /**
   * The last entry of the leader's log that the sender durably holds (success). Null if `previous` was missing, or if
   * the AppendEntries had a lower term.
   */
  readonly matched: Position | null;
  /** If `previous` was missing: the last entry at which the two logs can still agree (section 5.3, last part). */
  readonly hint: IndexAndTerm | null;
}

export interface RaftRequestVote {
  readonly kind: 'request-vote';
  /** The candidate's term; in a pre-vote the term that it would enter. */
  readonly term: Term;
  readonly isPreVote: boolean;
  /** Set in a leadership transfer: voters vote although they have a live leader (dissertation 4.2.3). */
  readonly isTransfer: boolean;
  /** lastLogIndex and lastLogTerm. */
  readonly last: IndexAndTerm;
}

export interface IndexAndTerm {
  readonly index: LogIndex;
  readonly term: Term;
}

export interface RaftVote {
  readonly kind: 'vote';
  /** The voter's term; for a granted pre-vote the requested one. */
  readonly term: Term;
  readonly isPreVote: boolean;
  readonly granted: boolean;
}

/** TimeoutNow: the receiver starts an election at once. */
export interface RaftTransferLeadership {
  readonly kind: 'transfer-leadership';
  readonly term: Term;
}

/** Requests of a follower's clients, sent to the leader. */
export interface RaftForward {
  readonly kind: 'forward';
  readonly requests: readonly ClientRequest[];
}

/** A follower asks the leader for a read index (dissertation 6.4). */
export interface RaftReadIndex {
  readonly kind: 'read-index';
  readonly id: number;
}

export interface RaftReadIndexResponse {
  readonly kind: 'read-index-response';
  readonly id: number;
  /** Null if the sender does not lead, or too few of its peers support ReadIndex. */
  readonly index: LogIndex | null;
}

/** The heartbeat of ReadIndex. */
export interface RaftConfirmLeader {
  readonly kind: 'confirm-leader';
  readonly term: Term;
  /** Counts from 1 in each term. */
  readonly round: number;
}

/** Repeats the request's fields, and confirms that the sender has entered no later term. */
export interface RaftConfirmLeaderResponse extends Omit<RaftConfirmLeader, 'kind'> {
  readonly kind: 'confirm-leader-response';
}

export type RaftMessage =
  | RaftAppendEntries
  | RaftAppendEntriesResponse
  | RaftRequestVote
  | RaftVote
  | RaftTransferLeadership
  | RaftForward
  | RaftReadIndex
  | RaftReadIndexResponse
  | RaftConfirmLeader
  | RaftConfirmLeaderResponse;
