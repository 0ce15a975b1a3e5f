/**
 * Runs a child process for each node of `dev`. When the supervisor stops, it signals each child. If the supervisor is
 * killed, each child sees its IPC channel close, and stops itself.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { closeSync, mkdirSync, openSync } from 'node:fs';
import path from 'node:path';
import { CliError, wrapSystemError } from '../cli-error.ts';
import type { CliRuntime } from '../runtime.ts';

/** A node that has not stopped after this time is killed. */
const STOP_MS = 10_000;

/**
 * What a supervised node sends its parent over the IPC channel: `ready` once it listens, or the reason why it exits.
 */
export type SupervisedNodeMessage = 'ready' | Pick<CliError, 'exit' | 'code' | 'message' | 'hint'>;

export interface SupervisedNode {
  readonly id: string;
  /** An absolute path, or one relative to the current directory. */
  readonly directory: string;
  /** Further flags for `tangaroa start`. */
  readonly flags: readonly string[];
}

export interface NodeSupervisorOptions {
  readonly nodes: readonly SupervisedNode[];
  readonly logDirectory: string;
  readonly logLevel: string;
  readonly onDeath: (node: SupervisedNode, error: CliError) => Promise<void>;
}

function withoutFlagVariables(env: CliRuntime['env']): NodeJS.ProcessEnv {
  const kept = Object.entries(env).filter(
    ([name]) => !name.startsWith('TANGAROA_') || name === 'TANGAROA_DEBUG',
  );
  return Object.fromEntries(kept);
}

export class NodeSupervisor {
  readonly #options: NodeSupervisorOptions;
  readonly #runtime: CliRuntime;
  /** The running processes, by the id of their node. */
  readonly #children = new Map<string, ChildProcess>();
  #isStopping = false;
  /** Whether a node has exited unexpectedly. */
  hasLostNode = false;

  constructor(options: NodeSupervisorOptions, runtime: CliRuntime) {
    this.#options = options;
    this.#runtime = runtime;
  }

  get running(): number {
    return this.#children.size;
  }

  /** The process id of each running node, by the node's id. */
  get pids(): ReadonlyMap<string, number | undefined> {
    return new Map([...this.#children].map(([id, { pid }]) => [id, pid]));
  }

  /**
   * Starts all nodes, and resolves when all of them listen.
   *
   * @throws CliError of the first node that could not start
   */
  async start(): Promise<void> {
    const { nodes, logDirectory } = this.#options;
    const listening: Promise<void>[] = [];
    try {
      mkdirSync(path.resolve(this.#runtime.cwd, logDirectory), { recursive: true });
      for (const node of nodes) listening.push(this.#spawn(node));
    } catch (error) {
      // The caller stops the nodes that have started, which rejects their promises.
      void Promise.allSettled(listening);
      throw wrapSystemError(`start the nodes`, error);
    }
    await Promise.all(listening);
  }

  /** Resolves when the node listens, and rejects if it ends before. */
  #spawn(node: SupervisedNode): Promise<void> {
    const { id, directory } = node;
    const { entry, env, cwd } = this.#runtime;
    const { logDirectory, logLevel } = this.#options;
    const flags = ['--supervised', '--log-level', logLevel, ...node.flags];
    const logFile = path.join(logDirectory, `${id}.log`);
    const log = openSync(path.resolve(cwd, logFile), 'a', 0o600);
    const child = fork(entry, ['start', directory, ...flags], {
      stdio: ['ignore', 'ignore', log, 'ipc'],
      cwd,
      env: withoutFlagVariables(env),
      // Each node has its own process group. So Ctrl-C only reaches this process, which then stops the nodes in order.
      detached: true,
    });
    closeSync(log);
    this.#children.set(id, child);
    return new Promise((resolve, reject) => {
      let isListening = false;
      let failure: CliError | null = null;
      const end = (how: string): void => {
        const error = failure ?? new CliError('node-died', `${id} ${how}; its log is ${logFile}`);
        this.#children.delete(id);
        reject(error);
        if (!isListening || this.#isStopping) return;
        this.hasLostNode ||= error.code !== 'removed';
        void this.#options.onDeath(node, error);
      };
      child.on('message', (message: SupervisedNodeMessage) => {
        if (message === 'ready') {
          isListening = true;
          resolve();
          return;
        }
        // Prefixes the node's id, except to the message about a removal, which already names the node.
        const who = message.code === 'removed' ? '' : `${id}: `;
        failure = new CliError(message.exit, who + message.message, message);
      });
      child.on('exit', (code, signal) =>
        end(signal === null ? `ended with exit code ${code}` : `was killed by ${signal}`),
      );
      child.on('error', (error) => {
        failure ??= new CliError('internal', `${id}: ${error.message}`, { cause: error });
        // A process that never started emits no `exit`.
        if (child.pid === undefined) end('did not start');
      });
    });
  }

  async ended(): Promise<void> {
    for (const child of this.#children.values())
      await new Promise((resolve) => {
        child.once('exit', resolve);
      });
  }

  /** Stops all nodes, and kills those that do not stop in time. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    for (const child of this.#children.values()) child.kill('SIGTERM');
    const timer = setTimeout(() => this.killAll(), STOP_MS);
    await this.ended();
    clearTimeout(timer);
  }

  /** Called when this process exits, so that no child stays behind. */
  killAll(): void {
    for (const child of this.#children.values()) child.kill('SIGKILL');
  }
}
