/**
 * Replaces built-in functions for one piece of asynchronous work. The replacements are in place only while a callback
 * of that work runs, so the rest of the process always sees the originals.
 */
import { createHook } from 'node:async_hooks';
import process from 'node:process';

export interface GlobalPatch {
  readonly owner: object;
  readonly name: string;
  readonly original: unknown;
  readonly replacement: unknown;
}

/** Bun calls no hooks, so there the replacements stay until all work has ended. */
const HAS_HOOKS = process.versions['bun'] === undefined;

export class ScopedGlobals {
  readonly #listPatches: () => readonly GlobalPatch[];
  readonly #hook: ReturnType<typeof createHook>;
  #patches: readonly GlobalPatch[] = [];
  #isPatched = false;
  /** Callbacks can nest. This holds `#isPatched` of the enclosing ones. */
  readonly #enclosing: boolean[] = [];
  #running = 0;

  /** `isInScope` says whether the current callback belongs to work that `run` has started. */
  constructor(listPatches: () => readonly GlobalPatch[], isInScope: () => boolean) {
    this.#listPatches = listPatches;
    this.#hook = createHook({
      // Without `init`, Node.js calls the other two for no promise.
      init: () => undefined,
      before: () => this.#enter(isInScope()),
      after: () => this.#leave(),
    });
  }

  /** `work` must reject instead of throwing. */
  async run<T>(work: () => Promise<T>): Promise<T> {
    // Fake timers may have replaced the originals since the last call.
    if (!this.#isPatched) this.#patches = this.#listPatches();
    if (this.#running++ === 0 && HAS_HOOKS) this.#hook.enable();
    this.#enter(true);
    const result = work();
    if (HAS_HOOKS) this.#leave();
    try {
      return await result;
    } finally {
      if (--this.#running === 0) this.#stop();
    }
  }

  #enter(isPatched: boolean): void {
    this.#enclosing.push(this.#isPatched);
    this.#setPatched(isPatched);
  }

  #leave(): void {
    this.#setPatched(this.#enclosing.pop() ?? false);
  }

  #stop(): void {
    this.#hook.disable();
    this.#enclosing.length = 0;
    this.#setPatched(false);
  }

  /** Leaves a function alone if the program has replaced it meanwhile. */
  #setPatched(isPatched: boolean): void {
    if (isPatched === this.#isPatched) return;
    this.#isPatched = isPatched;
    for (const { owner, name, original, replacement } of this.#patches)
      if (Reflect.get(owner, name) === (isPatched ? original : replacement))
        Reflect.set(owner, name, isPatched ? replacement : original);
  }
}
