/**
 * V1: checks that an honest node holds evidence against a signer once it has accepted two contradicting statements from
 * that signer in one epoch and term. The checker finds the contradictions itself, from the messages alone.
 */
import { limits } from '../../../../src/base/limits.ts';
import type { CoreStatus } from '../../../../src/consensus/core.ts';
import type { Epoch, Hash, LogIndex, NodeId, Term } from '../../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../../src/consensus/model/message.ts';
import type { Position } from '../../../../src/consensus/model/position.ts';
import type {
  AppendEntriesStatement,
  ResponseStatement,
  Signed,
} from '../../../../src/consensus/model/statement.ts';
import { InvariantViolation, type InvariantChecker } from './checker.ts';

/**
 * The checker remembers only half as many indexes as a node does. A node also records positions from certificates, and
 * so may forget an index sooner.
 */
const REMEMBERED: number = limits.witnessedIndexesMax / 2;

type Statement = Signed<AppendEntriesStatement> | Signed<ResponseStatement>;

/** A statement with all log positions that it implies, in the order in which the checker records them. */
interface ReceivedStatement {
  readonly signed: Statement;
  readonly positions: readonly Position[];
}

/** E1: returns the designated leader of a term. */
type CandidateOf = (epoch: Epoch, term: Term) => NodeId | null;

/** The positions that a process has received in its current term, by kind and signer, the newest last. */
interface TermRecord {
  readonly epoch: number;
  readonly term: number;
  readonly hashes: Map<string, Map<LogIndex, Hash>>;
}

export class EquivocationChecker implements InvariantChecker<PeerMessage> {
  readonly name = 'equivocation';
  readonly #candidateOf: CandidateOf;
  readonly #records = new Map<NodeId, TermRecord>();
  contradictions = 0;

  constructor(options: { readonly candidateOf: CandidateOf }) {
    this.#candidateOf = options.candidateOf;
  }

  started(node: NodeId): void {
    this.#records.delete(node);
  }

  replaced(node: NodeId): void {
    this.#records.delete(node);
  }

  ended(node: NodeId): void {
    this.#records.delete(node);
  }

  received(node: NodeId, _from: NodeId, message: PeerMessage, status: CoreStatus): void {
    const known = this.#records.get(node);
    const isSameTerm = known?.epoch === status.epoch && known.term === status.term;
    const record: TermRecord = isSameTerm
      ? known
      : { epoch: status.epoch, term: status.term, hashes: new Map() };
    this.#records.set(node, record);
    const statement = extractStatement(message, isSameTerm);
    if (statement === null || !this.#counts(node, statement.signed, record)) return;
    const index = contradicted(record, statement);
    if (index === null) return remember(record, statement);
    const { signer } = statement.signed;
    this.contradictions++;
    if (status.evidence.some(({ culprit }) => culprit === signer)) return;
    throw new InvariantViolation(
      this.name,
      `${node} received two hashes at index ${index} from ${signer} in term ${record.term}, but has no evidence against it`,
    );
  }

  /**
   * Whether the statement is checked for contradictions. It must come from another node, and be of the current epoch
   * and term. An AppendEntries must also come from the term's designated leader.
   */
  #counts(node: NodeId, { signer, statement }: Statement, record: TermRecord): boolean {
    const { epoch, term, kind } = statement;
    if (signer === node || epoch !== record.epoch || term !== record.term) return false;
    if (kind === 'append-entries-response') return true;
    return signer === this.#candidateOf(epoch, term);
  }
}

/**
 * Returns the signed log statement in a message, or null. A leader's statement in a fetch answer counts only if the
 * node was already in that term.
 */
function extractStatement(message: PeerMessage, isSameTerm: boolean): ReceivedStatement | null {
  switch (message.kind) {
    case 'append-entries': {
      const { signed, entries } = message;
      const { previous, head } = signed.statement;
      const between = entries.map(({ header, hash }) => ({ index: header.index, hash }));
      return withPositions(signed, [previous, ...between, head]);
    }
    case 'append-entries-response': {
      const { accepted, prepared } = message.signed.statement;
      return withPositions(message.signed, [accepted, prepared]);
    }
    case 'entries': {
      const { leader } = message.body;
      if (leader === null || !isSameTerm) return null;
      return withPositions(leader, [leader.statement.head, leader.statement.previous]);
    }
    default:
      return null;
  }
}

/**
 * Pairs a statement with its positions. It skips index 0, which means no entry, and keeps only the first hash for each
 * index.
 */
function withPositions(signed: Statement, all: readonly Position[]): ReceivedStatement {
  const byIndex = new Map<LogIndex, Position>();
  for (const position of all)
    if (position.index > 0 && !byIndex.has(position.index)) byIndex.set(position.index, position);
  return { signed, positions: [...byIndex.values()] };
}

function keyOf({ signer, statement }: Statement): string {
  return `${statement.kind} ${signer}`;
}

function contradicted(
  record: TermRecord,
  { signed, positions }: ReceivedStatement,
): LogIndex | null {
  const hashes = record.hashes.get(keyOf(signed));
  for (const { index, hash } of positions) {
    const before = hashes?.get(index);
    if (before !== undefined && before !== hash) return index;
  }
  return null;
}

function remember(record: TermRecord, { signed, positions }: ReceivedStatement): void {
  const hashes = record.hashes.get(keyOf(signed)) ?? new Map<LogIndex, Hash>();
  record.hashes.set(keyOf(signed), hashes);
  for (const { index, hash } of positions) {
    hashes.delete(index);
    hashes.set(index, hash);
  }
  while (hashes.size > REMEMBERED) {
    const [oldest] = hashes.keys();
    if (oldest === undefined) return;
    hashes.delete(oldest);
  }
}
