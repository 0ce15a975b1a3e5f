/** Verifies single proofs with public keys alone. Nodes only verify them as parts of messages. */
import type { Base, Certificate, SuspicionCertificate } from '../../consensus/model/certificate.ts';
import type { VoteBundle } from '../../consensus/model/entry.ts';
import type { Term } from '../../consensus/model/ids.ts';
import type { EvidenceBody } from '../../consensus/model/testimony.ts';
import {
  checkBase,
  checkBundle,
  checkCertificate,
  checkSuspicion,
} from '../../crypto/certificates.ts';
import { checkEvidence } from '../../crypto/evidence.ts';
import type { Verdict } from '../../crypto/verdict.ts';
import { verdict } from '../../crypto/verdict.ts';
import { Verifier } from '../../crypto/verify.ts';

export class ProofVerifier extends Verifier {
  certificate(certificate: Certificate): Verdict<Certificate> {
    return verdict(certificate, checkCertificate(certificate, this.signatures));
  }

  base(base: Base): Verdict<Base> {
    return verdict(base, checkBase(base, this.signatures));
  }

  bundle(bundle: VoteBundle): Verdict<VoteBundle> {
    return verdict(bundle, checkBundle(bundle, this.signatures));
  }

  suspicion(certificate: SuspicionCertificate, term: Term): Verdict<SuspicionCertificate> {
    return verdict(certificate, checkSuspicion(certificate, term, this.signatures));
  }

  evidence(body: EvidenceBody): Verdict<EvidenceBody> {
    return verdict(body, checkEvidence(body, this.signatures));
  }
}
