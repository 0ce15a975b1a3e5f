/**
 * Section 3: broadcast AppendEntries responses. Decides what a node does with AppendEntries (N2, M2) and Responses (N4),
 * and when it sends a Response to all nodes (N3).
 */
import type { VotersAwaitingCommit } from '../core.ts';
import { certifiedPosition } from '../model/certificate.ts';
import { tickIntervalMs } from '../model/configuration.ts';
import { ALL_PEERS, type LogIndex } from '../model/ids.ts';
import type { AppendEntries, AppendEntriesResponse } from '../model/message.ts';
import type { AppendEntriesStatement, ResponseStatement, Signed } from '../model/statement.ts';
import { NO_POSITION, samePosition, type Position } from '../model/position.ts';
import type { Verified } from '../model/verified.ts';
import { storeEntries, uncertifiedIndexLimit, recordLeaderHeadIfStored } from './accept.ts';
import { recordCommitCertificate } from './commit.ts';
import { chargePeerRateLimit } from './peer-rate-limit.ts';
import { isAwaitingRollbackCheck } from './rollback.ts';
import { durablePosition, type TangaroaState } from './state.ts';
import { designatedLeader, resendLastResponse, signResponse } from './term.ts';

/**
 * N3: the ticks for which a voter defers a Response, in case a client's next request makes it unnecessary. The first
 * tick may come at once, so two ticks guarantee one whole interval.
 */
const TICKS_HELD = 2;
/** M3: shorter than the time after which peers report a voter as stuck. */
const IDLE_REPEAT_MS = 10_000;
const NOBODY: VotersAwaitingCommit = new Set();

/** N2, M2: handles entries or a heartbeat of this term's leader. */
export function onAppendEntries(s: TangaroaState, message: Verified<AppendEntries>): void {
  const { signed, entries, commit } = message;
  const { sequence } = signed.statement;
  if (sequence > s.leader.sequence) {
    s.leader.sequence = sequence;
    s.leader.freshIndex = signed.statement.head.index;
    if (s.leader.proven) s.leader.freshAtMs = s.now.monotonicMs;
    paceFetches(s, message);
    // If the leader knows a lower commit index than this node, it may have missed Responses.
    const known = commit === null ? 0 : certifiedPosition(commit).index;
    if (entries.length === 0) answerHeartbeat(s, s.chain.committed.index > known);
  }
  recordLeaderStatement(s, signed);
  if (s.leader.proven) storeLeaderEntries(s, message);
  if (entries.length > 0 && isEarly(s, message)) s.leader.early.add(message);
}

function paceFetches(s: TangaroaState, message: AppendEntries): void {
  const { pacer } = s.fetching;
  if (isEarly(s, message)) pacer.onGap();
  else if (message.entries.length > 0) pacer.onStreamed(s.now.monotonicMs);
}

function storeLeaderEntries(s: TangaroaState, { signed, entries }: Verified<AppendEntries>): void {
  storeEntries(s, entries, uncertifiedIndexLimit(s));
  recordLeaderHeadIfStored(s, signed);
}

/** F7: whether the entries have to wait for the proof of their leader, for their parent, or for a higher commit index. */
function isEarly(s: TangaroaState, { signed }: AppendEntries): boolean {
  const { previous, head } = signed.statement;
  if (head.index <= s.chain.committed.index) return false;
  return !s.leader.proven || !s.chain.holds(previous) || head.index > uncertifiedIndexLimit(s);
}

/** F7: handles the lowest waiting AppendEntries, unless it is still early. Returns whether it did. */
export function storeEarlyEntries(s: TangaroaState): boolean {
  const message = s.leader.early.lowest;
  if (message === undefined || isEarly(s, message)) return false;
  s.leader.early.dropLowest();
  storeLeaderEntries(s, message);
  // N6: a node that is behind keeps few certificates, so it has probably dropped this one.
  if (message.commit !== null) recordCommitCertificate(s, message.commit);
  return true;
}

/**
 * M3: sends the newest Response again if Responses may have been lost: either an entry is still uncommitted since the
 * previous heartbeat, or the leader's commit index is behind this node's. An idle cluster shows no loss, so the node
 * also repeats it periodically. Otherwise a peer that missed it would report this voter as stuck until the next write.
 */
export function answerHeartbeat(s: TangaroaState, isLeaderBehind: boolean): void {
  const isStuck = s.leader.headAtHeartbeat > s.chain.committed.index;
  const idleMs = s.now.monotonicMs - Math.max(s.committedAtMs, s.leader.answeredAtMs);
  // L2: peers charge this voter for each repeat, so a flood of heartbeats must not multiply them.
  const isDue =
    s.now.monotonicMs - s.leader.answeredAtMs >= s.configuration.parameters.heartbeatIntervalMs / 2;
  if (isDue && (isStuck || isLeaderBehind || idleMs >= IDLE_REPEAT_MS)) {
    s.leader.answeredAtMs = s.now.monotonicMs;
    resendLastResponse(s, ALL_PEERS);
  }
  s.leader.headAtHeartbeat = s.leader.statement?.statement.head.index ?? (0 as LogIndex);
}

/** Keeps the leader's statement with the highest head. The node then accepts or fetches up to that head. */
export function recordLeaderStatement(
  s: TangaroaState,
  signed: Signed<AppendEntriesStatement>,
): void {
  const known = s.leader.statement?.statement.head.index ?? 0;
  if (signed.statement.head.index > known) s.leader.statement = signed;
}

/** N4: counts a voter's Response of this term. */
export function onAppendResponse(
  s: TangaroaState,
  { signed }: Verified<AppendEntriesResponse>,
): void {
  if (isResponseTooFarAhead(s, signed.statement)) chargePeerRateLimit(s, 'hint', signed.signer);
  if (provesLeaderProgress(s, signed)) s.timing.leaderAccepted = signed.statement.accepted.index;
  if (s.role.type === 'leader')
    s.role.farPeers.onProgress(signed.signer, signed.statement.accepted.index);
  s.tally.record(signed, s.chain);
}

/**
 * S5: whether this is the leader's own Response, and names a higher accepted index than before. Voters need such
 * Responses to measure the leader's disk latency, even if they add nothing to a certificate.
 */
export function provesLeaderProgress(
  s: TangaroaState,
  { signer, statement }: Signed<ResponseStatement>,
): boolean {
  const isHigher = statement.accepted.index > s.timing.leaderAccepted;
  return isHigher && signer === designatedLeader(s, s.term) && !isResponseTooFarAhead(s, statement);
}

/**
 * N2, M6: whether a Response names an entry too far above the commit index for this node to store. Such a Response only
 * prompts a fetch. The node handles one per voter and heartbeat interval, because a faulty voter could name a higher
 * position each time.
 */
export function isResponseTooFarAhead(s: TangaroaState, { accepted }: ResponseStatement): boolean {
  return accepted.index > uncertifiedIndexLimit(s);
}

/**
 * N3: sends all nodes one Response with the positions that became durable. Returns whether it did. If only the prepared
 * position is new, the node sends the Response at once only to voters that wait for the commit; the others learn the
 * position from the next Response.
 */
export function sendResponseIfDue(s: TangaroaState): boolean {
  if (!s.isVoter || isAwaitingRollbackCheck(s)) return false;
  const { acceptance } = s;
  const accepted = nameable(s, durablePosition(s, acceptance.accepted));
  const prepared = nameable(s, durablePosition(s, acceptance.prepared));
  const last = acceptance.response?.signed.statement ?? {
    accepted: NO_POSITION,
    prepared: NO_POSITION,
  };
  const hasAccepted = !samePosition(last.accepted, accepted);
  if (!hasAccepted && samePosition(last.prepared, prepared)) {
    if (acceptance.isHeld && acceptance.ticksHeld === 0) sendResponse(s, 'all');
    return false;
  }
  const waiting = reportPrepared(s, prepared);
  if (!hasAccepted && waiting !== 'all' && waiting.size === 0) return false;
  acceptance.response = signResponse(s, accepted, prepared);
  sendResponse(s, hasAccepted ? 'all' : waiting);
  s.tally.record(acceptance.response.signed, s.chain);
  return true;
}

function sendResponse(s: TangaroaState, waiting: VotersAwaitingCommit): void {
  s.acceptance.isHeld = waiting !== 'all';
  if (waiting === 'all') {
    s.acceptance.ticksHeld = 0;
    resendLastResponse(s, ALL_PEERS);
  } else for (const node of waiting) if (node !== s.self) resendLastResponse(s, node);
}

/**
 * C7: notifies the replica of prepared entries, so that it can reply to clients before the commit. Returns the voters that
 * need the Response at once.
 */
function reportPrepared(s: TangaroaState, { index, hash }: Position): VotersAwaitingCommit {
  if (index <= Math.max(s.acceptance.reported, s.chain.committed.index))
    return s.acceptance.ticksHeld === 0 ? 'all' : NOBODY;
  s.acceptance.reported = index;
  const entries = s.chain.ascend({ index, hash });
  if (entries === null) return 'all';
  s.effects.push({ type: 'prepared', term: s.term, entries });
  const { parameters } = s.configuration;
  // S1: a tick lasts at least 1 ms, so with the smallest timeouts a deferred Response would make its request overdue.
  const mayDefer = 4 * TICKS_HELD * tickIntervalMs(parameters) <= parameters.requestTimeoutMs;
  const waiting = (mayDefer ? s.deps.awaitedBy?.(entries) : null) ?? 'all';
  s.acceptance.ticksHeld = waiting === 'all' ? 0 : TICKS_HELD;
  return waiting;
}

/**
 * N2: returns the position if a Response may name it, and otherwise none. Up to `highestAbandonedIndex`, this voter may
 * already have signed other hashes in this term. Two hashes for one index would convict it, although it is honest.
 */
function nameable(s: TangaroaState, position: Position): Position {
  return position.index > s.acceptance.highestAbandonedIndex ? position : NO_POSITION;
}
