/** Adds a process to a cluster that the measurement needs beside the nodes. If it fails, the cluster fails. */
import type { Cluster } from '../contract.ts';
import type { Child } from './children.ts';

/** @param companion ends with the cluster; if it ends before, the cluster has failed */
export function withCompanion(cluster: Cluster, companion: Child): Cluster {
  let isOver = false;
  const missed = companion.ended.then((how) => {
    if (!isOver) throw new Error(`the ${companion.name} ${how}`);
    return new Promise(() => undefined);
  });
  const failure = Promise.race([cluster.failure, missed]) as Promise<never>;
  // Callers that await the promise get the error. This handler only prevents an "unhandled rejection".
  failure.catch(() => undefined);
  return {
    ...cluster,
    failure,
    stop: async () => {
      isOver = true;
      companion.process.kill('SIGKILL');
      await cluster.stop();
    },
  };
}
