/**
 * Tests a node as a server process, whatever happens to its log, its terminal, and the process that started it.
 *
 * @module-tag long
 */
import { spawn, spawnSync, type ChildProcess } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import type { TangaroaClient } from '../../src/client/client.ts';
import { EXIT_CODES } from '../../src/cli/exit-codes.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { once, until } from '../support/wait.ts';

let cluster: RealCluster;
let client: TangaroaClient;
const shells: ChildProcess[] = [];

/** Starts the node, and records its process id and its exit code. */
const NODE = `sh -c 'echo $$ > pid; exec "$NODE" "$MAIN" start "$DIRECTORY"'; echo $? > code`;
/** Fills standard error until a write waits for a reader. */
const FILL = 'timeout 0.5 yes >&2';

beforeAll(async () => {
  cluster = await RealCluster.make(1, ['--protocol', 'raft']);
  client = await cluster.client('writer');
  writeFileSync(path.join(cluster.cwd, 'node.sh'), NODE);
  writeFileSync(path.join(cluster.cwd, 'filled.sh'), `${FILL}; ${NODE}`);
});
afterAll(async () => {
  await client.close();
  await cluster[Symbol.asyncDispose]();
});
afterEach(() => {
  for (const { pid = 0 } of shells.splice(0)) signal(-pid, 'SIGKILL');
});

/** Sends a signal to a process, or to the group `-pid`, if it still exists. */
function signal(pid: number, name: NodeJS.Signals): void {
  if (Math.abs(pid) < 2) throw new Error('0, 1 and -1 are not processes of a test');
  try {
    process.kill(pid, name);
  } catch {
    // The process has already ended.
  }
}

interface RunOptions {
  readonly directory?: string;
  readonly npm?: string;
}

/** Runs a shell command in its own process group. */
function run(line: string, { directory, npm }: RunOptions = {}): ChildProcess {
  for (const name of ['pid', 'code']) rmSync(path.join(cluster.cwd, name), { force: true });
  const shell = spawn('sh', ['-c', line], {
    cwd: cluster.cwd,
    stdio: ['ignore', 'pipe', 'ignore'],
    detached: true,
    env: {
      ...process.env,
      NODE: process.execPath,
      MAIN: CLI_MAIN_PATH,
      DIRECTORY: directory ?? cluster.dataDirectory('node1'),
      npm_command: npm,
      npm_lifecycle_event: npm,
    },
  });
  shells.push(shell);
  return shell;
}

async function note(name: 'pid' | 'code'): Promise<number> {
  const file = path.join(cluster.cwd, name);
  const read = (): string => (existsSync(file) ? readFileSync(file, 'utf8') : '');
  await until(() => read() !== '', { what: `the shell to write the node's ${name}` });
  return Number(read());
}

function listens(): Promise<boolean> {
  const [, port] = cluster.genesis.document.voters[0]?.address.split(':') ?? [];
  return new Promise((resolve) => {
    const socket = connect(Number(port), '127.0.0.1', () => resolve(true));
    socket.once('error', () => resolve(false));
    socket.once('connect', () => socket.destroy());
  });
}

/** The node's process id, once it listens. */
async function started(line: string, options: RunOptions = {}): Promise<number> {
  run(line, options);
  await until(listens, { what: 'the node to listen', intervalMs: 50 });
  return note('pid');
}

async function servesAndStops(pid: number): Promise<void> {
  await client.put('a', '1');
  signal(pid, 'SIGTERM');
  expect(await note('code')).toBe(0);
}

test.each([
  ['a pipe that nobody reads', 'sh filled.sh 2>&1 | sleep 60'],
  ['a terminal that is stopped', 'script -qc "sh filled.sh" /dev/null | sleep 60'],
  ['a pipe whose reader is gone', '{ sleep 0.2; sh node.sh; } 2>&1 | true'],
  ['a full disk', 'sh node.sh 2> /dev/full'],
])('%s as its log neither stops a node, nor keeps it from stopping', async (_name, line) => {
  await servesAndStops(await started(line));
});

/** Without the right to make a process namespace, as in most containers, this cannot be tested. */
const UNSHARE = 'exec unshare --pid --fork --kill-child';
const canUnshare = spawnSync('sh', ['-c', `${UNSHARE} true`]).status === 0;

test.runIf(canUnshare)('a node as process 1 of a container ends properly', async () => {
  const container = run(`${UNSHARE} "$NODE" "$MAIN" start "$DIRECTORY"`);
  await until(listens, { what: 'the node to listen', intervalMs: 50 });
  const { pid = 0 } = container;
  const node = Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8'));
  signal(node, 'SIGTERM');
  expect(await once(container, 'exit')).toEqual([0, null]);
});

test('a slow reader gets the last message of a node, but the node does not wait for a reader that is gone', async () => {
  const refused = { directory: 'nowhere' };
  const heard = run('sh filled.sh 2>&1 | { sleep 1; tail -n 1; }', refused);
  let text = '';
  heard.stdout?.on('data', (chunk: Buffer) => (text += chunk.toString()));
  expect(await note('code')).toBe(EXIT_CODES.environment);
  await expect.poll(() => text).toMatch(/^tangaroa: nowhere: does not exist/u);
  for (const line of ['sh filled.sh 2>&1 | sleep 60', '{ sleep 0.2; sh node.sh; } 2>&1 | true']) {
    run(line, refused);
    expect(await note('code')).toBe(EXIT_CODES.environment);
  }
});

test('SIGHUP ends a node in a terminal, but not as a service or under nohup', async () => {
  const service = await started('sh node.sh');
  signal(service, 'SIGHUP');
  await sleep(200);
  await servesAndStops(service);
  const inTerminal = await started('script -qc "sh node.sh" /dev/null');
  signal(inTerminal, 'SIGHUP');
  expect(await note('code')).toBe(0);
});

/** A signal to npx also ends the shell with which npx started the node, and this shell passes no signal on. */
test('under npx, a node ends with npx, unless a hangup under nohup ended npx', async () => {
  const hasStopped = (): boolean =>
    readFileSync(path.join(cluster.cwd, 'log'), 'utf8').includes('"code":"stopped"');
  const ended = await started('sh node.sh 2> log', { npm: 'npx' });
  // The port is open while the node still starts, and an aborted start logs no stop.
  await client.put('a', '1');
  const [, parent] = /^PPid:\s+(\d+)/mu.exec(readFileSync(`/proc/${ended}/status`, 'utf8')) ?? [];
  signal(Number(parent), 'SIGTERM');
  await until(hasStopped, { intervalMs: 50 });

  const hungUp = await started('sh node.sh 2> log', { npm: 'npx' });
  signal(-(shells.at(-1)?.pid ?? 0), 'SIGHUP');
  // Longer than the node needs to notice that its parent is gone.
  await sleep(1_500);
  await client.put('a', '2');
  signal(hungUp, 'SIGTERM');
  await until(hasStopped, { intervalMs: 50 });
});
