/** Transactions: first all compares are evaluated, then the operations of the chosen branches run (W2). */
import { compareBytes } from '../../base/bytes.ts';
import { Rejected } from '../../machine/api.ts';
import type { Change } from './change.ts';
import type {
  Compare,
  Delete,
  Operation,
  Put,
  Relation,
  Transaction,
  Edition,
} from './transaction-layout.ts';
import { CHANGED_BYTES_MAX, CHANGES_MAX, type Ranges } from './ranges.ts';
import { includes, type Keys, type Write } from './write.ts';

export interface Judged {
  readonly type: 'judged';
  readonly isHeld: boolean;
  readonly operations: readonly (Put | Delete | Judged)[];
}

/** The newest write to an existing key, as far as compares need it. */
type Compared = Pick<Write, 'version' | 'created' | 'revision' | 'lease'>;

interface Present<N extends Compared> {
  all(keys: Keys): readonly { readonly newest: N }[];
  value(newest: N): Uint8Array;
}

export function judge<N extends Compared>(transaction: Transaction, ranges: Present<N>): Judged {
  const isHeld = transaction.compares.every((compare) => holds(compare, ranges));
  const branch: readonly Operation[] = isHeld ? transaction.then : transaction.else;
  return {
    type: 'judged',
    isHeld,
    operations: branch.map((operation) =>
      operation.type === 'transaction' ? judge(operation, ranges) : operation,
    ),
  };
}

/** For each transaction that runs, whether its compares held. This is the answer to a transaction that only reads. */
export function branchesOf({ isHeld, operations }: Judged): readonly number[] {
  return [
    isHeld ? 1 : 0,
    ...operations.flatMap((each) => (each.type === 'judged' ? branchesOf(each) : [])),
  ];
}

function holds<N extends Compared>(compare: Compare, ranges: Present<N>): boolean {
  const found = ranges.all(compare.keys);
  if (found.length > 0) return found.every(({ newest }) => holdsFor(compare, newest, ranges));
  return compare.target !== 'value' && isRelated(0n, compare.number, compare.relation);
}

function holdsFor<N extends Compared>(compare: Compare, newest: N, ranges: Present<N>): boolean {
  const { relation } = compare;
  if (compare.target === 'value') {
    return isOrdered(compareBytes(ranges.value(newest), compare.value), relation);
  }
  const { target, number } = compare;
  if (target === 'lease') return isRelated(newest.lease, number, relation);
  const own = { version: newest.version, created: newest.created, modified: newest.revision };
  return isRelated(BigInt(own[target]), number, relation);
}

function isRelated(own: bigint, other: bigint, relation: Relation): boolean {
  return isOrdered(own < other ? -1 : own > other ? 1 : 0, relation);
}

function isOrdered(order: number, relation: Relation): boolean {
  switch (relation) {
    case 'equal':
      return order === 0;
    case 'not-equal':
      return order !== 0;
    case 'greater':
      return order > 0;
    case 'less':
      return order < 0;
  }
}

/** Returns the `steps` of the `CommandResult`. W5: a transaction that is too large is rejected, and not split. */
export function run(
  judged: Judged,
  ranges: Ranges,
  change: Change,
  edition: Edition,
): readonly number[] {
  const steps: number[] = [];
  const puts: Uint8Array[] = [];
  let keys = 0;
  let bytes = 0;
  const runOne = ({ isHeld, operations }: Judged): void => {
    steps.push(isHeld ? 1 : 0);
    for (const operation of operations) {
      if (operation.type === 'judged') runOne(operation);
      else if (operation.type === 'put') {
        // Since edition 2 only the number of operations bounds the puts.
        if (edition === 1) keys++;
        puts.push(operation.key);
        change.put(operation, (newest) => ranges.value(newest));
      } else {
        const found = ranges.all(operation.keys);
        keys += found.length;
        bytes += found.reduce((sum, { newest }) => sum + newest.bytes, 0);
        if (keys > CHANGES_MAX || bytes > CHANGED_BYTES_MAX)
          throw new Rejected('too-many-operations');
        const named = [...found.map(({ key }) => key), ...putsIn(operation.keys, puts, edition)];
        steps.push(named.filter((key) => change.delete(key)).length);
      }
    }
  };
  runOne(judged);
  return steps;
}

/**
 * This transaction's puts in a range that is being deleted. The range was read before they were made. Before edition 3
 * only a range without an end could contain any.
 */
function putsIn(keys: Keys, puts: readonly Uint8Array[], edition: Edition): readonly Uint8Array[] {
  const hasPuts = keys.isRange && (edition > 2 || keys.end === null);
  return hasPuts ? puts.filter((key) => includes(keys, key)) : [];
}

/** The number of compares and operations in both branches, because all of them are examined. */
export function sizeOf({ compares, then, else: otherwise }: Transaction): number {
  let size = 1 + compares.length;
  for (const branch of [then, otherwise])
    for (const operation of branch)
      size += operation.type === 'transaction' ? sizeOf(operation) : 1;
  return size;
}
