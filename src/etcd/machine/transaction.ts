/** Transactions: first all compares are evaluated, then the operations of the chosen branches run (W2). */
import { compareBytes, toBinaryString } from '../../base/bytes.ts';
import { toMapKey } from '../../base/collections.ts';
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
import { SortedKeys, toTextRange } from './sorted-keys.ts';
import type { KeySelector, KeyWrite } from './write.ts';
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
export function txnCompareOutcomes(
  { succeeded, operations }: ResolvedTransaction,
  found: number[] = [],
): readonly number[] {
  found.push(succeeded ? 1 : 0);
  for (const each of operations) if (each.type === 'resolved') txnCompareOutcomes(each, found);
  return found;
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
  const puts = new OwnPuts(format);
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
        puts.add(operation.key);
        change.put(operation, (newest) => ranges.value(newest));
      } else {
        const found = ranges.all(operation.keys);
        keys += found.length;
        bytes += found.reduce((sum, { newest }) => sum + newest.bytes, 0);
        if (keys > sizes.changedKeysMax || bytes > sizes.changedBytesMax)
          throw new Rejected('too-many-operations');
        const { taken, repeated } = puts.take(operation.keys);
        ranges.chargeSkippedLookups(repeated);
        const named = [...found.map(({ key }) => key), ...taken];
        steps.push(named.filter((key) => change.delete(key)).length);
      }
    }
  };
  runOne(resolved);
  return steps;
}

/** The keys that a transaction has put so far. Its prefetched ranges lack them. */
class OwnPuts {
  readonly #keys: Uint8Array[] = [];
  readonly #format: EtcdFormatVersion;
  /** Most transactions delete no range, so the index is built only when one does. */
  #index: PutIndex | null = null;

  constructor(format: EtcdFormatVersion) {
    this.#format = format;
  }

  add(key: Uint8Array): void {
    this.#keys.push(key);
  }

  /**
   * Returns the keys that a range deletes, in the order of their puts, and how many of its keys an earlier range has
   * taken. Before format version 3, only a range without an end can contain any.
   */
  take(keys: KeySelector): { readonly taken: readonly Uint8Array[]; readonly repeated: number } {
    if (!keys.isRange || (this.#format < 3 && keys.end !== null)) return { taken: [], repeated: 0 };
    const { all, remaining, positions } = this.#updateIndex();
    const range = toTextRange(keys);
    const taken = remaining
      .take(range)
      .map((name) => positions.get(toMapKey(name)) as number)
      .sort((a, b) => a - b)
      .map((position) => this.#keys[position] as Uint8Array);
    return { taken, repeated: all.countIn(range) - taken.length };
  }

  #updateIndex(): PutIndex {
    const index = (this.#index ??= new PutIndex());
    for (; index.size < this.#keys.length; index.size++) {
      const name = toBinaryString(this.#keys[index.size] as Uint8Array);
      index.all.add(name);
      index.remaining.add(name);
      if (!index.positions.has(toMapKey(name))) index.positions.set(toMapKey(name), index.size);
    }
    return index;
  }
}

class PutIndex {
  size = 0;
  readonly all = new SortedKeys();
  readonly remaining = new SortedKeys();
  /** The position of each key's first put. Format version 1 lets some transactions put a key twice. */
  readonly positions = new Map<string, number>();
}

/** The number of compares and operations in both branches, because all of them are examined. */
export function transactionSize({ compares, then, else: otherwise }: EtcdTransaction): number {
  let size = 1 + compares.length;
  for (const branch of [then, otherwise])
    for (const operation of branch)
      size += operation.type === 'transaction' ? transactionSize(operation) : 1;
  return size;
}
