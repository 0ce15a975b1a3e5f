/** Manages the processes of a cluster: which of them run, which ended unexpectedly, and which to restart. */
import type { RunningCluster } from '../contract.ts';
import type { SupervisedProcess } from '../../scripts/lib/processes/supervisor.ts';

interface ProcessStarter {
  name: string;
  start: () => SupervisedProcess;
}

interface ProcessClusterOptions {
  driver: string;
  target: unknown;
  starts: readonly ProcessStarter[];
  loopDelay?: (child: SupervisedProcess) => Promise<number | null>;
  setPaused?: (child: SupervisedProcess, isPaused: boolean) => Promise<void>;
}

export function startProcessCluster(options: ProcessClusterOptions): RunningCluster {
  const { driver, target, starts, loopDelay = () => Promise.resolve(null), setPaused } = options;
  const children = new Map<string, SupervisedProcess>();
  let killsExpected = 0;
  let fail: (error: Error) => void = () => undefined;
  const failure = new Promise<never>((_, reject) => (fail = reject));
  // Callers that await the promise get the error. This handler only prevents an "unhandled rejection".
  failure.catch(() => undefined);
  let stopping = false;

  const launch = ({ name, start }: ProcessStarter) => {
    const child = start();
    children.set(name, child);
    void child.ended.then((how) => {
      if (stopping) return;
      if (child.process.signalCode === 'SIGKILL' && killsExpected > 0) killsExpected--;
      else fail(new Error(`${name} ${how}`));
    });
  };
  const live = () => [...children.values()].filter((child) => child.isLive());
  for (const start of starts) launch(start);

  return {
    driver,
    target,
    failure,
    processes: () => live().map(({ name, pid }) => ({ name, pid })),
    async loopDelays() {
      const delays = await Promise.all(
        live().map(async (child) => [child.name, await loopDelay(child)] as const),
      );
      return Object.fromEntries(delays.flatMap(([name, ms]) => (ms === null ? [] : [[name, ms]])));
    },
    ...(setPaused && {
      setPaused: async (isPaused: boolean) =>
        void (await Promise.all(live().map((child) => setPaused(child, isPaused)))),
    }),
    expectKill: () => void killsExpected++,
    async restart(name) {
      const start = starts.find((one) => one.name === name);
      if (start === undefined) throw new Error(`there is no process ${name}`);
      await children.get(name)?.ended;
      launch(start);
    },
    // Kills the processes in any order, because their directories are deleted, too.
    async stop() {
      stopping = true;
      for (const { process } of live()) process.kill('SIGKILL');
      await Promise.all([...children.values()].map(({ ended }) => ended));
    },
  };
}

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
