/**
 * The figure of the busiest thread, from real processes that burn CPU time.
 *
 * @module-tag long
 */
import { fork } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import type { DriverClient } from '../../bench/contract.ts';
import { figureOfRound } from '../../bench/figures/figures.ts';
import { mergeWindows } from '../../bench/load/measurement.ts';
import { measureWorkload } from '../../bench/load/run.ts';
import { closedLoopWorkload } from '../../bench/workloads.ts';
import { skipWithout } from '../support/capabilities.ts';
import { once } from '../support/wait.ts';

/** The figure, as a share of the CPU time of all nodes. Each node burns on the named thread. */
async function shareOfBusiestThread(threads: readonly string[], isServedByMainThreads = true) {
  const processes = await Promise.all(
    threads.map(async (thread, at) => {
      const child = fork(new URL('../fixtures/bench/burner.mjs', import.meta.url), [thread], {
        execArgv: [],
      });
      onTestFinished(() => void child.kill('SIGKILL'));
      await once(child, 'message');
      return { name: `node${at}`, pid: child.pid! };
    }),
  );
  const client = { put: () => sleep(5) } as unknown as DriverClient;
  const driver = { clients: [client], counts: () => Promise.resolve({}), isServedByMainThreads };
  const task = { workload: closedLoopWorkload('put', 1, 200), seconds: 0.7, processes, idle: [] };
  const round = mergeWindows([
    await measureWorkload(driver, task),
    await measureWorkload(driver, task),
  ]);
  const threadUs = figureOfRound(round, 'threadUs');
  return threadUs === null ? null : threadUs / figureOfRound(round, 'nodesCpuUs')!;
}

test('a node that burns CPU time on its main thread moves the figure', async ({ skip }) => {
  skipWithout(skip, "Linux's /proc");
  expect(await shareOfBusiestThread(['main'])).toBeGreaterThan(0.8);
});

test('a node that burns it on another thread does not', async ({ skip }) => {
  skipWithout(skip, "Linux's /proc");
  expect(await shareOfBusiestThread(['other'])).toBeLessThan(0.2);
});

test('the figure is that of one node, not the sum', async ({ skip }) => {
  skipWithout(skip, "Linux's /proc");
  expect(await shareOfBusiestThread(['main', 'main', 'main'])).toBeLessThan(0.8);
});

test('a system that spreads its work over threads has no such figure', async () => {
  expect(await shareOfBusiestThread(['main'], false)).toBeNull();
});
