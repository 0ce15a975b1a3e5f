/** Calls the functions that a program gives its node, so that their errors harm nothing else. */
import { errorStack, errorText } from '../base/text.ts';
import type { Logger } from '../replica/ports.ts';

function contain<Args extends readonly unknown[]>(
  callback: (...args: Args) => unknown,
  onError: (error: unknown) => void,
): (...args: Args) => void {
  return (...args) => {
    try {
      const returned = callback(...args);
      // The function may be asynchronous.
      if (returned !== undefined) Promise.resolve(returned).catch(onError);
    } catch (error) {
      onError(error);
    }
  };
}

/** If `log` throws, its line is lost, as on a full disk. Nothing is left that could report this. */
export function containLog(log: Logger): Logger {
  return contain(log, () => undefined);
}

export function containListener<T>(listener: (event: T) => void, log: Logger): (event: T) => void {
  return contain(listener, (error) => {
    const text = `a listener of node.watch() threw: ${errorText(error)}`;
    log('warn', 'listener-failed', text, { stack: errorStack(error) });
  });
}
