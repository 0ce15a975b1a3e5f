/**
 * Checks that a transaction writes each key only once, because a read at its revision would otherwise have two answers.
 * As in etcd, the check looks only at the keys that the transaction names, not at which branches run or which keys
 * exist.
 * Etcd allows two overlaps, in which the last write wins. Since format version 2, a deletion of a range without an end
 * may overlap any put. Since version 3, a nested transaction may delete keys that an earlier nested transaction has
 * put.
 */
import { SortedKeys, toTextRange, type TextRange } from './sorted-keys.ts';
import type { EtcdOperation, EtcdFormatVersion } from './transaction-layout.ts';

type Write = TextRange & { readonly type: 'put' | 'delete' };

/** A nested transaction. Only one of its branches runs, so both may name the same key. */
interface Choice {
  readonly type: 'transaction';
  readonly smaller: Branch;
  readonly larger: Branch;
}

interface Branch {
  readonly steps: readonly (Write | Choice)[];
  /** The number of steps, including nested ones. */
  readonly size: number;
}

/**
 * Since format version 3, the operations of a branch are examined in this order, as in etcd, and only a put conflicts
 * with what precedes it. As a result, a deletion conflicts with every put except those of earlier nested transactions.
 */
const ORDER = { delete: 0, transaction: 1, put: 2 } as const;

function toBranch(operations: readonly EtcdOperation[], format: EtcdFormatVersion): Branch {
  const steps: (Write | Choice)[] = [];
  let nested = 0;
  for (const operation of operations)
    if (operation.type === 'transaction') {
      const [a, b] = [toBranch(operation.then, format), toBranch(operation.else, format)];
      const [smaller, larger] = a.size < b.size ? [a, b] : [b, a];
      steps.push({ type: 'transaction', smaller, larger });
      nested += a.size + b.size;
    } else if (operation.type === 'put') {
      const { start, end } = toTextRange({ isRange: false, key: operation.key });
      steps.push({ type: 'put', start, end });
    } else {
      const { keys } = operation;
      const { start, end } = toTextRange(keys);
      const isExempt = format > 1 && keys.isRange && keys.end === null;
      if (!isExempt && start < end) steps.push({ type: 'delete', start, end });
    }
  steps.sort((a, b) => ORDER[a.type] - ORDER[b.type]);
  return { steps, size: steps.length + nested };
}

/** The writes that precede the step which is being examined, and that can run together with it. */
class EarlierWrites {
  readonly #puts = new SortedKeys();
  readonly #deletionStarts = new SortedKeys();
  readonly #deletionEnds = new SortedKeys();
  readonly #mayDeletePuts: boolean;

  constructor(format: EtcdFormatVersion) {
    this.#mayDeletePuts = format > 2;
  }

  /** Adds the writes of a branch. Returns false at the first conflict. */
  admit({ steps }: Branch): boolean {
    return steps.every((step) =>
      step.type === 'transaction' ? this.#admitChoice(step) : this.#admitWrite(step),
    );
  }

  /** The smaller branch is set aside while the larger one is examined, so no write moves more than log n times. */
  #admitChoice({ smaller, larger }: Choice): boolean {
    if (!this.admit(smaller)) return false;
    this.#updateAll(smaller, 'remove');
    if (!this.admit(larger)) return false;
    this.#updateAll(smaller, 'add');
    return true;
  }

  #admitWrite(write: Write): boolean {
    const isPut = write.type === 'put';
    if ((isPut || !this.#mayDeletePuts) && this.#puts.countIn(write) > 0) return false;
    // A key is deleted if more deletions have started than ended up to it.
    if (isPut && this.#deletionStarts.rank(write.end) > this.#deletionEnds.rank(write.end))
      return false;
    this.#update(write, 'add');
    return true;
  }

  #updateAll({ steps }: Branch, method: 'add' | 'remove'): void {
    for (const step of steps)
      if (step.type !== 'transaction') this.#update(step, method);
      else for (const branch of [step.smaller, step.larger]) this.#updateAll(branch, method);
  }

  #update({ type, start, end }: Write, method: 'add' | 'remove'): void {
    if (type === 'put') return this.#puts[method](start);
    this.#deletionStarts[method](start);
    this.#deletionEnds[method](end);
  }
}

export function writesKeyTwice(
  branches: readonly (readonly EtcdOperation[])[],
  format: EtcdFormatVersion,
): boolean {
  // Format version 1 skips a branch with a single operation, even if that is a transaction.
  const isSimple = ([first, second]: readonly EtcdOperation[]): boolean =>
    second === undefined && (format === 1 || first?.type !== 'transaction');
  return branches.some(
    (branch) => !isSimple(branch) && !new EarlierWrites(format).admit(toBranch(branch, format)),
  );
}
