/** K4, G7: tests nodes that become voters while they lack entries that the old voters have put into snapshots. */
import { expect, test } from 'vitest';
import { aim } from '../../src/simulator/changes/next-node-change.ts';
import { demandProgress, isDone } from '../../src/simulator/liveness.ts';
import { decodePeerMessage } from '../../src/wire/peer.ts';
import { changesWith, faultlessCluster, FREQUENT_SNAPSHOTS } from './faultless-cluster.ts';

const JOINING = ['m1', 'm2', 'p1'];
const BOUND_MS = 20_000;

test(
  'K4, execution 25: three ready nodes catch up, although four of seven voters can sign no state',
  { tags: 'long' },
  async () => {
    const world = await faultlessCluster(changesWith(...JOINING), 2, FREQUENT_SNAPSHOTS);
    const { clients, history, network, scheduler } = world;
    const runUntil = async (isReached: () => boolean) => {
      await world.run(scheduler.nowMs + BOUND_MS, isReached);
      expect(isReached()).toBe(true);
    };
    const isReady = (frame: Uint8Array) => {
      const decoded = decodePeerMessage(frame, world.context);
      return decoded.ok && decoded.value.kind === 'ready';
    };
    const joining = world.nodes.filter(({ id }) => JOINING.includes(id));

    // The new nodes enter the joint epoch, but their Ready is lost.
    network.splits = (_from, _to, frame) => isReady(frame);
    clients.administrator?.conclude(aim(0, 3));
    await runUntil(() => joining.every(({ status }) => status.epoch === 1));

    // They get nothing more, while the voters go on for several snapshots.
    network.splits = (_from, to, frame) => JOINING.includes(to) || isReady(frame);
    const { agreement } = world.checkers;
    const far = agreement.highest + 40;
    await runUntil(() => agreement.highest >= far);

    network.splits = (_from, to) => JOINING.includes(to);
    await runUntil(() => history.configuration.voters.length === 7);
    for (const { status } of joining) expect(status.committed.index).toBeLessThan(far - 30);

    network.splits = null;
    clients.pause();
    await world.run(scheduler.nowMs + BOUND_MS, () => isDone(world));
    demandProgress(world, BOUND_MS);
    world.checkers.finished();
  },
);
