/**
 * Runs the whole benchmark on the smallest cluster, with one node, for a fraction of a second.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, beforeAll, beforeEach, describe, expect, test } from 'vitest';
import { ProcessSupervisor } from '../../bench/cluster/supervisor.ts';
import { startNodeCluster } from '../../bench/cluster/node-cluster.ts';
import { compiledModuleUrl } from '../../bench/paths.ts';
import type { BenchResult } from '../../bench/run/result.ts';

const MAIN = fileURLToPath(new URL('../../scripts/bench.mjs', import.meta.url));
const SMALL = ['--seconds', '0.3', '--warm-up', '0.01', '--rounds', '1', '--minutes', '5'];
let directory = '';

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'tangaroa-bench-test-'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const bench = (args: readonly string[], env = process.env) =>
  promisify(execFile)(process.execPath, [MAIN, ...args], { env });

test('the benchmark measures puts in a closed and an open loop, and can make the page later', async () => {
  const json = join(directory, 'result.json');
  const small = [...SMALL, '--subjects', 'tangaroa:1', '--directory', directory];
  const { stdout } = await bench([...small, '--in-flight=1', '--rates=50', '--json', json]);
  expect(stdout).toContain('put 200 B, 1 in flight');
  // Nothing of the cluster remains.
  expect(readdirSync(directory)).toEqual(['result.json']);

  const result = JSON.parse(readFileSync(json, 'utf8')) as BenchResult;
  expect(result.failures).toEqual([]);
  expect(result.rows.map(({ workload }) => workload.id)).toContain('put-200-open-50');
  for (const { figures } of result.rows) {
    expect(figures['perSecond']?.median).toBeGreaterThan(0);
    expect(figures['syncs']?.median).toBeGreaterThan(0);
    if (process.platform === 'linux') expect(figures['rssMib']?.median).toBeGreaterThan(10);
  }

  const html = join(directory, 'page.html');
  const again = await bench(['--from', json, '--compare', json, '--html', html]);
  expect(again.stdout).toContain('Beside the earlier run');
  expect(readFileSync(html, 'utf8')).toMatch(/^<!doctype html>/u);
});

test('the programs of the ablation serve puts', async () => {
  const json = join(directory, 'result.json');
  const steps = ['--subjects=broadcast:4,phases:4', '--in-flight=1', '--directory', directory];
  await bench(['ablation', ...SMALL, ...steps, '--json', json]);
  const { rows, failures } = JSON.parse(readFileSync(json, 'utf8')) as BenchResult;
  expect(failures).toEqual([]);
  expect(rows.map(({ subject }) => subject.id)).toEqual(['broadcast:4', 'phases:4']);
});

test('one cluster is measured with and without watches', async () => {
  const json = join(directory, 'result.json');
  await bench(['watches', ...SMALL, '--directory', directory, '--json', json]);
  const { rows, failures } = JSON.parse(readFileSync(json, 'utf8')) as BenchResult;
  expect(failures).toEqual([]);
  expect(rows.map(({ subject }) => subject.id)).toEqual(['tangaroa:4', 'quiet-watches:4']);
});

test('over links with a delay, no put is faster than the delays of its path', async () => {
  const json = join(directory, 'result.json');
  const far = ['--delay=20ms', '--subjects=raft:3', '--in-flight=1', '--directory', directory];
  await bench(['wan', ...SMALL, ...far, '--json', json]);
  const { rows, links, failures } = JSON.parse(readFileSync(json, 'utf8')) as BenchResult;
  expect(failures).toEqual([]);
  expect(links?.distantMs).toBeGreaterThanOrEqual(39);
  expect(rows[0]?.figures['p50Ms']?.min).toBeGreaterThanOrEqual(4 * 19);
});

test('if a cluster cannot start, the command reports it, and ends with exit code 1', async () => {
  // Without a PATH, etcd cannot be found.
  const env = { ...process.env, PATH: '' };
  const args = [...SMALL, '--subjects=etcd:1', '--in-flight=1', '--directory', directory];
  await expect(bench(args, env)).rejects.toMatchObject({
    code: 1,
    stdout: expect.stringMatching(/FAILED in round 1.*could not be started/u) as string,
  });
});

test('wrong arguments end the command with exit code 2 before anything starts', async () => {
  await expect(bench(['overhead', '--subjects=paxos:3'])).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining("'paxos:3' is not a subject") as string,
  });
});

describe('the module that each node preloads', () => {
  const IDLE = new URL('../fixtures/bench/idle.mjs', import.meta.url);
  const children = new ProcessSupervisor(new AbortController().signal);

  // The launcher compiles the module.
  beforeAll(async () => void (await bench(['--help'])));
  afterEach(() => children.end());

  test('reports the delay of the event loop', async () => {
    const programs = [{ name: 'one', program: IDLE, args: [] }];
    const cluster = startNodeCluster(directory, programs, { driver: IDLE, target: null }, children);
    // A process that is still starting on a busy machine reports nothing.
    await expect
      .poll(async () => (await cluster.loopDelays())['one'], { timeout: 60_000 })
      .toBeGreaterThanOrEqual(0);
  });

  test('ends the process when the benchmark has ended', async () => {
    const args = ['--import', compiledModuleUrl('cluster/preload').href, fileURLToPath(IDLE)];
    const logFile = join(directory, 'log');
    const child = children.spawn('one', process.execPath, args, { logFile, ipc: true });
    child.process.send('loop-delay');
    await once(child.process, 'message');
    child.process.disconnect();
    expect(await child.ended).toMatch(/SIGTERM/u);
  });
});
