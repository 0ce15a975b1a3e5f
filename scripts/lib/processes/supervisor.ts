/** All processes that a tool starts. None outlives it, and it ends each by its id. */
import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, openSync, readFileSync } from 'node:fs';
import process from 'node:process';

/** The last lines of a process explain why it ended. */
const LAST_LINES = 3;

export interface SupervisedProcess {
  name: string;
  pid: number;
  process: ChildProcess;
  /** Resolves to a description, such as `ended with exit code 1: <last lines of the log>`. */
  ended: Promise<string>;
  isLive: () => boolean;
}

function lastLines(logFile: string): string {
  const lines = readFileSync(logFile, 'utf8').trim().split('\n');
  // The error message precedes its stack trace.
  return (
    lines.findLast((line) => /^\w*(Error|Failure)\b/u.test(line)) ??
    lines.slice(-LAST_LINES).join('\n')
  );
}

export class ProcessSupervisor {
  #live = new Map<ChildProcess, Promise<string>>();
  #stop: AbortSignal;

  /** When `stop` aborts, all running processes are killed, and `spawn` throws from then on. */
  constructor(stop: AbortSignal) {
    this.#stop = stop;
    stop.addEventListener('abort', () => this.killAll(), { once: true });
    process.on('exit', () => this.killAll());
  }

  /** Starts a process, whose output goes to `logFile`. `name` identifies it in messages. */
  spawn(
    name: string,
    program: string,
    args: readonly string[],
    { logFile, ipc = false }: { logFile: string; ipc?: boolean },
  ): SupervisedProcess {
    this.#stop.throwIfAborted();
    const log = openSync(logFile, 'a');
    const child = spawn(program, args, {
      stdio: ['ignore', log, log, ...(ipc ? ['ipc' as const] : [])],
    });
    closeSync(log);
    const ended = this.#end(child, logFile);
    this.#live.set(child, ended);
    return {
      name,
      pid: child.pid ?? -1,
      process: child,
      ended,
      isLive: () => this.#live.has(child),
    };
  }

  async #end(child: ChildProcess, logFile: string): Promise<string> {
    try {
      const [code, signal] = (await once(child, 'exit')) as [number | null, string | null];
      const how = signal === null ? `ended with exit code ${code}` : `was ended by ${signal}`;
      return `${how}: ${lastLines(logFile)}`;
    } catch (error) {
      return `could not be started: ${error instanceof Error ? error.message : String(error)}`;
    } finally {
      this.#live.delete(child);
    }
  }

  killAll(): void {
    for (const child of this.#live.keys()) child.kill('SIGKILL');
  }

  /** Ends all processes. Resolves when none is left. */
  async end(): Promise<void> {
    this.killAll();
    await Promise.all(this.#live.values());
  }
}
