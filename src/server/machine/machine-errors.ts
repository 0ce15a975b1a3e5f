/**
 * A2: logs errors from work that a state machine started and did not await. Node.js would otherwise end the process,
 * and since all nodes execute the same command, all of them would crash at once.
 */
import { AsyncLocalStorage, AsyncResource } from 'node:async_hooks';
import process from 'node:process';
import type { RawMachine } from '../../machine/raw.ts';

type OnError = (error: unknown) => void;

/**
 * The error handler of the state machine that started the running code; undefined for all other code of the process.
 */
const owner = new AsyncLocalStorage<OnError>();
let isWatching = false;

/**
 * Patches `process.emit` to intercept the unhandled errors of state machines. An ordinary listener would not do:
 * Node.js would then also treat the errors of the embedding program as handled.
 */
function watchProcess(): void {
  if (isWatching) return;
  isWatching = true;
  process.emit = new Proxy(Reflect.get(process, 'emit'), {
    apply: (emit, self, args: unknown[]): unknown => {
      const [event, error] = args;
      const isError = event === 'unhandledRejection' || event === 'uncaughtException';
      const onError = isError ? owner.getStore() : undefined;
      if (onError === undefined) return Reflect.apply(emit, self, args);
      onError(error);
      return true;
    },
  });
  // Also wraps `queueMicrotask`, because Bun loses the async context of a microtask that throws.
  // A proxy keeps the function's properties, without which Jest would delete it when it removes its fake timers.
  globalThis.queueMicrotask = new Proxy(queueMicrotask, {
    apply: (queue, _, [callback]: [() => void]) => {
      const onError = owner.getStore();
      if (onError === undefined) return queue(callback);
      return queue(() => {
        try {
          callback();
        } catch (error) {
          onError(error);
        }
      });
    },
  });
}

export function catchUnawaitedErrors(machine: RawMachine, onError: OnError): RawMachine {
  watchProcess();
  // Binds `onError` outside of the state machine's async context, so that errors while logging are not attributed to
  // the state machine.
  const report = AsyncResource.bind(onError);
  return {
    raw: true,
    name: machine.name,
    apply: (command, context) => owner.run(report, () => machine.apply(command, context)),
    query: (query, context) => owner.run(report, () => machine.query(query, context)),
    scanOf: (command) => machine.scanOf?.(command) ?? null,
  };
}
