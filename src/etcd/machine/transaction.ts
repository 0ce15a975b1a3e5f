/** Transactions: first all compares are evaluated, then the operations of the chosen branches run (W2). */
import { compareBytes } from '../../base/bytes.ts';
import { satisfiesRelation, type OrderRelation } from '../../base/transaction.ts';
import { Rejected } from '../../machine/api.ts';
import type { RevisionWriter } from './revision-writer.ts';
import type {
  EtcdCompare,
  DeleteOperation,
  EtcdOperation,
  PutOperation,
  EtcdTransaction,
  EtcdFormatVersion,
} from './transaction-layout.ts';
import type { PrefetchedRanges } from './ranges.ts';
import { selectsKey, type KeySelector, type KeyWrite } from './write.ts';
import type { EtcdMachineSizes } from './sizes.ts';

export interface ResolvedTransaction {
  readonly type: 'resolved';
  readonly succeeded: boolean;
  readonly operations: readonly (PutOperation | DeleteOperation | ResolvedTransaction)[];
}

type ComparedFields = Pick<KeyWrite, 'version' | 'created' | 'revision' | 'lease'>;

interface KeyLookup<N extends ComparedFields> {
  all(keys: KeySelector): readonly { readonly newest: N }[];
  value(newest: N): Uint8Array;
}

export function resolveBranches<N extends ComparedFields>(
  transaction: EtcdTransaction,
  ranges: KeyLookup<N>,
): ResolvedTransaction {
  const succeeded = transaction.compares.every((compare) => holds(compare, ranges));
  const branch: readonly EtcdOperation[] = succeeded ? transaction.then : transaction.else;
  return {
    type: 'resolved',
    succeeded,
    operations: branch.map((operation) =>
      operation.type === 'transaction' ? resolveBranches(operation, ranges) : operation,
    ),
  };
}

/**
 * Returns 1 or 0 for whether the compares held: first for this transaction, then for each nested one that runs. A
 * read-only transaction needs no other result.
 */
export function txnCompareOutcomes({
  succeeded,
  operations,
}: ResolvedTransaction): readonly number[] {
  return [
    succeeded ? 1 : 0,
    ...operations.flatMap((each) => (each.type === 'resolved' ? txnCompareOutcomes(each) : [])),
  ];
}

function holds<N extends ComparedFields>(compare: EtcdCompare, ranges: KeyLookup<N>): boolean {
  const found = ranges.all(compare.keys);
  if (found.length > 0) return found.every(({ newest }) => holdsFor(compare, newest, ranges));
  return compare.target !== 'value' && isRelated(0n, compare.number, compare.relation);
}

function holdsFor<N extends ComparedFields>(
  compare: EtcdCompare,
  newest: N,
  ranges: KeyLookup<N>,
): boolean {
  const { relation } = compare;
  if (compare.target === 'value') {
    return satisfiesRelation(compareBytes(ranges.value(newest), compare.value), relation);
  }
  const { target, number } = compare;
  if (target === 'lease') return isRelated(newest.lease, number, relation);
  const own = { version: newest.version, created: newest.created, modified: newest.revision };
  return isRelated(BigInt(own[target]), number, relation);
}

function isRelated(own: bigint, other: bigint, relation: OrderRelation): boolean {
  return satisfiesRelation(own < other ? -1 : own > other ? 1 : 0, relation);
}

/**
 * Runs the chosen operations, and returns the `steps` of the command's result. W5: a transaction that is too large is
 * rejected, and not split.
 */
export function runTransaction(
  resolved: ResolvedTransaction,
  ranges: PrefetchedRanges,
  change: RevisionWriter,
  format: EtcdFormatVersion,
  sizes: EtcdMachineSizes,
): readonly number[] {
  const steps: number[] = [];
  const puts: Uint8Array[] = [];
  let keys = 0;
  let bytes = 0;
  const runOne = ({ succeeded, operations }: ResolvedTransaction): void => {
    steps.push(succeeded ? 1 : 0);
    for (const operation of operations) {
      if (operation.type === 'resolved') runOne(operation);
      else if (operation.type === 'put') {
        // Only format version 1 counts puts against `changedKeysMax`. Later versions limit them only by the number of
        // operations.
        if (format === 1) keys++;
        puts.push(operation.key);
        change.put(operation, (newest) => ranges.value(newest));
      } else {
        const found = ranges.all(operation.keys);
        keys += found.length;
        bytes += found.reduce((sum, { newest }) => sum + newest.bytes, 0);
        if (keys > sizes.changedKeysMax || bytes > sizes.changedBytesMax)
          throw new Rejected('too-many-operations');
        const named = [...found.map(({ key }) => key), ...putsIn(operation.keys, puts, format)];
        steps.push(named.filter((key) => change.delete(key)).length);
      }
    }
  };
  runOne(resolved);
  return steps;
}

/**
 * The keys that this transaction has put into a range that it now deletes. The prefetched range lacks them. Before
 * format version 3, only a range without an end can contain such keys.
 */
function putsIn(
  keys: KeySelector,
  puts: readonly Uint8Array[],
  format: EtcdFormatVersion,
): readonly Uint8Array[] {
  const hasPuts = keys.isRange && (format > 2 || keys.end === null);
  return hasPuts ? puts.filter((key) => selectsKey(keys, key)) : [];
}

/** The number of compares and operations in both branches, because all of them are examined. */
export function transactionSize({ compares, then, else: otherwise }: EtcdTransaction): number {
  let size = 1 + compares.length;
  for (const branch of [then, otherwise])
    for (const operation of branch)
      size += operation.type === 'transaction' ? transactionSize(operation) : 1;
  return size;
}
