/** Tests ReadIndex with whole nodes and the client library. */
import { expect, test } from 'vitest';
import { NODE_RUNTIME } from '../../../scripts/sim/node-runtime.ts';
import { Random } from '../../../src/base/random.ts';
import { openClientInSimulator } from '../../../scripts/sim/simulator/clients/library.ts';
import { SimCluster } from '../../../scripts/sim/simulator/cluster.ts';
import { NO_NETWORK_FAULTS } from '../../../scripts/sim/simulator/network.ts';
import { NO_PLAN_OVERRIDES } from '../../../scripts/sim/simulator/plan.ts';
import { randomSimPlan } from '../../../scripts/sim/simulator/random-plan.ts';

test('a client that asks a deposed leader reads the write of the next one', async () => {
  const drawn = randomSimPlan(1, { ...NO_PLAN_OVERRIDES, protocol: 'raft', nodes: 3, traitors: 0 });
  const plan = { ...drawn, network: NO_NETWORK_FAULTS, syncMsMax: 1, clients: 2, programs: 0 };
  const world = new SimCluster(plan, new Random(1), NODE_RUNTIME);
  const finish = async <T>(call: Promise<T>): Promise<T> => {
    await world.run(world.scheduler.nowMs + 5_000);
    return call;
  };
  for (const node of world.nodes) node.start();
  const [reader, writer] = world.genesis.configuration.clients
    .slice(0, 2)
    .map(({ id }) => openClientInSimulator(id, world));
  await finish(writer!.put('key', 'old'));
  const { index } = await finish(reader!.put('another key', ''));
  const old = world.nodes.find((node) => node.poll()?.core.role === 'leader')!;
  expect(await finish(reader!.get('key'))).toMatchObject({ node: old.id, index });

  // The leader loses all frames of its peers, but neither its links nor CheckQuorum notify it.
  old.clock.missesTicks = true;
  const { network, nodes } = world;
  const links = new Map(nodes.map(({ address }) => [address, network.peersOf(address)]));
  network.peersOf = (address) => links.get(address)!;
  const cut = nodes.flatMap(({ address }) => [
    `${address}>${old.address}`,
    `${old.address}>${address}`,
  ]);
  network.partition(new Set(cut));
  await finish(writer!.put('key', 'new'));
  expect(old.poll()?.core.role).toBe('leader');
  expect((await finish(reader!.get('key'))).text()).toBe('new');
});
