/**
 * W21: nodes cannot compare sealed values. So the server evaluates the compares of such a transaction itself, in one
 * state. The cluster then executes the chosen branches if the compared keys have not changed since.
 */
import { limits } from '../../../base/limits.ts';
import type { Compare, Operation, Transaction } from '../../machine/transaction-layout.ts';
import { branchesOf, judge, type Judged } from '../../machine/transaction.ts';
import { OPERATIONS_MAX } from '../../machine/transaction-layout.ts';
import type { Keys, Write } from '../../machine/write.ts';
import { etcdError } from '../errors.ts';
import { readRange } from '../kv/history.ts';
import { unopenedIn } from './sealing.ts';
import type { View } from './view.ts';

interface JudgedHere {
  readonly judged: Judged;
  /** The revision of the state that was compared. */
  readonly revision: number;
  readonly found: ReadonlyMap<Keys, readonly Write[]>;
}

function comparesIn({ compares, then, else: otherwise }: Transaction): readonly Compare[] {
  const nested = [...then, ...otherwise].filter((each) => each.type === 'transaction');
  return [...compares, ...nested.flatMap(comparesIn)];
}

/** @throws EtcdError if a compared value cannot be opened */
async function judgeIn(view: View, transaction: Transaction): Promise<JudgedHere> {
  const found = new Map<Keys, readonly Write[]>();
  let revision = 0;
  for (const { keys, target } of comparesIn(transaction)) {
    const wanted = { keys, at: null, limit: Infinity, withValues: target === 'value' };
    const read = await readRange(view, wanted);
    found.set(keys, read.writes);
    ({ revision } = read);
  }
  const judged = judge(transaction, {
    all: (keys) => (found.get(keys) ?? []).map((newest) => ({ newest })),
    value: (newest) => {
      const unopened = unopenedIn(newest);
      if (unopened !== null) throw unopened;
      return newest.value ?? new Uint8Array();
    },
  });
  return { judged, revision, found };
}

/** Which branches a transaction would take now, in the form of the machine's answer to a `judge` query. */
export async function branchesIn(
  view: View,
  transaction: Transaction,
): Promise<{ readonly steps: readonly number[]; readonly revision: number }> {
  const { judged, revision } = await judgeIn(view, transaction);
  return { steps: branchesOf(judged), revision };
}

/** Returns compares that succeed only if none of these keys has changed, and no key was added to the range. */
function guardsOf(keys: Keys, writes: readonly Write[], revision: number): readonly Compare[] {
  const modified = { target: 'modified', relation: 'equal' } as const;
  const each = writes.map(({ key, revision: own }): Compare => ({
    ...modified,
    keys: { isRange: false, key },
    number: BigInt(own),
  }));
  if (keys.isRange)
    return [{ ...modified, keys, relation: 'less', number: BigInt(revision) + 1n }, ...each];
  return each.length > 0 ? each : [{ ...modified, keys, number: 0n }];
}

function chosenIn({ operations }: Judged): readonly Operation[] {
  return operations.map((each) =>
    each.type === 'judged'
      ? { type: 'transaction', compares: [], then: chosenIn(each), else: [] }
      : each,
  );
}

export interface Guarded {
  readonly transaction: Transaction;
  /**
   * Converts the steps of that transaction to those of the original one. Returns null if a compared key has changed, and
   * so nothing was written.
   */
  readonly stepsOf: (steps: readonly number[]) => readonly number[] | null;
}

export async function guarded(view: View, transaction: Transaction): Promise<Guarded> {
  const { judged, revision, found } = await judgeIn(view, transaction);
  const guards = [...found].flatMap(([keys, writes]) => guardsOf(keys, writes, revision));
  if (guards.length > OPERATIONS_MAX) throw etcdError('too-many-operations');
  // There may be more guards than one transaction can have compares, so they are spread over nested transactions.
  const most = limits.operationsPerTransactionMax;
  let then = chosenIn(judged);
  let levels = 0;
  do {
    const compares = guards.slice(levels * most, (levels + 1) * most);
    then = [{ type: 'transaction', compares, then, else: [] }];
    levels++;
  } while (levels * most < guards.length);
  return {
    transaction: then[0] as Transaction,
    stepsOf: (steps) => {
      const holds = steps.slice(0, levels).every((step) => step === 1);
      return holds ? [...originalSteps(judged, steps.slice(levels - 1).values())] : null;
    },
  };
}

function* originalSteps(
  { isHeld, operations }: Judged,
  steps: Iterator<number>,
): Generator<number, void, undefined> {
  steps.next();
  yield isHeld ? 1 : 0;
  for (const operation of operations)
    if (operation.type === 'judged') yield* originalSteps(operation, steps);
    else if (operation.type === 'delete') yield steps.next().value as number;
}
