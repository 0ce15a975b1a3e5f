/** One measurement in the load's process. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { Driver, DriverClient, Proc, Workload } from '../contract.ts';
import { closedLoop } from './closed.ts';
import { openLoop } from './open.ts';
import { everyKey, sourceOf } from './sources.ts';
import type { Source } from './sources.ts';
import { Window } from './window.ts';
import type { Measurement } from './window.ts';

export interface Task {
  workload: Workload;
  warmUpSeconds: number;
  seconds: number;
  processes: readonly Proc[];
}

/** `keys`: so many that are there first */
export interface Preparation {
  valueBytes: number;
  keys: number | null;
  seconds: number;
}

const PREPARE_IN_FLIGHT = 128;
/** A row in which nothing was acknowledged in time goes on for this much longer at most. */
const PATIENCE_MS = 30_000;

/**
 * Sends puts for a while, so that nodes have compiled their programs before the first row, or until every key exists.
 */
export async function prepare(
  driver: Driver,
  { valueBytes, keys, seconds }: Preparation,
): Promise<void> {
  const window = new Window(driver, []);
  const source =
    keys === null ? sourceOf({ operation: 'put', valueBytes }) : everyKey(valueBytes, keys);
  window.begin();
  const loop = closedLoop(driver.clients, source, PREPARE_IN_FLIGHT, window);
  if (keys === null) await sleep(seconds * 1000);
  else await loop;
  window.end();
  await loop;
  if (keys === null) return;
  const { operations, failure } = await window.result();
  if (operations !== keys)
    throw new Error(`only ${operations} of ${keys} keys were written: ${failure}`);
}

export async function measure(
  driver: Driver,
  { workload, warmUpSeconds, seconds, processes }: Task,
): Promise<Measurement> {
  const clients = driver.clients.slice(0, workload.clients);
  const source = sourceOf(workload);
  const window = new Window(driver, processes);
  if (workload.operation === 'import') return await measureAll(clients, source, workload, window);
  const timed = async () => {
    await sleep(warmUpSeconds * 1000);
    window.begin();
    await sleep(seconds * 1000);
    await window.something(PATIENCE_MS);
    window.end();
  };
  const [, open] = await Promise.all([timed(), loopOf(workload, clients, source, window)]);
  return await window.result(open);
}

async function loopOf(
  { loop }: Workload,
  clients: readonly DriverClient[],
  source: Source,
  window: Window,
): Promise<Measurement['open']> {
  switch (loop.type) {
    case 'open':
      return await openLoop({ perSecond: loop.perSecond, clients, source }, window);
    case 'closed':
      await closedLoop(clients, source, loop.inFlight, window);
      return null;
    case 'rest':
      window.expectNothing();
      return null;
  }
}

/** Measures from the first record to the acknowledgement of the last. */
async function measureAll(
  clients: readonly DriverClient[],
  source: Source,
  { loop }: Workload,
  window: Window,
): Promise<Measurement> {
  if (loop.type !== 'closed') throw new Error('an import is a closed loop');
  window.begin();
  await closedLoop(clients, source, loop.inFlight, window);
  window.end();
  return await window.result();
}
