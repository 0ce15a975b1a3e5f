/**
 * Ordinary seeds: a fault phase, after which the healed cluster must answer every request and converge. Some seeds then
 * run the lagging-voter scenario. At the end, all honest nodes restart.
 */
import { catchUpCheck, catchUpUnderLoad, type PausableLoad } from './catch-up-bound.ts';
import { ClientTrafficChecker } from './checkers/client-traffic.ts';
import { assertNoStuckVoters } from './checkers/stuck-voters.ts';
import type { SimCluster } from './cluster.ts';
import { assertEqualStates } from './equal-states.ts';
import { healAllFaults, FaultInjector } from './faults.ts';
import { truncateAndRestart } from './final-restart.ts';
import { runLaggingVoterScenario } from './lagging-voter-scenario.ts';
import { assertEtcdLiveness, convergeOrThrow } from './liveness.ts';
import { runOnSlowDisks } from './raft/slow-disks.ts';
import type { ClusterOutcome, EtcdWorkload } from './runtime.ts';

/** The wait for verdicts of `stuck` is as long as the rest of a run, so only some seeds end with it. */
const IDLE_SEEDS_ONE_IN = 4;

export async function runStorm(
  world: SimCluster,
  seed: number,
  programs: EtcdWorkload | null,
): Promise<ClusterOutcome> {
  const { plan, scheduler, clients, checkers } = world;
  if (!world.hasTooManyTraitors) clients.traffic = new ClientTrafficChecker(world.context);
  for (const node of world.nodes) node.start();
  const beginCalls = (): void => {
    clients.resume();
    programs?.resume();
  };
  if (plan.covert === undefined) beginCalls();
  else scheduler.after(plan.covert.firstCallMs, beginCalls);
  const storm = new FaultInjector(world, world.random.fork(), plan.stormMs);
  await world.run(plan.stormMs);
  healAllFaults(world);
  const healedAtMs = scheduler.nowMs;
  const load: PausableLoad = {
    pause: () => {
      clients.pause();
      programs?.pause();
    },
    isPausedEarly: false,
  };
  const checkCatchUp = catchUpCheck(world, load);
  // After the faults end, keep the load until all honest members have caught up. Then stop the clients: all their
  // requests must be answered, and all nodes must reach the same state.
  await world.run(healedAtMs + (programs === null ? 1_500 : 3_000));
  await catchUpUnderLoad(world, checkCatchUp, load);
  load.pause();
  clients.administrator?.conclude();
  const boundMs = await convergeOrThrow(world, checkCatchUp);
  const healedMs = scheduler.nowMs - healedAtMs;
  if (programs !== null) await assertEtcdLiveness(world, programs);
  if (plan.snapshots !== null) await assertEqualStates(world);
  checkers.finished();
  const { splits } = world.network;
  const hasEnding = plan.snapshots?.hasEnding === true && plan.changes !== null;
  if (hasEnding && (await runLaggingVoterScenario(world, world.random.fork())))
    storm.exercised.set('directed endings', 1);
  if (!hasEnding && seed % IDLE_SEEDS_ONE_IN === 0) await assertNoStuckVoters(world);
  if (!world.hasTooManyTraitors) {
    world.network.splits = splits;
    healAllFaults(world);
    await truncateAndRestart(world);
    if (plan.protocol === 'raft' && plan.slowDisks) await runOnSlowDisks(world);
  }
  const answered = programs?.answered ?? 0;
  return { faults: storm.exercised, answered, healedMs, boundMs };
}
