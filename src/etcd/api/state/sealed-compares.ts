/**
 * W21: nodes cannot compare sealed values, so the server evaluates all compares of such a transaction itself, at one
 * revision. The cluster then executes the chosen branches, provided that the compared keys have not changed since.
 */
import { limits } from '../../../base/limits.ts';
import {
  TRANSACTION_OPERATIONS_MAX,
  type EtcdCompare,
  type EtcdOperation,
  type EtcdTransaction,
} from '../../machine/transaction-layout.ts';
import {
  txnCompareOutcomes,
  resolveBranches,
  type ResolvedTransaction,
} from '../../machine/transaction.ts';
import type { KeySelector, KeyWrite } from '../../machine/write.ts';
import { etcdError } from '../errors.ts';
import { readRange } from '../kv/history.ts';
import { unsealErrorOf } from './sealing.ts';
import type { RevisionView } from './view.ts';

interface LocalEvaluation {
  readonly resolved: ResolvedTransaction;
  /** The revision of the state that was compared. */
  readonly revision: number;
  readonly found: ReadonlyMap<KeySelector, readonly KeyWrite[]>;
}

function comparesIn({ compares, then, else: otherwise }: EtcdTransaction): readonly EtcdCompare[] {
  const nested = [...then, ...otherwise].filter((each) => each.type === 'transaction');
  return [...compares, ...nested.flatMap(comparesIn)];
}

/** @throws EtcdError if a compared value cannot be opened */
async function evaluateLocally(
  view: RevisionView,
  transaction: EtcdTransaction,
): Promise<LocalEvaluation> {
  const found = new Map<KeySelector, readonly KeyWrite[]>();
  let revision = 0;
  for (const { keys, target } of comparesIn(transaction)) {
    const options = { keys, at: null, limit: Infinity, withValues: target === 'value' };
    const read = await readRange(view, options);
    found.set(keys, read.writes);
    ({ revision } = read);
  }
  const resolved = resolveBranches(transaction, {
    all: (keys) => (found.get(keys) ?? []).map((newest) => ({ newest })),
    value: (newest) => {
      const unopened = unsealErrorOf(newest);
      if (unopened !== null) throw unopened;
      return newest.value ?? new Uint8Array();
    },
  });
  return { resolved, revision, found };
}

/**
 * Determines which branches a transaction would take now. The result has the same form as the state machine's answer to
 * a `judge` query.
 */
export async function evaluateTxnBranches(
  view: RevisionView,
  transaction: EtcdTransaction,
): Promise<{ readonly steps: readonly number[]; readonly revision: number }> {
  const { resolved, revision } = await evaluateLocally(view, transaction);
  return { steps: txnCompareOutcomes(resolved), revision };
}

/** Returns compares that succeed only if none of these keys has changed, and no key was added to the range. */
function guardsOf(
  keys: KeySelector,
  writes: readonly KeyWrite[],
  revision: number,
): readonly EtcdCompare[] {
  const modified = { target: 'modified', relation: 'equal' } as const;
  const each = writes.map(({ key, revision: own }): EtcdCompare => ({
    ...modified,
    keys: { isRange: false, key },
    number: BigInt(own),
  }));
  if (keys.isRange)
    return [{ ...modified, keys, relation: 'less', number: BigInt(revision) + 1n }, ...each];
  return each.length > 0 ? each : [{ ...modified, keys, number: 0n }];
}

function chosenIn({ operations }: ResolvedTransaction): readonly EtcdOperation[] {
  return operations.map((each) =>
    each.type === 'resolved'
      ? { type: 'transaction', compares: [], then: chosenIn(each), else: [] }
      : each,
  );
}

export interface GuardedTransaction {
  readonly transaction: EtcdTransaction;
  /**
   * Converts the `steps` in the result of the guarded transaction to those of the original transaction. Returns null if
   * a compared key has changed, and so nothing was written.
   */
  readonly stepsOf: (steps: readonly number[]) => readonly number[] | null;
}

export async function buildGuardedTransaction(
  view: RevisionView,
  transaction: EtcdTransaction,
): Promise<GuardedTransaction> {
  const { resolved, revision, found } = await evaluateLocally(view, transaction);
  const guards = [...found].flatMap(([keys, writes]) => guardsOf(keys, writes, revision));
  if (guards.length > TRANSACTION_OPERATIONS_MAX) throw etcdError('too-many-operations');
  // The guards are spread over nested transactions, because they may exceed the limit of compares in one transaction.
  const most = limits.operationsPerTransactionMax;
  let then = chosenIn(resolved);
  let levels = 0;
  do {
    const compares = guards.slice(levels * most, (levels + 1) * most);
    then = [{ type: 'transaction', compares, then, else: [] }];
    levels++;
  } while (levels * most < guards.length);
  return {
    transaction: then[0] as EtcdTransaction,
    stepsOf: (steps) => {
      const holds = steps.slice(0, levels).every((step) => step === 1);
      return holds ? [...originalSteps(resolved, steps.slice(levels - 1).values())] : null;
    },
  };
}

function* originalSteps(
  { succeeded, operations }: ResolvedTransaction,
  steps: Iterator<number>,
): Generator<number, void, undefined> {
  steps.next();
  yield succeeded ? 1 : 0;
  for (const operation of operations)
    if (operation.type === 'resolved') yield* originalSteps(operation, steps);
    else if (operation.type === 'delete') yield steps.next().value as number;
}
