/** Measures what a throttled leader costs. It runs in the load generator, which sends the writes. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { LoadDriver } from '../contract.ts';
import { findLeader, startContinuousPuts, STATUS_TIMEOUT_MS, type KillLeaderTask } from './kill.ts';

export interface ThrottleResult {
  node: string;
  replacedMs: number | null;
  beforePerSecond: number;
  afterPerSecond: number;
}

type ThrottleTask = Omit<KillLeaderTask, 'afterMs' | 'signal'> & {
  warmUpMs: number;
  windowMs: number;
};

/** The leader is stopped for less than any election timeout, and runs for a tenth of the time. */
export const THROTTLE_STOPPED_MS = 270;
export const THROTTLE_RUNNING_MS = 30;
/** How long the cluster has to replace the leader before its throughput is measured. */
export const LEADER_CHANGE_TIMEOUT_MS = 10_000;

/** Measures a closed loop of writes, throttles the leader, and measures again. */
export async function throttleLeader(
  driver: LoadDriver,
  { processes, warmUpMs, windowMs, ...load }: ThrottleTask,
): Promise<ThrottleResult> {
  let puts = 0;
  const writes = startContinuousPuts(driver, load, () => void puts++);
  const perSecond = async () => {
    const [before, sinceMs] = [puts, performance.now()];
    await sleep(windowMs);
    return (1_000 * (puts - before)) / (performance.now() - sinceMs);
  };
  const over = new AbortController();
  try {
    await sleep(warmUpMs);
    const beforePerSecond = await perSecond();
    if (beforePerSecond === 0) throw new Error('no put was acknowledged');
    const { name, pid } = await findLeader(driver, processes);
    const measure = async () => {
      const replacedMs = await untilReplaced(driver, name, processes.length);
      const perSecondAfter = await perSecond();
      over.abort();
      return { node: name, replacedMs, beforePerSecond, afterPerSecond: perSecondAfter };
    };
    const [measured] = await Promise.all([measure(), throttle(pid, over.signal)]);
    return measured;
  } finally {
    over.abort();
    writes.stop();
  }
}

async function throttle(pid: number, over: AbortSignal): Promise<void> {
  while (!over.aborted) {
    process.kill(pid, 'SIGSTOP');
    await sleep(THROTTLE_STOPPED_MS);
    process.kill(pid, 'SIGCONT');
    await sleep(THROTTLE_RUNNING_MS);
  }
}

/** Returns after how many milliseconds a majority named another leader; null if it did not in time. */
async function untilReplaced(
  driver: LoadDriver,
  old: string,
  nodes: number,
): Promise<number | null> {
  const sinceMs = performance.now();
  while (performance.now() - sinceMs < LEADER_CHANGE_TIMEOUT_MS) {
    await sleep(STATUS_TIMEOUT_MS / 2);
    const named = Object.values(await driver.counts(STATUS_TIMEOUT_MS)).map(({ leader }) => leader);
    if (named.filter((leader) => leader !== null && leader !== old).length > nodes / 2)
      return performance.now() - sinceMs;
  }
  return null;
}
