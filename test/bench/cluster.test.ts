/**
 * Uses real idle processes to test which exits count as failures, and that no process is left behind.
 *
 * @module-tag long
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { ProcessSupervisor } from '../../scripts/lib/processes/supervisor.ts';
import { startProcessCluster } from '../../bench/cluster/process-cluster.ts';

const IDLE = fileURLToPath(new URL('../fixtures/bench/idle.mjs', import.meta.url));
let directory = '';
let stop = new AbortController();
let children = new ProcessSupervisor(stop.signal);

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'tangaroa-bench-test-'));
  stop = new AbortController();
  children = new ProcessSupervisor(stop.signal);
});

afterEach(async () => {
  await children.end();
  rmSync(directory, { recursive: true, force: true });
});

function start(...args: string[]) {
  const logFile = join(directory, 'one.log');
  const spawn = () => children.spawn('one', process.execPath, [IDLE, ...args], { logFile });
  return startProcessCluster({
    driver: '',
    target: null,
    starts: [{ name: 'one', start: spawn }],
  });
}

const isAlive = (pid: number) => {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
};

test('an unexpected end of a process is reported with its last message', async () => {
  const cluster = start('the disk is gone');
  await expect(cluster.failure).rejects.toThrow(/one ended with exit code 3: the disk is gone/u);
  expect(cluster.processes()).toEqual([]);
});

test('an expected kill is no failure, and the process can restart', async () => {
  const cluster = start();
  const [before] = cluster.processes();
  cluster.expectKill();
  process.kill(before?.pid ?? 0, 'SIGKILL');
  await cluster.restart('one');
  const [after] = cluster.processes();
  expect(after?.pid).not.toBe(before?.pid);
  process.kill(after?.pid ?? 0, 'SIGKILL');
  await expect(cluster.failure).rejects.toThrow(/SIGKILL/u);
});

test('after a stop, no process is left, and none can be started', async () => {
  const cluster = start();
  const [{ pid } = { pid: 0 }] = cluster.processes();
  stop.abort(new Error('stopped'));
  await children.end();
  expect(isAlive(pid)).toBe(false);
  expect(() => start()).toThrow(/stopped/u);
});
