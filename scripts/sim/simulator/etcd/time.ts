/** The simulated clock and seeded randomness of an etcd server. */
import type { ServerClock } from '../../../../src/etcd/api/state/clock.ts';
import type { SimCluster } from '../cluster.ts';

const PARTS = 2 ** 32;
/** During the fault phase, a server sometimes pauses for longer than the TTL of a lease. */
const PAUSE_MS = { min: 1_000, max: 9_000 } as const;
const PAUSES_ONE_IN = 50;

export function simulatedServerClock({
  scheduler,
  random,
  plan,
}: Pick<SimCluster, 'scheduler' | 'random'> & {
  readonly plan: { readonly stormMs: number };
}): ServerClock {
  const draws = random.fork();
  const pauseMs = (): number =>
    scheduler.nowMs < plan.stormMs && draws.chance(1, PAUSES_ONE_IN)
      ? draws.between(PAUSE_MS.min, PAUSE_MS.max)
      : 0;
  return {
    now: () => scheduler.nowMs,
    defer: (callback) => scheduler.after(0, callback),
    after: (ms, callback) => scheduler.timer(Math.ceil(ms) + pauseMs(), callback),
    every: (ms, callback) => {
      let stop = (): void => undefined;
      const begin = (): void => {
        stop = scheduler.timer(Math.ceil(ms), () => {
          begin();
          callback();
        });
      };
      begin();
      return () => stop();
    },
    random: () => draws.u32() / PARTS,
  };
}
