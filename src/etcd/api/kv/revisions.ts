/**
 * Checks the revisions that a transaction names. Etcd refuses the transaction if a range in the executed branch names a
 * revision that cannot be read.
 */
import type { Operation, Transaction } from '../../machine/transaction-layout.ts';
import { etcdError } from '../errors.ts';
import type { Received } from '../messages/types.ts';
import type { OwnState } from '../state/own-state.ts';
import { operationsOf } from './command.ts';

/** `command`: the command into which the request was converted. @throws EtcdError */
export async function checkRevisions(
  request: Received<'TxnRequest'>,
  command: Transaction,
  state: OwnState,
): Promise<void> {
  const revisions = operationsOf(request).map(({ request_range }) => request_range?.revision);
  if (!revisions.some((revision) => (revision?.toNumber() ?? 0) > 0)) return;
  const transaction = withoutWrites(command);
  const judge = { type: 'judge', transaction } as const;
  const { steps, revision: newest, compacted } = await state.ask(judge, 'newest');
  for (const revision of revisionsIn(request, steps.values())) {
    if (revision > newest) throw etcdError('future-revision');
    if (revision > 0 && revision < compacted) throw etcdError('compacted');
  }
}

function withoutWrites(transaction: Transaction): Transaction {
  const within = (operations: readonly Operation[]): readonly Operation[] =>
    operations.flatMap((each) => (each.type === 'transaction' ? [withoutWrites(each)] : []));
  return { ...transaction, then: within(transaction.then), else: within(transaction.else) };
}

/**
 * `steps` yields 1 or 0 for whether the compares succeeded: first for this transaction, then for those nested in the
 * chosen branch.
 */
function* revisionsIn(
  { success, failure }: Received<'TxnRequest'>,
  steps: Iterator<number>,
): Generator<number, void, undefined> {
  for (const { request_range, request_txn } of steps.next().value === 1 ? success : failure) {
    if (request_range !== null) yield request_range.revision.toNumber();
    if (request_txn !== null) yield* revisionsIn(request_txn, steps);
  }
}
