/** Ties a helper process, such as the relay, to the lifetime of a cluster. */
import type { RunningCluster } from '../contract.ts';
import type { SupervisedProcess } from './supervisor.ts';

/** Stopping the returned cluster kills the companion. If the companion ends earlier, the cluster fails. */
export function withCompanionProcess(
  cluster: RunningCluster,
  companion: SupervisedProcess,
): RunningCluster {
  let isOver = false;
  const companionFailure = companion.ended.then((how) => {
    if (!isOver) throw new Error(`the ${companion.name} ${how}`);
    return new Promise(() => undefined);
  });
  const failure = Promise.race([cluster.failure, companionFailure]) as Promise<never>;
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
