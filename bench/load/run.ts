/** Prepares a cluster and takes one measurement, inside the load generator. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ClusterProcess, DriverClient, LoadDriver, Workload } from '../contract.ts';
import { runClosedLoop } from './closed.ts';
import { runOpenLoop } from './open.ts';
import { makeOperationSource, writeEveryKey } from './sources.ts';
import type { OperationSource } from './sources.ts';
import { MeasurementWindow } from './window.ts';
import type { RoundMeasurement } from './window.ts';

export interface MeasurementTask {
  workload: Workload;
  warmUpSeconds: number;
  seconds: number;
  processes: readonly ClusterProcess[];
}

/** If `keys` is set, that many keys are written. Otherwise the cluster is warmed up for `seconds`. */
export interface ClusterPreparation {
  valueBytes: number;
  keys: number | null;
  seconds: number;
}

const PREPARE_IN_FLIGHT = 128;
/** If no operation was acknowledged in time, the measurement is extended by at most this long. */
const EXTENSION_MS_MAX = 30_000;

/** Sends puts until every key exists, or for a while, so that V8 has optimized the nodes' code before the first row. */
export async function prepareCluster(
  driver: LoadDriver,
  { valueBytes, keys, seconds }: ClusterPreparation,
): Promise<void> {
  const window = new MeasurementWindow(driver, []);
  const source =
    keys === null
      ? makeOperationSource({ operation: 'put', valueBytes })
      : writeEveryKey(valueBytes, keys);
  window.begin();
  const loop = runClosedLoop(driver.clients, source, PREPARE_IN_FLIGHT, window);
  if (keys === null) await sleep(seconds * 1000);
  else await loop;
  window.end();
  await loop;
  if (keys === null) return;
  const { operations, failure } = await window.result();
  if (operations !== keys)
    throw new Error(`only ${operations} of ${keys} keys were written: ${failure}`);
}

export async function measureWorkload(
  driver: LoadDriver,
  { workload, warmUpSeconds, seconds, processes }: MeasurementTask,
): Promise<RoundMeasurement> {
  const clients = driver.clients.slice(0, workload.clients);
  const source = makeOperationSource(workload);
  const window = new MeasurementWindow(driver, processes);
  if (workload.operation === 'import')
    return await measureImport(clients, source, workload, window);
  const timed = async () => {
    await sleep(warmUpSeconds * 1000);
    window.begin();
    await sleep(seconds * 1000);
    await window.waitForFirstOperation(EXTENSION_MS_MAX);
    window.end();
  };
  const [, open] = await Promise.all([timed(), runLoop(workload, clients, source, window)]);
  return await window.result(open);
}

async function runLoop(
  { loop }: Workload,
  clients: readonly DriverClient[],
  source: OperationSource,
  window: MeasurementWindow,
): Promise<RoundMeasurement['open']> {
  switch (loop.type) {
    case 'open':
      return await runOpenLoop({ perSecond: loop.perSecond, clients, source }, window);
    case 'closed':
      await runClosedLoop(clients, source, loop.inFlight, window);
      return null;
    case 'rest':
      window.expectNothing();
      return null;
  }
}

/** Measures from the first record to the acknowledgement of the last. */
async function measureImport(
  clients: readonly DriverClient[],
  source: OperationSource,
  { loop }: Workload,
  window: MeasurementWindow,
): Promise<RoundMeasurement> {
  if (loop.type !== 'closed') throw new Error('an import needs a closed loop');
  window.begin();
  await runClosedLoop(clients, source, loop.inFlight, window);
  window.end();
  return await window.result();
}
