/** Runs commands and nodes on an old cluster, and records what each operation costs. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { startNode } from '../../src/library/on-demand.ts';
import { run, type CommandRunResult } from '../cli/fake-world.ts';

/**
 * Makes a process write its CPU time and its peak of memory to a file when it exits. On Linux, that peak is never below
 * the size of the test's own process, from which it was forked.
 */
const REPORTER = `process.on('exit', () => {
  const { userCPUTime, systemCPUTime, maxRSS } = process.resourceUsage();
  const cost = [(userCPUTime + systemCPUTime) / 1e6, maxRSS / 1024];
  require('node:fs').writeFileSync(__dirname + '/cost-' + process.pid, JSON.stringify(cost));
});`;

export interface NodePorts {
  readonly admin?: string;
  readonly etcd?: string;
}

export class Operator {
  readonly #cwd: string;
  readonly #isKept: boolean;
  readonly #env: Readonly<Record<string, string>>;
  readonly #nodes = new Map<string, { ports: NodePorts; stop: () => Promise<unknown> }>();
  readonly #hasProcesses: boolean;

  /**
   * With processes, each one prints its cost. Without, everything runs in the test's process, which is quicker. The
   * files are temporary, unless `kept` names their directory.
   */
  constructor(hasProcesses: boolean, kept: string | null) {
    this.#hasProcesses = hasProcesses;
    this.#isKept = kept !== null;
    this.#cwd = kept ?? mkdtempSync(join(tmpdir(), 'tangaroa-age-'));
    this.#env = { TANGAROA_CLUSTER: this.path('old'), TANGAROA_TIMEOUT: '8m' };
    mkdirSync(this.#cwd, { recursive: true });
    writeFileSync(this.path('reporter.cjs'), REPORTER);
  }

  path(...names: readonly string[]): string {
    return join(this.#cwd, ...names);
  }

  /** Runs a command that must succeed, and returns its output. Its paths must be absolute. */
  async do(...args: readonly string[]): Promise<string> {
    const { code, out, err } = await this.run(...args);
    if (code !== 0)
      throw new Error(`${args.join(' ')} ended with ${code}: ${err}${out.slice(0, 2_000)}`);
    return out;
  }

  run(...args: readonly string[]): Promise<CommandRunResult> {
    return this.#hasProcesses
      ? this.#spawn(args.join(' '), args).ended
      : run(args, { cwd: process.cwd(), env: this.#env });
  }

  /** Runs a command that does not end by itself, until it prints something. */
  async firstOutput(...args: readonly string[]): Promise<string> {
    const { child, ended } = this.#spawn(args.join(' '), args);
    child.stdout!.once('data', () => child.kill('SIGINT'));
    return (await ended).out;
  }

  /**
   * Starts the node in `store`, unless it runs, and returns its ports once it listens. `purpose` names this run in the
   * costs.
   */
  async start(purpose: string, store: string, ports: NodePorts = {}): Promise<NodePorts> {
    const running = this.#nodes.get(store);
    if (running !== undefined) return running.ports;
    if (!this.#hasProcesses) {
      const node = await startNode({ store, ...ports }, { log: () => undefined });
      this.#nodes.set(store, { ports, stop: () => node.stop() });
      return ports;
    }
    const flags = Object.entries(ports).flatMap(([name, port]) => [`--${name}`, `${port}`]);
    const { child, ended } = this.#spawn(`${store}: ${purpose}`, [
      'start',
      store,
      '--supervised',
      ...flags,
    ]);
    this.#nodes.set(store, { ports, stop: () => (child.kill(), ended) });
    const message = await Promise.race([
      once(child, 'message').then(([sent]): unknown => sent),
      ended,
    ]);
    if (message !== 'ready') throw new Error(`${store} does not start: ${JSON.stringify(message)}`);
    return ports;
  }

  /** Stops these nodes, or all. */
  async stop(stores: readonly string[] = [...this.#nodes.keys()]): Promise<void> {
    await Promise.all(stores.map(async (store) => this.#nodes.get(store)?.stop()));
    for (const store of stores) this.#nodes.delete(store);
  }

  #spawn(title: string, args: readonly string[]) {
    const startMs = Date.now();
    const child = spawn(
      process.execPath,
      ['--require', this.path('reporter.cjs'), CLI_MAIN_PATH, ...args],
      {
        env: { ...process.env, ...this.#env },
        stdio: ['ignore', 'pipe', 'pipe', ...(args[0] === 'start' ? ['ipc' as const] : [])],
      },
    );
    const text = { out: '', err: '' };
    child.stdout!.on('data', (chunk) => (text.out += String(chunk)));
    child.stderr!.on('data', (chunk) => (text.err += String(chunk)));
    const ended = once(child, 'close').then(([code, signal]): CommandRunResult => {
      if (signal !== null) return { code: -1, out: text.out, err: `${signal}: ${text.err}` };
      const [cpu, mib] = JSON.parse(
        readFileSync(this.path(`cost-${child.pid}`), 'utf8'),
      ) as number[];
      const cost = `${cpu!.toFixed(1)} s of CPU\t${mib!.toFixed(0)} MiB\t${Math.round((Date.now() - startMs) / 1_000)} s`;
      if (this.#hasProcesses)
        process.stdout.write(`${cost}\t${title.replaceAll(`${this.#cwd}/`, '')}\n`);
      return { code: code as number, ...text };
    });
    return { child, ended };
  }

  async close(): Promise<void> {
    await this.stop();
    if (!this.#isKept) rmSync(this.#cwd, { recursive: true, force: true, maxRetries: 10 });
  }
}
