/**
 * F7, F8, K4, K6: a node catches up while writes continue. `runCatchUp` fails if it does not, or causes an election.
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import { DEFAULT_SNAPSHOT_SIZES } from '../../../src/replica/snapshots/ports.ts';
import { isSnapshotFrame } from '../../../src/wire/snapshot.ts';
import { NODE_RUNTIME } from '../../../scripts/sim/node-runtime.ts';
import { catchUpCheck, catchUpUnderLoad } from '../../../scripts/sim/simulator/catch-up-bound.ts';
import { NarrowLink } from '../../../scripts/sim/simulator/catch-up/narrow-link.ts';
import { withCatchUp } from '../../../scripts/sim/simulator/catch-up/plan.ts';
import { runCatchUp, type CatchUpOutcome } from '../../../scripts/sim/simulator/catch-up/run.ts';
import { SimCluster } from '../../../scripts/sim/simulator/cluster.ts';
import { NO_PLAN_OVERRIDES, type SimCatchUpPlan } from '../../../scripts/sim/simulator/plan.ts';
import { runSeed } from '../../../scripts/sim/simulator/run.ts';
import {
  openClientInSimulator,
  simulatedClientClock,
} from '../../../scripts/sim/simulator/clients/library.ts';
import { sampled } from '../../support/size.ts';
import {
  faultlessPlan,
  FREQUENT_SNAPSHOTS,
  reconfigurationPlanWith,
} from '../faultless-cluster.ts';
import { LaggingCluster, NO_TRAITORS, type Traitors } from './lagging-cluster.ts';

const USUAL: SimCatchUpPlan = {
  linkBytesPerMs: 2_500,
  distanceMs: 1,
  loadPercent: 60,
  valueBytes: 100_000,
  stateBytes: 4_000_000,
  absence: 'crash',
  absenceMs: 3_000,
  backupEveryMs: null,
  incident: null,
  isFair: true,
};

function catchUp(
  changes: Partial<SimCatchUpPlan>,
  prepare?: (world: SimCluster) => void,
): Promise<CatchUpOutcome> {
  const plan = { ...USUAL, ...changes };
  const world = new SimCluster(
    withCatchUp(faultlessPlan(), plan, null),
    new Random(1),
    NODE_RUNTIME,
  );
  prepare?.(world);
  return runCatchUp(world, plan);
}

test('F7: at 60 % of its link, a restarted voter receives most entries once', async () => {
  const { healedMs, amplification } = await catchUp({});
  expect(healedMs).toBeGreaterThan(USUAL.absenceMs);
  expect(healedMs).toBeLessThan(20_000);
  expect(amplification).toBeLessThan(1.5);
});

test.for<Partial<SimCatchUpPlan>>([
  { isFair: false },
  { absenceMs: 8_000 },
  { distanceMs: 100 },
  { absence: 'new standby' },
  { incident: 'election' },
  { incident: 'crash of another voter' },
  { incident: 'silent peer' },
  // At 60 %, a learner misses the bound on this link (F7).
  { absence: 'new learner', loadPercent: 50 },
  { backupEveryMs: 2_000, absenceMs: 8_000 },
])('F7, K4: a node catches up over 8 Mbit/s: %o', async (changes) => {
  await expect(catchUp({ linkBytesPerMs: 1_000, ...changes })).resolves.toBeDefined();
});

test.for<Partial<SimCatchUpPlan>>([
  { loadPercent: 80, isFair: false },
  ...sampled<Partial<SimCatchUpPlan>>(1, [
    { distanceMs: 50 },
    { absence: 'new learner' },
    { absence: 'new standby' },
    { incident: 'election' },
    { incident: 'crash of another voter' },
  ]),
])('F8: a node catches up that has missed more than it could keep: %o', async (changes) => {
  const far = { absenceMs: 12_000, stateBytes: 10_000_000, valueBytes: 250_000 };
  await expect(catchUp({ ...far, ...changes })).resolves.toBeDefined();
});

test.for([
  { seed: 16801036, when: 'its gap closes and opens again' },
  { seed: 17101071, when: 'a faulty peer sends small answers' },
])('F1, F7: a node does not fill its link with copies if $when', async ({ seed }) => {
  const fixed = { ...NO_PLAN_OVERRIDES, mode: { name: 'catch-up' } } as const;
  await expect(runSeed(seed, NODE_RUNTIME, fixed)).resolves.toBeDefined();
});

test.for([
  { seed: 17101081, node: 'standby' },
  { seed: 17103032, node: 'learner' },
])(
  'F7: the bound allows for the copies that a new $node fetches in two epochs',
  async ({ seed }) => {
    const fixed = { ...NO_PLAN_OVERRIDES, mode: { name: 'catch-up' } } as const;
    await expect(runSeed(seed, NODE_RUNTIME, fixed)).resolves.toBeDefined();
  },
);

test('K6: one of ten voters gets fewer than three copies of its snapshot over 8 Mbit/s', async () => {
  const [keys, valueBytes] = [18, 400_000];
  const snapshots = { ...FREQUENT_SNAPSHOTS, sizes: DEFAULT_SNAPSHOT_SIZES };
  const plan = { nodes: 10, batchesWait: true, snapshots, changes: reconfigurationPlanWith() };
  const cluster = await new LaggingCluster('a snapshot', NO_TRAITORS, plan).fallBehind(0);
  const { world, victim } = cluster;
  const admin = world.genesis.configuration.clients.findLast(({ role }) => role === 'admin')!;
  const client = openClientInSimulator(admin.id, world);
  let [puts, snapshotBytes] = [0, 0];
  const put = (): void =>
    void client.put(`key ${puts++ % keys}`, new Uint8Array(valueBytes).fill(puts));
  for (let key = 0; key < keys; key++) {
    put();
    await cluster.run(100);
  }
  for (let round = 0; round < 2; round++) {
    void client.snapshots.order();
    await cluster.run(1_000);
    await cluster.write(1);
    await cluster.run(1_000);
  }
  world.network.shaper = new NarrowLink(world, victim.id, {
    linkBytesPerMs: 1_000,
    distanceMs: 10,
    isFair: true,
  });
  world.network.tap = (_from, to, frame) => {
    if (to === victim.id && isSnapshotFrame(frame)) snapshotBytes += frame.length;
  };
  simulatedClientClock(world).every(1_000, put);
  victim.start();
  const isBack = (): boolean => victim.status.applied >= world.nodes[0]!.status.applied - 2;
  expect(await cluster.run(60_000, isBack)).toBeLessThan(60_000);
  expect(Math.floor(snapshotBytes / (keys * valueBytes))).toBeOneOf([1, 2]);
});

test('a catch-up seed fails if the node stays behind, or at an election', async () => {
  const light = { loadPercent: 2, stateBytes: 1 };
  const mute = ({ network }: SimCluster): void => void (network.splits = (from) => from === 'n4');
  await expect(catchUp(light, mute)).rejects.toThrow('n4 has not caught up');
  const resign = ({ scheduler, nodes }: SimCluster): void =>
    scheduler.after(7_000, () => nodes[0]!.resign());
  await expect(catchUp(light, resign)).rejects.toMatchObject({ checker: 'calm' });
});

test('a catch-up seed lets a lagging learner enter the term of its incident late, but fails at a further election', async () => {
  const far = {
    linkBytesPerMs: 1_000,
    loadPercent: 49,
    valueBytes: 400_000,
    stateBytes: 1_000_000,
    absence: 'new learner',
    absenceMs: 15_000,
    incident: 'election',
  } as const;
  await expect(catchUp(far)).resolves.toBeDefined();
  const resign = ({ scheduler, nodes }: SimCluster): void =>
    scheduler.after(37_000, () => nodes.find(({ status }) => status.role === 'leader')!.resign());
  await expect(catchUp(far, resign)).rejects.toMatchObject({ checker: 'calm' });
});

test('an ordinary seed fails if a node has the entries of the fault phase, but gets no later ones', async () => {
  const cluster = await new LaggingCluster('entries', NO_TRAITORS, { isChecked: true }).fallBehind(
    3,
  );
  const { world, client } = cluster;
  simulatedClientClock(world).every(500, () => void client.put('key', 'value'));
  await expect(catchUpUnderLoad(world, () => true)).rejects.toThrow('n4 has not caught up');
});

test('an ordinary seed fails if a node stays behind after the load was paused, although nothing commits', async () => {
  const { world } = await new LaggingCluster('entries', NO_TRAITORS, {
    isChecked: true,
  }).fallBehind(3);
  const load = { pause: () => undefined, isPausedEarly: true };
  await expect(catchUpUnderLoad(world, () => true, load)).rejects.toThrow('n4 has not caught up');
});

test.for([
  { valueBytes: 100, isPausedEarly: false },
  { valueBytes: 20_000, isPausedEarly: true },
])(
  'F7: an ordinary seed pauses only a load that outruns every download: %o',
  async ({ valueBytes, isPausedEarly }) => {
    const plan = { isChecked: true, snapshots: FREQUENT_SNAPSHOTS, healedDelayMsMax: 20 };
    const cluster = await new LaggingCluster('a snapshot', NO_TRAITORS, plan).fallBehind(3);
    const { world, client, victim } = cluster;
    const random = new Random(2);
    const pause = simulatedClientClock(world).every(100, () => {
      void client.put(
        'key',
        Uint8Array.from({ length: valueBytes }, () => random.below(256)),
      );
    });
    const load = { pause, isPausedEarly: false };
    await cluster.run(1_000);
    world.network.holdsMs = (from, to) => ([from, to].includes(victim.id) ? 10 : 0);
    victim.start();
    await catchUpUnderLoad(world, catchUpCheck(world, load), load);
    expect(load.isPausedEarly).toBe(isPausedEarly);
    expect(victim.status.applied).toBeGreaterThan(10);
  },
);

test('K6: a voter catches up beside a silent peer, although each snapshot lives under a second', async () => {
  const make: Traitors['make'] = () => ({
    onSend: (message) => (message.kind === 'entries' ? [] : [message]),
    onSendSnapshot: (frame) => (frame.kind === 'part' || frame.kind === 'headers' ? [] : [frame]),
  });
  const sizes = { ...FREQUENT_SNAPSHOTS.sizes, spacingBytesMin: 2_048 };
  const snapshots = { ...FREQUENT_SNAPSHOTS, sizes };
  const cluster = await new LaggingCluster(
    'a snapshot',
    { nodes: [1], make },
    { snapshots },
  ).fallBehind(1);
  let puts = 0;
  simulatedClientClock(cluster.world).every(40, () => {
    void cluster.client.put(`key ${puts++ % 20}`, new Uint8Array(100));
  });
  await cluster.run(3_000);
  expect(await cluster.catchUpMs(10_000)).toBeLessThan(10_000);
});
