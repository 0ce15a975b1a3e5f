/** Executions in which an honest node must not stop, although its log or its keys look as if something were wrong. */
import { expect, test } from 'vitest';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { addRandomClient } from '../../scripts/sim/simulator/changes/next-change.ts';
import { rotateVoterKeys } from '../../scripts/sim/simulator/changes/next-node-change.ts';
import { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import type { SimNode } from '../../scripts/sim/simulator/node/node.ts';
import { Random } from '../../src/base/random.ts';
import { decodePeerMessage } from '../../src/wire/peer.ts';
import { isSnapshotFrame } from '../../src/wire/snapshot.ts';
import {
  faultlessCluster,
  faultlessPlan,
  FREQUENT_SNAPSHOTS,
  reconfigurationPlanWith,
} from './faultless-cluster.ts';

const LOST = Infinity;

function controlsOf(world: SimCluster) {
  const [n1, n2, n3, n4] = world.nodes as [SimNode, SimNode, SimNode, SimNode];
  const run = (ms: number) => world.run(world.scheduler.nowMs + ms);
  const until = async (what: string, isReached: () => boolean) => {
    await world.run(world.scheduler.nowMs + 30_000, isReached);
    expect(isReached(), what).toBe(true);
  };
  /** `rule` gets a message's kind and term, such as `vote 2`. */
  const delay = (rule: (message: string, from: string, to: string) => number) => {
    world.network.holdsMs = (from, to, frame) => {
      const decoded = decodePeerMessage(frame, world.context);
      if (!decoded.ok) return 0;
      const { kind, signed } = decoded.value;
      const { term, wanted } = signed.statement as { term?: number; wanted?: number };
      return rule(`${kind} ${term ?? wanted ?? ''}`.trim(), from, to);
    };
  };
  return { n1, n2, n3, n4, run, until, delay };
}

test('M4, E5: a node returns whose term left out the change that a later term committed', async () => {
  const world = await faultlessCluster(reconfigurationPlanWith());
  const { n2, n3, run, until, delay } = controlsOf(world);
  world.clients.pause();
  await run(1_000);
  delay((message, from, to) => {
    // Only n4 prepares the change, and n2 hears of that too late.
    if (message === 'append-entries-response 1' && to !== 'n4') return LOST;
    if (message === 'suspect 2' && from === 'n4') return LOST;
    if (message === 'vote 2') return 20;
    return /^append-entries.* 2$/u.test(message) ? LOST : 0;
  });
  world.clients.administrator?.conclude(addRandomClient);
  await until('n2 leads', () => n2.status.role === 'leader');
  await run(50);
  n2.crash(world.random);
  await until('the others commit the change', () => n3.status.epoch === 1);
  world.network.holdsMs = null;
  await run(1_000);
  n2.start();
  await until('n2 catches up', () => n2.status.applied === n3.status.applied);
});

test('D4, B6: a node that is a term behind installs a snapshot, and restarts', async () => {
  const plan = { ...faultlessPlan(), snapshots: FREQUENT_SNAPSHOTS };
  const world = new SimCluster(plan, new Random(1), NODE_RUNTIME);
  const { n1, n4, run, until, delay } = controlsOf(world);
  for (const node of world.nodes) node.start();
  world.clients.resume();
  await run(1_500);
  delay((message, from, to) => {
    if (message !== 'append-entries-response 1' || from === 'n4') return 0;
    return to === 'n4' ? LOST : 20;
  });
  await until(
    'n4 accepts more than it prepares',
    () => n4.status.accepted.index > n4.status.prepared.index,
  );
  n4.crash(world.random);
  await run(200);
  world.network.holdsMs = (_from, to, frame) => (to === 'n4' && !isSnapshotFrame(frame) ? LOST : 0);
  n1.resign();
  await until('the others truncate', () => n1.logFrom > n4.status.accepted.index + 5);
  world.clients.pause();
  await run(1_000);
  const { logFrom } = n4;
  n4.start();
  await until('n4 installs a snapshot', () => n4.logFrom > logFrom);
  await run(200);
  n4.crash(world.random);
  await run(100);
  world.network.holdsMs = null;
  n4.start();
  await until('n4 catches up', () => n4.status.applied === n1.status.applied);
});

test('G4, K4: a voter restarts as its new key comes into force, truncates its log, and starts again', async () => {
  const world = await faultlessCluster(reconfigurationPlanWith(), 1, FREQUENT_SNAPSHOTS);
  const { n4, until } = controlsOf(world);
  const oldKey = n4.keys.present.publicKey;
  world.watch = () => {
    if (n4.poll()?.core.epoch !== 2) return;
    world.watch = null;
    n4.crash(world.random);
    world.scheduler.after(100, () => n4.start());
  };
  world.clients.administrator?.conclude(rotateVoterKeys([n4.id]));
  await until('n4 erases its old key', () => n4.keys.pairOf(oldKey) === null);
  const { logFrom } = n4;
  await until('n4 truncates its log', () => n4.logFrom > logFrom);
  n4.crash(world.random);
  n4.start();
  await until('n4 starts', () => n4.isReady);
});
