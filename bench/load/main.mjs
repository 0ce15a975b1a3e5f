/** The load's own process. It connects through a driver, and then performs one task after another for its parent. */
import { serveParent } from '../cluster/worker.mjs';
import { caughtUp, killLeader, untilBack } from './kill.mjs';
import { measure, prepare } from './run.mjs';
import { throttleLeader } from './throttle.mjs';

/** @typedef {import('../contract.mjs').Driver} Driver */

/** The tasks of the load's process once it is connected. Each gets its arguments from the parent. */
const TASKS = { prepare, measure, killLeader, throttleLeader, caughtUp, untilBack };

/** @typedef {typeof TASKS} Tasks */
/** @typedef {{ type: 'connect', driver: string, target: unknown, clients: number }} Connect */
/** @typedef {Connect | { type: keyof Tasks, task: unknown }} Request */

/** @type {Driver | null} */
let connected = null;

/** @param {Connect} request */
async function connect({ driver, target, clients }) {
  const module = /** @type {{ connect: (target: unknown, count: number) => Promise<Driver> }} */ (
    await import(driver)
  );
  connected = await module.connect(target, clients);
  // The cluster has a leader once it has acknowledged a put. The first ones of hundreds of clients may take long.
  await Promise.all(
    connected.clients.map((client) => {
      const put = () => client.put('bench/ready', new Uint8Array(1));
      return put().catch(put).catch(put);
    }),
  );
}

/** @param {Request} request @returns {Promise<unknown>} */
async function perform(request) {
  if (request.type === 'connect') return await connect(request);
  if (connected === null) throw new Error('not connected');
  const run = /** @type {(driver: Driver, task: unknown) => Promise<unknown>} */ (
    TASKS[request.type]
  );
  return await run(connected, request.task);
}

serveParent(perform);
