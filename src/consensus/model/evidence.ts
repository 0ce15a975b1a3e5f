/** V1: an id for each equivocation, which is the same on every node that detects it. */
import { ByteWriter } from '../../base/writer.ts';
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

/** The hash that a statement claims at `index`, or null. `crypto/` verifies that its headers form a chain. */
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
