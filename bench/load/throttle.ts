/** Measures what a throttled leader costs. Runs in the load's process, where the writes are. */
import process from 'node:process';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Driver } from '../contract.ts';
import { ASK_MS, findLeader, keepWriting } from './kill.ts';
import type { KillTask } from './kill.ts';

export interface Throttle {
  node: string;
  replacedMs: number | null;
  beforePerSecond: number;
  afterPerSecond: number;
}

type ThrottleTask = Omit<KillTask, 'afterMs'> & { warmUpMs: number; windowMs: number };

/** The leader is stopped for less than any election timeout, and runs for a tenth of the time. */
export const STOPPED_MS = 270;
export const RUNNING_MS = 30;
/** How long the cluster has to replace the leader before its throughput is measured. */
export const REPLACE_MS = 10_000;

/** Measures a closed loop of writes, throttles the leader, and measures again. */
export async function throttleLeader(
  driver: Driver,
  { processes, warmUpMs, windowMs, ...load }: ThrottleTask,
): Promise<Throttle> {
  let puts = 0;
  const writes = keepWriting(driver, load, () => void puts++);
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
    await sleep(STOPPED_MS);
    process.kill(pid, 'SIGCONT');
    await sleep(RUNNING_MS);
  }
}

/** Returns after how many milliseconds a majority named another leader; null if it did not in time. */
async function untilReplaced(driver: Driver, old: string, nodes: number): Promise<number | null> {
  const sinceMs = performance.now();
  while (performance.now() - sinceMs < REPLACE_MS) {
    await sleep(ASK_MS / 2);
    const named = Object.values(await driver.counts(ASK_MS)).map(({ leader }) => leader);
    if (named.filter((leader) => leader !== null && leader !== old).length > nodes / 2)
      return performance.now() - sinceMs;
  }
  return null;
}
