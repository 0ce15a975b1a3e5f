/** Follows an attack script in the attacker's process: whether it fails, and what it prints. */
import { closeSync, openSync, readSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { WorkerProcess } from '../../lib/processes/worker.ts';
import { sanitize } from '../../../src/base/text.ts';
import type { AttackerRequest } from '../attacker/main.ts';
import {
  describeHungHook,
  HOOK_LIMIT_MS,
  type CompiledScript,
} from '../../sim/attack-script-file.ts';

const CHECK_MS = 500;

/** Waits for `ms`, but fails early if the script throws or hangs, so that its author need not wait. */
export async function watchScript(
  { file }: CompiledScript,
  attacker: WorkerProcess<AttackerRequest>,
  ms: number,
): Promise<void> {
  for (const endMs = performance.now() + ms; performance.now() < endMs;) {
    await sleep(Math.min(CHECK_MS, endMs - performance.now()));
    const answered = new AbortController();
    const hung = sleep(HOOK_LIMIT_MS, undefined, { signal: answered.signal, ref: false }).then(
      () => {
        throw new Error(`the script failed at ${describeHungHook(file, 'a hook')}`);
      },
    );
    await attacker.call({ type: 'check' }, 2 * HOOK_LIMIT_MS, hung).finally(() => answered.abort());
  }
}

/** A hook may print for each message, so only the beginning is kept. */
const BYTES_MAX = 32_768;

export function readScriptOutput(logFile: string): readonly string[] {
  const buffer = Buffer.alloc(BYTES_MAX);
  const file = openSync(logFile, 'r');
  const length = readSync(file, buffer);
  closeSync(file);
  if (length === 0) return [];
  const lines = buffer.toString('utf8', 0, length).trimEnd().split('\n');
  const more = length < BYTES_MAX ? [] : [`… and more: only ${BYTES_MAX / 1_024} KiB are kept`];
  return [...lines.map((line) => sanitize(line)), ...more];
}
