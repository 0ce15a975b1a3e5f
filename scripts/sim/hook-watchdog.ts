/** Notices that a hook of an attack script does not return. The hook blocks its thread, so another thread watches. */
import {
  describeHungHook,
  HOOK_LIMIT_MS,
  HOOKS,
  ScriptError,
  type CompiledScript,
} from './attack-script-file.ts';
import type { ScriptHooks } from '../../src/library/attack-script.ts';

/** The places in the shared memory. `HOOK` is -1 between calls. */
const [CALLS, SCRIPT, HOOK] = [0, 1, 2];
const LOOK_MS = 500;

/** Memory that one worker shares with the main thread. */
export function createHookMarker(): Int32Array {
  return new Int32Array(new SharedArrayBuffer(3 * Int32Array.BYTES_PER_ELEMENT)).fill(-1);
}

export function markHook(marker: Int32Array, script: number, hook: keyof ScriptHooks | null): void {
  Atomics.add(marker, CALLS, 1);
  Atomics.store(marker, SCRIPT, script);
  Atomics.store(marker, HOOK, hook === null ? -1 : HOOKS.indexOf(hook));
}

/** The error for the hook that runs now; null if none does. */
export function hungHookError(
  marker: Int32Array,
  scripts: readonly CompiledScript[],
): ScriptError | null {
  const [script, hook] = [scripts[Atomics.load(marker, SCRIPT)], HOOKS[Atomics.load(marker, HOOK)]];
  if (script === undefined || hook === undefined) return null;
  return new ScriptError(`the script failed at ${describeHungHook(script.file, hook)}`);
}

/** Counts its own looks, and not the time, so a machine that sleeps raises no alarm. Returns a function that ends it. */
export function watchHooks(
  marker: Int32Array,
  scripts: readonly CompiledScript[],
  onHung: (error: ScriptError) => void,
): () => void {
  let [calls, looks] = [0, 0];
  const timer = setInterval(() => {
    const now = Atomics.load(marker, CALLS);
    [calls, looks] = [now, now === calls ? looks + 1 : 0];
    const error = looks * LOOK_MS < HOOK_LIMIT_MS ? null : hungHookError(marker, scripts);
    if (error !== null) onHung(error);
  }, LOOK_MS);
  return () => clearInterval(timer);
}
