/** Which processes are a command's, and how they are ended. */
import { spawnSync } from 'node:child_process';
import { pathToFileURL } from 'node:url';
import { beforeEach, expect, test } from 'vitest';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { describeProcess, listWithPs } from '../../src/cli/process-list.ts';
import { skipWithout } from '../support/capabilities.ts';
import { once } from '../support/wait.ts';
import { Jobs } from './jobs.ts';

beforeEach(({ skip }) => skipWithout(skip, "Linux's /proc"));

test('descendants and orphans are ended, but no daemon, neighbour or other command', async () => {
  const jobs = new Jobs();
  const tree = jobs.startTree(`(sh work orphan &); (setsid sh work daemon &)
    (env -i sh work bare & until [ -e seen ]; do sleep 0.05; done)
    timeout 1m sh work grouped & setsid -w sh work attached & sh work child`);
  jobs.startTree('(sh work other &)');
  // It only quotes the marker.
  jobs.start('sh work neighbour', { COPY: tree.state.marker });
  await jobs.started('bare');
  tree.track();
  await once(jobs.start('touch seen'), 'exit');
  const names = ['orphan', 'bare', 'grouped', 'attached', 'child', 'daemon', 'other', 'neighbour'];
  await jobs.started(...names);
  expect(await tree.end(30_000)).toEqual([]);
  expect(jobs.alive(...names)).toEqual(['daemon', 'other', 'neighbour']);
});

test('SIGTERM comes once, also to a paused process, and SIGKILL after the grace', async () => {
  const jobs = new Jobs();
  const tree = jobs.startTree(
    'sh work paused & sh work told stays & setsid -w sh work stubborn stays',
  );
  const names = ['paused', 'told', 'stubborn'];
  await jobs.started(...names);
  process.kill(Number(jobs.read('paused')), 'SIGSTOP');
  const hadSigterm = ({ pid }: { pid: number }) => pid === Number(jobs.read('told'));
  await Promise.all([tree.end(1_000, hadSigterm), tree.end(1_000)]);
  expect(names.map((name) => jobs.read(`${name}.signals`))).toEqual(['TERM\n', '', 'TERM\n']);
  expect(jobs.alive(...names)).toEqual([]);
});

test('ps, which other systems use, agrees with /proc', () => {
  const { pid, parent, group } = describeProcess(process.pid)!;
  expect(listWithPs()).toContainEqual(expect.objectContaining({ pid, parent, group }));
});

/** Runs as process 1 of a PID namespace, where it can choose the next id. */
function inNamespace(flags: string[], code: string): string {
  const url = (file: string): string => new URL(file, pathToFileURL(CLI_MAIN_PATH)).href;
  const program = `
    import { spawn } from 'node:child_process';
    import { once } from 'node:events';
    import { writeFileSync } from 'node:fs';
    import { setTimeout as sleep } from 'node:timers/promises';
    import { ProcessTree } from '${url('process-tree.js')}';
    import { signalProcess } from '${url('process-list.js')}';
    const tree = new ProcessTree({ marker: 'MARK=1', sessions: [0], members: {}, killMs: null });
    const startAs = (pid, env) => {
      writeFileSync('/proc/sys/kernel/ns_last_pid', String(pid - 1));
      return spawn('/bin/sleep', ['60'], { env });
    };
    const end = async (child) => { child.kill('SIGUSR2'); await once(child, 'exit'); await sleep(30); };
    ${code}
    process.exit();`;
  const args = [
    '--pid',
    '--fork',
    ...flags,
    process.execPath,
    '--input-type=module',
    '-e',
    program,
  ];
  const { stdout, stderr } = spawnSync('unshare', args, { encoding: 'utf8' });
  return stdout + stderr;
}

test('a reused id makes no stranger a member, and no member a stranger', ({ skip }) => {
  skipWithout(skip, 'the right to make a PID namespace');
  const code = `
    const old = [startAs(500, { MARK: '1' }), startAs(600, {})];
    const [listed] = tree.adopt(500);
    for (const child of old) await end(child);
    const [stranger, member] = [startAs(500, {}), startAs(600, { MARK: '1' })];
    const isSent = signalProcess(listed, 'SIGKILL');
    await tree.end(10_000);
    await end(stranger);
    console.log(isSent, stranger.pid, stranger.signalCode, member.pid, member.signalCode);`;
  expect(inNamespace(['--mount-proc'], code)).toBe('false 500 SIGUSR2 600 SIGTERM\n');
});

test('the /proc of another namespace is not used', ({ skip }) => {
  skipWithout(skip, 'the right to make a PID namespace');
  expect(inNamespace([], 'console.log(tree.adopt(1).length)')).toBe('0\n');
});
