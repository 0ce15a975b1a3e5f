/**
 * Checks that every certificate that an honest node stores is valid (N5, E4). The check needs only the genesis, because
 * each epoch's proof gives the keys of the next epoch (G5).
 */
import type { StoreRecord } from '../../../../src/consensus/model/record.ts';
import {
  certificateRankOf,
  type Certificate,
} from '../../../../src/consensus/model/certificate.ts';
import type { VoteBundle } from '../../../../src/consensus/model/entry.ts';
import type { Epoch, NodeId } from '../../../../src/consensus/model/ids.ts';
import type { ProofVerifier } from '../../../lib/protocol/proof-verifier.ts';
import { InvariantViolation, type InvariantChecker } from './checker.ts';

export class CertificateChecker implements InvariantChecker {
  readonly name = 'certificates';
  readonly #verifierOf: (epoch: Epoch) => ProofVerifier;
  checked = 0;

  /** Takes one verifier, or a function that returns the verifier of each epoch. Verifiers hold only public keys. */
  constructor(verifier: ProofVerifier | ((epoch: Epoch) => ProofVerifier)) {
    this.#verifierOf = typeof verifier === 'function' ? verifier : () => verifier;
  }

  get tallies(): Readonly<Record<string, number>> {
    return { 'certificates checked': this.checked };
  }

  storing(node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records) this.#check(node, record);
  }

  #check(node: NodeId, record: StoreRecord): void {
    switch (record.type) {
      case 'prepared':
      case 'commit':
        return this.#certificate(node, record.certificate);
      case 'entry':
        if (record.entry.content.kind === 'term')
          this.#bundle(node, record.entry.content.bundle, record.entry.header.epoch);
        return;
      case 'evidence': {
        const { epoch } = record.body.first.signed.statement;
        return this.#assertVerified(
          node,
          'evidence',
          this.#verifierOf(epoch).evidence(record.body),
        );
      }
      case 'term':
        return this.#termProof(node, record.record);
      case 'base': {
        const certificate = record.record.commit?.certificate ?? null;
        return certificate === null ? undefined : this.#certificate(node, certificate);
      }
      case 'accepted':
      case 'drop':
      case 'vote':
      case 'halt':
      // `EpochChecker` verifies the proofs of epochs.
      case 'epoch':
    }
  }

  #certificate(node: NodeId, certificate: Certificate): void {
    const verifier = this.#verifierOf(certificateRankOf(certificate).epoch);
    this.#assertVerified(node, certificate.phase, verifier.certificate(certificate));
  }

  #bundle(node: NodeId, bundle: VoteBundle, epoch: Epoch): void {
    this.#assertVerified(node, 'bundle', this.#verifierOf(epoch).bundle(bundle));
  }

  /** Verifies the stored proof of the node's term (M4), and the certificate of its lock (E3). */
  #termProof(
    node: NodeId,
    { epoch, term, proof, lock }: Extract<StoreRecord, { type: 'term' }>['record'],
  ): void {
    const verifier = this.#verifierOf(epoch);
    this.#assertVerified(node, 'lock', verifier.base(lock));
    if (proof.type === 'suspicion')
      this.#assertVerified(node, 'suspicion', verifier.suspicion(proof.certificate, term));
    else if (proof.type === 'bundle') this.#bundle(node, proof.bundle, epoch);
    else if (proof.type !== 'genesis') this.#certificate(node, proof.certificate);
  }

  #assertVerified(node: NodeId, what: string, verdict: { readonly type: string }): void {
    this.checked++;
    if (verdict.type !== 'verified') {
      const reason = 'reason' in verdict ? String(verdict.reason) : verdict.type;
      throw new InvariantViolation(
        this.name,
        `${node} stored a ${what} that does not verify: ${reason}`,
      );
    }
  }
}
