/**
 * A2: a state machine may start work that fails after it has answered, such as a promise without `await`. Node.js would
 * then end the process. All nodes execute the same command, so all of them would crash at once. These errors go to the
 * node's log instead.
 */
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import process from 'node:process';
import type { RawMachine } from '../machine/raw.ts';

type OnError = (error: unknown) => void;

/**
 * The error handler of the state machine that started the running code; undefined for all other code of the process.
 */
const owner = new AsyncLocalStorage<OnError>();
let isWatching = false;

/**
 * Patches `process.emit` to intercept the unhandled errors of state machines. Node.js treats an error as handled if its
 * event has a listener. So a listener would also swallow the errors of the program that embeds the node.
 */
function watchProcess(): void {
  if (isWatching) return;
  isWatching = true;
  const emit = process.emit.bind(process) as (event: string, ...args: unknown[]) => boolean;
  const answer = (event: string, ...args: unknown[]): boolean => {
    const isError = event === 'unhandledRejection' || event === 'uncaughtException';
    const onError = isError ? owner.getStore() : undefined;
    if (onError === undefined) return emit(event, ...args);
    onError(args[0]);
    return true;
  };
  process.emit = answer as typeof process.emit;
  // Before version 24, Node.js loses the async context of a microtask that throws.
  const { queueMicrotask: queue } = globalThis;
  globalThis.queueMicrotask = (callback) => {
    const onError = owner.getStore();
    if (onError === undefined) return queue(callback);
    return queue(() => {
      try {
        callback();
      } catch (error) {
        onError(error);
      }
    });
  };
}

export function catchUnawaitedErrors(machine: RawMachine, onError: OnError): RawMachine {
  watchProcess();
  // Runs outside of the machine's async context, so that errors while logging do not count as the machine's.
  const report = AsyncResource.bind(onError);
  return {
    raw: true,
    name: machine.name,
    apply: (command, context) => owner.run(report, () => machine.apply(command, context)),
    query: (query, context) => owner.run(report, () => machine.query(query, context)),
    scanOf: (command) => machine.scanOf?.(command) ?? null,
  };
}
