/** Terms: which node may lead one (E1), how a node enters one (M4), and how it proves its term to peers (M5). */
import { limits } from '../../base/limits.ts';
import { assert } from '../../base/assert.ts';
import { certificateRankOf, type Certificate } from '../model/certificate.ts';
import type { Entry, VoteBundle } from '../model/entry.ts';
import type { NodeId, Term, Recipient } from '../model/ids.ts';
import type { AppendEntriesResponse, PeerMessage, TermProof } from '../model/message.ts';
import { faultsTolerated, highestValueOfQuorum } from '../model/quorum.ts';
import {
  compareCertificateRanks,
  samePosition,
  type Position,
  type CertificateRank,
} from '../model/position.ts';
import type { NodeStatement, Signed, VoteStatement } from '../model/statement.ts';
import { isWithinPeerRateLimit, chargePeerRateLimit } from './peer-rate-limit.ts';
import {
  TermState,
  oldestPendingSinceMs,
  type PositionWrites,
  type TangaroaState,
} from './state.ts';
import { emitLogEffect, emitSendEffect, emitStoreEffect } from '../core-state.ts';
import { finishSlowLeaderCheck } from './slow-leader.ts';

/**
 * E1: the only node that may lead a term, whether or not it has been elected yet. The voters take turns in a fixed
 * order.
 */
export function designatedLeader(s: TangaroaState, term: Term): NodeId {
  const turn = (term - s.firstTerm) % s.leaderOrder.length;
  const candidate = s.leaderOrder[turn];
  assert(candidate !== undefined, 'a term of this epoch is at least its firstTerm');
  return candidate;
}

/** Identifies the base that a vote names. A vote counts only for that base (E3). */
export function electionBaseKey(base: {
  readonly baseRank: CertificateRank;
  readonly base: Position;
}): string {
  const { epoch, term, index } = base.baseRank;
  return `${epoch}.${term}.${index}.${base.base.index}.${base.base.hash}`;
}

/**
 * M4: the proofs of terms in a message. `onEpochProof` handles the certificate in the proof of an epoch, because that may
 * be for an entry which never commits (G2).
 */
export function termProofsIn(message: PeerMessage): readonly TermProof[] {
  switch (message.kind) {
    case 'append-entries':
      return [...bundlesIn(message.entries), ...certified(message.commit)];
    case 'suspect':
    case 'vote-refusal':
      return certified(message.certificate);
    case 'request-vote': {
      const { certificate, suspicion } = message;
      if (suspicion === null) return certified(certificate);
      return [...certified(certificate), { type: 'suspicion', certificate: suspicion }];
    }
    case 'entries':
      return [...certified(message.body.commit), ...bundlesIn(message.body.entries)];
    case 'proof':
      return [message.body.term, ...certified(message.body.commit)];
    case 'append-entries-response':
    case 'evidence':
    case 'fetch-entries':
    case 'forward':
    case 'forward-change':
    case 'ready':
    case 'silent':
    case 'succession':
    case 'transfer-leadership':
    case 'vote':
      return [];
  }
}

function bundlesIn(entries: readonly Entry[]): readonly TermProof[] {
  // M6: the headers come first, because reading the content decodes it.
  const opening = entries.filter(({ header }) => header.kind === 'term');
  return opening.flatMap(({ content }) =>
    content.kind === 'term' ? [{ type: 'bundle', bundle: content.bundle }] : [],
  );
}

function certified(certificate: Certificate | null): readonly TermProof[] {
  return certificate === null ? [] : [{ type: certificate.phase, certificate } as TermProof];
}

/** M4: the term that a proof permits a node to enter; 0 if the proof is of another epoch. */
export function provenTerm(s: TangaroaState, proof: TermProof): Term {
  if (proof.type === 'genesis') return 0 as Term;
  if (proof.type === 'suspicion') {
    // S2: a suspicion certificate opens the q-th highest requested term.
    const wanted = new Map<NodeId, Term>();
    for (const { signer, statement } of proof.certificate.suspects)
      if (statement.epoch === s.epoch) wanted.set(signer, statement.wanted);
    return highestValueOfQuorum(s.configuration.voters, (id) => wanted.get(id) ?? 0) as Term;
  }
  // A bundle may have no votes here, because the relevance check (M6) calls this function before the message is
  // verified.
  const [vote] = proof.type === 'bundle' ? proof.bundle.votes : [];
  const proven = proof.type === 'bundle' ? vote?.statement : certificateRankOf(proof.certificate);
  return proven?.epoch === s.epoch ? proven.term : (0 as Term);
}

/**
 * M4: enters the term of a verified proof if it is higher. If the proof is a quorum's votes, it also proves that the
 * term's leader is elected (E5).
 */
export function applyTermProof(s: TangaroaState, proof: TermProof): void {
  const term = provenTerm(s, proof);
  if (term > s.term)
    enterTerm(s, term, proof.type === 'suspicion' ? filterSuspects(term, proof) : proof);
  if (proof.type === 'bundle' && term === s.term) learnLeader(s, proof.bundle);
}

/** S2: keeps only Suspects that ask for this term or a later one. A faulty node may have added others. */
function filterSuspects(term: Term, proof: Extract<TermProof, { type: 'suspicion' }>): TermProof {
  const suspects = proof.certificate.suspects.filter(({ statement }) => statement.wanted >= term);
  return { type: 'suspicion', certificate: { suspects } };
}

function learnLeader(s: TangaroaState, bundle: VoteBundle): void {
  const [vote] = bundle.votes;
  const { base } = (vote as Signed<VoteStatement>).statement;
  if (s.leader.proven && s.leader.base !== null) {
    // A leader may be elected on two bases in one term (E7). The node keeps the higher base, which determines how far
    // ahead it stores the leader's entries.
    if (base.index > s.leader.base.index) s.leader.base = base;
    return;
  }
  markLeaderProven(s);
  s.leader.base = base;
  s.proof = { type: 'bundle', bundle };
}

function markLeaderProven({ leader, now }: TangaroaState): void {
  leader.proven = true;
  leader.provenAtMs = now.monotonicMs;
  leader.freshAtMs = now.monotonicMs;
}

/** E5: a committed entry of this term proves the leader's election, even if a snapshot has replaced the vote bundle. */
export function isCommittedEntryOfThisTerm({ chain, term }: TangaroaState): boolean {
  return chain.headerAt(chain.committed.index)?.header.term === term;
}

/**
 * S2, E3: enters a higher term, and fixes `lock`, the certificate with which the node compares the candidate's base.
 * The node takes no more part in lower terms, so it drops its unsent statements for them. The new term is durable
 * before anything is sent in it.
 */
function enterTerm(s: TangaroaState, term: Term, proof: TermProof): void {
  if (!hasServed(s)) s.backoff = Math.min(s.backoff + 1, limits.backoffMax);
  s.acceptsOldEntries =
    s.backoff > Math.min(faultsTolerated(s.leaderOrder.length), limits.backoffMax - 1);
  finishSlowLeaderCheck(s);
  s.term = term;
  s.proof = proof;
  s.lock = s.best;
  Object.assign(s, new TermState(s));
  s.chain.follow(s.chain.committed);
  if (isCommittedEntryOfThisTerm(s)) markLeaderProven(s);
  persistNewTerm(s);
  // S4: a former leader forgets the requests that other voters forwarded to it.
  if (s.role.type === 'follower') {
    s.pool.dropForeign();
    if (s.pendingChange?.sinceMs === null) s.pendingChange = null;
  }
  const candidate = designatedLeader(s, term);
  const detail = { term, candidate, proof: proof.type };
  emitLogEffect(s, 'info', 'entered-term', `entered term ${term} (${proof.type})`, detail);
}

/** Stores the new term. If this node is the term's designated leader, it becomes a candidate. */
export function persistNewTerm(s: TangaroaState): void {
  if (s.isVoter && designatedLeader(s, s.term) === s.self)
    s.role = {
      type: 'candidate',
      base: s.best,
      request: null,
      votes: new Map(),
      refusals: new Map(),
    };
  const { epoch, term, proof, lock } = s;
  s.termTicket = emitStoreEffect(s, [{ type: 'term', record: { epoch, term, proof, lock } }]);
}

/** M3: the highest term in which this node knows that an entry was committed. */
export function committedTerm(s: TangaroaState): Term {
  const certificate = s.committable.at(-1)?.certificate ?? s.newestCommit;
  return certificate === null ? (0 as Term) : certificateRankOf(certificate).term;
}

/**
 * S3: whether the ending term made enough progress that the timeouts need not double. It must have committed an entry.
 * This voter must not have suspected the leader for an overdue request, even one that was executed later, because then
 * the network or the load needs longer timeouts. And no request may have waited for the base request timeout, counted
 * across terms, so that frequent elections cannot hide a starving request.
 */
function hasServed(s: TangaroaState): boolean {
  const own = s.suspects.get(s.self)?.signed.statement;
  const isSuspected = own !== undefined && own.wanted > s.term && own.reason === 'stalled';
  if (committedTerm(s) < s.term || (isSuspected && s.wasStalled)) return false;
  const oldestMs = oldestPendingSinceMs(s);
  const { requestTimeoutMs } = s.configuration.parameters;
  return oldestMs === null || s.now.monotonicMs - oldestMs < requestTimeoutMs;
}

export type StatementWithTerm = Extract<NodeStatement, { readonly term: Term }>;

const CANDIDATE_ONLY: readonly string[] = ['append-entries', 'request-vote', 'transfer-leadership'];

/**
 * E1: whether a statement that only its term's designated leader may sign was signed by another node. Always false for
 * past terms.
 */
export function isFromWrongLeader(
  s: TangaroaState,
  signer: NodeId,
  { kind, term }: StatementWithTerm,
): boolean {
  return term >= s.term && CANDIDATE_ONLY.includes(kind) && signer !== designatedLeader(s, term);
}

/** M5: whether the sender is in an earlier term. This node then sends it the proof of the present one. */
export function isFromEarlierTerm(s: TangaroaState, { epoch, term }: StatementWithTerm): boolean {
  return epoch === s.epoch && term < s.term;
}

/** M5: sends a peer the proof of this node's term, at most once per heartbeat interval. */
export function sendTermProof(s: TangaroaState, peer: NodeId): void {
  if (peer === s.self || !isWithinPeerRateLimit(s, 'prove-term', peer)) return;
  chargePeerRateLimit(s, 'prove-term', peer);
  const body = { term: s.proof, commit: s.newestCommit };
  emitSendEffect(s, peer, s.deps.signBody({ kind: 'proof', body }), s.termTicket);
}

/**
 * S2: shows the candidate the suspicion certificate, until it has this voter's vote or is elected. The
 * Suspects may have ended (S6), so the candidate might otherwise never learn of its term.
 */
export function notifyCandidate(s: TangaroaState): void {
  if (s.isVoter && s.proof.type === 'suspicion' && s.votes.size === 0)
    sendTermProof(s, designatedLeader(s, s.term));
}

/** M3: sends the newest Response again, unchanged, if there is one. */
export function resendLastResponse(s: TangaroaState, to: Recipient): void {
  const { response } = s.acceptance;
  if (response !== null) emitSendEffect(s, to, response, s.termTicket);
}

/** The only place that signs a Response. A bug stops the node here, before it can contradict itself. */
export function signResponse(
  s: TangaroaState,
  accepted: Position,
  prepared: Position,
): AppendEntriesResponse {
  const { epoch, term, acceptance, deps, history } = s;
  assert(s.isVoter, 'G1: only a voter signs a Response');
  assertNameable(s, accepted, acceptance.accepted);
  assertNameable(s, prepared, acceptance.prepared);
  assert(
    prepared.index === 0 ||
      compareCertificateRanks({ epoch, term, index: prepared.index }, s.best.rank) <= 0,
    'N4: a voter names as prepared only what its certificate proves',
  );
  const kind = 'append-entries-response';
  const statement = { kind, epoch, term, accepted, prepared } as const;
  history?.sign(statement);
  return { kind, signed: deps.sign(statement) };
}

function assertNameable(s: TangaroaState, position: Position, writes: PositionWrites): void {
  if (position.index === 0) return;
  assert(
    writes.some((write) => write.ticket <= s.durable && samePosition(write.position, position)),
    'N3: a Response names only positions that are durable',
  );
  assert(
    position.index > s.acceptance.highestAbandonedIndex,
    'V3: a voter that has switched chains names no index twice',
  );
}
