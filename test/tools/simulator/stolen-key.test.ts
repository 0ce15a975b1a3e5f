/** G10, V1: tests that signatures of a former key cost no voter its vote. */
import { expect, test } from 'vitest';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import type { ConfigurationChanger } from '../../../src/tools/simulator/changes/next-change.ts';
import {
  addRandomStandby,
  rotateVoterKeys,
} from '../../../src/tools/simulator/changes/next-node-change.ts';
import type { SimCluster } from '../../../src/tools/simulator/cluster.ts';
import { reconfigurationPlanWith, faultlessCluster } from './faultless-cluster.ts';

const [THIEF, ROBBED, OTHER] = ['n1', 'n2', 'n3'] as [NodeId, NodeId, NodeId];

async function change(world: SimCluster, next: ConfigurationChanger): Promise<void> {
  world.clients.administrator?.conclude(next);
  await world.run(world.scheduler.nowMs + 4_000, () => world.clients.administrator?.idle === true);
  await world.run(world.scheduler.nowMs + 300);
}

test('G10, execution 18: a stolen former key costs no vote, although the voters have verified its signatures', async () => {
  let isOn = false;
  const attacks = [{ name: 'former-key', trigger: { type: 'switch', isOn: () => isOn } }] as const;
  const thief = { node: 0, attacks, twin: false, rollsBack: false };
  const changes = { ...reconfigurationPlanWith('m1'), replacesConvicted: true };
  const world = await faultlessCluster(changes, 1, null, [thief]);
  await change(world, rotateVoterKeys([ROBBED]));
  await change(world, addRandomStandby);
  await change(world, () => ({ first: THIEF }));
  expect(world.node(THIEF).status.role).toBe('leader');

  isOn = true;
  await world.run(world.scheduler.nowMs + 3_000);
  // The evidence is valid against the former key, so nodes keep it (V4). They depose the leader that uses it.
  expect(world.node(OTHER).status.evidence.map(({ culprit }) => culprit)).toContain(ROBBED);
  expect(world.node(THIEF).status.role).not.toBe('leader');
  expect(world.history.configuration.voters).toContain(ROBBED);
});
