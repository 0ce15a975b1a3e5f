/** Runs an administrator's commands on a cluster of fake nodes, whose clock runs as fast as possible. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { NodeClientOptions } from '../../src/network/client-transport.ts';
import { writeKeyFile } from '../../src/storage/key-files.ts';
import { bestNativeEd25519 } from '../../src/platform/native-crypto.ts';
import { formatGenesis } from '../../src/wire/genesis.ts';
import { ADMIN_KEY, CLIENT_KEY } from '../client/fake-cluster.ts';
import { ReconfigurableFakeCluster } from '../client/reconfigurable-cluster.ts';
import { run, type CommandRunResult } from './fake-world.ts';

/** A fake clock that ran during file operations would only keep a core busy. */
function isWaitingForFiles(): boolean {
  return process.getActiveResourcesInfo().some((name) => /^(?:FSReq|CloseReq)/u.test(name));
}

export class AdminCommandFixture implements Disposable {
  readonly cwd: string = mkdtempSync(path.join(tmpdir(), 'tangaroa-change-'));
  readonly cluster: ReconfigurableFakeCluster;
  isTerminal = false;
  stdin = '';

  private constructor(administrators: number) {
    this.cluster = new ReconfigurableFakeCluster({ ed25519: bestNativeEd25519(), administrators });
  }

  /**
   * Creates a cluster in `c`, with the keys of the clients root and alice. Root is an administrator, and so is alice if
   * two are required.
   */
  static async make(administrators = 1): Promise<AdminCommandFixture> {
    const stage = new AdminCommandFixture(administrators);
    mkdirSync(stage.path('c/clients'), { recursive: true });
    writeFileSync(stage.path('c/genesis.json'), formatGenesis(stage.cluster.genesis.document));
    const keys = { root: ADMIN_KEY, alice: CLIENT_KEY };
    for (const [name, secretKey] of Object.entries(keys))
      await writeKeyFile(stage.path(`c/clients/${name}.key`), { kind: 'client', name, secretKey });
    return stage;
  }

  /** The absolute path of a file. Commands need it, because they do not run in the fixture's directory. */
  path(name: string): string {
    return path.join(this.cwd, name);
  }

  /** Runs a command. The paths in its messages are relative to the fixture's directory. */
  async run(...args: readonly string[]): Promise<CommandRunResult> {
    let isOver = false;
    // Until the command has opened a client, it waits only for real files.
    let hasClient = false;
    const openClient = ({ genesis, epochs, secretKey, timeoutMs }: NodeClientOptions) => {
      hasClient = true;
      return this.cluster.client({ genesis, epochs, secretKey, timeoutMs });
    };
    const env = { TANGAROA_CLUSTER: this.path('c') };
    const { isTerminal, stdin } = this;
    const running = run(args, { env, openClient, isTerminal, stdin }).finally(
      () => (isOver = true),
    );
    while (!isOver)
      await (hasClient && !isWaitingForFiles() ? this.cluster.clock.advance(20) : sleep(1));
    const { code, out, err } = await running;
    const short = (text: string): string => text.replaceAll(`${this.cwd}/`, '');
    return { code, out: short(out), err: short(err) };
  }

  /** Runs a command that must succeed, and returns its output. */
  async out(...args: readonly string[]): Promise<string> {
    const { code, out, err } = await this.run(...args);
    if (code !== 0) throw new Error(`${args.join(' ')} ended with ${code}: ${err}`);
    return out;
  }

  [Symbol.dispose](): void {
    rmSync(this.cwd, { recursive: true });
  }
}
