/** A stopped cluster with TLS, a sealed prefix, a removed client and a standby, and sources from before the removal. */
import { cpSync, existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { entryOn } from '../../scripts/lib/fixtures/crypto.ts';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { readLogEntries } from '../../src/backup/offline-log.ts';
import { backupVerifyContextFor } from '../../src/backup/proven-snapshot.ts';
import type * as Library from '../../src/library/index.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import type { RunningNode } from '../../src/server/node.ts';
import type { NodeOptions } from '../../src/server/node-options.ts';
import { openRestoreSource } from '../../src/server/restore/restore-source.ts';
import { encodeLogRecord } from '../../src/storage/log-records.ts';
import { run, type CommandRunResult } from '../cli/fake-world.ts';
import { classicLevel } from '../storage/fixtures.ts';
import { BackupFixture } from './backup-fixture.ts';

export const STANDBY = 'spare';

/**
 * `old` is the operator's directory, and each node has its own in `hosts`. `backup` and `log`, a copy of the log of
 * node1, are older than the removal of the client `thief`.
 */
export class ProtectedCluster extends BackupFixture {
  /** The operator's directory, and the one that has the nodes' directories. A restore changes both. */
  cluster = 'old';
  hosts = 'hosts';
  /** All that commands and nodes have said. */
  said = '';
  voters: readonly string[] = [];
  standbyAddress = '';
  readonly #running = new Map<string, RunningNode>();

  static async create(service: 'key-value' | 'etcd', size: number): Promise<ProtectedCluster> {
    const stage = new ProtectedCluster();
    const [spare, ...ports] = await findFreePorts('127.0.0.1', size + 1);
    stage.standbyAddress = `127.0.0.1:${spare}`;
    stage.voters = ports.map((_, at) => `node${at + 1}`);
    const addresses = ports.map((port) => `--address=127.0.0.1:${port}`);
    const flags = [
      '--tls',
      `--service=${service}`,
      '--election-timeout=2s',
      '--request-timeout=4s',
    ];
    await stage.do('init', stage.path('old'), ...addresses, ...flags);
    mkdirSync(stage.path('hosts'));
    for (const id of stage.voters) renameSync(stage.path('old', id), stage.home(id));
    await stage.startAll();
    await stage.do('seal', 'new', 'acme/');
    await stage.do('change', 'set', '--sealed=acme/');
    await stage.do('client', 'add', '--role=writer', 'thief');
    await stage.addStandby();
    await stage.startAll();
    return stage;
  }

  /** Takes the sources, removes the client, and stops the nodes. */
  async finish(): Promise<void> {
    await this.do('backup', this.path('backup'));
    await this.stopAll();
    for (const name of ['genesis.json', 'epochs.json', 'log', 'promised', 'snapshots'])
      cpSync(path.join(this.home('node1'), name), this.path('log', name), { recursive: true });
    await this.startAll();
    await this.do('client', 'remove', 'thief');
    await this.stopAll();
  }

  /** A copy with the same addresses, so only one can run at a time. */
  copy(): ProtectedCluster {
    const copy = new ProtectedCluster();
    cpSync(this.cwd, copy.cwd, { recursive: true });
    return Object.assign(copy, { voters: this.voters, standbyAddress: this.standbyAddress });
  }

  home(id: string): string {
    return this.path(this.hosts, id);
  }

  override async run(...args: readonly string[]): Promise<CommandRunResult> {
    const env = { TANGAROA_CLUSTER: this.path(this.cluster), TANGAROA_TIMEOUT: '1m' };
    const result = await run(args, { cwd: process.cwd(), env });
    this.said += result.out + result.err;
    return result;
  }

  /** Makes a node's key in its directory, and returns the file of its request. */
  async join(id: string, address: string): Promise<string> {
    const file = this.path(`${id}.json`);
    writeFileSync(file, await this.do('join', this.home(id), `--address=${address}`));
    return file;
  }

  /** Gives a node or client that has joined the files that the administrator's command names. */
  handOver(name: string, directory: string): void {
    for (const file of ['genesis.json', 'epochs.json', `${name}.answer`])
      cpSync(this.path(this.cluster, file), path.join(directory, file));
  }

  async addStandby(): Promise<void> {
    await this.do('member', 'add', await this.join(STANDBY, this.standbyAddress), '--standby');
    this.handOver(STANDBY, this.home(STANDBY));
  }

  async startNode(id: string, options: Partial<NodeOptions> = {}): Promise<void> {
    // The etcd API runs in a thread, which needs the built files.
    const built = pathToFileURL(path.join(REPO_ROOT, 'dist/library/index.js')).href;
    const { startNode } = (await import(built)) as typeof Library;
    const log = (level: string, code: string, text: string): void => {
      if (level === 'warn' || level === 'error') this.said += `${code}: ${text}\n`;
    };
    this.#running.set(id, await startNode({ store: this.home(id), ...options }, { log }));
  }

  async startAll(options: Readonly<Record<string, Partial<NodeOptions>>> = {}): Promise<void> {
    for (const id of [...this.voters, STANDBY])
      if (!this.#running.has(id) && existsSync(path.join(this.home(id), 'genesis.json')))
        await this.startNode(id, options[id]);
  }

  async stopAll(): Promise<void> {
    await Promise.all([...this.#running.values()].map((node) => node.stop()));
    this.#running.clear();
  }

  /** Appends an uncommitted entry to `log`, as if node1 had been cut off while its epoch ended. */
  async addStaleEntry(): Promise<void> {
    const copy = this.path('log');
    await using source = await openRestoreSource([copy], this.path('scratch'));
    const { last, log } = source.recovery!.choice;
    const { context } = backupVerifyContextFor([{ ...source, path: copy, machine: '' }]);
    // The last epoch may have no request that this node knows to be committed.
    const from = (log.base?.header.index ?? 0) + 1;
    const entries = await readLogEntries(log, from as never, log.recovered.committed, context);
    const { content } = entries.findLast((each) => each.content.kind === 'batch')!;
    const entry = entryOn(last, content as never, { timestamp: Date.now() });
    await using level = classicLevel(path.join(copy, 'log'));
    const [key, value] = encodeLogRecord({ type: 'entry', entry }, nativeDigest);
    await level.put(key, value!);
  }

  override async [Symbol.asyncDispose](): Promise<void> {
    await this.stopAll();
    await super[Symbol.asyncDispose]();
  }
}
