/** When the guard ends a command. */
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { beforeEach, expect, onTestFinished, test } from 'vitest';
import { CLI_MAIN_PATH } from '../../scripts/lib/repository.ts';
import { GuardProcess } from '../../src/cli/guard-process.ts';
import { skipWithout } from '../support/capabilities.ts';
import { Jobs } from './jobs.ts';

const CENTURY_MS = 3e12;

beforeEach(({ skip }) => skipWithout(skip, "Linux's /proc"));

async function guarded(lostInMs: number) {
  const jobs = new Jobs();
  const guard = new GuardProcess(200, path.join(CLI_MAIN_PATH, '../command-guard.js'));
  onTestFinished(() => guard.dismiss());
  expect(await guard.start()).toBeNull();
  const tree = jobs.startTree('timeout 1m sh work job stays; true');
  await jobs.started('job');
  guard.report(tree.state, lostInMs);
  return { jobs, guard };
}

test('the guard ends the command when its input closes, and not before', async () => {
  const { jobs, guard } = await guarded(CENTURY_MS);
  await sleep(200);
  expect([jobs.alive('job'), jobs.read('job.signals')]).toEqual([['job'], '']);
  guard[Symbol.dispose]();
  await expect.poll(() => jobs.alive('job')).toEqual([]);
  expect(guard.takeover.aborted).toBe(false);
});

test('the guard ends the command when the lock counts as lost, and no report comes', async () => {
  const { jobs, guard } = await guarded(0);
  expect(guard.takeover.aborted).toBe(false);
  await expect.poll(() => jobs.alive('job'), { interval: 100 }).toEqual([]);
  expect(guard.takeover.aborted).toBe(true);
});

test('a guard that cannot start says why', async () => {
  using guard = new GuardProcess(200, '/missing.js');
  expect((await guard.start())?.message).toBe(
    "cannot start the command's guard /missing.js: it ended with exit code 1",
  );
});
