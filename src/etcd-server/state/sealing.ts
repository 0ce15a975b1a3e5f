/**
 * W21: seals values before a command leaves this server, and opens them when the state comes back. Everything above works
 * with plain values, whether the state is that of a node or of a gateway.
 */
import { SealError } from '../../client/sealing/seal-error.ts';
import type { Sealer } from '../../client/sealing/sealer.ts';
import type { Operation, Transaction } from '../../etcd/command.ts';
import type { Answer } from '../../etcd/query.ts';
import type { Keys, Write } from '../../etcd/write.ts';
import { EtcdError } from '../errors.ts';
import { checkValue } from '../kv/check.ts';

/** A value that cannot be opened here. Lists and deletions go on with its sealed bytes. */
class Unopened extends Uint8Array {
  readonly reason: string;

  constructor({ buffer, byteOffset, length }: Uint8Array, reason: string) {
    super(buffer as ArrayBuffer, byteOffset, length);
    this.reason = reason;
  }
}

/** Why the value of a write cannot be opened here; null if it can, or if it was not read. */
export function unopenedIn({ value }: Pick<Write, 'value'>): EtcdError | null {
  if (!(value instanceof Unopened)) return null;
  return new EtcdError('FAILED_PRECONDITION', `etcdserver: ${value.reason}`);
}

export class Sealing {
  readonly #sealer: Sealer | null;

  constructor(sealer: Sealer | null) {
    this.#sealer = sealer;
  }

  /** The same transaction with sealed values. @throws EtcdError if one is too large then */
  seal(transaction: Transaction): Transaction {
    const sealer = this.#sealer;
    if (sealer?.hasKeys !== true) return transaction;
    const within = (operation: Operation): Operation => {
      if (operation.type === 'transaction') return this.seal(operation);
      if (operation.type === 'delete' || operation.value === null) return operation;
      const value = sealer.seal(operation.key, operation.value);
      checkValue(value);
      return { ...operation, value };
    };
    const { then, else: otherwise } = transaction;
    return { ...transaction, then: then.map(within), else: otherwise.map(within) };
  }

  /** The same answer with opened values. */
  open<A extends Answer>(answer: A): A {
    const sealer = this.#sealer;
    if (sealer?.hasKeys !== true || !('writes' in answer)) return answer;
    const opened = (write: Write | null): Write | null => {
      if (write === null || write.value === null || write.value.length === 0) return write;
      const value = openedBy(sealer, write.key, write.value);
      return value === write.value ? write : { ...write, value };
    };
    return { ...answer, writes: answer.writes.map(opened) };
  }

  /** Whether a transaction compares values that nodes cannot read. */
  hidesFrom({ compares, then, else: otherwise }: Transaction): boolean {
    const sealer = this.#sealer;
    if (sealer?.hasKeys !== true) return false;
    return (
      compares.some(({ target, keys }) => target === 'value' && coversAny(sealer, keys)) ||
      [...then, ...otherwise].some((each) => each.type === 'transaction' && this.hidesFrom(each))
    );
  }
}

function openedBy(sealer: Sealer, key: Uint8Array, value: Uint8Array): Uint8Array {
  try {
    return sealer.open(key, value);
  } catch (error) {
    if (!(error instanceof SealError)) throw error;
    return new Unopened(value, error.message);
  }
}

function coversAny(sealer: Sealer, keys: Keys): boolean {
  return keys.isRange ? sealer.coversAny(keys.start, keys.end) : sealer.covers(keys.key);
}
