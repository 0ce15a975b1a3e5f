/** S1: tests when the honest core of a traitor may send a Suspect. */
import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { decodePeerMessage } from '../../../src/wire/peer.ts';
import { attackFromScript, type ScriptObserver } from '../../../scripts/adversary/script.ts';
import { NODE_RUNTIME } from '../../../scripts/sim/node-runtime.ts';
import { SimCluster } from '../../../scripts/sim/simulator/cluster.ts';
import { faultlessPlan } from '../faultless-cluster.ts';

const observer: ScriptObserver = {
  failed: (error) => expect.unreachable(String(error)),
  running: () => undefined,
};
const scripts = new Map([['script', attackFromScript({ name: 'script' }, observer)]]);

test.each([
  ['withholds a Suspect against itself', 0, 'no-entries', true, false],
  ['suspects an honest leader', 2, 'no-entries', true, true],
  ['is honest while its attack is switched off', 0, 'no-entries', false, true],
  ['suspects itself if its attack needs that', 0, 'take-turns', true, true],
  ["leaves its Suspects to a user's script", 0, 'script', true, true],
])('a traitor %s', async (_, node, name, isOn, suspects) => {
  const attacks = [{ name, trigger: { type: 'switch', isOn: () => isOn } } as const];
  const plan = {
    ...faultlessPlan(),
    watches: null,
    traitors: [{ node, attacks, twin: false, rollsBack: false }],
  };
  const world = new SimCluster(plan, new Random(1), { ...NODE_RUNTIME, scripts });
  const suspecting = new Set<string>();
  world.network.watch = ({ from, frame }) => {
    const decoded = decodePeerMessage(frame, world.context);
    if (decoded.ok && decoded.value.kind === 'suspect') suspecting.add(from);
  };
  for (const each of world.nodes) each.start();
  await NODE_RUNTIME.settled();
  await world.run(200);
  expect(suspecting.size).toBe(0);
  world.node('n1' as NodeId).resign();
  await world.run(400);
  expect(suspecting).toContain('n2');
  expect(suspecting.has(`n${node + 1}`)).toBe(suspects);
});
