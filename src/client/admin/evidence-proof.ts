/** V1: verifies evidence offline, with the voters' keys from the genesis and from later epochs. */
import type { EpochProof } from '../../consensus/model/certificate.ts';
import type { Configuration } from '../../consensus/model/configuration.ts';
import {
  evidenceId,
  claimedHashAt,
  evidenceIdFieldsOf,
  type EvidenceId,
  type EvidenceIdFields,
} from '../../consensus/model/evidence.ts';
import type { EvidenceBody, ConflictingStatement } from '../../consensus/model/equivocation.ts';
import type { ClusterId, HashFunction, Epoch, Hash } from '../../consensus/model/ids.ts';
import { EpochHistory, verifyEpochs } from '../../crypto/epochs.ts';
import { checkEvidence } from '../../crypto/evidence.ts';
import { SignatureChecker } from '../../crypto/signatures.ts';
import type { VerificationFailure } from '../../crypto/verdict.ts';
import { formatEvidenceLine, parseEvidenceLine } from '../../wire/evidence-file.ts';
import type { Genesis } from '../../wire/genesis.ts';
import { checkArguments } from '../errors.ts';
import type { TrustDeps } from '../trust.ts';

/** Verified evidence: the culprit signed everything in it. */
export interface ProvenEvidence extends EvidenceIdFields {
  /** The id of the evidence in hexadecimal. It is the same on every node and in every file. */
  readonly id: EvidenceId;
  /** The two conflicting hashes of the entry at `index`, from the first and from the second statement. */
  readonly hashes: readonly [Hash, Hash];
  /**
   * The two conflicting signed statements, each with the entry headers that link its signed position to the entry at
   * `index`.
   */
  readonly body: EvidenceBody;
  /**
   * The evidence as one line of a file, without the newline. Anybody who has the genesis and the epochs can verify it.
   */
  readonly line: string;
}

/**
 * Why a verification failed. `unreadable`: the text is not evidence or a receipt. `other-cluster`: it belongs to
 * another cluster than the genesis, so it was not checked. `not-proven`: it is invalid.
 */
export interface InvalidProofResult {
  readonly ok: false;
  readonly fault: 'unreadable' | 'other-cluster' | 'not-proven';
  readonly reason: string;
}

export type EvidenceVerdict =
  { readonly ok: true; readonly evidence: ProvenEvidence } | InvalidProofResult;

export type EvidenceDeps = TrustDeps;

/** Verifies evidence of one cluster. It remembers verified signatures. */
export class EvidenceChecker {
  readonly #genesis: Genesis;
  readonly #digest: HashFunction;
  readonly #signatures: SignatureChecker;

  /**
   * `epochs` returns the proofs of later configurations, whose voters may have other keys. Each proof is verified when
   * it is first needed.
   */
  constructor(
    genesis: Genesis,
    deps: EvidenceDeps,
    epochs: () => readonly EpochProof[] = () => [],
  ) {
    checkArguments('EvidenceChecker', arguments);
    const { digest, ed25519 } = deps;
    const { entry, clusterId } = genesis;
    this.#genesis = genesis;
    this.#digest = digest;
    const known = new EpochHistory(entry);
    const pastConfiguration = (epoch: Epoch): Configuration | null => {
      for (const proof of epochs().slice(known.configuration.epoch, epoch))
        if (!known.follow(proof, { clusterId, digest }, { ed25519 }).ok) break;
      return epoch <= known.configuration.epoch ? known.configurationOf(epoch) : null;
    };
    this.#signatures = new SignatureChecker(
      { epochStart: entry, clusterId, digest, pastConfiguration },
      { ed25519 },
    );
  }

  /** Whether nodes of this cluster sign their messages. If not, there is no evidence. */
  get signs(): boolean {
    return this.#genesis.document.protocol === 'tangaroa';
  }

  /** Verifies one line of an evidence file. */
  line(text: string): EvidenceVerdict {
    checkArguments('EvidenceChecker.line', arguments);
    const parsed = parseEvidenceLine(text, this.#digest);
    if (!parsed.ok) return parsed;
    const { clusterId, body } = parsed.value;
    return checkClusterId(clusterId, this.#genesis) ?? this.body(body);
  }

  body(body: EvidenceBody): EvidenceVerdict {
    checkArguments('EvidenceChecker.body', arguments);
    if (!this.signs) return invalidProofResult('nodes of a Raft cluster sign nothing');
    const fault = checkEvidence(body, this.#signatures);
    if (fault !== null) return invalidProofResult(reasonOf(fault));
    const subject = evidenceIdFieldsOf(body);
    const { clusterId } = this.#genesis;
    const hashOf = (statement: ConflictingStatement): Hash =>
      claimedHashAt(statement, body.index, this.#digest) as Hash;
    return {
      ok: true,
      evidence: {
        ...subject,
        id: evidenceId(clusterId, subject, this.#digest),
        hashes: [hashOf(body.first), hashOf(body.second)],
        body,
        line: formatEvidenceLine(clusterId, body, this.#digest),
      },
    };
  }
}

export function invalidProofResult(reason: string): InvalidProofResult {
  return { ok: false, fault: 'not-proven', reason };
}

/** Returns null if `of` is the cluster of this genesis, otherwise the failure. */
export function checkClusterId(of: ClusterId, { clusterId }: Genesis): InvalidProofResult | null {
  if (of === clusterId) return null;
  const reason = `it belongs to cluster ${of.slice(0, 16)}…, but the genesis document describes cluster ${clusterId.slice(0, 16)}…`;
  return { ok: false, fault: 'other-cluster', reason };
}

function reasonOf(fault: VerificationFailure): string {
  return fault.type === 'other-epoch'
    ? `it is from epoch ${fault.epoch}, whose keys are unknown here`
    : fault.reason;
}

/**
 * Verifies one line of an evidence file against a genesis. For many lines, an `EvidenceChecker` is faster. For evidence
 * of a later epoch, pass the result of `parseEpochs` as `epochs`; these proofs are verified, too.
 */
export function verifyEvidence(
  line: string,
  genesis: Genesis,
  deps: EvidenceDeps,
  epochs: readonly EpochProof[] = [],
): EvidenceVerdict {
  checkArguments('verifyEvidence', arguments);
  const known = verifyEpochs(genesis, epochs, deps);
  if (!known.ok) return invalidProofResult(known.reason);
  return new EvidenceChecker(genesis, deps, () => known.value).line(line);
}
