/**
 * Two subjects that share one cluster: without watches, and with watches on keys that never change. Two new clusters
 * differ by more than these watches cost.
 */
import { join } from 'node:path';
import type { BenchSubject } from '../contract.ts';
import { compiledModuleUrl } from '../paths.ts';
import { parseSubject } from './subjects.ts';
import { clusterDirectoryOf } from './tangaroa.ts';
import type { WatchClientRequest } from './watch-client.ts';
import { WorkerProcess } from '../../scripts/lib/processes/worker.ts';

const WATCH_CLIENT = compiledModuleUrl('cluster/watch-client');
const PROCESSES = 10;
const WATCHES = 100;
const REQUEST_TIMEOUT_MS = 150_000;
const PLAIN = parseSubject('tangaroa:4');

const start: BenchSubject['start'] = async (directory, nodes, context) => {
  const cluster = await PLAIN.start(directory, nodes, context);
  const home = clusterDirectoryOf(cluster);
  const clients = Array.from({ length: PROCESSES }, (_, at) => {
    const name = `watch-client-${at + 1}`;
    const log = join(directory, `${name}.log`);
    const worker = new WorkerProcess<WatchClientRequest>(context.children, name, WATCH_CLIENT, log);
    return { worker, keys: Array.from({ length: WATCHES }, (__, key) => `${name}/${key}`) };
  });
  const sendToAll = (type: WatchClientRequest['type']) =>
    Promise.all(
      clients.map(({ worker, keys }) =>
        worker.call({ type, home, keys }, REQUEST_TIMEOUT_MS, cluster.failure),
      ),
    );
  let written: Promise<unknown> | undefined;
  return {
    ...cluster,
    async beforeTurn(subject) {
      await (written ??= sendToAll('write'));
      await sendToAll(subject === PLAIN.id ? 'leave' : 'watch');
    },
    async stop() {
      try {
        // Fails if a watch has ended during the last window.
        await sendToAll('leave');
      } finally {
        await Promise.all([cluster.stop(), ...clients.map(({ worker }) => worker.end())]);
      }
    },
  };
};

export const unwatchedSubject: BenchSubject = { ...PLAIN, start, clusterId: 'watchable' };

export const idleWatchesSubject: BenchSubject = {
  ...unwatchedSubject,
  id: 'quiet-watches:4',
  label: `Tangaroa with ${(PROCESSES * WATCHES).toLocaleString('en')} quiet watches, 4 nodes`,
};
