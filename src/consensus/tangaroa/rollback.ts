/**
 * B6: detects that a node's data directory was rolled back to an old copy. Each node keeps the highest Response of
 * every other voter, and sends it back if that voter later names a lower position. A voter that receives its own
 * Response, and does not remember signing it, knows that it has lost data.
 */
import type { Effect, ClockReadings } from '../core.ts';
import { haltCore, emitSendEffect, type TangaroaOptions } from '../core-state.ts';
import type { NodeId } from '../model/ids.ts';
import type { AppendEntriesResponse, PeerMessage } from '../model/message.ts';
import { NO_POSITION } from '../model/position.ts';
import { isBlockingSet } from '../model/quorum.ts';
import type { RecoveredState } from '../model/record.ts';
import type { Verified } from '../model/verified.ts';
import { isWithinPeerRateLimit, chargePeerRateLimit } from './peer-rate-limit.ts';
import { ResponseHistory, isLaterResponse } from './response-history.ts';
import type { TangaroaState } from './state.ts';
import { signResponse } from './term.ts';

/** Returns null if rollback detection is off. */
export function createResponseHistory(
  { detectsRollback, configuration, votes, self }: TangaroaOptions,
  recovered: RecoveredState,
  { wallMs }: ClockReadings,
): ResponseHistory | null {
  if (!detectsRollback) return null;
  const { voters, parameters } = configuration;
  // Skips the check at startup if the epoch has just begun, because no voter has yet signed anything that it could have
  // forgotten.
  const ageMs = Math.abs(wallMs - recovered.genesis.header.timestamp);
  const isNew = recovered.term === null && ageMs < parameters.electionTimeoutMs;
  const withholds = votes && voters.includes(self) && voters.length > 1 && !isNew;
  return new ResponseHistory(recovered, withholds);
}

/** B6: whether a Response has this node's signature but is not in its history, which suggests a rollback of its disk. */
export function isOwnResponseMissingFromHistory(
  { isVoter, history, epoch }: TangaroaState,
  message: PeerMessage,
): boolean {
  if (!isVoter || history === null || message.kind !== 'append-entries-response') return false;
  const { statement } = message.signed;
  return statement.epoch === epoch && history.hasForgotten(statement);
}

/** M6: whether another voter's Response is worth keeping, or shows that the voter has forgotten a later one. */
export function isUsefulForRollbackCheck(s: TangaroaState, message: PeerMessage): boolean {
  if (s.history === null || message.kind !== 'append-entries-response') return false;
  const { signer } = message.signed;
  const known = s.history.highestBySigner.get(signer);
  if (known === undefined || isLaterResponse(message, known))
    return isWithinPeerRateLimit(s, 'keep', signer);
  return isLaterResponse(known, message) && isWithinPeerRateLimit(s, 'remind', signer);
}

/** Keeps a voter's Response, or sends the voter a higher Response that it signed before. */
export function checkVoterForRollback(
  s: TangaroaState,
  message: Verified<AppendEntriesResponse>,
): void {
  if (s.history === null) return;
  const { signer } = message.signed;
  const known = s.history.highestBySigner.get(signer);
  if (known === undefined || isLaterResponse(message, known)) {
    s.history.highestBySigner.set(signer, message);
    chargePeerRateLimit(s, 'keep', signer);
  } else if (isLaterResponse(known, message) && isWithinPeerRateLimit(s, 'remind', signer)) {
    chargePeerRateLimit(s, 'remind', signer);
    emitSendEffect(s, signer, known);
  }
}

/**
 * Halts if a peer presents a Response that this node signed and has forgotten. If the node continued, it could
 * equivocate.
 */
export function haltOnRollback(s: TangaroaState, message: Verified<PeerMessage>): void {
  if (!isOwnResponseMissingFromHistory(s, message) || message.kind !== 'append-entries-response')
    return;
  const { term, accepted } = message.signed.statement;
  const text =
    `Other nodes have its signature for entry ${accepted.index} in term ${term}, but its log does not contain that entry: its data ` +
    'directory was restored from an old copy, or another process has its key. This node would contradict what it signed earlier.';
  haltCore(s, 'restored-copy', text, [message]);
}

/**
 * Starts the rollback check with a peer whose link came up. The check needs a Response to send to the peer, so a node
 * that has none signs one that names no position.
 */
export function startRollbackCheck(s: TangaroaState, peer: NodeId): void {
  if (s.history === null || !s.isVoter) return;
  const { linkedAtMs } = s.history;
  if (s.configuration.voters.includes(peer) && linkedAtMs?.has(peer) === false)
    linkedAtMs.set(peer, s.now.monotonicMs);
  s.acceptance.response ??= signResponse(s, NO_POSITION, NO_POSITION);
}

/**
 * The kinds of messages that bind their signer, and so must wait for the rollback check. Responses wait too, but are
 * held back in `sendResponseIfDue`.
 */
const BINDING: readonly PeerMessage['kind'][] = [
  ...(['append-entries', 'suspect', 'transfer-leadership'] as const),
  ...(['request-vote', 'vote', 'vote-refusal'] as const),
];

export function isAwaitingRollbackCheck({ history }: TangaroaState): boolean {
  return history !== null && history.linkedAtMs !== null;
}

/**
 * During the rollback check after a start, drops the messages that would bind this node. Those that still matter
 * afterwards are repeated (M3).
 */
export function filterDuringRollbackCheck(
  s: TangaroaState,
  effects: readonly Effect[],
): readonly Effect[] {
  if (!isAwaitingRollbackCheck(s)) return effects;
  return effects.filter(
    (effect) => effect.type !== 'send' || !BINDING.includes(effect.message.kind),
  );
}

/**
 * Ends the rollback check once f+1 other voters, at least one of them honest, have had time to answer. The check also
 * ends after an election timeout, because otherwise a cluster whose nodes all start together might never begin.
 */
export function finishRollbackCheck(s: TangaroaState): void {
  if (s.history === null || s.history.linkedAtMs === null) return;
  const { voters, parameters } = s.configuration;
  const { monotonicMs } = s.now;
  const linked = [...s.history.linkedAtMs].filter(
    ([, sinceMs]) => monotonicMs - sinceMs >= parameters.heartbeatIntervalMs,
  );
  const isOver =
    isBlockingSet(voters, new Set(linked.map(([voter]) => voter))) ||
    monotonicMs - s.startedAtMs >= parameters.electionTimeoutMs;
  if (!isOver) return;
  s.history.linkedAtMs = null;
  // S1: restarts the term's timeouts, because an election may have been impossible while this node withheld its votes.
  s.enteredAtMs = monotonicMs;
  s.resentAtMs = -Infinity;
}
