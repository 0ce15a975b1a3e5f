/**
 * Runs the whole benchmark on the smallest clusters, for fractions of a second.
 *
 * @module-tag long
 */
import { execFile } from 'node:child_process';
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { afterEach, beforeAll, beforeEach, describe, expect, test, vi } from 'vitest';
import { setProcessPaused, startNodeCluster } from '../../bench/cluster/node-cluster.ts';
import { ProcessSupervisor } from '../../scripts/lib/processes/supervisor.ts';
import { LoadGenerator } from '../../bench/load/process.ts';
import { compiledModuleUrl, REPOSITORY_URL } from '../../bench/paths.ts';
import { rowRatio } from '../../bench/reports/ratios.ts';
import { readBenchResult, type BenchResult } from '../../bench/run/result.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { hasCapability } from '../support/capabilities.ts';
import { once } from '../support/wait.ts';

const MAIN = fileURLToPath(new URL('../../scripts/bench.mjs', import.meta.url));
const SMALL = ['--seconds', '0.3', '--warm-up', '0.01', '--rounds', '1', '--minutes', '5'];
let directory = '';

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'tangaroa-bench-test-'));
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const bench = (args: readonly string[], env = process.env) =>
  promisify(execFile)(process.execPath, [MAIN, ...args], { env });

test('the benchmark finds that Tangaroa syncs more often than plain Raft', async () => {
  const [json, csv] = ['result.json', 'result.csv'].map((name) => join(directory, name)) as [
    string,
    string,
  ];
  const timing = ['--seconds=0.3', '--windows=2', '--warm-up=0.002', '--rounds=1', '--in-flight=1'];
  const { stdout } = await bench([
    'overhead',
    '--subjects=raft:1,tangaroa:4',
    ...timing,
    '--json',
    json,
    '--csv',
    csv,
  ]);
  expect(stdout).toMatch(
    /^What tolerating traitors costs\. Tangaroa, 4 nodes, compared with plain Raft, 1 node/u,
  );
  expect(stdout).toContain('these rows began before the cost');
  expect(stdout).toMatch(/Links\swere\snot\sencrypted/u);
  const [raft, tangaroa] = readBenchResult(json).rows;
  // A put is synced once by the one node, and twice by at least three of the four.
  expect(rowRatio([raft!, tangaroa!], 'syncs')?.value).toBeGreaterThan(3);
  expect(readFileSync(csv, 'utf8').trimEnd().split('\r\n')).toHaveLength(3);
});

/** Runs the benchmark, and interrupts it when it logs `line`. */
async function interruptAt(line: string, args: readonly string[]) {
  const running = bench(args);
  running.child.stderr!.on(
    'data',
    (text: string) => text.includes(line) && running.child.kill('SIGINT'),
  );
  return (await running.catch((error: unknown) => error)) as { code: number; stdout: string };
}

test('an interrupted run reports its finished rounds', async () => {
  const json = join(directory, 'result.json');
  const args = [
    '--subjects=raft:1',
    '--in-flight=1',
    '--seconds=1',
    '--warm-up=0.01',
    '--rounds=100',
    '--json',
    json,
  ];
  const { code, stdout } = await interruptAt('round 2 of', args);
  expect([code, stdout]).toEqual([130, expect.stringContaining('one round of 1 s in 2 windows')]);
  expect(readBenchResult(json)).toMatchObject({
    incomplete: 'interrupted',
    failures: [],
    rows: [{}],
  });
});

test('--cluster loads a running cluster, and leaves only its own data, also after Ctrl-C', async () => {
  await using cluster = await RealCluster.make(4, [
    '--client=writer:writer',
    '--client=bench:writer:tangaroa-bench/',
  ]);
  await cluster.start();
  await using client = await cluster.client('writer');
  // The benchmark gets only the key that is limited to its prefix.
  const keys = join(cluster.directory, 'clients');
  for (const file of readdirSync(keys)) if (file !== 'bench.key') rmSync(join(keys, file));
  await client.put('bench/200/0', 'mine');
  const contents = async () => (await client.scanPage()).items.map((item) => item.text());
  const [data, json] = ['data.jsonl', 'result.json'].map((name) => join(directory, name)) as [
    string,
    string,
  ];
  writeFileSync(data, '{"key":"bench/200/0","value":"imported"}\n');
  const args = [
    '--cluster',
    cluster.directory,
    '--in-flight=300',
    '--reads=50',
    '--keys=600',
    '--warm-up=0.01',
  ];

  await bench([...args, '--seconds=0.3', '--rounds=1', '--data', data, '--json', json]);
  const { rows, failures } = readBenchResult(json);
  expect(failures).toEqual([]);
  expect(rows.map(({ figures }) => [figures['syncs']!.median > 0, figures['cpuUs']])).toEqual([
    [true, undefined],
    [true, undefined],
  ]);
  expect(await contents()).toEqual(['mine']);

  await expect(bench([...args, '--subjects=raft:3'])).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining('but --cluster names tangaroa:4') as string,
  });

  expect((await interruptAt('in flight', [...args, '--seconds=60'])).code).toBe(130);
  expect(await contents()).toEqual(['mine']);
});

test('Ctrl-C ends the measurement of a link', async () => {
  const running = bench(['wan', '--delay=1000ms', '--subjects=raft:3', '--directory', directory]);
  await expect
    .poll(() => readdirSync(directory, { recursive: true }).join(), { timeout: 60_000 })
    .toContain('relay.log');
  await sleep(3_000);
  running.child.kill('SIGINT');
  await expect(running).rejects.toMatchObject({ code: 130 });
});

test('a closed pipe loses no result, and a failed run keeps the file that it is compared with', async () => {
  const json = join(directory, 'result.json');
  const args = [...SMALL, '--in-flight=1', '--json', json];
  const running = bench([...args, '--subjects=raft:1']);
  for (const stream of [running.child.stdout, running.child.stderr]) stream!.destroy();
  await running;
  const failing = bench([...args, '--subjects=etcd:1', '--compare', json], {
    ...process.env,
    PATH: '',
  });
  await expect(failing).rejects.toMatchObject({ code: 1 });
  expect([json, `${json}.incomplete`].map((file) => readBenchResult(file).rows.length)).toEqual([
    1, 0,
  ]);
});

test('the report builds runs the nodes of the other clone', async () => {
  const args = ['builds', ...SMALL, '--subjects=before:1,tangaroa:1', '--in-flight=1'];
  const { stdout } = await bench([...args, '--before', fileURLToPath(REPOSITORY_URL)]);
  expect(stdout).toContain('compared with the other build');

  mkdirSync(join(directory, 'dist/cli'), { recursive: true });
  writeFileSync(
    join(directory, 'package.json'),
    '{"name":"tangaroa","exports":"./dist/cli/main.js"}',
  );
  writeFileSync(join(directory, 'dist/cli/main.js'), 'throw new Error("the other program")');
  await expect(bench([...args, '--before', directory])).rejects.toMatchObject({
    stdout: expect.stringMatching(/the\sother\sprogram/u) as string,
  });
});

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
    if (hasCapability('the figures on I/O in /proc'))
      expect(figures['rssMib']?.median).toBeGreaterThan(10);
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

test('a step with Raft’s core outlasts the first snapshot', async () => {
  const large = ['--in-flight=16', '--value-bytes=262144', '--seconds=6', '--warm-up=0.01'];
  const { stdout } = await bench(['ablation', '--subjects=chain:4', '--rounds=1', ...large]);
  expect(stdout).toContain('+ hash chain: up to');
});

test('one cluster is measured with and without watches', async () => {
  const json = join(directory, 'result.json');
  await bench(['watches', ...SMALL, '--directory', directory, '--json', json]);
  const { rows, failures } = JSON.parse(readFileSync(json, 'utf8')) as BenchResult;
  expect(failures).toEqual([]);
  expect(rows.map(({ subject }) => subject.id)).toEqual(['tangaroa:4', 'quiet-watches:4']);
});

test('failover lets a leader hang, continues it, and kills the next', async () => {
  const json = join(directory, 'result.json');
  await bench(['failover', ...SMALL, '--subjects=raft:3,etcd:3', '--kills=1', '--json', json]);
  const { outages, failures } = readBenchResult(json);
  expect(failures).toEqual([]);
  expect(outages.map(({ kills, hangs }) => [kills.length, hangs?.length])).toEqual([
    [1, 1],
    [1, 1],
  ]);
  // No follower stands for election before most of its timeout has passed.
  for (const { hangs } of outages) expect(hangs![0]!.outageMs).toBeGreaterThan(400);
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

  test('runs without the memory reducer, in nodes and in the load generator', async () => {
    using spawned = vi.spyOn(children, 'spawn');
    const programs = [{ name: 'one', program: IDLE, args: [] }];
    const cluster = startNodeCluster(directory, programs, { driver: IDLE, target: null }, children);
    await new LoadGenerator(cluster, children, join(directory, 'load.log')).end();
    // Node would pass a flag after the program's name to that program.
    expect(spawned.mock.calls.map(([name, , args]) => [name, args[0]])).toEqual([
      ['one', '--no-memory-reducer'],
      ['load', '--no-memory-reducer'],
    ]);
  });

  test('stops the process and its clock during a pause', async () => {
    const program = 'setInterval(() => process.send({ nowMs: performance.now() }), 5)';
    const args = ['--import', compiledModuleUrl('cluster/preload').href, '--eval', program];
    const logFile = join(directory, 'log');
    const child = children.spawn('one', process.execPath, args, { logFile, ipc: true });
    const readings: number[] = [];
    child.process.on('message', ({ nowMs }: { nowMs?: number }) => nowMs && readings.push(nowMs));
    await once(child.process, 'message');
    await setProcessPaused(child, true);
    await sleep(500);
    const count = readings.length;
    await sleep(2_000);
    expect(readings).toHaveLength(count);
    await setProcessPaused(child, false);
    await expect.poll(() => readings.at(-1)).toBeGreaterThan(readings[count - 1]!);
    expect(readings.at(-1)! - readings[count - 1]!).toBeLessThan(2_000);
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
