/** The load's own process. It connects through a driver, and then performs one task after another for its parent. */
import { serveParent } from '../cluster/worker.ts';
import type { Driver } from '../contract.ts';
import { caughtUp, killLeader, untilBack } from './kill.ts';
import { measure, prepare } from './run.ts';
import { throttleLeader } from './throttle.ts';

/** The tasks of the load's process once it is connected. Each gets its arguments from the parent. */
const TASKS = { prepare, measure, killLeader, throttleLeader, caughtUp, untilBack };

export type Tasks = typeof TASKS;

interface Connect {
  type: 'connect';
  driver: string;
  target: unknown;
  clients: number;
}

export type Request = Connect | { type: keyof Tasks; task: unknown };

let connected: Driver | null = null;

async function connect({ driver, target, clients }: Connect): Promise<void> {
  const module = (await import(driver)) as {
    connect: (target: unknown, count: number) => Promise<Driver>;
  };
  connected = await module.connect(target, clients);
  // The cluster has a leader once it has acknowledged a put. The first ones of hundreds of clients may take long.
  await Promise.all(
    connected.clients.map((client) => {
      const put = () => client.put('bench/ready', new Uint8Array(1));
      return put().catch(put).catch(put);
    }),
  );
}

async function perform(request: Request): Promise<unknown> {
  if (request.type === 'connect') return await connect(request);
  if (connected === null) throw new Error('not connected');
  const run = TASKS[request.type] as (driver: Driver, task: unknown) => Promise<unknown>;
  return await run(connected, request.task);
}

serveParent(perform);
