/**
 * Checks that a transaction writes each key only once, because a read at its revision would otherwise have two answers.
 * As in etcd, the check looks only at the keys that the transaction names, not at which branches run or which keys
 * exist.
 * Etcd allows two overlaps, in which the last write wins. Since format version 2, a deletion of a range without an end
 * may overlap any put. Since version 3, a nested transaction may delete keys that an earlier nested transaction has
 * put.
 */
import { toBinaryString } from '../../base/bytes.ts';
import { pushAll } from '../../base/collections.ts';
import type { EtcdOperation, EtcdFormatVersion } from './transaction-layout.ts';
import type { KeySelector } from './write.ts';

interface Range {
  readonly start: string;
  readonly end: string | null;
}

/** The keys that a branch writes, as strings that sort in the same order as the keys' bytes. */
class WrittenKeys {
  readonly #puts = new Set<string>();
  readonly #deletes = new Set<string>();
  readonly #ranges: Range[] = [];

  /** Returns false if the branch writes the key already. */
  put(key: string): boolean {
    if (this.#isWritten(key)) return false;
    this.#puts.add(key);
    return true;
  }

  /** Returns false if the branch puts one of the keys. Two deletions may name the same key. */
  delete(keys: KeySelector): boolean {
    if (!keys.isRange) {
      const key = toBinaryString(keys.key);
      this.#deletes.add(key);
      return !this.#puts.has(key);
    }
    const range = { start: toBinaryString(keys.start), end: keys.end && toBinaryString(keys.end) };
    this.#ranges.push(range);
    return ![...this.#puts].some((key) => isIn(key, range));
  }

  /**
   * Adds the keys of a nested transaction. Returns false if it puts a key that is written already. Before format
   * version 3 it may not delete a key that was put, either.
   */
  join(branches: readonly WrittenKeys[], format: EtcdFormatVersion): boolean {
    const isFree = branches.every(
      (branch) =>
        ![...branch.#puts].some((key) => this.#isWritten(key)) &&
        (format > 2 || ![...this.#puts].some((key) => branch.#isWritten(key))),
    );
    for (const branch of branches) {
      for (const key of branch.#puts) this.#puts.add(key);
      for (const key of branch.#deletes) this.#deletes.add(key);
      pushAll(this.#ranges, branch.#ranges);
    }
    return isFree;
  }

  #isWritten(key: string): boolean {
    return (
      this.#puts.has(key) ||
      this.#deletes.has(key) ||
      this.#ranges.some((range) => isIn(key, range))
    );
  }
}

function isIn(key: string, { start, end }: Range): boolean {
  return start <= key && (end === null || key < end);
}

/**
 * Format version 3 examines the operations of a branch in this order, as etcd does. As a result, a deletion conflicts
 * with every put except those of earlier nested transactions.
 */
const ORDER = { delete: 0, transaction: 1, put: 2 } as const;

/** The keys that the operations write, or null if a key is put twice, or both put and deleted. */
function collectWrittenKeys(
  operations: readonly EtcdOperation[],
  format: EtcdFormatVersion,
): WrittenKeys | null {
  const named = new WrittenKeys();
  const isFree = (operation: EtcdOperation): boolean => {
    if (operation.type === 'put') return named.put(toBinaryString(operation.key));
    if (operation.type === 'delete') {
      const { keys } = operation;
      return (format > 1 && keys.isRange && keys.end === null) || named.delete(keys);
    }
    // Only one of the branches runs, so both may name the same key.
    const branches = [operation.then, operation.else].map((branch) =>
      collectWrittenKeys(branch, format),
    );
    return branches.every((branch) => branch !== null) && named.join(branches, format);
  };
  const ordered =
    format < 3 ? operations : operations.toSorted((a, b) => ORDER[a.type] - ORDER[b.type]);
  return ordered.every(isFree) ? named : null;
}

export function writesKeyTwice(
  branches: readonly (readonly EtcdOperation[])[],
  format: EtcdFormatVersion,
): boolean {
  // Format version 1 skips a branch with a single operation, even if that is a transaction.
  const isSimple = ([first, second]: readonly EtcdOperation[]): boolean =>
    second === undefined && (format === 1 || first?.type !== 'transaction');
  return branches.some(
    (branch) => !isSimple(branch) && collectWrittenKeys(branch, format) === null,
  );
}
