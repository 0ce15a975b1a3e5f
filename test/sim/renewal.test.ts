/** G4, G7: tests a cluster that grows, gets new keys for all nodes, and shrinks, while its clients write (C1, C3). */
import { expect, test } from 'vitest';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import {
  rekeyClient,
  type ConfigurationChanger,
} from '../../scripts/sim/simulator/changes/next-change.ts';
import { assertLiveness, hasClusterConverged } from '../../scripts/sim/simulator/liveness.ts';
import {
  replaceRandomVoters,
  rotateVoterKeys,
} from '../../scripts/sim/simulator/changes/next-node-change.ts';
import { reconfigurationPlanWith, faultlessCluster } from './faultless-cluster.ts';
import type { SimCluster } from '../../scripts/sim/simulator/cluster.ts';

const BOUND_MS = 120_000;
/** The time between two changes. */
const WORK_MS = 500;

const answeredIn = ({ clients }: SimCluster): number =>
  clients.honest.reduce((sum, { answered }) => sum + answered, 0);

/** Makes a change while clients keep writing, and expects that they get answers. */
async function change(world: SimCluster, next: ConfigurationChanger): Promise<void> {
  const { scheduler, clients } = world;
  const before = answeredIn(world);
  clients.administrator?.conclude(next);
  await world.run(scheduler.nowMs + BOUND_MS, () => clients.administrator?.idle === true);
  expect(clients.administrator?.idle).toBe(true);
  await world.run(scheduler.nowMs + WORK_MS);
  expect(answeredIn(world)).toBeGreaterThan(before);
}

test(
  "from four nodes to seven, and back to four with other keys, the clients' results are linearizable",
  { tags: 'long' },
  async () => {
    const world = await faultlessCluster(reconfigurationPlanWith('m1', 'm2', 'p1'), 3);
    const { history } = world;
    const keysOf = (id: NodeId): unknown =>
      history.configuration.members.find((member) => member.id === id)?.publicKey;

    await change(world, replaceRandomVoters(0, 3));
    const { voters } = history.configuration;
    expect(voters).toHaveLength(7);
    for (const id of voters) {
      const before = keysOf(id);
      await change(world, rotateVoterKeys([id]));
      expect(keysOf(id)).not.toEqual(before);
    }
    for (const number of [1, 2, 3])
      await change(world, rekeyClient(`client-${number}`, `guest-${number}`));
    await change(world, replaceRandomVoters(3, 0));
    expect(history.configuration.voters).toHaveLength(4);

    world.clients.pause();
    await world.run(world.scheduler.nowMs + BOUND_MS, () => hasClusterConverged(world));
    assertLiveness(world, BOUND_MS);
    // This includes the check of linearizability.
    world.checkers.finished();
  },
);
