/** A child process that serves its parent's requests, one at a time, and ends with its parent. */
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import type { ProcessSupervisor, SupervisedProcess } from './supervisor.ts';

type WorkerResponse = { ok: true; value: unknown } | { ok: false; message: string };

const NEVER = new Promise(() => undefined);

/** The parent's side. Responses are untyped: the caller knows the type for each request. */
export class WorkerProcess<Request extends { readonly type: string }> {
  protected readonly child: SupervisedProcess;

  constructor(
    children: ProcessSupervisor,
    name: string,
    program: URL,
    logFile: string,
    execArgv: readonly string[] = [],
  ) {
    const args = [...execArgv, fileURLToPath(program)];
    this.child = children.spawn(name, process.execPath, args, { logFile, ipc: true });
  }

  get pid(): number {
    return this.child.pid;
  }

  /**
   * Sends a request, and returns the response. Rejects if the worker fails, ends or exceeds `timeoutMs`. Also rejects
   * as soon as `failure` does.
   */
  async call(
    request: Request,
    timeoutMs: number,
    failure: Promise<unknown> = NEVER,
  ): Promise<unknown> {
    const { process: child, ended, name } = this.child;
    const undo: (() => void)[] = [];
    const response = new Promise<WorkerResponse>((resolve, reject) => {
      child.once('message', resolve);
      const late = `the ${name} did not finish '${request.type}' within ${timeoutMs / 1000} s`;
      const timer = setTimeout(() => reject(new Error(late)), timeoutMs);
      undo.push(
        () => child.off('message', resolve),
        () => clearTimeout(timer),
      );
      void ended.then((how) => reject(new Error(`the ${name}'s process ${how}`)));
    });
    try {
      // If the worker has ended, `ended` says why.
      child.send(request, () => undefined);
      const got = (await Promise.race([response, failure])) as WorkerResponse;
      if (got.ok) return got.value;
      throw new Error(got.message);
    } finally {
      for (const step of undo) step();
    }
  }

  signal(name: NodeJS.Signals): void {
    this.child.process.kill(name);
  }

  /** Kills the process, in any state, and waits for its end. */
  async end(): Promise<void> {
    this.child.process.kill('SIGKILL');
    await this.child.ended;
  }
}

/** The child's side. `perform` handles each request of the parent. */
export function serveParent<Request>(perform: (request: Request) => Promise<unknown>): void {
  const respond = (response: WorkerResponse) => process.send?.(response);
  process.on('message', (request: Request) => {
    // Strings are for `preload.ts`.
    if (typeof request === 'string') return;
    perform(request).then(
      (value) => respond({ ok: true, value: value ?? null }),
      (error) =>
        respond({ ok: false, message: error instanceof Error ? error.message : String(error) }),
    );
  });
  process.channel?.ref();
  process.once('disconnect', () => process.exit(0));
}
