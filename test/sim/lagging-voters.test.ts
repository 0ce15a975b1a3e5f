/**
 * K3, K4, K6: tests new epochs whose quorum needs voters that are behind.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { Random } from '../../src/base/random.ts';
import { replaceRandomVoters } from '../../scripts/sim/simulator/changes/next-node-change.ts';
import {
  LaggingVoterScenario,
  runLaggingVoterScenario,
} from '../../scripts/sim/simulator/lagging-voter-scenario.ts';
import { assertLiveness, hasClusterConverged } from '../../scripts/sim/simulator/liveness.ts';
import type { SimNode } from '../../scripts/sim/simulator/node/node.ts';
import type { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { decodePeerMessage } from '../../src/wire/peer.ts';
import {
  reconfigurationPlanWith,
  faultlessCluster,
  FREQUENT_SNAPSHOTS,
  leaderOf,
} from './faultless-cluster.ts';
import { sampled } from '../support/size.ts';

const JOINING = ['m1', 'm2', 'p1'];
const BOUND_MS = 20_000;

async function runUntil(world: SimCluster, isReached: () => boolean): Promise<void> {
  await world.run(world.scheduler.nowMs + BOUND_MS, isReached);
  expect(isReached()).toBe(true);
}

async function commitMore(world: SimCluster, entries: number): Promise<void> {
  const { agreement } = world.checkers;
  const far = agreement.highest + entries;
  await runUntil(world, () => agreement.highest >= far);
}

test('K6, execution 25: three ready nodes catch up, although four of seven voters can sign no state', async () => {
  const world = await faultlessCluster(reconfigurationPlanWith(...JOINING), 2, FREQUENT_SNAPSHOTS);
  const { clients, history, network } = world;
  const isReady = (frame: Uint8Array) => {
    const decoded = decodePeerMessage(frame, world.context);
    return decoded.ok && decoded.value.kind === 'ready';
  };
  const joining = world.nodes.filter(({ id }) => JOINING.includes(id));

  // The new nodes enter the joint epoch, but their Ready is lost.
  network.splits = (_from, _to, frame) => isReady(frame);
  clients.administrator?.conclude(replaceRandomVoters(0, 3));
  await runUntil(world, () => joining.every(({ status }) => status.epoch === 1));

  // They get nothing more, while the voters continue for several snapshots.
  network.splits = (_from, to, frame) => JOINING.includes(to) || isReady(frame);
  await commitMore(world, 40);

  network.splits = (_from, to) => JOINING.includes(to);
  await runUntil(world, () => history.configuration.voters.length === 7);
  for (const { status } of joining)
    expect(status.committed.index).toBeLessThan(world.checkers.agreement.highest - 30);

  network.splits = null;
  clients.pause();
  await world.run(world.scheduler.nowMs + BOUND_MS, () => hasClusterConverged(world));
  assertLiveness(world, BOUND_MS);
  world.checkers.finished();
});

/** B leads. One voter is down while A and B delete the entries that it needs. */
async function oneIsBehind() {
  const world = await faultlessCluster(reconfigurationPlanWith(), 2, FREQUENT_SNAPSHOTS);
  const b = leaderOf(world);
  const [a, behind, dies] = world.nodes.filter((node) => node !== b) as [SimNode, SimNode, SimNode];
  const ending = new LaggingVoterScenario(
    world,
    { behind, leaving: [dies], staying: [a, b] },
    world.random,
  );
  expect(await ending.leaveBehind()).toBe(true);
  return { world, ending, a, b };
}

test.each([
  ['both voters', true, 5_000],
  ['the follower alone', false, 5_000],
  ['the follower alone, which restarts before it stores the certificate', false, 200],
])(
  'K6, execution 26: a voter gets a state if the last Response of the dead one has reached %s',
  async (_, isWhole, restMs) => {
    const { world, ending, a, b } = await oneIsBehind();
    ending.hideCheckpointsFrom(a);
    await commitMore(world, 20);
    ending.hideCheckpointsFrom(b);
    expect(await ending.enterNextEpoch()).toBe(true);
    await commitMore(world, 3);
    await ending.stopWhileResponding(2, isWhole ? [a, b] : [a]);
    await world.run(world.scheduler.nowMs + restMs);
    ending.restart({ losesWrites: false, losesParts: false });
    expect(await ending.assertProgress()).toBe(true);
  },
);

test.each([
  ['keeps', false],
  ['has lost', true],
])('K6: a voter gets a state if one of the other two %s its parts', async (_, losesParts) => {
  const { world, ending, a, b } = await oneIsBehind();
  // So no snapshot becomes stable in the next epoch.
  for (const node of [a, b]) ending.hideCheckpointsFrom(node);
  expect(await ending.enterNextEpoch()).toBe(true);
  await ending.stopWhileResponding(2, [a, b]);
  await world.run(world.scheduler.nowMs + 5_000);
  ending.restart({ losesWrites: true, losesParts });
  expect(await ending.assertProgress()).toBe(true);
});

// Random seeds often end with too few voters for the scenario with a lagging voter. These clusters always run it.
test.each(sampled(2, [1, 2, 3, 4, 5, 6, 7, 8]))(
  'K4, K6: the cluster commits again after the scenario with a lagging voter, seed %i',
  async (seed) => {
    const world = await faultlessCluster(reconfigurationPlanWith(), 2, FREQUENT_SNAPSHOTS);
    expect(await runLaggingVoterScenario(world, new Random(seed))).toBe(true);
  },
);

test('K3, S1: a leader that orders no checkpoint entry is replaced, so that logs are truncated', async () => {
  const attacks = [{ name: 'no-checkpoint-entries', trigger: { type: 'always' } }] as const;
  const traitor = { node: 0, attacks, twin: false, rollsBack: false };
  const world = await faultlessCluster(reconfigurationPlanWith(), 2, FREQUENT_SNAPSHOTS, [traitor]);
  await runUntil(world, () => world.honestNodes.every(({ logFrom }) => logFrom > 10));
  expect([world.isHonest(leaderOf(world).id), leaderOf(world).status.term]).toEqual([true, 2]);
});

test('K3, S1: an honest leader stays, however many checkpoint entries there are', async () => {
  const world = await faultlessCluster(reconfigurationPlanWith(), 2, FREQUENT_SNAPSHOTS);
  await commitMore(world, 150);
  for (const { status, logFrom } of world.nodes)
    expect([status.term, logFrom > 100]).toEqual([1, true]);
});
