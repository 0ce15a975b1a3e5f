/**
 * Runs a calm seed. Clients do anything with their keys. Meanwhile an operator restarts or pauses followers, and an
 * administrator changes the configuration, one step at a time. No node may stop, and no election may happen.
 */
import type { Random } from '../../../../src/base/random.ts';
import {
  DEFAULT_PARAMETERS,
  type ProtocolParameters,
} from '../../../../src/consensus/model/configuration.ts';
import { quorumSize } from '../../../../src/consensus/model/quorum.ts';
import { isAwaitingRollbackCheck } from '../../../../src/consensus/tangaroa/rollback.ts';
import { randomConfigurationChange, type ConfigurationChanger } from '../changes/next-change.ts';
import { CalmChecker } from '../checkers/calm.ts';
import { InvariantViolation } from '../checkers/checker.ts';
import type { SimCluster } from '../cluster.ts';
import { NO_NETWORK_FAULTS } from '../network.ts';
import type { SimNode } from '../node/node.ts';
import { changeRandomParameter, goodDelayMs, timeScale } from './parameters.ts';

export type CalmStep = 'follower restarts' | 'follower pauses' | 'changes';

const STEPS = 10;
/** The longest wait of a run, in heartbeat intervals and in time. Both keep a run short, whatever its timeouts are. */
const WAIT_HEARTBEATS_MAX = 30;
const WAIT_MS_MAX = 3_000;
/** How long the cluster may take to recover from a step. A run with very long timeouts ends at such a step. */
const RECOVERY_MS_MAX = 10_000;

/** Returns how often each step was taken. */
export async function runCalmCluster(
  world: SimCluster,
  random: Random,
): Promise<ReadonlyMap<CalmStep, number>> {
  const taken = new Map<CalmStep, number>();
  const stallMsMax = (): number =>
    DEFAULT_PARAMETERS.electionTimeoutMs * timeScale(world.history.configuration.parameters);
  world.checkers.add(new CalmChecker(stallMsMax));
  world.checkers.requests.allowsBudgetErrors = true;
  setDelays(world, goodDelayMs(world.history.configuration.parameters));
  for (const node of world.nodes) node.start();
  world.clients.resume();
  // Each run has its own mix of steps, because one kind can hide the effect of another: an epoch ends all suspicions.
  const changesInSix = random.pick([0, 1, 3, 5]);
  const pausesInTwo = random.below(3);
  for (let count = 0; count < STEPS && (await recovers(world)); count++) {
    await runFor(world, Math.ceil(randomWaitMs(world, random) / 2));
    const step = await takeStep(world, random, {
      isChange: random.chance(changesInSix, 6),
      isPause: random.chance(pausesInTwo, 2),
    });
    taken.set(step, (taken.get(step) ?? 0) + 1);
  }
  await runFor(world, randomWaitMs(world, random));
  await assertAnswered(world);
  return taken;
}

async function takeStep(
  world: SimCluster,
  random: Random,
  { isChange, isPause }: Readonly<Record<'isChange' | 'isPause', boolean>>,
): Promise<CalmStep> {
  const followers = spareFollowers(world);
  if (isChange || followers.length === 0) {
    world.clients.administrator?.conclude(withGoodDelays(world));
    return 'changes';
  }
  const follower = random.pick(followers);
  if (isPause) {
    follower.pause();
    await runFor(world, randomWaitMs(world, random));
    follower.resume();
    return 'follower pauses';
  }
  follower.crash(random);
  await runFor(world, randomWaitMs(world, random));
  follower.start();
  return 'follower restarts';
}

/** The members without which the leader still has a quorum. */
function spareFollowers(world: SimCluster): readonly SimNode[] {
  const { voters } = world.history.configuration;
  const isVoterSpare = quorumSize(voters.length) < voters.length;
  return membersOf(world).filter(
    ({ id, status }) => status.role === 'follower' && (isVoterSpare || !voters.includes(id)),
  );
}

function membersOf(world: SimCluster): readonly SimNode[] {
  return world.history.configuration.members.map(({ id }) => world.node(id));
}

/** Makes a random change, and keeps the network good for the parameters both before and after it. */
function withGoodDelays(world: SimCluster): ConfigurationChanger {
  return (present, deps) => {
    const ofParameters = deps.random.chance(1, 3) ? changeRandomParameter(present, deps) : null;
    const change = ofParameters ?? randomConfigurationChange(present, deps);
    const next: ProtocolParameters = change?.parameters ?? present.parameters;
    setDelays(world, Math.min(goodDelayMs(present.parameters), goodDelayMs(next)));
    return change;
  };
}

function setDelays({ network, nodes }: SimCluster, delayMsMax: number): void {
  network.faults = { ...NO_NETWORK_FAULTS, delayMsMin: Math.min(1, delayMsMax), delayMsMax };
  for (const node of nodes) node.syncMsMax = Math.min(1, delayMsMax);
}

function randomWaitMs({ history }: SimCluster, random: Random): number {
  const { heartbeatIntervalMs } = history.configuration.parameters;
  return random.between(1, Math.min(WAIT_HEARTBEATS_MAX * heartbeatIntervalMs, WAIT_MS_MAX));
}

/** The scheduler stops at its last event, so this adds one at the end of the wait. */
function runFor(world: SimCluster, ms: number): Promise<void> {
  world.scheduler.after(ms, () => undefined);
  return world.run(world.scheduler.nowMs + ms);
}

/** Waits until the last change is complete, and every member takes part and has what is committed now. */
async function recovers(world: SimCluster): Promise<boolean> {
  const { history, checkers, clients, scheduler } = world;
  const committed = Math.max(checkers.agreement.highest, 2);
  const takesPart = ({ isReady, status, core }: SimNode): boolean =>
    isReady &&
    status.epoch === history.configuration.epoch &&
    status.leader !== null &&
    status.applied >= committed &&
    core?.protocol === 'tangaroa' &&
    !isAwaitingRollbackCheck(core.core.state);
  let hasRecovered = false;
  await world.run(scheduler.nowMs + RECOVERY_MS_MAX, () => {
    hasRecovered = clients.administrator?.isChanging !== true && membersOf(world).every(takesPart);
    return hasRecovered;
  });
  return hasRecovered;
}

/** A cluster that does nothing is calm, too. So every honest request must be answered, unless a few ticks take too long. */
async function assertAnswered(world: SimCluster): Promise<void> {
  const { clients, scheduler, history } = world;
  const isIdle = (): boolean => clients.honest.every(({ idle }) => idle);
  clients.pause();
  await world.run(scheduler.nowMs + RECOVERY_MS_MAX, isIdle);
  if (isIdle()) return world.checkers.finished();
  if (4 * history.configuration.parameters.heartbeatIntervalMs > RECOVERY_MS_MAX) return;
  throw new InvariantViolation('liveness', `a request has waited for ${RECOVERY_MS_MAX} ms`);
}
