/** Charges commands and queries to the budgets of their request and their entry, before they begin (W5). */
import { limits } from '../../base/limits.ts';
import type { ResultCode } from '../../machine/error-result.ts';
import type { RawContext, RawQueryContext } from '../../machine/raw.ts';
import { PIECE_BYTES_MAX, type Command } from './command.ts';
import { type Transaction, OPERATIONS_MAX, type Edition } from './transaction-layout.ts';
import type { Query } from './query.ts';
import { RANGES_MAX, rangesOf, READS_MAX, readsOf } from './ranges.ts';
import { sizeOf } from './transaction.ts';

/** How many operations of a transaction count as one operation of its request. */
function operationsPerCount(edition: Edition): number {
  return edition === 1 ? 1 : OPERATIONS_MAX / limits.operationsPerRequestMax;
}

/**
 * Charges the most that the command can use to the budgets of its request and its entry. Returns null, or the error for
 * the command.
 */
export function begin(command: Command, context: RawContext, edition: Edition): ResultCode | null {
  switch (command.type) {
    case 'transaction':
      return beginTransaction(command, context, edition);
    case 'assemble':
      return context.budget.begin(1, command.pieces * readsOf(PIECE_BYTES_MAX));
    case 'delete-some':
    case 'end':
    case 'sweep':
      return beginReads(1, 1, context);
    default:
      return context.budget.begin(1, 1);
  }
}

export function beginTransaction(
  transaction: Transaction,
  context: RawQueryContext,
  edition: Edition,
): ResultCode | null {
  const size = Math.ceil(sizeOf(transaction) / operationsPerCount(edition));
  return beginReads(size, rangesOf(transaction).length, context);
}

export function beginQuery(
  query: Query,
  context: RawQueryContext,
  edition: Edition,
): ResultCode | null {
  if (query.type === 'nothing') return context.budget.begin(1, 0);
  if (query.type !== 'judge') return beginReads(1, scansOf(query, context), context);
  return beginTransaction(query.transaction, context, edition);
}

/**
 * How many scans a query may need. A query that is ordered in the log always counts one, because all releases must
 * charge the same (W7).
 */
function scansOf(query: Query, { findMark }: RawQueryContext): number {
  const isLookup =
    query.type === 'state' ||
    query.type === 'writes' ||
    (query.type === 'range' && !query.keys.isRange);
  return isLookup && findMark !== null ? 0 : 1;
}

function beginReads(
  operations: number,
  scans: number,
  { budget, scanReads }: RawQueryContext,
): ResultCode | null {
  if (scans > RANGES_MAX) return 'too-many-operations';
  const opening = operations + scans * scanReads;
  // The command begins only if the entry has enough reads left for any command, so that the entry's other commands do
  // not determine how far this one gets.
  if (scans > 0 && budget.reads < opening + READS_MAX) return 'busy';
  return budget.begin(operations, opening);
}
