import { spawn } from 'node:child_process';
import { once } from 'node:events';
import path from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished, test } from 'vitest';
import { REPO_ROOT } from '../../scripts/lib/repository.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { Folder } from './folder.ts';

const CANDIDATE = path.join(REPO_ROOT, 'examples/election/candidate.js');
const START = path.join(REPO_ROOT, 'examples/election/start.js');
const PATIENT = { timeout: 40_000 };

function startCandidate(name: string, folder: Folder) {
  const child = spawn(process.execPath, [CANDIDATE, name], { cwd: folder.path });
  onTestFinished(() => void child.kill('SIGKILL'));
  const lines: string[] = [];
  createInterface(child.stdout).on('line', (line) => lines.push(line));
  return {
    name,
    child,
    lines,
    jobs: () => lines.flatMap((line) => /finished job (\d+)$/u.exec(line)?.[1] ?? []).map(Number),
    leader: () => lines.findLast((line) => line.endsWith(' leads'))?.split(' ')[0],
  };
}
type Candidate = ReturnType<typeof startCandidate>;

/** Waits until one of the candidates finishes a further job, and all of them name it as the leader. */
async function workerAmong(candidates: readonly Candidate[]): Promise<Candidate> {
  const before = candidates.map(({ jobs }) => jobs().length);
  const find = (): Candidate | undefined =>
    candidates.find(
      ({ name, jobs }, at) =>
        jobs().length > before[at]! && candidates.every(({ leader }) => leader() === name),
    );
  await expect.poll(find, PATIENT).toBeDefined();
  return find()!;
}

test('one candidate works, also after a kill, a pause and Ctrl-C', { tags: 'long' }, async () => {
  using folder = new Folder();
  await expect(folder.run(CANDIDATE)).rejects.toThrow('usage: candidate.js');
  await expect(folder.run(CANDIDATE, 'ana')).rejects.toThrow('data/election');
  const [port] = await findFreePorts('127.0.0.1', 1);
  await folder.start(/ready for candidates/u, [START, 'data/election', `${port}`]);
  const all = ['ana', 'ben', 'cai'].map((name) => startCandidate(name, folder));

  const killed = await workerAmong(all);
  killed.child.kill('SIGKILL');
  const alive = all.filter((each) => each !== killed);
  const paused = await workerAmong(alive);
  paused.child.kill('SIGSTOP');
  const third = await workerAmong(alive.filter((each) => each !== paused));
  paused.child.kill('SIGCONT');
  await expect.poll(() => paused.lines, PATIENT).toContain(`${paused.name} lost the lead`);
  expect(await workerAmong(alive)).toBe(third);

  // Each job was recorded once, and all jobs of a leader precede those of its successor.
  const jobs = [killed, paused, third].flatMap((each) => each.jobs());
  expect(jobs).toEqual([...new Set(jobs)].sort((a, b) => a - b));

  third.child.kill('SIGINT');
  expect(await once(third.child, 'close')).toEqual([0, null]);
  expect(third.lines.at(-1)).toBe(`${third.name} resigns`);
  await workerAmong([paused]);
  paused.child.kill('SIGINT');
  await once(paused.child, 'close');
  // The last leader has released both keys, and so has not left them to expire.
  expect(await folder.tangaroa('scan', '--cluster', 'data/election')).toMatch(/^jobs\b[^\n]*\n$/u);
  await folder.stop();
});
