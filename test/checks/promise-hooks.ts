/**
 * Before Node 24, an `AsyncLocalStorage` slows down every promise of its process, from its first use until it is
 * disabled. Nodes with a user's state machine use one, and the later test files of that worker would pay for it.
 */
import { AsyncLocalStorage } from 'node:async_hooks';

const used = new Set<AsyncLocalStorage<unknown>>();

AsyncLocalStorage.prototype.run = new Proxy(AsyncLocalStorage.prototype.run, {
  apply(run, storage: AsyncLocalStorage<unknown>, args): unknown {
    used.add(storage);
    return Reflect.apply(run, storage, args);
  },
});

/** The next use of a storage enables it again. */
export function disablePromiseHooks(): void {
  for (const storage of used) storage.disable();
  used.clear();
}
