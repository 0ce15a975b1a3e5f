/** AppendEntriesResponse: reports what this node durably holds of the leader's log, and counts such reports. */
import { measureEntries } from '../model/entry.ts';
import { ALL_PEERS, type LogIndex, type NodeId } from '../model/ids.ts';
import type { Position } from '../model/position.ts';
import { crashOnlyFaultModel, highestValueOfQuorum } from '../model/quorum.ts';
import type { RaftEntryId } from './log.ts';
import type { RaftAppendEntriesResponse } from './message.ts';
import { updateFollowerProgress } from './replicate.ts';
import type { RaftState } from './state.ts';
import { emitSendEffect } from '../core-state.ts';
import { enterTerm } from './term.ts';

/** The last entry that is known to be in the leader's log and is durable on this node. */
function lastMatched({ verified, log }: RaftState): RaftEntryId | null {
  return verified === null || verified.index <= log.durable ? verified : log.idAt(log.durable);
}

/** Reports the entries that became durable since the last Response. A heartbeat is answered even if there are none. */
export function sendResponseIfDue(s: RaftState): void {
  const last = lastMatched(s);
  if (last === null || !(s.owesResponse || last.index > s.responded)) return;
  s.owesResponse = false;
  s.responded = Math.max(s.responded, last.index) as LogIndex;
  const matched: Position = { index: last.index, hash: last.hash };
  noteMatched(s, s.self, matched);
  const to = s.responses === 'all' ? ALL_PEERS : s.leader;
  if (to === null || to === s.self) return;
  const { term } = s;
  emitSendEffect(
    s,
    to,
    { kind: 'append-entries-response', term, matched, hint: null },
    s.termTicket,
  );
}

export function onAppendResponse(
  s: RaftState,
  from: NodeId,
  message: RaftAppendEntriesResponse,
): void {
  if (message.term > s.term) return enterTerm(s, message.term, null);
  if (message.term < s.term) return;
  if (message.matched !== null) noteMatched(s, from, message.matched);
  if (s.role.type === 'leader') updateFollowerProgress(s, s.role, from, message);
}

/**
 * Records a voter's matchIndex. Ignores lower positions, because within a term the part of the log that a voter holds
 * only grows.
 */
function noteMatched({ matched }: RaftState, voter: NodeId, position: Position): void {
  if (position.index > (matched.get(voter)?.index ?? 0)) matched.set(voter, position);
}

/**
 * "If there exists an N such that N > commitIndex, a majority of matchIndex[i] >= N, and log[N].term == currentTerm:
 * set commitIndex = N" (section 5.4.2).
 */
export function advanceCommitIndex(s: RaftState): void {
  if (s.verified === null) return;
  const index = majorityIndex(s, s.verified.index);
  if (index <= s.commitIndex || s.log.idAt(index)?.term !== s.term) return;
  s.commitIndex = index;
  if (s.role.type !== 'leader') return;
  for (const peer of s.peers) if (s.pool.hasRequestsFrom(peer)) s.role.waitingForCommit.add(peer);
}

/**
 * The highest index of this node's log that a majority holds. Up to `verified`, this log is known to equal the
 * leader's. A voter's position up to `verified` counts if its hash matches this log. A higher position counts as
 * `verified` (section 5.3, the Log Matching Property).
 */
function majorityIndex({ log, matched, configuration }: RaftState, verified: LogIndex): LogIndex {
  const indexOf = (voter: NodeId): number => {
    const position = matched.get(voter);
    if (position === undefined) return 0;
    if (position.index > verified) return verified;
    const own = log.idAt(position.index);
    return own === null || own.hash === position.hash ? position.index : 0;
  };
  return highestValueOfQuorum(configuration.voters, indexOf, crashOnlyFaultModel) as LogIndex;
}

/** "If commitIndex > lastApplied: apply", in order, as far as the log is durable on this node. */
export function applyCommitted(s: RaftState): void {
  // D4: a crash could keep the state and lose the term. A leader of a term in between would then seem to lie.
  if (s.termTicket > s.durable) return;
  const upTo = Math.min(s.commitIndex, s.log.durable) as LogIndex;
  if (upTo <= s.log.committed.index) return;
  const entries = s.log.commit(upTo);
  s.unrecordedBytes += measureEntries(entries).bytes;
  s.effects.push({ type: 'apply', entries });
}
