/** K1, K4: tests the advice of docs/operations.md on disk space, for a node that misses a snapshot. */
import { expect, test } from 'vitest';
import { Random } from '../../src/base/random.ts';
import { DEFAULT_PARAMETERS } from '../../src/consensus/model/configuration.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { openClientInSimulator } from '../../scripts/sim/simulator/clients/library.ts';
import { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import type { SimNode } from '../../scripts/sim/simulator/node/node.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { faultlessPlan, FREQUENT_SNAPSHOTS } from './faultless-cluster.ts';

/**
 * 1 KiB stands for the least spacing of 16 MiB, so the state stands for 1.1 GB. That is the worst size, because it
 * just misses a mark. Each write changes the state's only part, as 16 MiB of random writes change nearly all real ones.
 */
const SIZES = {
  spacingBytesMin: 1_024,
  spacingOfState: 2,
  partBytesMin: 131_072,
  partBytesMax: 262_144,
};
const [KEYS, VALUE_BYTES] = [66, 1_024];
/** The manual advises 15, of which LevelDB's overhead and the files that a snapshot pins may take two. */
const STATES_MAX = 13;

test.each([
  ['at once', 100],
  ['after the checkpoint entry', 1_500],
])(
  'a node that crashes during a snapshot, and restarts %s, needs the advised disk',
  { tags: 'long' },
  async (_, downMs) => {
    const load = { parameters: DEFAULT_PARAMETERS, partMsMax: 1 };
    const plan = { ...faultlessPlan(), load, snapshots: { ...FREQUENT_SNAPSHOTS, sizes: SIZES } };
    const world = new SimCluster(plan, new Random(1), NODE_RUNTIME, { isChecked: false });
    const { nodes, scheduler, genesis } = world;
    for (const node of nodes) node.start();
    const writer = genesis.configuration.clients.find(({ id }) => world.kindOf(id) === 'honest');
    const client = openClientInSimulator(writer!.id, world);
    await world.run(1_500);

    const written: number[] = [];
    const restarted = world.node('n4' as NodeId);
    let restarts = 0;
    restarted.directory.parts.writeMs = () => {
      if (written.length < 4 * KEYS || restarts > 0) return 1;
      restarts++;
      scheduler.after(1, () => restarted.crash(new Random(1)));
      scheduler.after(downMs, () => restarted.start());
      return 5;
    };
    const statesOnDisk = ({ logFrom, directory }: SimNode): number => {
      const log = written.filter((index) => index >= logFrom).length * VALUE_BYTES;
      const parts = [...directory.parts.files.values()].reduce(
        (sum, { length }) => sum + length,
        0,
      );
      return 1 + (log + parts) / (KEYS * VALUE_BYTES);
    };
    let peak = 0;
    // Long enough for the two snapshots after the missed one.
    for (let write = 0; write < 15 * KEYS; write++) {
      const put = client.put(`k${write % KEYS}`, `${write}`.padEnd(VALUE_BYTES));
      void put.then(({ index }) => written.push(Number(index)));
      scheduler.after(40, () => undefined);
      await world.run(scheduler.nowMs + 40);
      for (const node of nodes) if (node.isReady) peak = Math.max(peak, statesOnDisk(node));
    }
    expect(restarts).toBe(1);
    expect(restarted.logFrom).toBe(nodes[0]?.logFrom);
    expect(peak).toBeLessThan(STATES_MAX);
  },
);
