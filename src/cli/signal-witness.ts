/**
 * Finds out who else got a signal, so that it reaches a command once. Node does not say to whom a signal was sent. So
 * one idle shell waits in this process group, and another outside it.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { PASSED_SIGNALS } from './stop.ts';

/** systemd and `timeout` signal this process first, and the others a moment later. */
export const SAME_SIGNAL_MS = 100;
/** A shell that does not answer within this time is paused. What it reported longer ago was another signal. */
const ANSWER_MS = 1_000;

/** Prints the name of each signal, and answers each line with an empty one. A signal also makes `read` fail. */
const SCRIPT = [
  ...PASSED_SIGNALS.map((name) => `trap 'echo ${name}; got=1' ${name.slice(3)}`),
  'while got=; read line && echo || [ "$got" ]; do :; done',
].join(';');

/** This process alone, its process group, or every process of a service. */
export type SignalReach = 'process' | 'group' | 'service';

interface Shell {
  hasSeen(signal: NodeJS.Signals, sinceMs: number): Promise<boolean>;
  end(): void;
}

/** A shell that cannot start sees nothing, so every signal is passed on. */
function startShell(detached: boolean): Shell {
  const shell = spawn('/bin/sh', ['-c', SCRIPT], { env: {}, cwd: '/', detached, stdio: 'pipe' });
  const seenMs = new Map<string, number>();
  const waiting: (() => void)[] = [];
  const closed = new Promise<void>((resolve) => {
    shell.on('error', () => resolve());
    shell.on('close', (_, signal) => {
      // The signal came before the traps were set.
      if (signal !== null) seenMs.set(signal, performance.now());
      resolve();
    });
  });
  if (shell.pid === undefined) return { hasSeen: async () => false, end: () => undefined };
  shell.stdin.on('error', () => undefined);
  createInterface({ input: shell.stdout }).on('line', (line) => {
    if (line === '') waiting.shift()?.();
    else seenMs.set(line, performance.now());
  });
  return {
    async hasSeen(signal, sinceMs) {
      // A busy machine may not have run the shell yet.
      const answered = new Promise<void>((resolve) => void waiting.push(resolve));
      shell.stdin.write('\n');
      await Promise.race([answered, closed, sleep(ANSWER_MS, null, { ref: false })]);
      const isSeen = (seenMs.get(signal) ?? -Infinity) >= sinceMs;
      seenMs.delete(signal);
      return isSeen;
    },
    end: () => void shell.kill('SIGKILL'),
  };
}

export class SignalWitness implements Disposable {
  readonly #inside = startShell(false);
  readonly #outside = startShell(true);

  /** Call this when the signal has arrived. */
  async reachOf(signal: NodeJS.Signals): Promise<SignalReach> {
    const sinceMs = performance.now() - ANSWER_MS;
    await sleep(SAME_SIGNAL_MS);
    const [isInside, isOutside] = await Promise.all([
      this.#inside.hasSeen(signal, sinceMs),
      this.#outside.hasSeen(signal, sinceMs),
    ]);
    return isOutside ? 'service' : isInside ? 'group' : 'process';
  }

  [Symbol.dispose](): void {
    this.#inside.end();
    this.#outside.end();
  }
}
