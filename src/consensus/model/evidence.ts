/** V1: what counts as an equivocation, and its id, which is the same on every node that detects it. */
import { limits } from '../../base/limits.ts';
import { ByteWriter } from '../../base/writer.ts';
import { hashHeaders, isHashChain, isOnHashChain } from './chain.ts';
import { hashHeader } from './header.ts';
import type { Brand, ClusterId, HashFunction, Epoch, Hash, LogIndex, NodeId, Term } from './ids.ts';
import type { Position } from './position.ts';
import { STATEMENT_CODE } from './signing.ts';
import type { EvidenceBody, ConflictingStatement } from './equivocation.ts';

/** The hexadecimal SHA-256 of the `EvidenceIdFields`. */
export type EvidenceId = Brand<string, 'EvidenceId'>;
export type EvidenceKind = ConflictingStatement['signed']['statement']['kind'];

/**
 * The fields that identify an equivocation. Pairs of conflicting statements that agree in these fields count as one
 * piece of evidence, whichever node found them and whatever headers they came with.
 */
export interface EvidenceIdFields {
  readonly culprit: NodeId;
  readonly epoch: Epoch;
  readonly term: Term;
  readonly kind: EvidenceKind;
  readonly index: LogIndex;
}

const ID_TAG = 'tangaroa evidence 1';

export function evidenceIdFieldsOf({
  culprit,
  epoch,
  index,
  first,
}: EvidenceBody): EvidenceIdFields {
  const { term, kind } = first.signed.statement;
  return { culprit, epoch, term, kind, index };
}

export function isSameEvidence(a: EvidenceBody, b: EvidenceBody): boolean {
  const other: Readonly<Record<string, unknown>> = { ...evidenceIdFieldsOf(b) };
  return Object.entries(evidenceIdFieldsOf(a)).every(([field, value]) => other[field] === value);
}

/** Hashes domain tag ‖ clusterId ‖ kind ‖ culprit ‖ epoch ‖ term ‖ index. */
export function evidenceId(
  clusterId: ClusterId,
  { culprit, epoch, term, kind, index }: EvidenceIdFields,
  digest: HashFunction,
): EvidenceId {
  const writer = new ByteWriter(160)
    .text(ID_TAG)
    .hex(clusterId)
    .u8(STATEMENT_CODE[kind])
    .text(culprit);
  return digest(writer.u53(epoch).u53(term).u53(index).finish()) as string as EvidenceId;
}

export function positionsInStatement({
  signed: { statement },
}: ConflictingStatement): readonly Position[] {
  return statement.kind === 'append-entries'
    ? [statement.head, statement.previous]
    : [statement.accepted, statement.prepared];
}

/** The hash that a statement claims at `index`, or null. `evidenceProblem` checks that its headers form a chain. */
export function claimedHashAt(
  conflicting: ConflictingStatement,
  index: LogIndex,
  digest: HashFunction,
): Hash | null {
  const [lowest] = conflicting.headers;
  if (lowest !== undefined) return lowest.index === index ? hashHeader(lowest, digest) : null;
  return (
    positionsInStatement(conflicting).find((position) => position.index === index)?.hash ?? null
  );
}

/**
 * V1: explains why evidence shows no contradiction; null if it does. Both statements must be the culprit's, of one kind
 * and (epoch, term), with different hashes at `index`. Does not check their signatures.
 */
export function evidenceProblem(
  { culprit, epoch, index, first, second }: EvidenceBody,
  digest: HashFunction,
): string | null {
  const one = first.signed.statement;
  const other = second.signed.statement;
  if (first.signed.signer !== culprit || second.signed.signer !== culprit)
    return 'the evidence was not signed by the accused node';
  if (one.epoch !== epoch || other.epoch !== epoch || one.term !== other.term)
    return 'the evidence has statements from two different terms';
  if (one.kind !== other.kind) return 'the evidence has statements of two different kinds';
  // Index 0 means no entry, so a hash there names no prefix.
  if (index < 1) return 'the evidence has no valid log index';
  const firstHash = claimedHashAt(first, index, digest);
  const secondHash = claimedHashAt(second, index, digest);
  if (
    firstHash === null ||
    secondHash === null ||
    !isLinked(first, digest) ||
    !isLinked(second, digest)
  )
    return "the evidence's headers do not link its index to a signed log position";
  if (firstHash === secondHash)
    return 'the two statements in the evidence do not contradict each other';
  return null;
}

/** Whether the headers, if there are any, lead to a position that the statement names. */
function isLinked(conflicting: ConflictingStatement, digest: HashFunction): boolean {
  const { headers, signed } = conflicting;
  if (headers.length === 0) return true;
  // V3: headers prove nothing for a Response, which vouches only for the indexes that it names. A certificate may move
  // an honest voter to another chain within a term (N2), so its later Response may lie on a chain that contradicts an
  // earlier Response. A leader, in contrast, has a single chain in a term.
  if (signed.statement.kind === 'append-entries-response') return false;
  if (headers.length > limits.fetchHeadersMax) return false;
  const links = hashHeaders(headers, digest);
  const end = links.slice(-1);
  return (
    isHashChain(links) &&
    positionsInStatement(conflicting).some((position) => isOnHashChain(end, position))
  );
}
