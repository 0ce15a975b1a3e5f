/**
 * V1: checks evidence with the public keys alone. Evidence consists of two signed statements that no honest node would
 * both make.
 */
import { limits } from '../base/limits.ts';
import { hashSaid, namedPositions } from '../consensus/model/evidence.ts';
import type { Digest } from '../consensus/model/ids.ts';
import type { EvidenceBody, Testimony } from '../consensus/model/testimony.ts';
import { isChain, isOnChain, linksOf } from './chain.ts';
import type { Signatures } from './signatures.ts';
import type { Fault } from './verdict.ts';
import { invalid } from './verdict.ts';

/** V1: checks evidence with the keys of the epoch in which it was signed. */
export function checkEvidence(evidence: EvidenceBody, signatures: Signatures): Fault | null {
  return checkContradiction(evidence, signatures.digest, (signed) => signatures.testimony(signed));
}

/** G10: checks evidence against the key with which the culprit votes now. */
export function checkConviction(evidence: EvidenceBody, signatures: Signatures): Fault | null {
  return checkContradiction(evidence, signatures.digest, (signed) =>
    signatures.underPresentKey(signed),
  );
}

/** Both statements must be signed by the culprit, of one kind and (epoch, term), with different hashes at `index`. */
function checkContradiction(
  { culprit, epoch, index, first, second }: EvidenceBody,
  digest: Digest,
  checkSignature: (signed: Testimony['signed']) => Fault | null,
): Fault | null {
  const one = first.signed.statement;
  const other = second.signed.statement;
  if (first.signed.signer !== culprit || second.signed.signer !== culprit)
    return invalid('evidence that another node signed');
  if (one.epoch !== epoch || other.epoch !== epoch || one.term !== other.term)
    return invalid('evidence from two terms');
  if (one.kind !== other.kind) return invalid('evidence of two kinds');
  // Index 0 means no entry, so a hash there names no prefix.
  if (index < 1) return invalid('evidence for no index');
  const firstHash = hashSaid(first, index, digest);
  const secondHash = hashSaid(second, index, digest);
  if (
    firstHash === null ||
    secondHash === null ||
    !isLinked(first, digest) ||
    !isLinked(second, digest)
  )
    return invalid('evidence whose headers do not link the index to a signed position');
  if (firstHash === secondHash) return invalid('evidence without a contradiction');
  return checkSignature(first.signed) ?? checkSignature(second.signed);
}

/** Whether the headers, if there are any, lead to a position that the statement names. */
function isLinked(testimony: Testimony, digest: Digest): boolean {
  const { headers, signed } = testimony;
  if (headers.length === 0) return true;
  // V3: a Response vouches only for the indexes that it names. After N2's exception, an honest voter may name a higher
  // position whose chain contradicts a lower position that it named before. A leader, in contrast, has a single chain
  // in a term.
  if (signed.statement.kind === 'append-entries-response') return false;
  if (headers.length > limits.fetchHeadersMax) return false;
  const links = linksOf(headers, digest);
  const end = links.slice(-1);
  return isChain(links) && namedPositions(testimony).some((position) => isOnChain(end, position));
}
