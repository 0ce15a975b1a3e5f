import { execFile, spawn, type ChildProcess } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { isPortFree } from '../../src/network/free-ports.ts';
import { runCliProcess } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { hasCapability, skipWithout } from '../support/capabilities.ts';
import { once, until } from '../support/wait.ts';

const RECORDS = 300;
const run = promisify(execFile);
let cwd = '';
beforeAll(() => {
  cwd = mkdtempSync(path.join(tmpdir(), 'tangaroa-dev-'));
  const lines = Array.from({ length: RECORDS }, (_, at) => `{"key":"k${at}","value":"v${at}"}\n`);
  writeFileSync(path.join(cwd, 'sample.jsonl'), lines.join(''));
});
const started: ChildProcess[] = [];
afterAll(async () => {
  // Processes remain only if a test failed half-way. Their nodes stop with them.
  for (const child of started.filter(
    ({ exitCode, signalCode }) => exitCode === null && signalCode === null,
  )) {
    child.kill('SIGTERM');
    await once(child, 'exit');
  }
  rmSync(cwd, { recursive: true });
});

/** Runs `dev` in the background, and returns its output and a promise for its exit. */
function spawnDev(args: readonly string[]) {
  const child = spawn(process.execPath, [CLI_MAIN_PATH, 'dev', ...args], {
    cwd,
    // Imitates a plain shell. Under npm, the program would print its commands with npx.
    env: { ...process.env, npm_command: undefined },
    stdio: ['ignore', 'ignore', 'pipe'],
  });
  started.push(child);
  let said = '';
  child.stderr.on('data', (chunk: Buffer) => (said += chunk.toString()));
  const ended = new Promise<number | null>((resolve) => child.once('exit', resolve));
  const says = async (text: string): Promise<void> => {
    await until(() => said.includes(text) || child.exitCode !== null, {
      what: `dev to print '${text}'`,
      timeoutMs: 240_000,
    });
    expect(said).toContain(text);
  };
  return { child, ended, says, said: () => said };
}

/** The process ids of the nodes, from the kernel's list of this process's children. */
function childrenOf(pid: number): number[] {
  const text = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8');
  return text.split(' ').filter(Boolean).map(Number);
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0);
    if (!hasCapability("Linux's /proc")) return true;
    // In a container, an orphan that has ended may stay as a zombie, because nothing reaps it.
    return !/^State:\s+Z/mu.test(readFileSync(`/proc/${pid}/status`, 'utf8'));
  } catch {
    return false;
  }
}

async function untilGone(pids: readonly number[]): Promise<void> {
  await expect.poll(() => pids.filter(isAlive)).toEqual([]);
}

test(
  'dev --import FILE --once imports, compares four digests and ends, and works again on the same data',
  { tags: 'long' },
  async () => {
    const args = ['dev', '--dir', 'once', '--import', 'sample.jsonl', '--once'];
    const first = await runCliProcess([...args, '--port', '0', '--json'], { cwd });
    expect(first.code).toBe(0);
    const report = JSON.parse(first.out) as {
      records: number;
      diverged: string[];
      nodes: { applied: string; stateDigest: string; role: string }[];
    };
    expect(report).toMatchObject({ records: RECORDS, diverged: [] });
    expect(report.nodes).toHaveLength(4);
    expect(new Set(report.nodes.map((node) => node.applied)).size).toBe(1);
    expect(new Set(report.nodes.map((node) => node.stateDigest)).size).toBe(1);
    expect(report.nodes.filter((node) => node.role === 'leader')).toHaveLength(1);

    const second = await runCliProcess(args, { cwd });
    expect(second.code).toBe(0);
    expect(second.out).toMatch(/^records {2}seconds {2}records\/s\n +300 /u);
    expect(second.out.match(/follower/gu)).toHaveLength(3);
    expect(second.err).toContain('on the data in once');
    const other = await runCliProcess([...args, '--nodes', '5'], { cwd });
    expect(other).toMatchObject({ code: 2 });
    expect(other.err).toContain('--nodes 5, but the cluster in once has 4');
  },
);

test(
  'dev prints commands to try, reports a node that dies, and leaves no process behind after SIGINT',
  { tags: 'long' },
  async ({ skip }) => {
    skipWithout(skip, 'the lists of child processes in /proc');
    const dev = spawnDev(['--dir', 'd', '--port', '0']);
    await dev.says('Ctrl-C stops all nodes.');
    // Pastes the printed commands into a shell, unchanged.
    const printed = [...dev.said().matchAll(/^ {2}(node .*)$/gmu)].map(([, command]) => command);
    expect(printed).toHaveLength(5);
    const pasted = await run('bash', ['-ec', printed.join('\n')], { cwd });
    expect(pasted.stdout).toMatch(/^\d+\.\d+\nkia ora\n1\n.*node1 /su);
    const told = /^Dashboard: (\S+) \(other nodes: (\d+), \d+, \d+\)$/mu.exec(dev.said()) ?? [];
    for (const dashboard of [told[1] ?? '', `http://127.0.0.1:${told[2]}/`])
      expect(await (await fetch(dashboard)).text()).toContain('<script type="module"');
    const nodes = childrenOf(dev.child.pid ?? 0);
    expect(nodes).toHaveLength(4);
    expect(dev.said()).toContain(
      `\nProcess ids: ${nodes.map((pid, at) => `node${at + 1} ${pid}`).join(', ')}\n`,
    );
    process.kill(nodes[3] ?? 0, 'SIGKILL');
    await dev.says(
      'node4 was killed by SIGKILL; its log is d/logs/node4.log; the other nodes keep running;',
    );
    expect(dev.said()).toMatch(
      /start it again in another terminal: node \S+ start d\/node4 --admin \d+\n/u,
    );
    expect(await runCliProcess(['get', 'greeting', '--cluster', 'd'], { cwd })).toMatchObject({
      out: 'kia ora\n',
    });
    // Starts the node like a user who follows the message.
    const again4 = spawn(process.execPath, [CLI_MAIN_PATH, 'start', 'd/node4'], {
      cwd,
      stdio: 'ignore',
    });
    started.push(again4);
    const port = Number(/127\.0\.0\.1:\d+ … 127\.0\.0\.1:(\d+)/u.exec(dev.said())?.[1]);
    await until(async () => !(await isPortFree('127.0.0.1', port)), { intervalMs: 50 });
    process.kill(nodes[2] ?? 0, 'SIGKILL');
    await dev.says('node3.log; the other nodes keep running; start it again in another terminal');
    again4.kill('SIGTERM');
    await once(again4, 'exit');
    process.kill(nodes[1] ?? 0, 'SIGKILL');
    await dev.says(
      'node2.log; 1 of 4 nodes are still running, and writes need 3; start it again in another terminal',
    );
    dev.child.kill('SIGINT');
    expect(await dev.ended).toBe(0);
    await untilGone(nodes);
  },
);

test('dev leaves no process behind after SIGKILL', async () => {
  const dev = spawnDev(['--dir', 'killed', '--port', '0', '--nodes', '1']);
  await dev.says('Ctrl-C stops all nodes.');
  const node = Number(/^Process ids: node1 (\d+)$/mu.exec(dev.said())?.[1]);
  expect(isAlive(node)).toBe(true);
  dev.child.kill('SIGKILL');
  await untilGone([node]);
});

test(
  "dev ends when npm is stopped, although npm's shell passes no signal on",
  { tags: 'long' },
  async ({ skip }) => {
    skipWithout(skip, 'the lists of child processes in /proc');
    const script = '"$0" "$1" dev --dir npm --port 0; true';
    const shell = spawn('sh', ['-c', script, process.execPath, CLI_MAIN_PATH], {
      cwd,
      env: { ...process.env, npm_command: 'start', npm_lifecycle_event: 'start' },
      stdio: ['ignore', 'ignore', 'pipe'],
    });
    started.push(shell);
    let said = '';
    shell.stderr.on('data', (chunk: Buffer) => (said += chunk.toString()));
    await expect.poll(() => said).toContain('Ctrl-C stops all nodes.');
    const [dev = 0] = childrenOf(shell.pid ?? 0);
    const nodes = childrenOf(dev);
    expect(nodes).toHaveLength(4);
    shell.kill('SIGTERM');
    await untilGone([dev, ...nodes]);
  },
);

test(
  'an error about a port in use has one line, and nothing is created',
  { tags: 'long' },
  async () => {
    const dev = spawnDev(['--dir', 'ports', '--port', '0']);
    await dev.says('Ctrl-C stops all nodes.');
    const port = /nodes run at 127\.0\.0\.1:(\d+)/u.exec(dev.said())?.[1] ?? '';
    const more = ['--service', 'etcd', '--import', 'sample.jsonl', '--once'];
    const taken = await runCliProcess(['dev', '--dir', 'other', '--port', port, ...more], { cwd });
    expect(taken).toMatchObject({ code: 8, out: '' });
    expect(taken.err).toMatch(
      /^tangaroa: 127\.0\.0\.1:\d+ is taken by another process; [^\n]*\n$/u,
    );
    const advice = 'dev --service etcd --import sample.jsonl --once --dir other --port 0';
    expect(taken.err).toContain(advice);
    expect(() => readFileSync(path.join(cwd, 'other/genesis.json'))).toThrow('ENOENT');
    const same = await runCliProcess(['dev', '--dir', 'ports'], { cwd });
    expect(same.err).toContain('is this cluster running already?');
    dev.child.kill('SIGTERM');
    expect(await dev.ended).toBe(0);
  },
);
