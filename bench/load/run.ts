/** Prepares a cluster, warms it up and measures a window, inside the load generator. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterProcess, DriverClient, LoadDriver, Workload } from '../contract.ts';
import { runClosedLoop } from './closed.ts';
import { readDataFile } from './data-file.ts';
import type { WindowMeasurement } from './measurement.ts';
import { OPEN_LOOP_TIMEOUT_MS, runOpenLoop } from './open.ts';
import {
  makeOperationSource,
  writeEveryKey,
  writeRecords,
  type OperationSource,
} from './sources.ts';
import { waitUntilSettled, warmUpRule } from './warm-up.ts';
import { MeasurementWindow } from './window.ts';

interface RowTask {
  workload: Workload;
  seconds: number;
  processes: readonly ClusterProcess[];
}

const PREPARE_IN_FLIGHT = 128;
/** How long each end of a window waits for an acknowledgement. */
const EXTENSION_MS_MAX = 30_000;
/** The load runs for this share of a window before the window begins, so that it is steady. */
const LEAD_IN_SHARE = 0.1;
/** Time for the slower nodes to finish the last operation, before their counters are read. */
const LAST_OPERATION_MS = 15;

/** Each window of a workload continues with the keys where the previous one ended. */
const sources = new Map<string, OperationSource>();

export async function writeKeys(
  driver: LoadDriver,
  { valueBytes, keys }: { valueBytes: number; keys: number },
): Promise<void> {
  const window = new MeasurementWindow();
  window.begin();
  await runClosedLoop(driver.clients, writeEveryKey(valueBytes, keys), PREPARE_IN_FLIGHT, window);
  window.end();
  const { operations, failure } = window.result();
  if (operations !== keys)
    throw new Error(`only ${operations} of ${keys} keys were written: ${failure}`);
}

/** Returns false if the cost of an operation has not settled. `seconds` is `--warm-up`. */
export async function warmUp(
  driver: LoadDriver,
  { workload, seconds, processes, msLeft }: RowTask & { msLeft: number },
): Promise<boolean> {
  if (workload.operation === 'import') return true;
  if (workload.loop.type === 'rest') return await sleep(seconds * 1000, true);
  const clients = await clientsFor(driver, workload);
  const window = new MeasurementWindow(processes);
  const settling = waitUntilSettled(() => window.nextCostSample(), warmUpRule(seconds, msLeft));
  await Promise.all([settling.then(() => window.end()), runLoop(clients, workload, window)]);
  return await settling;
}

/**
 * Begins and ends the window of a closed loop at an acknowledgement. Operations are acknowledged in batches, and a short window with
 * fixed ends would count one batch more or less by chance.
 */
async function timeWindow({ workload, seconds }: RowTask, window: MeasurementWindow) {
  const wait = async (ms: number) => {
    await sleep(ms);
    if (workload.loop.type === 'closed') await window.nextAcknowledgement(EXTENSION_MS_MAX);
  };
  // At twice the capacity, the queue of an open loop needs two timeouts until its first operations fail.
  const queueMs = Math.min(2 * OPEN_LOOP_TIMEOUT_MS, seconds * 1000);
  await wait(workload.loop.type === 'open' ? queueMs : LEAD_IN_SHARE * seconds * 1000);
  window.begin();
  await wait(seconds * 1000);
  window.end();
}

/** Reads the nodes' counters while no load runs, because a short window would show the cost of that query. */
export async function measureWorkload(
  driver: LoadDriver,
  task: RowTask & { idle: readonly number[] },
): Promise<WindowMeasurement> {
  const { workload, processes, idle } = task;
  const clients = await clientsFor(driver, workload);
  const window = new MeasurementWindow(processes, idle, driver.isServedByMainThreads);
  const before = await driver.counts();
  const clientsBefore = driver.clientCounts?.();
  const [open = null] =
    workload.operation === 'import'
      ? [await runImport(driver, workload, window)]
      : await Promise.all([runLoop(clients, workload, window), timeWindow(task, window)]);
  await sleep(LAST_OPERATION_MS);
  const external = processes.length === 0 ? (driver.nodes ?? []) : [];
  const counts = {
    before,
    after: await driver.counts(),
    external,
    clientsBefore,
    clientsAfter: driver.clientCounts?.(),
  };
  return { ...window.result(counts, workload.loop.type !== 'closed'), open };
}

/** Many clients take seconds to open, so this must precede the window. */
async function clientsFor(
  driver: LoadDriver,
  { loop, clients }: Workload,
): Promise<readonly DriverClient[]> {
  const impatient =
    loop.type === 'open'
      ? await driver.openLoopClients?.(clients, OPEN_LOOP_TIMEOUT_MS)
      : undefined;
  return (impatient ?? driver.clients).slice(0, clients);
}

async function runLoop(
  clients: readonly DriverClient[],
  workload: Workload,
  window: MeasurementWindow,
): Promise<WindowMeasurement['open']> {
  const { loop } = workload;
  const key = JSON.stringify(workload);
  const source = sources.get(key) ?? makeOperationSource(workload);
  sources.set(key, source);
  if (loop.type === 'open')
    return await runOpenLoop({ perSecond: loop.perSecond, clients, source }, window);
  if (loop.type === 'closed') await runClosedLoop(clients, source, loop.inFlight, window);
  return null;
}

/** The window lasts from the first record to the acknowledgement of the last. */
async function runImport(
  driver: LoadDriver,
  { loop, clients, dataFile = '' }: Workload,
  window: MeasurementWindow,
): Promise<undefined> {
  if (loop.type !== 'closed') throw new Error('an import needs a closed loop');
  const source = writeRecords(await readDataFile(dataFile));
  window.begin();
  await runClosedLoop(driver.clients.slice(0, clients), source, loop.inFlight, window);
  window.end();
}
