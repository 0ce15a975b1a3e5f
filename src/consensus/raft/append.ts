/** AppendEntries, receiver (figure 2; section 5.3). */
import { measureEntries, positionOf, type Entry } from '../model/entry.ts';
import type { LogIndex, NodeId } from '../model/ids.ts';
import type { Position } from '../model/position.ts';
import { limits } from '../../base/limits.ts';
import { entryIdOf, type RaftLog, type RaftEntryId } from './log.ts';
import type { IndexAndTerm, RaftAppendEntries } from './message.ts';
import { emitLogEffect, emitSendEffect } from '../core-state.ts';
import { haltOnFork, type RaftState } from './state.ts';
import { appendDurably, enterTerm, becomeFollower, recordLeader } from './term.ts';

export function onAppendEntries(s: RaftState, from: NodeId, message: RaftAppendEntries): void {
  // 1. "Reply false if term < currentTerm": the term in the reply makes the sender step down.
  if (message.term < s.term) return refuse(s, from, null);
  if (!followLeader(s, from, message)) return;
  const { previous, entries } = message;
  // 2. "Reply false if log doesn't contain an entry at prevLogIndex whose term matches prevLogTerm."
  if (!contains(s, previous)) {
    if (previous.index <= s.commitIndex) return haltContradicted(s, previous.index);
    return refuse(s, from, conflictHint(s, message));
  }
  const last = entries.at(-1);
  const entryId =
    last === undefined ? { ...previous, term: message.previousTerm } : entryIdOf(last);
  if (!appendNew(s, entries)) return;
  if (s.verified === null || entryId.index > s.verified.index) s.verified = entryId;
  const hasAdvanced = takeCommitIndex(s, message.committed, entryId);
  // `sendResponseIfDue` acknowledges the new entries once they are durable. The durable log up to `previous` needs no
  // Response of its own. Entries that are still being synced do, or steady load would postpone every Response.
  const durable = Math.min(previous.index, s.log.durable);
  if (entries.length > 0) s.responded = Math.max(s.responded, durable) as LogIndex;
  // A message that only moves the commit index is not answered, because the leader would learn nothing.
  else if (!hasAdvanced) s.owesResponse = true;
}

/** "If RPC contains term > currentTerm: follow"; "If AppendEntries received from new leader: convert to follower." */
function followLeader(s: RaftState, from: NodeId, { term }: RaftAppendEntries): boolean {
  if (term > s.term) enterTerm(s, term, null);
  const other = s.role.type === 'leader' ? s.self : s.leader;
  if (other !== null && other !== from) {
    haltOnFork(s, `Two nodes lead term ${term}: ${other} and ${from}.`);
    return false;
  }
  if (s.role.type === 'candidate') becomeFollower(s);
  recordLeader(s, from);
  s.leaderActiveAtMs = s.now.monotonicMs;
  s.waitingSinceMs = s.now.monotonicMs;
  return true;
}

/**
 * Whether the log contains this position. An entry too old to be in memory counts as a match: it is committed, so every
 * leader has it.
 */
function contains(s: RaftState, { index, hash }: Position): boolean {
  const own = s.log.idAt(index);
  return own === null ? index <= s.log.committed.index : own.hash === hash;
}

/**
 * The highest index at which this log can still agree with the leader's: below `previous`, within this log, and of no
 * later term than `previous`. The search stops at the commit index, because the leader has all committed entries.
 */
function conflictHint(
  { log, commitIndex }: RaftState,
  { previous, previousTerm }: RaftAppendEntries,
): IndexAndTerm {
  let index = Math.min(previous.index - 1, log.last.index);
  while (index > commitIndex && termAt(log.idAt(index as LogIndex)) > previousTerm) index--;
  return {
    index: index as LogIndex,
    term: termAt(log.idAt(index as LogIndex)) as IndexAndTerm['term'],
  };
}

function termAt(entryId: RaftEntryId | null): number {
  return entryId?.term ?? 0;
}

function refuse(s: RaftState, to: NodeId, hint: IndexAndTerm | null): void {
  const { term } = s;
  emitSendEffect(
    s,
    to,
    { kind: 'append-entries-response', term, matched: null, hint },
    s.termTicket,
  );
}

/**
 * 3. "If an existing entry conflicts with a new one, delete the existing entry and all that follow it"; 4. "Append any
 * new entries not already in the log." Returns false if a committed entry conflicts.
 */
function appendNew(s: RaftState, entries: readonly Entry[]): boolean {
  const fresh = entries.findIndex(
    (entry) => !(entry.header.index <= s.log.last.index && contains(s, positionOf(entry))),
  );
  if (fresh < 0) return true;
  const first = entries[fresh] as Entry;
  const { index } = first.header;
  if (index <= s.commitIndex) {
    haltContradicted(s, index);
    return false;
  }
  const dropped = index <= s.log.last.index ? s.log.truncate((index - 1) as LogIndex) : [];
  if (dropped.length > 0) {
    const text = `dropped ${dropped.length} entries from index ${index} on, which conflict with the new leader's log`;
    emitLogEffect(s, 'info', 'truncated', text, { index, entries: dropped.length, term: s.term });
  }
  appendDurably(s, dropped, entries.slice(fresh));
  return true;
}

/** 5. "If leaderCommit > commitIndex, set commitIndex = min(leaderCommit, index of last new entry)." */
function takeCommitIndex(s: RaftState, leaderCommit: LogIndex, lastNew: RaftEntryId): boolean {
  if (s.responses === 'all' && !isAtCapacity(s.log)) return false;
  const committed = Math.min(leaderCommit, lastNew.index) as LogIndex;
  if (committed <= s.commitIndex) return false;
  s.commitIndex = committed;
  return true;
}

/**
 * Whether this node holds as many uncommitted entries as it may. A node that counts Responses itself then falls back to
 * the leader's commit index, because counting cannot commit entries of earlier terms (section 5.4.2).
 */
function isAtCapacity(log: RaftLog): boolean {
  const entries = log.last.index - log.committed.index;
  return (
    entries > limits.heldEntriesMax || measureEntries(log.uncommitted).bytes > limits.heldBytesMax
  );
}

function haltContradicted(s: RaftState, index: LogIndex): void {
  const what = `The leader of term ${s.term} has a different entry at index ${index}`;
  haltOnFork(s, `${what} than this node committed there.`);
}
