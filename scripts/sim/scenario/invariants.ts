/** The invariants, which must hold whatever the traitors do. The simulator's checkers throw an `InvariantViolation`. */
import type { Effect } from '../../../src/consensus/core.ts';
import { leaderRotation } from '../../../src/consensus/model/configuration.ts';
import type { Entry } from '../../../src/consensus/model/entry.ts';
import type { EpochProof } from '../../../src/consensus/model/certificate.ts';
import type { Epoch, NodeId } from '../../../src/consensus/model/ids.ts';
import type { EpochHistory } from '../../../src/crypto/epochs.ts';
import type { ProofVerifier } from '../../lib/protocol/proof-verifier.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type { RecoveredState, StoreRecord } from '../../../src/consensus/model/record.ts';
import { AgreementChecker } from '../simulator/checkers/agreement.ts';
import { CertificateChecker } from '../simulator/checkers/certificates.ts';
import { InvariantViolation } from '../simulator/checkers/checker.ts';
import { FalseConvictionChecker } from '../simulator/checkers/convictions.ts';
import { SpecificationChecker } from '../simulator/checkers/specification.ts';
import type { TestCluster } from '../../lib/fixtures/crypto.ts';
import type { TestNode } from '../../lib/cores/node.ts';

export class ScenarioInvariants {
  readonly agreement = new AgreementChecker();
  readonly #epochs: EpochHistory;
  readonly #certificates: CertificateChecker;
  readonly #convictions: FalseConvictionChecker;
  readonly #specification: SpecificationChecker;

  constructor(keys: TestCluster, isHonest: (node: NodeId) => boolean) {
    const { epochs } = keys;
    // Checks certificates with the proofs of epochs alone.
    const verifiers = new Map<Epoch, ProofVerifier>();
    this.#certificates = new CertificateChecker((epoch) => {
      const verifier = verifiers.get(epoch) ?? keys.makeVerifier(epochs.beginningOf(epoch));
      verifiers.set(epoch, verifier);
      return verifier;
    });
    this.#epochs = epochs;
    this.#convictions = new FalseConvictionChecker(isHonest);
    this.#specification = new SpecificationChecker({
      isHonest,
      votersOf: (epoch) => leaderRotation(epochs.configurationOf(epoch)),
      genesisOf: (epoch) => epochs.beginningOf(epoch),
    });
  }

  started(node: NodeId, recovered: RecoveredState): void {
    this.#specification.started(node, recovered);
  }

  /** Checks an effect of an honest core. */
  watch(node: NodeId, effect: Effect): void {
    if (effect.type === 'halt')
      throw new InvariantViolation('running', `${node} stops: ${effect.text}`);
    if (effect.type === 'report' && effect.code === 'rogue')
      this.#convictions.accused(node, String(effect.detail['culprit']) as NodeId, effect.text);
    if (effect.type !== 'store') return;
    this.#certificates.storing(node, effect.records);
    this.#convictions.storing(node, effect.records);
    this.#specification.storing(node, effect.records);
  }

  stored(node: NodeId, records: readonly StoreRecord[]): void {
    for (const record of records) if (record.type === 'epoch') this.#enter(node, record.proof);
    this.#specification.stored(node, records);
  }

  /** G2: each epoch has one successor. */
  #enter(node: NodeId, proof: EpochProof): void {
    const { epoch } = proof.entry.header;
    const known = this.#epochs.proofOf((epoch + 1) as Epoch);
    if (known === null) this.#epochs.add(proof);
    else if (known.entry.hash !== proof.entry.hash)
      throw new InvariantViolation(
        'succession',
        `${node} enters another epoch ${epoch + 1} than others`,
      );
  }

  sent(node: NodeId, message: PeerMessage): void {
    this.#specification.sent(node, message);
  }

  applied(node: NodeId, { header, hash }: Entry): void {
    const applied = { index: header.index, hash, stateDigest: '' };
    this.agreement.applied(node, applied);
    this.#specification.applied(node, applied);
  }

  /** Checks after every line that all honest nodes have committed the same chain. */
  check(nodes: readonly TestNode[]): void {
    for (const { id, core } of nodes) {
      const { index, hash } = core.status().committed;
      if (index > 1 && this.agreement.hashAt(index) !== hash)
        throw new InvariantViolation(
          'agreement',
          `${id} calls committed at ${index} what nobody applied`,
        );
    }
  }
}
