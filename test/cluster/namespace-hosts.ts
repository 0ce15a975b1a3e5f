/**
 * Simulated hosts with their own network: network namespaces, joined by a bridge in another one. They change nothing
 * outside, and no traffic leaves them. They share the disk, on which each has a directory.
 */
import { execFile, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';

const run = promisify(execFile);
const COMMAND_MS_MAX = 180_000;

/** Returns the reason why this system cannot create network namespaces, or null if it can. */
export function whyNoNamespaces(): string | null {
  const name = `tangaroa-${process.pid}-try`;
  const script = `ip netns add ${name} && { ip netns exec ${name} true; code=$?; ip netns delete ${name}; exit $code; }`;
  const { status, stderr } = spawnSync('sh', ['-c', script], { encoding: 'utf8' });
  return status === 0 ? null : `no network namespaces here: ${stderr.trim()}`;
}

export class NamespaceHosts implements AsyncDisposable {
  /** The directory with a folder for each host, named by its number. */
  readonly directory: string = mkdtempSync(path.join(tmpdir(), 'tangaroa-machines-'));
  readonly #spaces: string[] = [];
  readonly #addresses = new Map<number, string>();
  readonly #servers = new Map<number, ChildProcess>();

  /** Host `n` of `count` is called `n<n>` and has the address 10.0.0.n. */
  static async make(count: number): Promise<NamespaceHosts> {
    const machines = new NamespaceHosts();
    try {
      await machines.#connect(count);
    } catch (error) {
      await machines[Symbol.asyncDispose]();
      throw error;
    }
    return machines;
  }

  async #connect(count: number): Promise<void> {
    const bin = path.join(this.directory, 'bin');
    mkdirSync(bin);
    const program = `#!/bin/sh\nexec '${process.execPath}' '${CLI_MAIN_PATH}' "$@"\n`;
    writeFileSync(path.join(bin, 'tangaroa'), program, { mode: 0o755 });
    const bridge = await this.#addSpace(0);
    await run('ip', ['-n', bridge, 'link', 'add', 'bridge', 'type', 'bridge']);
    await run('ip', ['-n', bridge, 'link', 'set', 'bridge', 'up']);
    for (let at = 1; at <= count; at++) {
      mkdirSync(this.home(at));
      const space = await this.#addSpace(at);
      const end = ['peer', 'name', 'eth0', 'netns', space];
      await run('ip', ['-n', bridge, 'link', 'add', `port${at}`, 'type', 'veth', ...end]);
      await run('ip', ['-n', bridge, 'link', 'set', `port${at}`, 'master', 'bridge', 'up']);
      await run('ip', ['-n', space, 'link', 'set', 'eth0', 'up']);
      await run('ip', ['-n', space, 'link', 'set', 'lo', 'up']);
      await this.move(at, `10.0.0.${at}`);
    }
  }

  /** Changes a host's address, but not its name. */
  async move(at: number, address: string): Promise<void> {
    const space = this.#spaces[at] ?? '';
    await run('ip', ['-n', space, 'address', 'flush', 'dev', 'eth0']);
    await run('ip', ['-n', space, 'address', 'add', `${address}/24`, 'dev', 'eth0']);
    this.#addresses.set(at, address);
    const hosts = [...this.#addresses].map(([each, its]) => `${its} n${each}\n`);
    writeFileSync(path.join(this.directory, 'hosts'), `127.0.0.1 localhost\n${hosts.join('')}`);
  }

  async #addSpace(at: number): Promise<string> {
    const space = `tangaroa-${process.pid}-${at}`;
    await run('ip', ['netns', 'add', space]);
    this.#spaces[at] = space;
    return space;
  }

  home(at: number): string {
    return path.join(this.directory, String(at));
  }

  /** `ip netns exec` gives each command its own mounts, so that only the command sees these names. */
  #command(at: number, line: string): readonly string[] {
    const script = `set -e\nmount --bind '${this.directory}/hosts' /etc/hosts\n${line}`;
    return ['netns', 'exec', this.#spaces[at] ?? '', 'sh', '-c', script];
  }

  get #env(): NodeJS.ProcessEnv {
    return { ...process.env, PATH: `${this.directory}/bin:${process.env['PATH'] ?? ''}` };
  }

  /** Runs a shell script on a host, and returns its output. The first failure ends the script. */
  async run(at: number, lines: string): Promise<string> {
    const { stdout } = await run('ip', this.#command(at, lines), {
      cwd: this.home(at),
      env: this.#env,
      timeout: COMMAND_MS_MAX,
      maxBuffer: 64 * 1024 * 1024,
    });
    return stdout;
  }

  /** Starts the only server of a host. */
  serve(at: number, line: string): void {
    const log = openSync(path.join(this.home(at), 'log'), 'a');
    const server = spawn('ip', this.#command(at, `exec ${line}`), {
      cwd: this.home(at),
      env: this.#env,
      stdio: ['ignore', 'ignore', log],
    });
    this.#servers.set(at, server);
  }

  /** Stops the server, and returns its exit code. */
  async stop(at: number, signal: NodeJS.Signals = 'SIGTERM'): Promise<number | null> {
    const server = this.#servers.get(at);
    this.#servers.delete(at);
    if (server === undefined || server.exitCode !== null) return server?.exitCode ?? null;
    const ended = once(server, 'exit') as Promise<[number | null]>;
    server.kill(signal);
    return (await ended)[0];
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#servers.keys()].map((at) => this.stop(at, 'SIGKILL')));
    for (const space of this.#spaces) await run('ip', ['netns', 'delete', space]);
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 10 });
  }
}
