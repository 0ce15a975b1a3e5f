/** Unseals (decrypts) the values in answers. */
import type { Command, Operation } from '../../key-value/command.ts';
import type { Value } from '../../key-value/value.ts';
import type { Answers } from '../answers.ts';
import type { Readable, ReadableOperation } from '../api.ts';
import { TangaroaError } from '../errors.ts';
import { failed } from '../explain.ts';
import { printable, readable, unreadable } from '../readable.ts';
import { SealError } from './seal-error.ts';
import type { Sealer } from './sealer.ts';

/** @throws TangaroaError `sealed` */
export function openValue(sealer: Sealer, key: Uint8Array, value: Value): Value {
  if (typeof value === 'bigint') return value;
  try {
    return sealer.open(key, value);
  } catch (error) {
    if (!(error instanceof SealError)) throw error;
    throw failed('sealed', error.message, { cause: error });
  }
}

/** A value that cannot be unsealed must not hide the others. It stays sealed, and its methods throw the reason. */
export function openItem<T extends { readonly value: Value }>(
  sealer: Sealer,
  key: Uint8Array,
  item: T,
): T & Readable {
  try {
    return readable({ ...item, value: openValue(sealer, key, item.value) });
  } catch (error) {
    return unreadable({ ...item }, error as TangaroaError);
  }
}

/** @throws TangaroaError `sealed` if the only value of an answer cannot be unsealed */
export function openAnswer<C extends Command>(
  sealer: Sealer,
  command: C,
  answer: Answers[C['type']],
): Answers[C['type']] {
  if (command.type === 'get' && 'value' in answer) {
    const { value } = answer;
    if (typeof value !== 'object' || value === null) return answer;
    return readable({ ...answer, value: openValue(sealer, command.key, value) });
  }
  if ('items' in answer) {
    const items = answer.items.map((item) => openItem(sealer, item.key, item));
    return printable({ ...answer, items });
  }
  if (command.type !== 'transaction' || !('results' in answer)) return answer;
  const operations = answer.succeeded ? command.then : command.else;
  const results = answer.results.map((result, at): ReadableOperation => {
    if (result.type !== 'get' || result.value === null) return result;
    const { key } = operations[at] as Operation;
    return openItem(sealer, key, { ...result, value: result.value });
  });
  return printable({ ...answer, results });
}

/** Unseals the value of a put, or leaves it sealed if that fails. */
function openPut<O extends Command>(sealer: Sealer, command: O): O {
  if (command.type !== 'put') return command;
  const { value } = openItem(sealer, command.key, command);
  return { ...command, value };
}

/** Unseals the values in a receipt's command and answer. A value stays sealed if that fails. */
export function openProven<C extends Command>(
  sealer: Sealer,
  command: C,
  answer: Answers[C['type']],
): { readonly command: Command; readonly answer: Answers[C['type']] } {
  const isTransaction = command.type === 'transaction';
  const opened = isTransaction
    ? {
        ...command,
        then: command.then.map((each) => openPut(sealer, each)),
        else: command.else.map((each) => openPut(sealer, each)),
      }
    : openPut(sealer, command);
  try {
    return { command: opened, answer: openAnswer(sealer, command, answer) };
  } catch (error) {
    if (!(error instanceof TangaroaError)) throw error;
    return { command: opened, answer };
  }
}
