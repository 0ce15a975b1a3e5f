/**
 * `tangaroa lock` among other processes: shells, pipes, terminals, other locks, sudo and containers.
 *
 * @module-tag long
 */
import { spawnSync } from 'node:child_process';
import { chmodSync, cpSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, beforeEach, expect, onTestFinished, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { Jobs } from '../cli/jobs.ts';
import { skipWithout } from '../support/capabilities.ts';
import { once } from '../support/wait.ts';

const POLL = { interval: 100 };
let cluster: RealCluster;
let jobs: Jobs;

beforeAll(async () => {
  cluster = await RealCluster.make(1);
  await cluster.start();
});
afterAll(() => cluster[Symbol.asyncDispose]());
beforeEach(({ skip }) => {
  skipWithout(skip, 'the lists of child processes in /proc');
  jobs = new Jobs();
  symlinkSync(CLI_MAIN_PATH, inFolder('tangaroa'));
});

const inFolder = (name: string): string => path.join(jobs.folder, name);
const breakLock = (key: string) => cluster.run(['delete', `${key}#lock-token`]);

/** Starts a script in a session of its own. Its output goes to the file `out`. */
function run(script: string) {
  const PATH = [jobs.folder, path.dirname(process.execPath), process.env['PATH']].join(':');
  const env = { PATH, TANGAROA_CLUSTER: cluster.directory, TANGAROA_TIMEOUT: '60s' };
  const child = jobs.start(`exec >> out 2>&1; ${script}`, env, true);
  onTestFinished(() => void child.kill('SIGKILL'));
  const ended = once(child, 'exit', 120_000).then(([code, signal]) => code ?? signal);
  return { pid: child.pid!, ended };
}

function childrenOf(pid: number): number[] {
  const text = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8');
  return text.split(' ').filter(Boolean).map(Number);
}

const guardsOf = (pid: number): number[] =>
  childrenOf(pid).filter((one) => readFileSync(`/proc/${one}/cmdline`).includes('command-guard'));

test('a lost lock ends its job and a nested one, but no daemon, and no other lock of the script', async () => {
  writeFileSync(
    inFolder('job'),
    `(setsid sh work daemon &); (sh work orphan &); timeout 2m sh work grouped &
    tangaroa lock inner -- sh work nested`,
  );
  run(`tangaroa lock other -- sh work other &
    tangaroa lock --ttl=12s outer -- sh job; echo $? > code; sh work caller`);
  const names = ['orphan', 'grouped', 'nested', 'daemon', 'other'];
  await jobs.started(...names);
  await breakLock('outer');
  await jobs.started('caller');
  expect([jobs.read('code'), jobs.alive(...names)]).toEqual(['124\n', ['daemon', 'other']]);
  expect(jobs.read('nested.signals')).toBe('TERM\n');
});

test('the loss of an inner lock leaves the outer command alone', async () => {
  run(
    `tangaroa lock a -- sh -c 'sh work sibling & tangaroa lock --ttl=12s b -- sh work inner; sh work outer'`,
  );
  await jobs.started('inner', 'sibling');
  await breakLock('b');
  await jobs.started('outer');
  expect(jobs.alive('inner', 'sibling', 'outer')).toEqual(['sibling', 'outer']);
});

test.for([
  ['process', ''],
  ['group', ''],
  ['service', ''],
  ['process', 'setsid'],
  ['group', 'setsid'],
  ['service', 'setsid'],
])('SIGTERM to the %s arrives once [%s]', async ([reach, prefix]) => {
  const { pid, ended } = run(
    `exec tangaroa lock --ttl=12s once -- ${prefix} sh -c 'sh work job stays; true'`,
  );
  await jobs.started('job');
  await sleep(300);
  const others = reach === 'service' ? [...childrenOf(pid), Number(jobs.read('job'))] : [];
  for (const target of [reach === 'group' ? -pid : pid, ...others]) process.kill(target, 'SIGTERM');
  expect([await ended, jobs.read('job.signals'), jobs.alive('job')]).toEqual([143, 'TERM\n', []]);
});

test('the job ends if tangaroa is killed, even after its first guard was', async () => {
  const { pid } = run(`exec tangaroa lock killed -- sh -c 'timeout 2m sh work job; true'`);
  await jobs.started('job');
  const [first] = guardsOf(pid);
  process.kill(first!, 'SIGKILL');
  await expect.poll(() => guardsOf(pid).filter((one) => one !== first), POLL).toHaveLength(1);
  await sleep(200);
  process.kill(-pid, 'SIGKILL');
  await expect.poll(() => jobs.alive('job'), POLL).toEqual([]);
});

test('the job of a paused tangaroa has ended when the next holder begins', async () => {
  const { pid, ended } = run('exec tangaroa lock --ttl=12s paused -- sh work job stays');
  await jobs.started('job');
  process.kill(pid, 'SIGSTOP');
  await cluster.run(['lock', 'paused', '--', 'true']);
  expect([jobs.alive('job'), jobs.read('job.signals')]).toEqual([[], 'TERM\n']);
  process.kill(pid, 'SIGCONT');
  expect(await ended).toBe(124);
});

test('without a guard, the command does not start', async () => {
  const root = path.join(CLI_MAIN_PATH, '../../..');
  for (const name of ['package.json', 'dist/cli', 'dist/bundle', 'dist/network'])
    cpSync(path.join(root, name), inFolder(name), { recursive: true });
  symlinkSync(path.join(root, 'node_modules'), inFolder('node_modules'));
  rmSync(inFolder('dist/cli/command-guard.js'));
  expect(await run('node dist/cli/main.js lock unguarded -- echo began').ended).toBe(125);
  expect(jobs.read('out')).toMatch(/^tangaroa: cannot start the command's guard [^\n]*\n$/u);
});

test('Ctrl-C stops a script, also while it waits, but an exit code of 130 is only passed on', async ({
  skip,
}) => {
  skipWithout(skip, 'bash');
  const loop = `exec bash -c 'for host in a b; do tangaroa lock deploy -- sh work $host; done'`;
  const { pid, ended } = run(loop);
  await jobs.started('a');
  // The unit is missing, so a warning shows that the wait begins.
  const waiter = run('exec tangaroa lock --timeout=100 deploy -- true');
  await jobs.started('out');
  process.kill(waiter.pid, 'SIGINT');
  expect(await waiter.ended).toBe('SIGINT');
  process.kill(-pid, 'SIGINT');
  expect([await ended, jobs.read('b')]).toEqual(['SIGINT', '']);
  expect(await run(`exec tangaroa lock --no-wait deploy -- sh -c 'exit 130'`).ended).toBe(130);
});

test('a waiting lock leaves shared pipes blocking', async () => {
  run('tangaroa lock pipe -- sh work holder');
  await jobs.started('holder');
  run(`true | sh -c 'echo $$ > waiter; exec tangaroa lock --timeout=100 pipe -- true' 2>&1 | cat`);
  await jobs.started('out');
  const flagsOf = (fd: number) =>
    /flags:\s*(\d+)/u.exec(
      readFileSync(`/proc/${Number(jobs.read('waiter'))}/fdinfo/${fd}`, 'utf8'),
    )![1]!;
  expect([0, 1, 2].map((fd) => Number.parseInt(flagsOf(fd), 8) & 0o4000)).toEqual([0, 0, 0]);
});

test('nohup protects the command, and a missing program still gives 125', async () => {
  const script =
    'tangaroa lock hup -- missing; echo $? > code; tangaroa lock hup -- sh work job; true';
  const { pid } = run(`exec nohup sh -c '${script}'`);
  await jobs.started('job');
  process.kill(-pid, 'SIGHUP');
  await sleep(1_000);
  expect([jobs.read('code'), jobs.alive('job')]).toEqual(['125\n', ['job']]);
});

test('the command can read from the terminal', async ({ skip }) => {
  skip(spawnSync('script', ['--version']).status !== 0, 'needs script');
  writeFileSync(inFolder('ask'), 'read word < /dev/tty; echo "$word" > answer; touch asked');
  const typist = 'echo secret; while [ -e work ] && [ ! -e asked ]; do sleep 0.1; done';
  await run(`{ ${typist}; } | script -qc 'tangaroa lock tty -- sh ask' /dev/null`).ended;
  expect(jobs.read('answer')).toBe('secret\n');
});

test('a word that is not UTF-8 is refused', async () => {
  expect(await run(`tangaroa lock word -- touch "$(printf 'caf\\351')"`).ended).toBe(125);
  expect(jobs.read('out')).toContain('of the command is not UTF-8');
});

test.for([
  ['its own', '--mount-proc', `sh -c 'sh work job; true'`],
  ['a foreign', '', 'sh work job'],
])(
  'as process 1 with %s /proc, it ends the job of a lost lock',
  async ([, flag, job], { skip }) => {
    skipWithout(skip, 'the right to make a PID namespace');
    const key = `init${flag}`;
    const { ended } = run(
      `exec unshare --pid --kill-child ${flag} tangaroa lock --ttl=12s ${key} -- ${job}`,
    );
    await jobs.started('job');
    await breakLock(key);
    expect([await ended, jobs.read('job.signals')]).toEqual([124, 'TERM\n']);
  },
);

test('under sudo, it names the processes that it may not end, and waits for them', async ({
  skip,
}) => {
  skipWithout(skip, 'root');
  skipWithout(skip, 'the right to make a PID namespace');
  skip(spawnSync('sudo', ['-V']).status !== 0, 'needs sudo');
  cpSync(cluster.directory, inFolder('c'), {
    recursive: true,
    filter: (file) => !file.endsWith('node1'),
  });
  // Node may be installed where only root can read it.
  cpSync(process.execPath, inFolder('node'));
  writeFileSync(
    inFolder('sudoers'),
    'Defaults !fqdn, !pam_acct_mgmt\nnobody ALL=(ALL) NOPASSWD: ALL\n',
    { mode: 0o440 },
  );
  chmodSync(jobs.folder, 0o777);
  // Only the new mount namespace sees these rules.
  const script = `chown -R nobody c && mount --bind sudoers /etc/sudoers &&
    setpriv --reuid=nobody tangaroa lock --cluster=c --ttl=12s sudo -- sh -c "sudo sh work job stays; true"`;
  const { ended } = run(`exec unshare --pid --kill-child --mount-proc sh -c '${script}'`);
  await jobs.started('job');
  await breakLock('sudo');
  const warning = new RegExp(
    `may not end the command's processes .*\\b${Number(jobs.read('job'))}\\b`,
    'u',
  );
  await expect.poll(() => jobs.read('out'), POLL).toMatch(warning);
  expect(await Promise.race([ended, sleep(1_000, 'waits')])).toBe('waits');
  rmSync(inFolder('work'));
  expect(await ended).toBe(124);
});
