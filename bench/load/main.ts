/**
 * The program of the load generator. It connects through a driver, and then performs its parent's tasks one at a time.
 */
import '../cluster/preload.ts';
import { serveParent } from '../../scripts/lib/processes/worker.ts';
import type { LoadDriver } from '../contract.ts';
import { killLeader, measureCatchUpUnderLoad, waitForCatchUp } from './kill.ts';
import { measureWorkload, warmUp, writeKeys } from './run.ts';
import { throttleLeader } from './throttle.ts';

/** The tasks that the parent may request once the load generator is connected. */
const TASKS = {
  writeKeys,
  warmUp,
  measureWorkload,
  killLeader,
  throttleLeader,
  waitForCatchUp,
  measureCatchUpUnderLoad,
};

export type LoadTasks = typeof TASKS;

interface Connect {
  type: 'connect';
  driver: string;
  target: unknown;
  clients: number;
}

export type LoadRequest = Connect | { type: keyof LoadTasks; task: unknown };

let connected: LoadDriver | null = null;

async function connect({ driver, target, clients }: Connect): Promise<void> {
  const module = (await import(driver)) as {
    connect: (target: unknown, count: number) => Promise<LoadDriver>;
  };
  connected = await module.connect(target, clients);
  // The cluster has a leader once it has acknowledged a put. With hundreds of clients, the first attempts may time out.
  await Promise.all(
    connected.clients.map((client) => {
      const put = () => client.put('bench/ready', new Uint8Array(1));
      return put().catch(put).catch(put);
    }),
  );
}

async function perform(request: LoadRequest): Promise<unknown> {
  if (request.type === 'connect') return await connect(request);
  if (connected === null) throw new Error('not connected');
  const run = TASKS[request.type] as (driver: LoadDriver, task: unknown) => Promise<unknown>;
  return await run(connected, request.task);
}

serveParent(perform);
