/**
 * Simulated Linux machines. Each has its own network, processes, users and root directory, in which the programs of this
 * machine are mounted read-only. `stand-ins/` replaces those that need systemd, SSH or the internet. The hosts change
 * nothing outside, no traffic leaves them, and their processes end with this one.
 */
import { execFile, spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import process from 'node:process';
import { promisify } from 'node:util';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { findTool } from '../../scripts/test/tools.mjs';

const run = promisify(execFile);
const COMMAND_MS_MAX = 120_000;
const NAMESPACES = ['--net', '--mount', '--pid', '--fork', '--kill-child'];
const PATH = '/stand-ins:/usr/local/bin:/node/bin:/usr/sbin:/usr/bin:/sbin:/bin';
/** The programs that this machine may have outside that path. */
const TOOLS = [findTool('etcdctl'), findTool('jq')].join(' ');

/** Fills the root directory of a host, and then waits for the end of its input, as the host's process 1. */
const BOOT = `
set -e
share() { mkdir -p "$2"; mount --bind -o ro "$1" "$2"; }
mkdir -p dev etc/{default,pam.d,systemd/system} hosts opt proc run var/{lib,log}
mkdir -m 700 root; mkdir -m 1777 tmp
for each in usr bin sbin lib lib64; do
  if [ -L /$each ]; then cp -P /$each .; elif [ -d /$each ]; then share /$each $each; fi
done
mount -t tmpfs -o mode=755 none usr/local/bin
for each in $TOOLS; do own=usr/local/bin/$(basename $each); touch $own; mount --bind -o ro $each $own; done
for each in null urandom; do touch dev/$each; mount --bind /dev/$each dev/$each; done
mount -t proc none proc
mount --bind .. hosts
share "$REPO" build
share "$REPO/node_modules" build/node_modules
share "$REPO/test/docs/stand-ins" stand-ins
share "$NODE_PREFIX" node
echo root:x:0:0::/root:/bin/bash > etc/passwd
echo root:x:0: > etc/group
echo USERGROUPS_ENAB yes > etc/login.defs
echo 127.0.0.1 localhost > etc/hosts
printf '%s required pam_permit.so\\n' auth account session > etc/pam.d/runuser
touch root/.profile
ip link set lo up
echo booted
read || true`;

export function canSimulateHosts(): boolean {
  const probe = [...NAMESPACES, '--mount-proc', 'ip', 'link', 'add', 'type', 'veth'];
  return spawnSync('unshare', probe).status === 0;
}

export class Hosts implements AsyncDisposable {
  readonly #directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-hosts-'));
  /** The process that holds the namespaces of each host. Host 0 is the switch between the others. */
  readonly #holders: ChildProcess[] = [];

  /** Starts the hosts 1 to `count`. Host `n` has the address 10.0.0.n. */
  async boot(count: number): Promise<void> {
    await this.#bootOne(0);
    await this.run(0, 'ip link add bridge type bridge && ip link set bridge up');
    for (let at = 1; at <= count; at++) {
      const pid = await this.#bootOne(at);
      const port = `link add port${at} up master bridge type veth peer name eth0 netns ${pid}`;
      await run('nsenter', [
        `--target=${this.#holders[0]?.pid}`,
        '--net',
        'ip',
        ...port.split(' '),
      ]);
      await this.run(at, `ip link set eth0 up && ip address add 10.0.0.${at}/16 dev eth0`);
    }
  }

  async #bootOne(at: number): Promise<number | undefined> {
    mkdirSync(this.pathOf(at, '/'), { mode: 0o755 });
    const holder = spawn('unshare', [...NAMESPACES, 'bash', '--norc', '-c', BOOT], {
      cwd: this.pathOf(at, '/'),
      env: { PATH, TOOLS, REPO: REPO_ROOT, NODE_PREFIX: path.resolve(process.execPath, '../..') },
      stdio: ['pipe', 'pipe', 'inherit'],
    });
    this.#holders[at] = holder;
    await once(holder.stdout, 'readable', { signal: AbortSignal.timeout(COMMAND_MS_MAX) });
    if (holder.stdout.read() === null) throw new Error(`host ${at} did not boot`);
    return holder.pid;
  }

  /** Where this process finds a file of a host. */
  pathOf(at: number, file: string): string {
    return path.join(this.#directory, String(at), file);
  }

  /** Runs a script in a login shell of root. Returns its output and its messages, and rejects unless it exits with 0. */
  async run(at: number, script: string): Promise<{ stdout: string; stderr: string }> {
    const { pid } = this.#holders[at] ?? {};
    const enter = [`--target=${pid}`, '--net', '--mount', `--pid=/proc/${pid}/ns/pid_for_children`];
    const shell = ['bash', '--norc', '-o', 'pipefail', '-c', `cd && . .profile || exit\n${script}`];
    const result = run('nsenter', [...enter, 'chroot', this.pathOf(at, '/'), ...shell], {
      env: { PATH, HOME: '/root' },
      timeout: COMMAND_MS_MAX,
    });
    return result.catch((error: { code?: number; stdout: string; stderr: string }) => {
      const end = error.code ?? 'a timeout';
      throw new Error(`host ${at}: ${script}\nended with ${end}:\n${error.stdout}${error.stderr}`);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const running = this.#holders.filter(({ exitCode }) => exitCode === null);
    const ends = running.map((holder) => once(holder, 'exit'));
    for (const holder of running) holder.stdin?.end();
    await Promise.all(ends);
    // The mounts exist only in the hosts' namespaces, so this deletes nothing that they share.
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 10 });
  }
}
