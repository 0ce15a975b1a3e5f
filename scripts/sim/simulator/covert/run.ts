/** Runs a covert seed like an ordinary one. Then the traitors leave, and the cluster must come to rest. */
import { assertIdleTraffic } from '../checkers/idle-traffic.ts';
import type { SimCluster } from '../cluster.ts';
import type { ClusterOutcome, SimRuntime } from '../runtime.ts';
import { runStorm } from '../storm-run.ts';

/** The idle minute takes longer than the rest of a run. So only some seeds have it, besides those with evidence. */
const IDLE_SEEDS_ONE_IN = 16;

export async function runCovert(
  world: SimCluster,
  seed: number,
  runtime: SimRuntime,
): Promise<ClusterOutcome> {
  // Nodes finish starting with the first event, which must not be the clients' first call.
  world.scheduler.after(0, () => undefined);
  const outcome = await runStorm(world, seed, runtime.openPrograms(world));
  const hasEvidence = world.honestNodes.some(({ status }) => status.evidence.length > 0);
  // A faulty client never pauses, so its cluster is never idle.
  const canRest = !world.hasTooManyTraitors && world.plan.faultyClients === 0;
  if (canRest && (hasEvidence || seed % IDLE_SEEDS_ONE_IN === 0))
    await assertIdleTraffic(world, runtime);
  return outcome;
}
