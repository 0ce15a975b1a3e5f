/**
 * Verifies certificates and other proofs on their own, for checkers and tests. Nodes verify them only as parts of
 * messages.
 */
import type {
  ElectionBase,
  Certificate,
  SuspicionCertificate,
} from '../../../src/consensus/model/certificate.ts';
import type { VoteBundle } from '../../../src/consensus/model/entry.ts';
import type { Term } from '../../../src/consensus/model/ids.ts';
import type { EvidenceBody } from '../../../src/consensus/model/equivocation.ts';
import {
  checkElectionBaseProof,
  checkVoteBundle,
  checkCertificate,
  checkSuspicionCertificate,
} from '../../../src/crypto/certificates.ts';
import { checkEvidence } from '../../../src/crypto/evidence.ts';
import { toVerificationResult, type VerificationResult } from '../../../src/crypto/verdict.ts';
import { MessageVerifier } from '../../../src/crypto/verify.ts';

export class ProofVerifier extends MessageVerifier {
  certificate(certificate: Certificate): VerificationResult<Certificate> {
    return toVerificationResult(certificate, checkCertificate(certificate, this.signatures));
  }

  base(base: ElectionBase): VerificationResult<ElectionBase> {
    return toVerificationResult(base, checkElectionBaseProof(base, this.signatures));
  }

  bundle(bundle: VoteBundle): VerificationResult<VoteBundle> {
    return toVerificationResult(bundle, checkVoteBundle(bundle, this.signatures));
  }

  suspicion(
    certificate: SuspicionCertificate,
    term: Term,
  ): VerificationResult<SuspicionCertificate> {
    return toVerificationResult(
      certificate,
      checkSuspicionCertificate(certificate, term, this.signatures),
    );
  }

  evidence(body: EvidenceBody): VerificationResult<EvidenceBody> {
    return toVerificationResult(body, checkEvidence(body, this.signatures));
  }
}
