/**
 * M6: whether a message could change something. Only then does the node check its signatures. These functions are
 * cheap, and change nothing.
 */
import { unreachable } from '../../base/assert.ts';
import { certifiedPosition } from '../model/certificate.ts';
import { memberOf } from '../model/configuration.ts';
import { payloadBytesOf } from '../model/entry.ts';
import type { NodeId } from '../model/ids.ts';
import type {
  AppendEntries,
  AppendEntriesResponse,
  ForwardMessage,
  PeerMessage,
} from '../model/message.ts';
import type { Position } from '../model/position.ts';
import { provesLeaderProgress, isResponseTooFarAhead } from './append.ts';
import { isRelevantFetchAnswer } from './fetch-answers.ts';
import { hasEnoughEvidence, isUsefulEvidence, revealsEquivocation } from './evidence.ts';
import { isWithinPeerRateLimit } from './peer-rate-limit.ts';
import { isOwnResponseMissingFromHistory, isUsefulForRollbackCheck } from './rollback.ts';
import { isRelevantSilenceReport } from './standby.ts';
import type { TangaroaState } from './state.ts';
import { isRelevantReadyToVote } from './change.ts';
import { isNewSuspicion, termRequestedBy } from './suspicion.ts';
import {
  electionBaseKey,
  designatedLeader,
  isFromEarlierTerm,
  isFromWrongLeader,
  termProofsIn,
  provenTerm,
} from './term.ts';

export function isRelevantMessage(s: TangaroaState, message: PeerMessage, from: NodeId): boolean {
  const { signer, statement } = message.signed;
  if (s.halted) return false;
  if (signer === s.self) return isOwnResponseMissingFromHistory(s, message);
  // M6: that Response is all that honest nodes relay (B6). A copy that came first would make the original useless, so
  // its honest signer would be charged for it (L2). All other rules rely on this check.
  if (signer !== from) return false;
  // M5: the content of a message from another epoch is ignored. The message only prompts this node to send or request
  // an epoch proof, at a limited rate.
  if ('epoch' in statement && statement.epoch !== s.epoch)
    return isWithinPeerRateLimit(s, statement.epoch < s.epoch ? 'prove-epoch' : 'ask', from);
  if (isUsefulForRollbackCheck(s, message)) return true;
  if ('term' in statement) {
    if (isFromEarlierTerm(s, statement)) return isWithinPeerRateLimit(s, 'prove-term', from);
    if (isFromWrongLeader(s, signer, statement)) return false;
    if (statement.term > s.term)
      return message.kind !== 'append-entries' || isRelevantLaterAppend(s, message, from);
  }
  switch (message.kind) {
    case 'append-entries':
      return isRelevantAppend(s, message);
    case 'append-entries-response':
      return isRelevantResponse(s, message);
    case 'request-vote':
    case 'fetch-entries':
      return true;
    case 'vote':
      // E3: votes count only for a base with which this candidate asked.
      return (
        s.role.type === 'candidate' && s.role.votes.has(electionBaseKey(message.signed.statement))
      );
    case 'vote-refusal':
      return s.role.type === 'candidate';
    case 'transfer-leadership':
      return termRequestedBy(s, s.self) <= s.term;
    case 'suspect': {
      const { wanted } = message.signed.statement;
      if (bringsProof(s, message) || isNewSuspicion(s, message)) return true;
      return wanted <= s.term && isWithinPeerRateLimit(s, 'prove-term', from);
    }
    case 'succession': {
      const { index, epoch } = message.body.entry.header;
      const { committed } = s.chain;
      // G6: the proof is also needed if the entry that ends this epoch is already the commit position, as when the log
      // begins with that entry.
      return index > committed.index || (index === committed.index && epoch === s.epoch);
    }
    case 'ready':
      return isRelevantReadyToVote(s, signer);
    case 'silent':
      return isRelevantSilenceReport(s, message);
    case 'forward-change':
      return designatedLeader(s, s.term) === s.self && s.pendingChange === null;
    case 'forward':
      return isRelevantForward(s, message, from);
    case 'entries':
      return isRelevantFetchAnswer(s, message, from);
    case 'proof':
      return bringsProof(s, message);
    case 'evidence':
      return isUsefulEvidence(s, message.body);
    default:
      return unreachable(message);
  }
}

/** M4, N6: whether a proof in the message shows a later term, this term's leader, or a higher commit index. */
function bringsProof(s: TangaroaState, message: PeerMessage): boolean {
  return termProofsIn(message).some((proof) => {
    const term = provenTerm(s, proof);
    if (proof.type === 'bundle' && term === s.term) return !s.leader.proven;
    const isCommit = proof.type === 'commit';
    const commits =
      isCommit && certifiedPosition(proof.certificate).index > s.chain.committed.index;
    return commits || term > s.term;
  });
}

/** Fewer requests fit into this size than into one batch. */
const LATER_ENTRIES_BYTES_MAX = 65_536;

/**
 * M5: an AppendEntries of a later term is verified if it proves that term. Without a proof it only triggers a
 * rate-limited request for one, because that term's designated leader could send such messages indefinitely. An honest
 * leader sends one entry at a time, so several large ones are not worth their signatures.
 */
function isRelevantLaterAppend(s: TangaroaState, message: AppendEntries, from: NodeId): boolean {
  const { term } = message.signed.statement;
  if (message.entries.length > 1 && payloadBytesOf(message.entries) > LATER_ENTRIES_BYTES_MAX)
    return termProofsIn(message).some((proof) => provenTerm(s, proof) >= term);
  return bringsProof(s, message) || isWithinPeerRateLimit(s, 'ask', from);
}

function isRelevantAppend(s: TangaroaState, message: AppendEntries): boolean {
  const { sequence, head } = message.signed.statement;
  const isMissing = head.index > s.chain.committed.index && !s.chain.holds(head);
  const isNew = sequence > s.leader.sequence || isMissing;
  return isNew || bringsProof(s, message) || revealsEquivocation(s, message);
}

/**
 * A Response is worth verifying in four cases. It may advance the prepared or commit index, and names more than its
 * signer did before. Or it is the leader's, whose latency this voter measures (S5). Or it contradicts this node's log
 * or an earlier statement of its signer (V1). Or it shows the leader that a far peer is near again (F8).
 */
function isRelevantResponse(s: TangaroaState, message: AppendEntriesResponse): boolean {
  const { signer, statement } = message.signed;
  const { accepted, prepared } = statement;
  const preparedIndex = s.best.rank.term === s.term ? s.best.rank.index : 0;
  const isAbove = accepted.index > preparedIndex || prepared.index > s.chain.committed.index;
  const isTimely = !isResponseTooFarAhead(s, statement) || isWithinPeerRateLimit(s, 'hint', signer);
  return (
    (isAbove && isTimely && !s.tally.covers(message.signed)) ||
    provesLeaderProgress(s, message.signed) ||
    (s.role.type === 'leader' && s.role.farPeers.wouldResume(signer, accepted.index)) ||
    ((isOffChain(s, accepted) || isOffChain(s, prepared)) && !hasEnoughEvidence(s, signer)) ||
    revealsEquivocation(s, message)
  );
}

function isOffChain(s: TangaroaState, { index, hash }: Position): boolean {
  const own = index === 0 ? null : s.chain.headerAt(index);
  return own !== null && own.hash !== hash;
}

/**
 * S4: whether this node is the term's designated leader, and its pool would accept at least half of the new requests,
 * by size. This bounds the work of verifying requests that are then dropped.
 */
function isRelevantForward(s: TangaroaState, { body }: ForwardMessage, from: NodeId): boolean {
  if (designatedLeader(s, s.term) !== s.self) return false;
  // A removed node has no share. It could fill one forever with requests from its old log.
  if (memberOf(s.configuration, from) === null) return false;
  const fresh = body.requests.filter((request) => s.pool.isNew(request));
  const bytes = fresh.reduce((sum, request) => sum + request.bytes.length, 0);
  return bytes > 0 && 2 * s.pool.acceptableBytes(from, fresh) >= bytes;
}
