/** Starts `command-guard.ts` in a session of its own, and keeps it informed. */
import { spawn, type ChildProcess } from 'node:child_process';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { errorText } from '../base/text.ts';
import { CliError } from './cli-error.ts';
import type { GuardReport } from './command-guard.ts';
import { systemMs, type TreeState } from './process-tree.ts';
import { PASSED_SIGNALS } from './stop.ts';

/** The path also holds in the bundle. */
const GUARD_FILE = fileURLToPath(new URL('../cli/command-guard.js', import.meta.url));
const START_TIMEOUT_MS = 30_000;
export const REPORT_EVERY_MS = 500;
/** While reports come, this process ends the command itself. */
const SILENCE_MS_MIN = 2 * REPORT_EVERY_MS;

export class GuardProcess implements Disposable {
  readonly #graceMs: number;
  readonly #file: string;
  /** Null if the guard has ended. */
  #child: ChildProcess | null = null;
  #deadlineMs = Infinity;
  readonly #takeover = new AbortController();

  constructor(graceMs: number, file: string = GUARD_FILE) {
    this.#graceMs = graceMs;
    this.#file = file;
  }

  /** Aborts if this process was silent for so long that the guard ends the command. It reads the clock. */
  get takeover(): AbortSignal {
    if (systemMs() >= this.#deadlineMs) this.#takeover.abort();
    return this.#takeover.signal;
  }

  /** Returns null when the guard is ready, or why it is not. */
  async start(): Promise<CliError | null> {
    try {
      await this.#spawn();
      return null;
    } catch (cause) {
      const message = `cannot start the command's guard ${this.#file}: ${errorText(cause)}`;
      const hint = 'check the installation, and the limits on processes and memory';
      return new CliError('environment', message, { hint, cause });
    }
  }

  /** The guard ends the tree when the lock counts as lost, unless another report comes before. */
  report(tree: TreeState, lostInMs: number): void {
    if (this.takeover.aborted) return;
    // This replaces a guard that was killed. If that fails, the next report tries again.
    if (this.#child === null) void this.start();
    const deadlineMs = systemMs() + Math.max(lostInMs, SILENCE_MS_MIN);
    const report: GuardReport = { tree, deadlineMs, graceMs: this.#graceMs };
    this.#deadlineMs = deadlineMs;
    this.#child?.stdin?.write(`${JSON.stringify(report)};\n`);
  }

  /** Ends the guard, which leaves the tree alone. */
  dismiss(): void {
    this.#child?.kill('SIGKILL');
  }

  /** Unless it was dismissed, the guard now ends the tree. */
  [Symbol.dispose](): void {
    this.#child?.stdin?.end();
  }

  #spawn(): Promise<void> {
    return new Promise((resolve, reject) => {
      const child = spawn(process.execPath, [this.#file, ...PASSED_SIGNALS], {
        // These options are meant for the command, and certificates would only delay the start.
        env: { ...process.env, NODE_OPTIONS: undefined, NODE_EXTRA_CA_CERTS: undefined },
        cwd: '/',
        detached: true,
        stdio: ['pipe', 'pipe', 'ignore'],
      }).on('error', reject);
      // Without an id, `kill` could signal the whole process group.
      if (child.pid === undefined) return;
      this.#child = child;
      const timer = setTimeout(() => {
        reject(new Error(`it was not ready after ${START_TIMEOUT_MS / 1_000} s`));
        child.kill('SIGKILL');
      }, START_TIMEOUT_MS);
      child.on('exit', (code, signal) => {
        clearTimeout(timer);
        this.#child = null;
        reject(new Error(`it ended with ${signal ?? `exit code ${code}`}`));
      });
      child.stdin.on('error', () => undefined);
      child.stdout.on('data', () => {
        clearTimeout(timer);
        resolve();
      });
    });
  }
}
