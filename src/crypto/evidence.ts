/**
 * V1: checks evidence with the public keys alone. Evidence consists of two signed statements that no honest node would
 * both make.
 */
import { evidenceProblem } from '../consensus/model/evidence.ts';
import type { HashFunction } from '../consensus/model/ids.ts';
import type { EvidenceBody, ConflictingStatement } from '../consensus/model/equivocation.ts';
import type { SignatureChecker } from './signatures.ts';
import { failAsInvalid, type VerificationFailure } from './verdict.ts';

/** V1: checks evidence with the keys of the epoch in which it was signed. */
export function checkEvidence(
  evidence: EvidenceBody,
  signatures: SignatureChecker,
): VerificationFailure | null {
  return checkContradiction(evidence, signatures.digest, (signed) =>
    signatures.evidenceStatement(signed),
  );
}

/** L2: like `checkEvidence`, but hashes the headers only if a voter has signed both statements. */
export function checkPeerEvidence(
  evidence: EvidenceBody,
  signatures: SignatureChecker,
): VerificationFailure | null {
  return (
    signatures.evidenceStatement(evidence.first.signed) ??
    signatures.evidenceStatement(evidence.second.signed) ??
    checkEvidence(evidence, signatures)
  );
}

/** G10: checks evidence against the key with which the culprit votes now. */
export function checkCurrentKeyEvidence(
  evidence: EvidenceBody,
  signatures: SignatureChecker,
): VerificationFailure | null {
  return checkContradiction(evidence, signatures.digest, (signed) =>
    signatures.withCurrentKey(signed),
  );
}

function checkContradiction(
  evidence: EvidenceBody,
  digest: HashFunction,
  checkSignature: (signed: ConflictingStatement['signed']) => VerificationFailure | null,
): VerificationFailure | null {
  const problem = evidenceProblem(evidence, digest);
  if (problem !== null) return failAsInvalid(problem);
  return checkSignature(evidence.first.signed) ?? checkSignature(evidence.second.signed);
}
