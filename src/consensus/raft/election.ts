/** Elections (section 5.2), with a pre-vote (dissertation 9.6). No node votes while it has a live leader (4.2.3). */
import { isQuorum, crashOnlyFaultModel } from '../model/quorum.ts';
import { ALL_PEERS, type NodeId, type Term } from '../model/ids.ts';
import { becomeLeader } from './leader.ts';
import type { IndexAndTerm, RaftRequestVote, RaftTransferLeadership, RaftVote } from './message.ts';
import { resetElectionTimer, type CandidacyState, type RaftState } from './state.ts';
import { emitLogEffect, emitSendEffect } from '../core-state.ts';
import { enterTerm, recordLeader, castVote } from './term.ts';

/** "If election timeout elapses without receiving AppendEntries from current leader or granting vote: convert." */
export function checkElectionTimeout(s: RaftState): void {
  if (s.role.type === 'leader' || s.now.monotonicMs - s.waitingSinceMs < s.timeoutMs) return;
  const wanted = (s.term + 1) as Term;
  s.leader = null;
  // Logs no warning in a new cluster, where the timeout does not mean that a leader has failed.
  const level = s.commitIndex <= 1 ? 'info' : 'warn';
  emitLogEffect(s, level, 'suspect', `asks for term ${wanted}: silent`, {
    wanted,
    reason: 'silent',
  });
  requestVotes(s, { isPreVote: true, isTransfer: false }, wanted);
}

/** "On conversion to candidate, start election: increment currentTerm, vote for self, reset election timer, ask all." */
function startElection(s: RaftState, isTransfer: boolean): void {
  enterTerm(s, (s.term + 1) as Term, s.self);
  requestVotes(s, { isPreVote: false, isTransfer }, s.term);
}

function requestVotes(
  s: RaftState,
  flags: Pick<RaftRequestVote, 'isPreVote' | 'isTransfer'>,
  term: Term,
): void {
  resetElectionTimer(s);
  const { index, term: lastTerm } = s.log.last;
  const request: RaftRequestVote = {
    kind: 'request-vote',
    term,
    ...flags,
    last: { index, term: lastTerm },
  };
  s.role = { type: 'candidate', request, granted: new Set() };
  emitSendEffect(s, ALL_PEERS, request, s.termTicket);
}

/** Proceeds once a majority has granted the pre-vote or the vote. The candidate's own vote must be durable first. */
export function countVotes(s: RaftState): void {
  const { role } = s;
  if (role.type !== 'candidate') return;
  if (!role.request.isPreVote && s.termTicket > s.durable) return;
  const voters = new Set([s.self, ...role.granted]);
  if (!isQuorum(s.configuration.voters, voters, crashOnlyFaultModel)) return;
  if (role.request.isPreVote) startElection(s, false);
  else becomeLeader(s);
}

/** RequestVote, receiver: section 5.2, 5.4.1; dissertation 4.2.3, 9.6. */
export function onRequestVote(s: RaftState, from: NodeId, message: RaftRequestVote): void {
  if (!message.isTransfer && hasLiveLeader(s)) return;
  const isCurrent = isUpToDate(message.last, s.log.last);
  if (message.isPreVote) {
    const granted = message.term > s.term && isCurrent;
    return answer(s, from, { isPreVote: true, granted, term: granted ? message.term : s.term });
  }
  if (message.term > s.term) enterTerm(s, message.term, null);
  const isFree = s.votedFor === null || s.votedFor === from;
  const granted = message.term === s.term && isFree && isCurrent;
  if (granted && s.votedFor === null) castVote(s, from);
  if (granted) resetElectionTimer(s);
  answer(s, from, { isPreVote: false, granted, term: s.term });
}

/** "The voter denies its vote if its own log is more up-to-date than that of the candidate" (section 5.4.1). */
function isUpToDate(candidate: IndexAndTerm, own: IndexAndTerm): boolean {
  return candidate.term !== own.term ? candidate.term > own.term : candidate.index >= own.index;
}

function hasLiveLeader(s: RaftState): boolean {
  if (s.role.type === 'leader') return true;
  const { electionTimeoutMs } = s.configuration.parameters;
  return s.leader !== null && s.now.monotonicMs - s.leaderActiveAtMs < electionTimeoutMs;
}

function answer(s: RaftState, to: NodeId, fields: Omit<RaftVote, 'kind'>): void {
  emitSendEffect(s, to, { kind: 'vote', ...fields }, s.termTicket);
}

export function onVote(s: RaftState, from: NodeId, message: RaftVote): void {
  const { term, isPreVote, granted } = message;
  // A granted pre-vote carries the requested term, so the candidate does not enter that term yet.
  if (term > s.term && !(isPreVote && granted)) return enterTerm(s, term, null);
  const { role } = s;
  if (granted && role.type === 'candidate' && isAnswer(role, term, isPreVote))
    role.granted.add(from);
}

function isAnswer({ request }: CandidacyState, term: Term, isPreVote: boolean): boolean {
  return request.term === term && request.isPreVote === isPreVote;
}

/** TimeoutNow: the leader hands over to this node, which campaigns at once and without a pre-vote. */
export function onTransferLeadership(
  s: RaftState,
  from: NodeId,
  message: RaftTransferLeadership,
): void {
  if (message.term < s.term) return;
  if (message.term > s.term) enterTerm(s, message.term, null);
  if (s.role.type === 'leader') return;
  recordLeader(s, from);
  const wanted = (s.term + 1) as Term;
  emitLogEffect(s, 'info', 'suspect', `asks for term ${wanted}: resigned`, {
    wanted,
    reason: 'resigned',
  });
  startElection(s, true);
}
