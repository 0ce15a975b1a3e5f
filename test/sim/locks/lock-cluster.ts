/** A simulated cluster for the tests of locks. A test can pause the client `a`, count its timers, and cut it off. */
import type { TangaroaClient } from '../../../src/client/client.ts';
import type { Lock } from '../../../src/client/locks/lock.ts';
import type { ClientId } from '../../../src/consensus/model/ids.ts';
import {
  openClientInSimulator,
  simulatedClientClock,
} from '../../../scripts/sim/simulator/clients/library.ts';
import type { SimPlan } from '../../../scripts/sim/simulator/plan.ts';
import { HOP_MS, TimedCluster } from '../timed-cluster.ts';

export const KEY = 'jobs/nightly';
export const ttlMs = 6_000;
export const LONG = { tags: 'long' };

export async function startLockCluster(plan: Partial<SimPlan> = {}) {
  const sim = new TimedCluster({ ...plan, clients: 1 + (plan.clients ?? 1) });
  const { world } = sim;
  const id = (sim.clientIds as ClientId[]).shift()!;
  const others = await sim.open();
  const process = { id, isPaused: false, timers: new Set<object>() };
  const clock = simulatedClientClock(world);
  const every: typeof clock.every = (ms, callback) => {
    const stop = clock.every(ms, () => void (process.isPaused || callback()));
    process.timers.add(stop);
    return () => {
      process.timers.delete(stop);
      stop();
    };
  };
  const a = openClientInSimulator(id, world, { clock: { ...clock, every } });
  const b = others[0] as TangaroaClient;
  const until = async <T>(work: Promise<T>, ms = 200_000): Promise<T> => {
    let isDone = false;
    void Promise.allSettled([work]).then(() => (isDone = true));
    await sim.run(ms, () => isDone);
    if (!isDone) throw new Error(`still waiting after ${ms} ms`);
    return work;
  };
  await until(Promise.all([a.get(KEY), b.get(KEY)]));
  return {
    sim,
    a,
    b,
    others,
    process,
    until,
    sleep: (ms: number) => new Promise<void>((resolve) => world.scheduler.after(ms, resolve)),
    /** Loses all that `a` sends, for so long. */
    cutOff: (ms = Infinity): void => {
      const endMs = sim.nowMs + ms;
      sim.delay = ({ from }) => (from === id && sim.nowMs < endMs ? 1e6 : HOP_MS);
    },
    passes: async ({ guard }: Lock): Promise<boolean> =>
      (await until(b.transaction({ if: [guard] }))).succeeded,
    countKeys: async (): Promise<number> => (await until(b.scanPage())).items.length,
  };
}
