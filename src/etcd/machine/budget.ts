/** Charges commands and queries to the budgets of their request and their entry, before they begin (W5). */
import { limits } from '../../base/limits.ts';
import type { ResultCode } from '../../machine/error-result.ts';
import type { RawContext, RawQueryContext } from '../../machine/raw.ts';
import { TRANSACTION_PIECE_BYTES_MAX, type EtcdCommand } from './command.ts';
import {
  type EtcdTransaction,
  TRANSACTION_OPERATIONS_MAX,
  type EtcdFormatVersion,
} from './transaction-layout.ts';
import type { EtcdQuery } from './query.ts';
import { TRANSACTION_RANGES_MAX, transactionRanges, valueReadCost } from './ranges.ts';
import { transactionSize } from './transaction.ts';
import { RECORD_READS_MAX } from './sizes.ts';

/** How many operations of a transaction are charged as one operation to the budget of the client's request. */
function operationsPerCount(format: EtcdFormatVersion): number {
  return format === 1 ? 1 : TRANSACTION_OPERATIONS_MAX / limits.operationsPerRequestMax;
}

/**
 * Charges the command's cost before it runs. Returns null if the budget allows the command, and otherwise the error
 * code.
 */
export function chargeCommandBudget(
  command: EtcdCommand,
  context: RawContext,
  format: EtcdFormatVersion,
): ResultCode | null {
  switch (command.type) {
    case 'transaction':
      return chargeTransactionBudget(command, context, format);
    case 'assemble':
      return context.budget.begin(1, command.pieces * valueReadCost(TRANSACTION_PIECE_BYTES_MAX));
    case 'delete-some':
    case 'end':
    case 'sweep':
      return chargeReads(1, 1, context);
    case 'compact':
    case 'grant':
    case 'piece':
    case 'renew':
      return context.budget.begin(1, 1);
  }
}

export function chargeTransactionBudget(
  transaction: EtcdTransaction,
  context: RawQueryContext,
  format: EtcdFormatVersion,
): ResultCode | null {
  const size = Math.ceil(transactionSize(transaction) / operationsPerCount(format));
  return chargeReads(size, transactionRanges(transaction).length, context);
}

export function chargeQueryBudget(
  query: EtcdQuery,
  context: RawQueryContext,
  format: EtcdFormatVersion,
): ResultCode | null {
  if (query.type === 'nothing') return context.budget.begin(1, 0);
  if (query.type !== 'judge') return chargeReads(1, scansOf(query, context), context);
  return chargeTransactionBudget(query.transaction, context, format);
}

/**
 * The scans to charge for a query: 0 for a lookup, otherwise 1. A query that is ordered in the log (`findMark` is null)
 * always costs 1, so that all releases compute the same result (W7).
 */
function scansOf(query: EtcdQuery, { findMark }: RawQueryContext): number {
  const isLookup =
    query.type === 'state' ||
    query.type === 'writes' ||
    (query.type === 'range' && !query.keys.isRange);
  return isLookup && findMark !== null ? 0 : 1;
}

function chargeReads(
  operations: number,
  scans: number,
  { budget, scanReads }: RawQueryContext,
): ResultCode | null {
  if (scans > TRANSACTION_RANGES_MAX) return 'too-many-operations';
  const opening = operations + scans * scanReads;
  if (scans > 0 && !budget.mayStart(opening + RECORD_READS_MAX)) return 'busy';
  return budget.begin(operations, opening);
}
