/**
 * Section 5: elections. Each term has one designated candidate. A voter votes for it only if the candidate's base ranks
 * at least as high as the voter's own certificate. The votes of a quorum form the vote bundle, which proves the
 * election (E4).
 */
import { assert } from '../../base/assert.ts';
import { electionBaseOf, compareBySigner, type ElectionBase } from '../model/certificate.ts';
import type { VoteBundle } from '../model/entry.ts';
import { ALL_PEERS, type NodeId } from '../model/ids.ts';
import type { RequestVote, VoteRefusal } from '../model/message.ts';
import { compareCertificateRanks } from '../model/position.ts';
import { isQuorum } from '../model/quorum.ts';
import type { Signed, VoteStatement } from '../model/statement.ts';
import type { Verified } from '../model/verified.ts';
import { storeCertificateIfHigher } from './commit.ts';
import { becomeLeader } from './leader.ts';
import type { TangaroaState } from './state.ts';
import { emitLogEffect, emitSendEffect } from '../core-state.ts';
import { electionBaseKey } from './term.ts';

/**
 * E2, E3: asks for votes. The base is the highest known certificate whose entries the candidate holds. The candidate
 * asks again if a voter refuses and shows a higher certificate.
 */
export function campaign(s: TangaroaState): boolean {
  const { role } = s;
  if (role.type !== 'candidate' || s.transfer !== null) return false;
  const fromSuspects = role.request === null ? basesOfSuspects(s) : [];
  const offered = highestHeld(s, [...role.refusals.values(), ...fromSuspects], role.base);
  if (role.request !== null && offered === role.base) return countVotes(s);
  // A commit may have proven a higher base since this candidate last asked.
  const base = s.best.rank.term < s.term ? highestHeld(s, [s.best], offered) : offered;
  role.base = base;
  storeCertificateIfHigher(s, base);
  const names = { epoch: s.epoch, term: s.term, baseRank: base.rank, base: base.position };
  role.votes.set(electionBaseKey(names), new Map());
  role.request = {
    kind: 'request-vote',
    signed: s.deps.sign({ kind: 'request-vote', ...names }),
    certificate: base.certificate,
    suspicion: role.request?.suspicion ?? suspicionOf(s),
  };
  // E6: the term and the base are durable before anything is sent in the term.
  emitSendEffect(s, ALL_PEERS, role.request, s.ticket);
  countVote(s, signVote(s, names));
  return true;
}

/** The suspicion certificate by which this node entered the term; null if the term's proof is of another type. */
function suspicionOf({ proof }: TangaroaState): RequestVote['suspicion'] {
  return proof.type === 'suspicion' ? proof.certificate : null;
}

/**
 * E2: possible bases from the certificates that came with Suspect messages. Only certificates of earlier terms of this
 * epoch qualify. If a voter has a higher certificate, it sends that certificate when it refuses its vote.
 */
function basesOfSuspects(s: TangaroaState): readonly ElectionBase[] {
  return [...s.suspects.values()]
    .flatMap(({ certificate }) => (certificate === null ? [] : [electionBaseOf(certificate)]))
    .filter(({ rank }) => rank.epoch === s.epoch && rank.term < s.term);
}

function highestHeld(
  s: TangaroaState,
  offered: readonly ElectionBase[],
  own: ElectionBase,
): ElectionBase {
  return offered.reduce(
    (best, base) =>
      compareCertificateRanks(base.rank, best.rank) > 0 && s.chain.holds(base.position)
        ? base
        : best,
    own,
  );
}

/**
 * E3: votes for the term's candidate if its base ranks at least as high as the certificate that this voter had when it
 * entered the term. Learners, and nodes that lack the key listed for them, do not vote (G1, G4).
 */
export function onRequestVote(
  s: TangaroaState,
  from: NodeId,
  message: Verified<RequestVote>,
): void {
  const { signer, statement } = message.signed;
  // E2: the base must be of this epoch and a lower term.
  if (statement.baseRank.epoch !== s.epoch || statement.baseRank.term >= s.term) return;
  if (!s.isVoter || signer === s.self) return;
  if (compareCertificateRanks(statement.baseRank, s.lock.rank) >= 0) return vote(s, from, message);
  refuse(s, from);
}

function vote(s: TangaroaState, to: NodeId, { signed }: RequestVote): void {
  const key = electionBaseKey(signed.statement);
  // Signs a bounded number of Votes per term, because an honest candidate asks with at most n + 1 bases (E3).
  if (!s.votes.has(key) && s.votes.size > s.leaderOrder.length) return;
  const answer = s.votes.get(key) ?? { kind: 'vote', signed: signVote(s, signed.statement) };
  s.votes.set(key, answer);
  emitSendEffect(s, to, answer, s.termTicket);
}

/** The only place that signs a Vote. A bug stops the node here, before it can elect a leader that lacks an entry. */
export function signVote(
  s: TangaroaState,
  { epoch, term, baseRank, base }: Omit<VoteStatement, 'kind'>,
): Signed<VoteStatement> {
  assert(s.isVoter, 'G1: only a voter signs a Vote');
  assert(epoch === s.epoch && term === s.term, 'E3: a voter votes only in its current term');
  assert(
    compareCertificateRanks(baseRank, s.lock.rank) >= 0,
    'E3: a voter votes for no base below its own certificate',
  );
  return s.deps.sign({ kind: 'vote', epoch, term, baseRank, base });
}

/**
 * E3: refuses the vote, and sends the higher certificate that this voter had when it entered the term. The voter stays
 * silent if it can no longer serve the entries up to that certificate. That happens only after a later term has
 * committed another chain, and then a quorum holds an even higher certificate.
 */
function refuse(s: TangaroaState, to: NodeId): void {
  const { certificate, rank: baseRank, position: base } = s.lock;
  if (certificate === null || !s.chain.holds(base)) return;
  const { epoch, term } = s;
  const kind = 'vote-refusal';
  s.refusal ??= {
    kind,
    signed: s.deps.sign({ kind, epoch, term, baseRank, base }),
    certificate,
  };
  emitSendEffect(s, to, s.refusal, s.termTicket);
}

/** E3: a vote counts only for the base that it names. */
export function countVote(s: TangaroaState, signed: Signed<VoteStatement>): void {
  if (s.role.type !== 'candidate') return;
  s.role.votes.get(electionBaseKey(signed.statement))?.set(signed.signer, signed);
}

/**
 * E4: becomes leader once a quorum has voted for one base. The first such base wins, because a leader uses one base per
 * term.
 */
function countVotes(s: TangaroaState): boolean {
  if (s.role.type !== 'candidate' || s.termTicket > s.durable) return false;
  for (const ofBase of s.role.votes.values()) {
    if (!isQuorum(s.configuration.voters, new Set(ofBase.keys()))) continue;
    const bundle: VoteBundle = { votes: [...ofBase.values()].sort(compareBySigner) };
    const { base } = (bundle.votes[0] as Signed<VoteStatement>).statement;
    if (!s.chain.holds(base)) continue;
    const detail = { term: s.term, base: base.index };
    emitLogEffect(s, 'info', 'elected', `elected leader of term ${s.term}`, detail);
    becomeLeader(s, base, bundle);
    return true;
  }
  return false;
}

/** E3: a candidate considers one refusal of each voter per term. */
export function onVoteRefusal(
  s: TangaroaState,
  { signed, certificate }: Verified<VoteRefusal>,
): void {
  const { role } = s;
  if (role.type !== 'candidate' || role.refusals.has(signed.signer)) return;
  const base = electionBaseOf(certificate);
  if (base.rank.epoch !== s.epoch || base.rank.term >= s.term) return;
  if (compareCertificateRanks(base.rank, role.base.rank) <= 0) return;
  role.refusals.set(signed.signer, base);
}
