/** A2: a state machine that recurses too deeply runs out of stack in its deepest call, which is often one of the store. */
import { isError } from '../base/text.ts';

/** 96 KiB as arguments. V8 needs 40 KiB to compile a function, and `toBinaryString` needs 32 KiB for the longest key. */
const RESERVE: readonly number[] = Array.from({ length: 12_288 }, () => 0);

/** Also looks at the cause, because abstract-level wraps the errors of its decoders. */
export function isStackOverflow(error: unknown): boolean {
  return [error, isError(error) ? error.cause : null].some(
    (each) =>
      isError(each) && each.name === 'RangeError' && each.message.startsWith('Maximum call stack'),
  );
}

/** Precedes work that must not stop halfway. @throws RangeError if the stack is nearly full */
export function requireFreeStack(): void {
  Reflect.apply(Function.prototype, null, RESERVE);
}
