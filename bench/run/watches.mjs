/**
 * Measures one cluster under load, in turn with and without watches of quiet keys. Two new clusters differ by more than
 * these watches cost, so all rounds use the same one.
 */
import { dirname, join } from 'node:path';
import { homeOf, startTangaroa } from '../cluster/tangaroa.mjs';
import { Worker } from '../cluster/worker.mjs';
import { measureYardsticks } from '../machine/yardsticks.mjs';
import { attempt, inOrder, wishFor, withCluster } from './rounds.mjs';

/** @typedef {import('../contract.mjs').Cluster} Cluster */
/** @typedef {import('../cluster/follower.mjs').Request} Request */
/** @typedef {import('./rounds.mjs').RunContext} RunContext */

const FOLLOWER = new URL('../cluster/follower.mjs', import.meta.url);
const PROCESSES = 10;
const WATCHES = 100;
const ASK_MS = 150_000;

/** @type {import('../contract.mjs').Subject} */
export const quietWatches = {
  id: 'quiet-watches:4',
  label: `the same, with ${(PROCESSES * WATCHES).toLocaleString('en')} quiet watches`,
  nodes: 4,
  start: startTangaroa({}),
};

/**
 * Starts the processes that watch. The returned function asks the same of all.
 *
 * @param {Cluster} cluster @param {RunContext} context
 */
function startFollowers(cluster, { children }) {
  const home = homeOf(cluster);
  const followers = Array.from({ length: PROCESSES }, (_, at) => {
    const name = `follower-${at + 1}`;
    /** @type {Worker<Request>} */
    const worker = new Worker(children, name, FOLLOWER, join(dirname(home), `${name}.log`));
    return { worker, keys: Array.from({ length: WATCHES }, (__, key) => `${name}/${key}`) };
  });
  return (/** @type {Request['type']} */ type) =>
    Promise.all(
      followers.map(({ worker, keys }) =>
        worker.ask({ type, home, keys }, ASK_MS, cluster.failure),
      ),
    );
}

/**
 * @param {readonly import('../contract.mjs').Row[]} rows those of `quietWatches` are measured with watches
 * @param {import('./rounds.mjs').Pace} pace
 * @param {RunContext} context
 * @returns {Promise<import('./rounds.mjs').Rounds>}
 */
export async function runWatches(rows, pace, context) {
  const { rounds, ...times } = pace;
  /** @type {import('./rounds.mjs').Rounds} */
  const result = {
    measured: new Map(),
    yardsticks: [measureYardsticks(context.directory)],
    failures: [],
  };
  const workloads = rows.map(({ workload }) => workload);
  const place = { round: 1, where: () => quietWatches.label };
  await attempt(result.failures, place, context, () =>
    withCluster(
      quietWatches,
      wishFor(workloads, 'watches', pace),
      context,
      async (cluster, load) => {
        const ask = startFollowers(cluster, context);
        await ask('write');
        for (; place.round <= rounds && !context.isLate(); place.round++)
          for (const { id, subject, workload } of inOrder(rows, place.round)) {
            context.say(`round ${place.round} of ${rounds}: ${subject.label}: ${workload.label} …`);
            await ask(subject === quietWatches ? 'watch' : 'leave');
            const measurement = await load.measure(cluster, { workload, ...times });
            result.measured.set(id, [...(result.measured.get(id) ?? []), measurement]);
          }
        // Fails if a watch has ended during the last measurement.
        await ask('leave');
      },
    ),
  );
  return result;
}
