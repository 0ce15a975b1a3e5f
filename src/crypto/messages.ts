/** Checks whole messages (section 2): whether the sender may send them, and whether everything in them is valid. */
import type {
  NodeReply,
  PeerMessage,
  ReadReply,
  Refusal,
  RequestVote,
  TermProof,
  VoteRefusal,
} from '../consensus/model/message.ts';
import type { PublicKey } from '../consensus/model/ids.ts';
import type { Position } from '../consensus/model/position.ts';
import type { ReadyToVoteStatement, Signed } from '../consensus/model/statement.ts';
import {
  checkElectionBaseProof,
  checkVoteBundle,
  checkCertificate,
  checkElectionBase,
  checkOptionalCertificate,
  checkSuspicionCertificate,
} from './certificates.ts';
import { checkConfigurationChange, checkEpochProof } from './change.ts';
import { checkAppendEntries, checkFetchedEntries, checkRequest } from './entries.ts';
import { checkPeerEvidence } from './evidence.ts';
import type { SignatureChecker } from './signatures.ts';
import { firstFailure, failAsInvalid, type VerificationFailure } from './verdict.ts';

export function checkPeerMessage(
  message: PeerMessage,
  signatures: SignatureChecker,
  proven: readonly Position[],
): VerificationFailure | null {
  const { signed } = message;
  return (
    checkKind(message) ??
    checkSigner(signed, signatures) ??
    checkContent(message, signatures, proven)
  );
}

/**
 * Checks a message's signature, and that its signer may send it. Any member may send Ready, and messages that are
 * signed by their body's digest, such as fetches and forwards. All other messages need a voter.
 */
function checkSigner(signed: Signed, signatures: SignatureChecker): VerificationFailure | null {
  if (isReady(signed)) return signatures.ready(signed);
  return 'bodyDigest' in signed.statement ? signatures.member(signed) : signatures.voter(signed);
}

function isReady(signed: Signed): signed is Signed<ReadyToVoteStatement> {
  return signed.statement.kind === 'ready';
}

/** C3: checks a voter's answer, which must be of this epoch. */
export function checkReply(
  message: NodeReply,
  signatures: SignatureChecker,
  boundKey: PublicKey | null,
): VerificationFailure | null {
  return checkKind(message) ?? signatures.answer(message.signed, boundKey);
}

/**
 * C5: checks an answer from a single node. It may be of any epoch, because the client does not count it together with
 * other nodes' answers.
 */
export function checkSingleNodeReply(
  message: ReadReply | Refusal,
  signatures: SignatureChecker,
): VerificationFailure | null {
  return checkKind(message) ?? signatures.withListedKey(message.signed);
}

/** M1: the signed statement must have the message's kind. */
function checkKind({ kind, signed }: PeerMessage | NodeReply): VerificationFailure | null {
  return signed.statement.kind === kind
    ? null
    : failAsInvalid(`a ${kind} message carries a signed statement of another kind`);
}

/** Checks everything in a message except its own statement. */
function checkContent(
  message: PeerMessage,
  signatures: SignatureChecker,
  proven: readonly Position[],
): VerificationFailure | null {
  switch (message.kind) {
    case 'append-entries':
      return checkAppendEntries(message, signatures);
    case 'append-entries-response':
    case 'ready':
    case 'silent':
      return null;
    case 'suspect':
      return checkOptionalCertificate(message.certificate, signatures);
    case 'vote':
      return checkElectionBase(message.signed.statement, signatures.keyring);
    case 'request-vote':
      return checkClaimedBase(message, signatures) ?? checkTermRequested(message, signatures);
    case 'vote-refusal':
      return checkClaimedBase(message, signatures);
    case 'transfer-leadership': {
      const { term, wanted } = message.signed.statement;
      return wanted > term ? null : failAsInvalid('a leadership transfer is not for a later term');
    }
    case 'fetch-entries':
      return message.body.from >= 1 ? null : failAsInvalid('a fetch request asks for log index 0');
    case 'entries':
      return checkFetchedEntries(message, signatures, proven);
    case 'forward':
      return firstFailure(message.body.requests, (request) => checkRequest(request, signatures));
    case 'forward-change':
      return checkConfigurationChange(message.body, signatures);
    case 'proof': {
      const { term, commit } = message.body;
      return checkTermProof(term, signatures) ?? checkOptionalCertificate(commit, signatures);
    }
    case 'succession':
      return checkEpochProof(message.body, signatures);
    case 'evidence':
      return checkPeerEvidence(message.body, signatures);
  }
}

/** E2: the base that a candidate or a refusing voter names must be proven. */
function checkClaimedBase(
  { signed, certificate }: RequestVote | VoteRefusal,
  signatures: SignatureChecker,
): VerificationFailure | null {
  const { baseRank, base } = signed.statement;
  return (
    checkElectionBase(signed.statement, signatures.keyring) ??
    checkElectionBaseProof({ rank: baseRank, position: base, certificate }, signatures)
  );
}

/** E1: a quorum must have asked for the term, unless it is the first of the epoch. */
function checkTermRequested(
  { signed, suspicion }: RequestVote,
  signatures: SignatureChecker,
): VerificationFailure | null {
  const { term } = signed.statement;
  if (suspicion !== null) return checkSuspicionCertificate(suspicion, term, signatures);
  return term > signatures.keyring.firstTerm
    ? failAsInvalid('a new term lacks proof that a quorum asked for it')
    : null;
}

/** M4: checks the proof of the sender's (epoch, term). */
export function checkTermProof(
  proof: TermProof,
  signatures: SignatureChecker,
): VerificationFailure | null {
  switch (proof.type) {
    case 'genesis':
      return null;
    case 'suspicion':
      return checkSuspicionCertificate(proof.certificate, signatures.keyring.firstTerm, signatures);
    case 'bundle':
      return checkVoteBundle(proof.bundle, signatures);
    case 'prepare':
    case 'commit':
      return checkCertificate(proof.certificate, signatures);
  }
}
