/** Certificates: signatures of a quorum. Anyone who has the public keys can verify them. */
import type { Entry } from './entry.ts';
import type { EntryHeader } from './header.ts';
import type { Hash, NodeId } from './ids.ts';
import type { Position, CertificateRank } from './position.ts';
import type { ResponseStatement, Signed, SuspectStatement } from './statement.ts';

/**
 * N4, N5: the Responses of a quorum in one (epoch, term). A `prepare` certificate counts their accepted positions, and
 * a `commit` certificate their prepared positions. All counted positions lie on the chain `headers`, which runs from
 * the certified entry to the highest counted position (at most 64 headers). The certified entry, `headers[0]`, is of
 * the same epoch and term as the Responses.
 */
export interface Certificate<Phase extends 'prepare' | 'commit' = 'prepare' | 'commit'> {
  readonly phase: Phase;
  /** At least one. */
  readonly headers: readonly EntryHeader[];
  /** Hash of `headers[0]`: derived, never sent. */
  readonly hash: Hash;
  /** Sorted by signer, each signer once. */
  readonly responses: readonly Signed<ResponseStatement>[];
}
export type PrepareCertificate = Certificate<'prepare'>;
export type CommitCertificate = Certificate<'commit'>;

export function certifiedPosition(certificate: Certificate): Position {
  return { index: certifiedHeader(certificate).index, hash: certificate.hash };
}

export function certifiedHeader(certificate: Certificate): EntryHeader {
  return certificate.headers[0] as EntryHeader;
}

export function certificateRankOf(certificate: Certificate): CertificateRank {
  const { epoch, term, index } = certifiedHeader(certificate);
  return { epoch, term, index };
}

export function compareBySigner(
  a: { readonly signer: NodeId },
  b: { readonly signer: NodeId },
): number {
  return a.signer < b.signer ? -1 : 1;
}

/**
 * S2: the proof that a term may begin. It has a quorum's Suspect statements, sorted by signer, each asking for that
 * term or a later one.
 */
export interface SuspicionCertificate {
  readonly suspects: readonly Signed<SuspectStatement>[];
}

/**
 * A position from which a new leader could continue the log, with its proof: a prepare certificate, a commit
 * certificate, or none for the entry that began the epoch. A commit certificate ranks like a prepare certificate for
 * the same position, because the quorum that signed it holds such a prepare certificate.
 */
export interface ElectionBase {
  readonly rank: CertificateRank;
  readonly position: Position;
  /**
   * Null if and only if the base is the entry that began the epoch. That base has the rank (epoch, firstTerm - 1,
   * index).
   */
  readonly certificate: Certificate | null;
}

export function electionBaseOf(certificate: Certificate): ElectionBase {
  return {
    rank: certificateRankOf(certificate),
    position: certifiedPosition(certificate),
    certificate,
  };
}

/**
 * G5: proves that the configuration in `entry` was committed. It is verified with the keys of the epoch that `entry`
 * ends. The certificate may be for a later entry, which opened a later term. Then `headers` link `entry` to the
 * certified entry.
 */
export interface EpochProof {
  readonly entry: Entry;
  readonly headers: readonly EntryHeader[];
  readonly certificate: CommitCertificate;
}
