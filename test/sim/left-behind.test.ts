/** K2, K4: tests new epochs whose quorum needs voters that are behind. */
import { expect, test } from 'vitest';
import { addClient } from '../../src/simulator/changes/next-change.ts';
import { aim } from '../../src/simulator/changes/next-node-change.ts';
import { demandProgress, isDone } from '../../src/simulator/liveness.ts';
import type { SimNode } from '../../src/simulator/node/node.ts';
import type { World } from '../../src/simulator/world.ts';
import { decodePeerMessage } from '../../src/wire/peer.ts';
import { isSnapshotFrame } from '../../src/wire/snapshot.ts';
import {
  changesWith,
  faultlessCluster,
  FREQUENT_SNAPSHOTS,
  leaderOf,
} from './faultless-cluster.ts';

const JOINING = ['m1', 'm2', 'p1'];
const BOUND_MS = 20_000;

async function runUntil(world: World, isReached: () => boolean): Promise<void> {
  await world.run(world.scheduler.nowMs + BOUND_MS, isReached);
  expect(isReached()).toBe(true);
}

async function commitMore(world: World, entries: number): Promise<void> {
  const { agreement } = world.checkers;
  const far = agreement.highest + entries;
  await runUntil(world, () => agreement.highest >= far);
}

test(
  'K4, execution 25: three ready nodes catch up, although four of seven voters can sign no state',
  { tags: 'long' },
  async () => {
    const world = await faultlessCluster(changesWith(...JOINING), 2, FREQUENT_SNAPSHOTS);
    const { clients, history, network } = world;
    const isReady = (frame: Uint8Array) => {
      const decoded = decodePeerMessage(frame, world.context);
      return decoded.ok && decoded.value.kind === 'ready';
    };
    const joining = world.nodes.filter(({ id }) => JOINING.includes(id));

    // The new nodes enter the joint epoch, but their Ready is lost.
    network.splits = (_from, _to, frame) => isReady(frame);
    clients.administrator?.conclude(aim(0, 3));
    await runUntil(world, () => joining.every(({ status }) => status.epoch === 1));

    // They get nothing more, while the voters go on for several snapshots.
    network.splits = (_from, to, frame) => JOINING.includes(to) || isReady(frame);
    await commitMore(world, 40);

    network.splits = (_from, to) => JOINING.includes(to);
    await runUntil(world, () => history.configuration.voters.length === 7);
    for (const { status } of joining)
      expect(status.committed.index).toBeLessThan(world.checkers.agreement.highest - 30);

    network.splits = null;
    clients.pause();
    await world.run(world.scheduler.nowMs + BOUND_MS, () => isDone(world));
    demandProgress(world, BOUND_MS);
    world.checkers.finished();
  },
);

test(
  'K2, execution 26: a voter gets a state, although two restarted voters signed different ones',
  { tags: 'long' },
  async () => {
    const world = await faultlessCluster(changesWith(), 2, FREQUENT_SNAPSHOTS);
    const { clients, history, network, random } = world;
    const b = leaderOf(world);
    const [a, behind, dies] = world.nodes.filter((node) => node !== b) as [
      SimNode,
      SimNode,
      SimNode,
    ];
    behind.crash(random);
    await commitMore(world, 30);

    // A hears no quorum for the next snapshots, and then B neither.
    const deaf = [a.id as string];
    network.splits = (from, to, frame) =>
      from === dies.id && deaf.includes(to) && isSnapshotFrame(frame);
    await commitMore(world, 20);
    deaf.push(b.id);
    clients.administrator?.conclude(addClient);
    await runUntil(world, () => [a, b].every(({ status }) => status.epoch === 1));
    await commitMore(world, 3);
    expect(history.configuration.epoch).toBe(1);

    for (const node of [a, b, dies]) node.crash(random);
    for (const node of [a, b, behind]) node.start();
    await commitMore(world, 10);
  },
);
