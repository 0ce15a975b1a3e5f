/**
 * A11: a seed with versions has a storm with switches and rollbacks. Then one more switch must succeed, whatever the
 * traitors report.
 */
import type { Random } from '../../../../src/base/random.ts';
import { machineVersionOf } from '../../../../src/consensus/model/configuration.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import type { SimCluster } from '../cluster.ts';
import { assertEqualStates } from '../equal-states.ts';
import { FaultInjector, healAllFaults } from '../faults.ts';
import { truncateAndRestart } from '../final-restart.ts';
import { convergeOrThrow, livenessBoundMs } from '../liveness.ts';
import type { SimPlan, SimPlanOverrides } from '../plan.ts';
import type { ClusterOutcome } from '../runtime.ts';
import { VersionOperator } from './operator.ts';
import { ALL_VERSIONS, UNKNOWN_VERSION } from './programs.ts';

const LAST_VERSION: number = ALL_VERSIONS.length;
const SWITCH_PAUSE_MS_MAX = 600;
const ROLLBACK_PAUSE_MS_MAX = 2_000;

/** The custom state machine takes the place of the etcd service. The others would cost much time, far from any switch. */
const LEFT_OUT = ['etcd', 'bursts', 'programs', 'rogue-clients', 'slow-for-good'];

export function drawVersionsPlan(
  storm: (more: Partial<SimPlanOverrides>) => SimPlan,
  fixed: SimPlanOverrides,
  random: Random,
): SimPlan {
  const [size, stormMs] = [random.chance(1, 16) ? 7 : 4, random.between(1_500, 4_000)];
  const plan = storm({
    nodes: fixed.nodes ?? Math.max(size, 3 * (fixed.traitors ?? 0) + 1),
    stormMs: fixed.stormMs ?? stormMs,
    changes: true,
    without: [...fixed.without, ...LEFT_OUT],
  });
  // Any other change voids a switch that is under way, so these are rare.
  const pauseMsMax = random.pick([2_000, 6_000]);
  const lie = random.pick(['claims', 'denies', 'wavers', 'runs other code'] as const);
  return {
    ...plan,
    clients: 1,
    thinkMsMax: 1_000,
    changes: plan.changes && { ...plan.changes, pauseMsMax },
    versions: { rollsBack: random.chance(3, 4), lie },
  };
}

export async function runVersions(world: SimCluster): Promise<ClusterOutcome> {
  const operator = new VersionOperator(world);
  let former = operator.inForce;
  world.history.onEpoch((configuration) => {
    if (machineVersionOf(configuration) > former) operator.count('switches');
    former = machineVersionOf(configuration);
  });
  switchDuringStorm(world, operator, world.random.fork());
  const random = world.random.fork();
  duringStorm(
    world,
    () => random.below(ROLLBACK_PAUSE_MS_MAX),
    () => operator.rollBack(),
  );
  for (const node of world.nodes) node.start();
  world.clients.resume();
  const storm = new FaultInjector(world, world.random.fork(), world.plan.stormMs);
  await world.run(world.plan.stormMs);
  healAllFaults(world);
  world.clients.administrator?.conclude(null);
  if (world.plan.changes !== null) await switchAtLast(world, operator);
  world.clients.pause();
  const boundMs = await convergeOrThrow(world);
  const healedMs = world.scheduler.nowMs - world.plan.stormMs;
  await assertEqualStates(world);
  await truncateAndRestart(world);
  world.checkers.finished();
  const { lies, stops } = operator.programs;
  const counts = Object.entries({
    'false reports of versions': lies,
    'stops for a version': stops,
  });
  const faults = [...storm.exercised, ...operator.exercised, ...counts];
  return { healedMs, boundMs, faults: new Map(faults.filter(([, count]) => count > 0)) };
}

function duringStorm(world: SimCluster, pauseMs: () => number, act: () => void): void {
  world.scheduler.after(pauseMs(), () => {
    if (world.scheduler.nowMs >= world.plan.stormMs) return;
    act();
    duringStorm(world, pauseMs, act);
  });
}

function switchDuringStorm(world: SimCluster, operator: VersionOperator, random: Random): void {
  const attempt = (): void => {
    const next = operator.inForce + random.pick([1, 1, 1, 2]);
    if (operator.isChecking || next >= LAST_VERSION) return;
    operator.trySwitch(random.chance(1, 6) ? UNKNOWN_VERSION : next, random.chance(2, 3));
  };
  duringStorm(world, () => random.below(SWITCH_PAUSE_MS_MAX), attempt);
}

async function switchAtLast(world: SimCluster, operator: VersionOperator): Promise<void> {
  const { clients, scheduler } = world;
  const boundMs = livenessBoundMs(world);
  await world.run(scheduler.nowMs + boundMs, () => {
    if (operator.inForce === LAST_VERSION) return true;
    if (!operator.isChecking && clients.administrator?.idle === true)
      operator.trySwitch(LAST_VERSION, true);
    return false;
  });
  if (operator.inForce !== LAST_VERSION)
    throw new InvariantViolation('liveness', `a switch takes more than ${boundMs} ms`);
}
