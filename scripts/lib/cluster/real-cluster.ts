/**
 * A cluster of real node processes on free loopback ports, operated as a user would. Each process is killed by its pid.
 */
import { execFile, fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, openSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { listConfigurations } from '../../../src/cli/cluster/members.ts';
import {
  areNodesInSync,
  buildClusterStatus,
  type ClusterStatus,
} from '../../../src/cli/cluster/status.ts';
import { findFreePorts } from '../../../src/network/free-ports.ts';
import type { SupervisedNodeMessage } from '../../../src/cli/dev/supervisor.ts';
import { TangaroaClient } from '../../../src/client/client.ts';
import type { ClientDeps } from '../../../src/client/ports.ts';
import { nativeDigest } from '../../../src/platform/native-crypto.ts';
import { nodeClientDeps } from '../../../src/network/client-transport.ts';
import { readKeyFile } from '../../../src/storage/key-files.ts';
import { parseGenesis, type Genesis } from '../../../src/wire/genesis.ts';
import { failOnLoggedBugs } from '../protocol/bugs.ts';
import { CLI_MAIN_PATH } from '../repository.ts';

export const DEFAULT_NODE_NAMES: readonly string[] = nodeNames(4);

const ACCUSATION =
  /"(?:peer-closed|evidence|rogue|conflict)"|^(?=.*"(?:client-closed|dial-failed|handshake-rejected)").*(?:signature|malformed|invalid)/u;

export function nodeNames(count: number): readonly string[] {
  return Array.from({ length: count }, (_, at) => `node${at + 1}`);
}

export interface CliResult {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

export interface CliOptions {
  readonly cwd: string;
  readonly stdin?: string;
  readonly env?: Readonly<Record<string, string>>;
  readonly uid?: number;
  /** The command line of another release. */
  readonly program?: string;
}

/** Runs one command in its own process. */
export function runCliProcess(args: readonly string[], options: CliOptions): Promise<CliResult> {
  return new Promise((resolve) => {
    const child = execFile(
      process.execPath,
      [options.program ?? CLI_MAIN_PATH, ...args],
      {
        cwd: options.cwd,
        env: { ...process.env, ...options.env },
        maxBuffer: 256 * 1024 * 1024,
        // A command that hangs is killed, and fails its test with code -1.
        timeout: 120_000,
        killSignal: 'SIGKILL',
        ...(options.uid === undefined ? {} : { uid: options.uid }),
      },
      (error, out, err) => {
        const code = error === null ? 0 : typeof error.code === 'number' ? error.code : -1;
        resolve({ code, out, err });
      },
    );
    child.stdin?.end(options.stdin ?? '');
  });
}

export interface NodeProcess {
  readonly child: ChildProcess;
  /** Resolves when the node listens. Rejects with its message if it could not start. */
  readonly ready: Promise<void>;
  readonly exited: Promise<{ readonly code: number | null; readonly signal: string | null }>;
}

export class RealCluster implements AsyncDisposable {
  readonly cwd: string;
  readonly directory: string;
  readonly nodes: readonly string[];
  readonly #nodes = new Map<string, NodeProcess>();
  #observer: TangaroaClient | null = null;
  #isOver = false;

  constructor(cwd: string, nodes: readonly string[] = DEFAULT_NODE_NAMES) {
    this.cwd = cwd;
    this.nodes = nodes;
    this.directory = path.join(cwd, 'c');
  }

  /** `flags` are passed to `init`. */
  static async make(
    size = DEFAULT_NODE_NAMES.length,
    flags: readonly string[] = [],
    program: string = CLI_MAIN_PATH,
  ): Promise<RealCluster> {
    const cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-cluster-'));
    const cluster = new RealCluster(cwd, nodeNames(size));
    const ports = await findFreePorts('127.0.0.1', size);
    const addresses = ports.flatMap((port) => ['--address', `127.0.0.1:${port}`]);
    const made = await runCliProcess(['init', 'c', ...addresses, ...flags], { cwd, program });
    if (made.code !== 0) {
      await cluster[Symbol.asyncDispose]();
      throw new Error(made.err === '' ? `init ended with ${made.code}` : made.err);
    }
    return cluster;
  }

  dataDirectory(id: string): string {
    return path.join(this.directory, id);
  }

  /** The process id of a node that was started here and still runs. */
  pid(id: string): number | undefined {
    return this.#nodes.get(id)?.child.pid;
  }

  /** Waits until a node exits on its own. */
  async exited(id: string): Promise<Awaited<NodeProcess['exited']> | null> {
    return (await this.#nodes.get(id)?.exited) ?? null;
  }

  /** Whether a node that was started here has ended unexpectedly. */
  hasExited(id: string): boolean {
    const child = this.#nodes.get(id)?.child;
    return child !== undefined && (child.exitCode !== null || child.signalCode !== null);
  }

  log(id: string): string {
    const file = path.join(this.cwd, `${id}.log`);
    return existsSync(file) ? readFileSync(file, 'utf8') : '';
  }

  /** The lines in all nodes' logs that blame another party for breaking the protocol. Honest parties cause none. */
  accusations(): readonly string[] {
    return this.#logLines().filter((line) => ACCUSATION.test(line));
  }

  #logLines(): readonly string[] {
    return (existsSync(this.cwd) ? readdirSync(this.cwd) : [])
      .filter((name) => name.endsWith('.log'))
      .flatMap((name) => readFileSync(path.join(this.cwd, name), 'utf8').split('\n'));
  }

  /** `flags` are passed to `start`. */
  spawn(
    id: string,
    directory: string = this.dataDirectory(id),
    flags: readonly string[] = [],
    program: string = CLI_MAIN_PATH,
  ): NodeProcess {
    if (this.#isOver) throw new Error('cannot start a process: the cluster has been shut down');
    const log = openSync(path.join(this.cwd, `${id}.log`), 'a');
    const child = fork(program, ['start', directory, '--supervised', ...flags], {
      stdio: ['ignore', 'ignore', log, 'ipc'],
      // Drops the flags that the test runner gave this process.
      execArgv: [],
    });
    const exited = once(child, 'exit').then(([code, signal]) => ({
      code: code as number | null,
      signal: signal as string | null,
    }));
    const ready = new Promise<void>((resolve, reject) => {
      child.once('message', (message: SupervisedNodeMessage) => {
        if (message === 'ready') resolve();
        else reject(new Error(message.message));
      });
      void exited.then(({ code }) => reject(new Error(`exit ${code}: ${this.log(id)}`)));
    });
    ready.catch(() => undefined);
    const node = { child, ready, exited };
    this.#nodes.set(id, node);
    return node;
  }

  async start(...ids: readonly string[]): Promise<void> {
    const wanted = ids.length === 0 ? this.nodes : ids;
    await Promise.all(wanted.map((id) => this.spawn(id).ready));
  }

  async end(signal: NodeJS.Signals, ...ids: readonly string[]) {
    const wanted = ids.length === 0 ? [...this.#nodes.keys()] : ids;
    return Promise.all(
      wanted.map((id) => {
        const node = this.#nodes.get(id);
        if (node === undefined) throw new Error(`${id} does not run`);
        this.#nodes.delete(id);
        node.child.kill(signal);
        return node.exited;
      }),
    );
  }

  run(args: readonly string[], options: Partial<CliOptions> = {}): Promise<CliResult> {
    return runCliProcess(args, {
      cwd: this.cwd,
      ...options,
      env: { TANGAROA_CLUSTER: this.directory, ...options.env },
    });
  }

  get genesis(): Genesis {
    const text = readFileSync(path.join(this.directory, 'genesis.json'), 'utf8');
    const result = parseGenesis(text, nativeDigest);
    if (!result.ok) throw new Error(result.reason);
    return result.genesis;
  }

  async client(
    name: string,
    timeoutMs = 30_000,
    deps: ClientDeps = nodeClientDeps(),
  ): Promise<TangaroaClient> {
    const { secretKey } = await readKeyFile(
      path.join(this.directory, 'clients', `${name}.key`),
      'client',
    );
    // A new client knows the nodes that the observer has seen join.
    const epochs = this.#observer?.epochs ?? [];
    return new TangaroaClient({ genesis: this.genesis, epochs, secretKey, timeoutMs }, deps);
  }

  /** The status of the cluster, according to its nodes. */
  async status(): Promise<ClusterStatus> {
    const observer = (this.#observer ??= await this.client('reader'));
    const { genesis } = this;
    const reports = await observer.statusAll();
    return buildClusterStatus(
      genesis.document.protocol,
      listConfigurations(genesis, observer.epochs),
      reports,
    );
  }

  /** Polls until all nodes answer and have applied the same, and returns their state digests. */
  async convergedDigests(): Promise<readonly string[]> {
    for (;;) {
      const status = await this.status();
      if (areNodesInSync(status))
        return status.nodes.map(({ report }) => report?.stateDigest ?? '');
      await sleep(50);
    }
  }

  async leader(): Promise<string> {
    for (;;) {
      const { leader } = await this.status();
      if (leader !== null) return leader;
      await sleep(50);
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#isOver = true;
    await this.#observer?.close();
    await this.end('SIGKILL');
    const lines = this.#logLines();
    rmSync(this.cwd, { recursive: true, force: true, maxRetries: 10 });
    failOnLoggedBugs(lines);
  }
}
