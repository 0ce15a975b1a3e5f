/**
 * A11, D6, G3, G6, G7, G9, G10, K6: tests that a change or repair completes, if a node crashes at any of its writes and messages.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { createTermsCluster } from '../../scripts/sim/simulator/terms/run.ts';
import { decodePeerMessage } from '../../src/wire/peer.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import type { ReconfigurationPlan } from '../../scripts/sim/simulator/changes/change-plan.ts';
import {
  addRandomClient,
  changeEpochFirstLeader,
  removeRandomClient,
  type ConfigurationChanger,
} from '../../scripts/sim/simulator/changes/next-change.ts';
import { truncateAndRestart } from '../../scripts/sim/simulator/final-restart.ts';
import { assertLiveness, hasClusterConverged } from '../../scripts/sim/simulator/liveness.ts';
import type { SimNode } from '../../scripts/sim/simulator/node/node.ts';
import {
  addRandomStandby,
  replaceRandomVoters,
  rotateRandomVoterKeys,
  rotateVoterKeys,
} from '../../scripts/sim/simulator/changes/next-node-change.ts';
import {
  reconfigurationPlanWith,
  leaderOf,
  faultlessCluster,
  faultlessPlan,
  FREQUENT_SNAPSHOTS,
  versionedCluster,
} from './faultless-cluster.ts';
import type { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { switchTo, VersionOperator } from '../../scripts/sim/simulator/versions/operator.ts';
import { sized, TEST_SEED } from '../support/size.ts';

const JOINING = 'm1' as NodeId;
const BOUND_MS = 120_000;
const DOWN_MS = 300;
/** K4: peers truncate no log this long after a download. Under writes, that would take thousands of snapshots. */
const LOG_HOLD_MS = 61_000;

const CHANGES = reconfigurationPlanWith(JOINING);

/** A change with a node that joins, but never becomes ready. */
const HOPELESS: ReconfigurationPlan = {
  ...CHANGES,
  traitors: [
    {
      node: 4,
      attacks: [{ name: 'never-ready', trigger: { type: 'always' } }],
      twin: false,
      rollsBack: false,
    },
  ],
};

/**
 * Crashes the node after a number of steps. The returned function says whether this happened before the end of the run.
 */
function crashAfter(
  node: SimNode,
  steps: number,
  { random, scheduler }: SimCluster,
): () => boolean {
  let hasCrashed = false;
  node.interrupt(steps, () => {
    hasCrashed = true;
    node.crash(random);
    scheduler.after(DOWN_MS, () => node.start());
  });
  return () => hasCrashed;
}

async function completes(world: SimCluster, change?: ConfigurationChanger): Promise<void> {
  world.clients.administrator?.conclude(change);
  await world.run(world.scheduler.nowMs + 1_000);
  world.clients.pause();
  await converges(world);
}

async function converges(world: SimCluster): Promise<void> {
  await world.run(world.scheduler.nowMs + BOUND_MS, () => hasClusterConverged(world));
  assertLiveness(world, BOUND_MS);
}

/** Ends a run, and returns whether the node had crashed before. */
async function finish(world: SimCluster, hasCrashed: boolean): Promise<boolean> {
  await truncateAndRestart(world);
  world.checkers.finished();
  return hasCrashed;
}

type Who = 'the leader' | 'the joining node';
/**
 * Runs a change with a crash after a number of writes and messages. Returns false if the change was complete before.
 */
type Play = (steps: number) => Promise<boolean>;

function changing(change: ConfigurationChanger, who: Who = 'the leader', changes = CHANGES): Play {
  return async (steps) => {
    const world = await faultlessCluster(changes);
    const node = who === 'the leader' ? leaderOf(world) : world.node(JOINING);
    const hasCrashed = crashAfter(node, steps, world);
    await completes(world, change);
    return finish(world, hasCrashed());
  };
}

/** G4: a voter that lost its disk returns with the key of its new disk, and crashes on the way. */
const comesBack: Play = async (steps) => {
  const world = await faultlessCluster(CHANGES);
  const voter = world.nodes.find((node) => node !== leaderOf(world) && node.id !== JOINING);
  if (voter === undefined) throw new Error('all lead');
  voter.loseDisk();
  const hasCrashed = crashAfter(voter, steps, world);
  await completes(world, addRandomClient);
  return finish(world, hasCrashed());
};

/** B6: an old copy replaces a voter's disk. The voter sends nothing, stops, and returns with a new key. */
const goesBack: Play = async (steps) => {
  const world = await faultlessCluster(CHANGES);
  const voter = world.nodes.find((node) => node !== leaderOf(world) && node.id !== JOINING);
  if (voter === undefined) throw new Error('all lead');
  voter.backUp();
  await world.run(world.scheduler.nowMs + 1_000);
  const hasCrashed = crashAfter(leaderOf(world), steps, world);
  voter.restartFromOldDisk();
  await completes(world, addRandomClient);
  expect(world.trace.lines.filter((line) => line.includes('loses its disk'))).toHaveLength(1);
  return finish(world, hasCrashed());
};

/** D6: a disk has lost a committed entry, which the others serve. */
const losesEntry: Play = async (steps) => {
  const world = await faultlessCluster(CHANGES);
  const follower = world.nodes.find((node) => node !== leaderOf(world)) as SimNode;
  follower.crash(world.random);
  follower.damageLog(world.random);
  const hasCrashed = crashAfter(follower, steps, world);
  world.scheduler.after(DOWN_MS, () => follower.start());
  await completes(world, addRandomClient);
  expect(world.checkers.tallies['logs repaired']).toBeGreaterThan(0);
  return finish(world, hasCrashed());
};

/** G9: a voter is cut off until a standby has replaced it. */
const exchange: Play = async (steps) => {
  const world = await faultlessCluster(CHANGES);
  await completes(world, addRandomStandby);
  const { history, network, nodes } = world;
  const leader = leaderOf(world);
  const dead = history.configuration.voters.find((id) => id !== leader.id);
  network.partition(new Set(nodes.flatMap(({ id }) => [`${id}>${dead}`, `${dead}>${id}`])));
  await world.run(world.scheduler.nowMs + 900);
  const hasCrashed = crashAfter(leader, steps, world);
  await world.run(world.scheduler.nowMs + 15_000, () => isVoter(world, JOINING));
  expect(isVoter(world, JOINING)).toBe(true);
  network.partition(new Set());
  await completes(world, addRandomClient);
  expect(history.configuration.standbys).toEqual([dead]);
  return finish(world, hasCrashed());
};

/** G10: a voter begins to contradict itself, and a standby replaces it. */
const conviction: Play = async (steps) => {
  const lying = { name: 'contradict', trigger: { type: 'always' } } as const;
  const liar = { node: 3, attacks: [lying], twin: false, rollsBack: false };
  const world = await faultlessCluster({ ...CHANGES, replacesConvicted: true }, 1, null, [liar]);
  const hasCrashed = crashAfter(leaderOf(world), steps, world);
  world.clients.administrator?.conclude(addRandomStandby);
  await world.run(world.scheduler.nowMs + 30_000, () => isVoter(world, JOINING));
  expect(world.history.configuration).toMatchObject({ suspended: ['n4'], standbys: [] });
  // The faulty node keeps the leader busy, so later steps are skipped.
  const isInTime = hasCrashed();
  await completes(world, addRandomClient);
  return finish(world, isInTime);
};

/** A11: a crash loses what was not synced, so with all nodes it is a loss of power. */
function switching(who: 'the leader' | 'all nodes'): Play {
  return async (steps) => {
    const [world] = await versionedCluster();
    const leader = leaderOf(world);
    let hasCrashed = false;
    leader.interrupt(steps, () => {
      hasCrashed = true;
      for (const node of who === 'all nodes' ? world.nodes : [leader]) {
        node.crash(world.random);
        world.scheduler.after(DOWN_MS, () => node.start());
      }
    });
    await completes(world, switchTo(2));
    expect(world.history.configuration.machineVersion).toBe(2);
    return finish(world, hasCrashed);
  };
}

function isVoter({ history }: SimCluster, id: NodeId): boolean {
  return history.configuration.voters.includes(id);
}

const KINDS: readonly (readonly [string, Play])[] = [
  ['the leader, while a client is added', changing(addRandomClient)],
  ['the leader, while a client is removed', changing(removeRandomClient)],
  ['the leader, while a node is added', changing(replaceRandomVoters(0, 1))],
  ['the node that is added', changing(replaceRandomVoters(0, 1), 'the joining node')],
  ['the leader, while a node is removed', changing(replaceRandomVoters(1, 0))],
  ['the leader, while a node is replaced', changing(replaceRandomVoters(1, 1))],
  ['the node that replaces another', changing(replaceRandomVoters(1, 1), 'the joining node')],
  ['a node that returns without its log', comesBack],
  ['a node whose log lacks an entry', losesEntry],
  ['the leader, while keys are rotated', changing(rotateRandomVoterKeys)],
  ['the leader, while another one is named', changing(changeEpochFirstLeader)],
  ['a standby that is added', changing(addRandomStandby, 'the joining node')],
  [
    'the leader, while a change is turned back',
    changing(replaceRandomVoters(0, 1), 'the leader', HOPELESS),
  ],
  ['the leader, while a dead voter is exchanged', exchange],
  ['the leader, while a convicted voter is exchanged', conviction],
  ['the leader, while the version of the state machine is switched', switching('the leader')],
  ['all nodes, while the version of the state machine is switched', switching('all nodes')],
];

test.each(KINDS)('a crash of %s', async (_, play) => {
  expect(await play(17)).toBe(true);
});

test('B6: a crash of the leader, while a disk is rolled back to an old copy', async () => {
  expect(await goesBack(17)).toBe(true);
});

/**
 * Each change has hundreds of steps, and a run takes a second. So each test runs only some steps, and each check
 * begins at other ones.
 */
const STRIDE = sized(67, 7);
const from = KINDS.map(([who, play], at) => [who, (at + TEST_SEED) % STRIDE, play] as const);

test.each(from)('crashes of %s, from step %i on', { tags: 'long' }, async (_, first, play) => {
  let steps = first;
  while (await play(steps)) steps += STRIDE;
  // The tests above show that each change has more than 17 steps.
  expect(steps).toBeGreaterThan(17);
});

async function runUntil(world: SimCluster, isReached: () => boolean): Promise<void> {
  await world.run(world.scheduler.nowMs + BOUND_MS, isReached);
  expect(isReached(), String(isReached)).toBe(true);
}

/** Stops the last voter when it has accepted more than it has prepared. The others may then begin a new term. */
async function stopVoter(
  missesTerm: boolean,
  hasVersions: boolean,
): Promise<[SimCluster, SimNode]> {
  const sizes = {
    ...FREQUENT_SNAPSHOTS.sizes,
    spacingBytesMin: 1e9,
    partBytesMin: 512,
    partBytesMax: 1_024,
  };
  const plan = {
    ...faultlessPlan(),
    thinkMsMax: 30,
    sharesKeys: false,
    changes: reconfigurationPlanWith(),
    snapshots: { ...FREQUENT_SNAPSHOTS, sizes },
    ...(hasVersions && { versions: { rollsBack: false, lie: null } }),
  };
  const world = createTermsCluster(plan, 1, NODE_RUNTIME);
  if (hasVersions) void new VersionOperator(world);
  const { nodes, clients, network, context } = world;
  const node = nodes.at(-1)!;
  for (const each of nodes) each.start();
  clients.administrator?.conclude(null);
  clients.resume();
  await runUntil(world, () => node.status.applied > 3);
  network.splits = (_from, to, frame) => {
    const decoded = decodePeerMessage(frame, context);
    return to === node.id && decoded.ok && decoded.value.kind === 'append-entries-response';
  };
  await runUntil(world, () => node.status.accepted.index > node.status.prepared.index);
  node.crash(world.random);
  network.splits = null;
  clients.pause();
  if (missesTerm) leaderOf(world).resign();
  await world.run(world.scheduler.nowMs + 100);
  expect(leaderOf(world).status.term - node.status.term).toBe(Number(missesTerm));
  return [world, node];
}

async function truncateOthers(world: SimCluster, node: SimNode): Promise<void> {
  world.isBackupDue = (index) => index % 2 === 0;
  world.clients.resume();
  await runUntil(world, () => leaderOf(world).logFrom > node.status.accepted.index + 1);
  world.clients.pause();
  await world.run(world.scheduler.nowMs + 100);
}

const SWITCH = 'a switch of versions';

/** What the stopped voter must do when it returns, and a line that it then logs. */
const TASKS: readonly (readonly [string, string, (world: SimCluster, node: SimNode) => unknown])[] =
  [
    ['a repair of its log', 'entries-repaired', (world, node) => node.damageLog(world.random, 3)],
    [
      'the end of an epoch',
      'entered epoch 1',
      ({ clients }) => clients.administrator?.conclude(addRandomClient),
    ],
    [SWITCH, 'entered epoch 1', ({ clients }) => clients.administrator?.conclude(switchTo(2))],
    [
      'the rotation of its key',
      'entered epoch 2',
      ({ clients }, { id }) => clients.administrator?.conclude(rotateVoterKeys([id])),
    ],
    ['the installation of a snapshot', 'fetching-state', truncateOthers],
    [
      'the installation of a snapshot in place of a lost entry',
      'fetching-state',
      (world, node) => truncateOthers(world, node).then(() => node.damageLog(world.random, 3)),
    ],
  ];

for (const [task, line, prepare] of TASKS)
  test.for([false, true])(
    `a voter restarts after each write of ${task}; it has missed a term: %s`,
    async (missesTerm) => {
      for (let writes = 0; ; writes++) {
        const [world, node] = await stopVoter(missesTerm, task === SWITCH);
        await prepare(world, node);
        await world.run(world.scheduler.nowMs + 50);
        let hasCrashed = false;
        node.directory.afterWrites.plan(writes, () => {
          hasCrashed = true;
          node.crash(world.random);
          world.scheduler.after(1, () => node.start());
        });
        node.start();
        await converges(world);
        const isInTime = hasCrashed;
        if (line === 'fetching-state') await world.run(world.scheduler.nowMs + LOG_HOLD_MS);
        if (await finish(world, isInTime)) continue;
        expect(
          world.trace.lines.filter((each) => each.includes(` ${node.id} `)).join('\n'),
        ).toContain(line);
        return expect(writes).toBeGreaterThan(2);
      }
    },
  );
