/** Runs nodes with real directories in this process, and runs commands against them as a user would. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { openClient } from '../../src/network/client-transport.ts';
import { readCluster } from '../../src/network/cluster-directory.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import type { Machine } from '../../src/machine/api.ts';
import { startNode } from '../../src/library/on-demand.ts';
import type { RunningNode } from '../../src/server/node.ts';
import type { NodeOptions } from '../../src/server/node-options.ts';
import { run, type CommandRunResult } from '../cli/fake-world.ts';
import { until } from '../support/wait.ts';

export const NODE_NAMES: readonly string[] = ['node1', 'node2', 'node3', 'node4'];

/** A state machine that counts commands. */
export const COUNTER_MACHINE: Machine = {
  name: 'counter-1',
  apply: (command, { state }) => {
    const count = Number(Buffer.from(state.get(command) ?? []).toString()) + 1;
    state.put(command, `${count}`);
    return `${count}`;
  },
};

export class BackupFixture implements AsyncDisposable {
  readonly cwd: string = mkdtempSync(path.join(tmpdir(), 'tangaroa-backup-'));
  readonly #nodes = new Map<string, RunningNode>();
  readonly #clients: TangaroaClient[] = [];

  /** Creates the fixture, with a cluster in the directory `old`. */
  static async make(
    size: number = NODE_NAMES.length,
    flags: readonly string[] = [],
  ): Promise<BackupFixture> {
    const stage = new BackupFixture();
    await stage.do('init', stage.path('old'), ...(await freeAddressFlags(size)), ...flags);
    return stage;
  }

  path(...names: readonly string[]): string {
    return path.join(this.cwd, ...names);
  }

  /** Runs a command. Its paths must be absolute. */
  run(...args: readonly string[]): Promise<CommandRunResult> {
    const env = { TANGAROA_CLUSTER: this.path('old'), TANGAROA_TIMEOUT: '1m' };
    return run(args, { cwd: process.cwd(), env });
  }

  /** Runs a command that must succeed, and returns its output. */
  async do(...args: readonly string[]): Promise<string> {
    return (await this.#ends(0, args)).out;
  }

  /** Runs a command that must end with `code`, and returns its message. */
  async fail(code: number, ...args: readonly string[]): Promise<string> {
    return (await this.#ends(code, args)).err;
  }

  async #ends(wanted: number, args: readonly string[]): Promise<CommandRunResult> {
    const ran = await this.run(...args);
    if (ran.code === wanted) return ran;
    throw new Error(`${args.join(' ')} ended with ${ran.code}: ${ran.err}`);
  }

  /** Restores the cluster `new` from a backup or from stopped nodes. Flags may follow the sources. */
  async restore(...args: readonly string[]): Promise<CommandRunResult> {
    const sources = args.map((arg) => (arg.startsWith('--') ? arg : this.path(arg)));
    const to = ['--to', this.path('new'), '--key', 'admin', ...(await freeAddressFlags())];
    return this.run('restore', ...sources, ...to);
  }

  /** Starts nodes. `cluster` is the directory of a cluster, or the absolute path of a node's directory. */
  async start(
    cluster: string,
    ids: readonly string[] = NODE_NAMES,
    options: Partial<NodeOptions> = {},
  ): Promise<readonly RunningNode[]> {
    return Promise.all(
      ids.map(async (id) => {
        const store = this.path(cluster, id);
        const node = await startNode({ store, ...options }, { log: () => undefined });
        this.#nodes.set(store, node);
        return node;
      }),
    );
  }

  async stop(cluster: string, ids: readonly string[] = NODE_NAMES): Promise<void> {
    await Promise.all(ids.map(async (id) => this.#nodes.get(this.path(cluster, id))?.stop()));
  }

  /** K4: takes a backup of `old`, writes, and waits until the log of node1 names the backup's snapshot. */
  async checkpoint(backup: string, write: () => Promise<unknown>): Promise<void> {
    const client = await this.client('old', 'reader');
    const logFrom = async (): Promise<number> =>
      ((await client.status('node1')).report['snapshots'] as { logFrom: number }).logFrom;
    const before = await logFrom();
    await this.do('backup', backup, '--key', 'admin');
    await write();
    await until(async () => (await logFrom()) !== before, { intervalMs: 20 });
    await client.close();
  }

  async client(cluster: string, name = 'writer'): Promise<TangaroaClient> {
    const client = openClient(await readCluster(this.path(cluster), name));
    this.#clients.push(client);
    return client;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#clients.map((client) => client.close()));
    await Promise.all([...this.#nodes.values()].map((node) => node.stop()));
    rmSync(this.cwd, { recursive: true, force: true, maxRetries: 10 });
  }
}

/** Returns free addresses as command-line flags. */
export async function freeAddressFlags(
  count: number = NODE_NAMES.length,
): Promise<readonly string[]> {
  const ports = await findFreePorts('127.0.0.1', count);
  return ports.flatMap((port) => ['--address', `127.0.0.1:${port}`]);
}
