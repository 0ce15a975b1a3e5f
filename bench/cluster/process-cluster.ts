/** Manages the processes of a cluster: which of them run, which ended unexpectedly, and which to restart. */
import type { Cluster } from '../contract.ts';
import type { Child } from './children.ts';

interface Start {
  name: string;
  start: () => Child;
}

export function makeCluster({
  driver,
  target,
  starts,
  loopDelay,
}: {
  driver: string;
  target: unknown;
  starts: readonly Start[];
  loopDelay: (child: Child) => Promise<number | null>;
}): Cluster {
  const children = new Map<string, Child>();
  let killsExpected = 0;
  let fail: (error: Error) => void = () => undefined;
  const failure = new Promise<never>((_, reject) => (fail = reject));
  // Callers that await the promise get the error. This handler only prevents an "unhandled rejection".
  failure.catch(() => undefined);
  let stopping = false;

  const launch = ({ name, start }: Start) => {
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
      const told = await Promise.all(
        live().map(async (child) => [child.name, await loopDelay(child)] as const),
      );
      return Object.fromEntries(told.flatMap(([name, ms]) => (ms === null ? [] : [[name, ms]])));
    },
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
