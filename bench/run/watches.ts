/**
 * Measures one cluster under load, in turn with and without watches of quiet keys. Two new clusters differ by more than
 * these watches cost, so all rounds use the same one.
 */
import { dirname, join } from 'node:path';
import type { Request } from '../cluster/follower.ts';
import { homeOf, startTangaroa } from '../cluster/tangaroa.ts';
import { Worker } from '../cluster/worker.ts';
import type { Cluster, Pace, Row, Subject } from '../contract.ts';
import { measureYardsticks } from '../machine/yardsticks.ts';
import { compiledModuleUrl } from '../paths.ts';
import { attempt, inOrder, wishFor, withCluster } from './rounds.ts';
import type { Rounds, RunContext } from './rounds.ts';

const FOLLOWER = compiledModuleUrl('cluster/follower');
const PROCESSES = 10;
const WATCHES = 100;
const ASK_MS = 150_000;

export const quietWatches: Subject = {
  id: 'quiet-watches:4',
  label: `the same, with ${(PROCESSES * WATCHES).toLocaleString('en')} quiet watches`,
  nodes: 4,
  start: startTangaroa({}),
};

/** Starts the processes that watch. The returned function asks the same of all. */
function startFollowers(
  cluster: Cluster,
  { children }: RunContext,
): (type: Request['type']) => Promise<unknown[]> {
  const home = homeOf(cluster);
  const followers = Array.from({ length: PROCESSES }, (_, at) => {
    const name = `follower-${at + 1}`;
    const worker = new Worker<Request>(
      children,
      name,
      FOLLOWER,
      join(dirname(home), `${name}.log`),
    );
    return { worker, keys: Array.from({ length: WATCHES }, (__, key) => `${name}/${key}`) };
  });
  return (type: Request['type']) =>
    Promise.all(
      followers.map(({ worker, keys }) =>
        worker.ask({ type, home, keys }, ASK_MS, cluster.failure),
      ),
    );
}

/** @param rows those of `quietWatches` are measured with watches */
export async function runWatches(
  rows: readonly Row[],
  pace: Pace,
  context: RunContext,
): Promise<Rounds> {
  const { rounds, ...times } = pace;
  const result: Rounds = {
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
