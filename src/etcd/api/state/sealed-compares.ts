/**
 * W21: nodes cannot compare sealed values, so the server evaluates all compares of such a transaction itself, at one
 * revision. The cluster then executes the chosen branches, provided that the compared keys have not changed since.
 */
import { pushAll } from '../../../base/collections.ts';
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
import type { KeyWrite } from '../../machine/write.ts';
import { EtcdError, etcdError } from '../errors.ts';
import { readRangePages } from '../kv/history.ts';
import { comparesIn, unsealErrorOf } from './sealing.ts';
import type { RevisionView } from './view.ts';

interface LocalEvaluation {
  readonly resolved: ResolvedTransaction;
  /** The revision of the state that was compared. */
  readonly revision: number;
  /** Compares that succeed only if no compared key has changed. It is cut short once it has too many. */
  readonly guards: readonly EtcdCompare[];
}

/** Whether a compare holds, or why its value cannot be opened. The error counts only if the compare is reached. */
type CompareOutcome = boolean | EtcdError;

/** W17: keeps one page of values at a time. @throws EtcdError if a compared value cannot be opened */
async function evaluateLocally(
  view: RevisionView,
  transaction: EtcdTransaction,
): Promise<LocalEvaluation> {
  const outcomes = new Map<EtcdCompare, CompareOutcome>();
  const guards: EtcdCompare[] = [];
  let revision = 0;
  for (const compare of comparesIn(transaction)) {
    const { keys, target } = compare;
    const options = { keys, at: null, limit: Infinity, withValues: target === 'value' };
    let outcome: CompareOutcome | null = null;
    for await (const page of readRangePages(view, options)) {
      ({ revision } = page);
      if (page.writes.length > 0 && (outcome ?? true) === true)
        outcome = outcomeOf(compare, page.writes);
      if (guards.length <= TRANSACTION_OPERATIONS_MAX)
        pushAll(guards, page.writes.map(unchangedGuard));
    }
    outcomes.set(compare, outcome ?? outcomeOf(compare, []));
    // No key may have been added.
    if (keys.isRange || outcome === null)
      guards.push({ target: 'modified', keys, relation: 'less', number: BigInt(revision) + 1n });
  }
  return { resolved: resolveWith(transaction, outcomes), revision, guards };
}

function outcomeOf(compare: EtcdCompare, writes: readonly KeyWrite[]): CompareOutcome {
  const alone = { type: 'transaction', compares: [compare], then: [], else: [] } as const;
  let unopened = null as EtcdError | null;
  const { succeeded } = resolveBranches(alone, {
    all: () => writes.map((newest) => ({ newest })),
    value: (newest) => {
      unopened ??= unsealErrorOf(newest);
      return newest.value ?? new Uint8Array();
    },
  });
  return unopened ?? succeeded;
}

function resolveWith(
  { compares, then, else: otherwise }: EtcdTransaction,
  outcomes: ReadonlyMap<EtcdCompare, CompareOutcome>,
): ResolvedTransaction {
  const succeeded = compares.every((compare) => {
    const outcome = outcomes.get(compare);
    if (outcome instanceof EtcdError) throw outcome;
    return outcome;
  });
  const operations = (succeeded ? then : otherwise).map((each) =>
    each.type === 'transaction' ? resolveWith(each, outcomes) : each,
  );
  return { type: 'resolved', succeeded, operations };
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

function unchangedGuard({ key, revision }: KeyWrite): EtcdCompare {
  // The key is copied, because it would otherwise keep its page in memory.
  const keys = { isRange: false, key: new Uint8Array(key) } as const;
  return { target: 'modified', keys, relation: 'equal', number: BigInt(revision) };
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
  const { resolved, guards } = await evaluateLocally(view, transaction);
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
