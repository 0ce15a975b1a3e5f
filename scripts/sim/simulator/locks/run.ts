/** A lock seed is an ordinary seed whose programs compete for one lock (C15). */
import type { Random } from '../../../../src/base/random.ts';
import { LockChecker } from '../checkers/locks.ts';
import type { SimCluster } from '../cluster.ts';
import type { SimPlan, SimPlanOverrides } from '../plan.ts';
import type { ClusterOutcome } from '../runtime.ts';
import { runStorm } from '../storm-run.ts';
import { LockContender } from './contender.ts';

export function drawLockPlan(
  storm: (more: Partial<SimPlanOverrides>) => SimPlan,
  fixed: SimPlanOverrides,
  random: Random,
): SimPlan {
  // A storm must last for several TTLs.
  const stormMs = random.between(15_000, 30_000);
  // With `watches`, traitors also attack the watches of waiters.
  const drawn = storm({ stormMs: fixed.stormMs ?? stormMs, watches: true });
  return { ...drawn, programs: random.between(2, 4), bursts: false, etcd: null };
}

export function runLockContenders(world: SimCluster, seed: number): Promise<ClusterOutcome> {
  const checker = new LockChecker();
  world.checkers.add(checker);
  const { honest } = world.clients;
  for (const [at, { id }] of honest.entries())
    if (world.kindOf(id) === 'program') honest[at] = new LockContender(id, world, checker);
  return runStorm(world, seed, null);
}
