/** Certificates: signatures of a quorum. Anyone who has the public keys can verify them. */
import type { Entry } from './entry.ts';
import type { EntryHeader } from './header.ts';
import type { Hash, NodeId } from './ids.ts';
import type { Position, CertificateRank } from './position.ts';
import type { ResponseStatement, Signed, SuspectStatement } from './statement.ts';

/**
 * N4, N5: q Responses of one (epoch, term) whose accepted (`prepare`) or prepared (`commit`) positions lie on the
 * chain of `headers`, which run from the certified index to the highest position counted (at most 64). `headers[0]`
 * is of the certificate's epoch and term.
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
  return { index: firstHeader(certificate).index, hash: certificate.hash };
}

export function firstHeader(certificate: Certificate): EntryHeader {
  return certificate.headers[0] as EntryHeader;
}

export function rankOf(certificate: Certificate): CertificateRank {
  const { epoch, term, index } = firstHeader(certificate);
  return { epoch, term, index };
}

export function bySigner(a: { readonly signer: NodeId }, b: { readonly signer: NodeId }): number {
  return a.signer < b.signer ? -1 : 1;
}

/** S2: a quorum's Suspects, each of which asks for the entered term or a later one; sorted by signer. */
export interface SuspicionCertificate {
  readonly suspects: readonly Signed<SuspectStatement>[];
}

/**
 * The highest certificate that a node presents: a prepare certificate, a commit certificate, or the genesis of the
 * epoch, which needs no certificate. A commit certificate proves the same rank as a prepare certificate for its
 * position, because the quorum that prepared the position holds one.
 */
export interface ElectionBase {
  readonly rank: CertificateRank;
  readonly position: Position;
  /** Null exactly for the genesis of the epoch (rank (e, firstTerm-1, i)). */
  readonly certificate: Certificate | null;
}

export function electionBaseOf(certificate: Certificate): ElectionBase {
  return { rank: rankOf(certificate), position: certifiedPosition(certificate), certificate };
}

/**
 * G5: proves the configuration in `entry` with the keys of the epoch that it ends. The certificate may be for a later
 * entry, which opened a later term; `headers` are those between the two.
 */
export interface EpochProof {
  readonly entry: Entry;
  readonly headers: readonly EntryHeader[];
  readonly certificate: CommitCertificate;
}
