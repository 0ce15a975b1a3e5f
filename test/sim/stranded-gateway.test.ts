/** G5: a gateway that has missed the replacement of all its nodes needs its operator, whom the simulator plays. */
import { expect, test } from 'vitest';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { replaceRandomVoters } from '../../scripts/sim/simulator/changes/next-node-change.ts';
import { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { SimGateway } from '../../scripts/sim/simulator/etcd/servers.ts';
import { withoutFaults } from '../../scripts/sim/simulator/faultless-plan.ts';
import { convergeOrThrow } from '../../scripts/sim/simulator/liveness.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { randomSimPlan } from '../../scripts/sim/simulator/random-plan.ts';
import { utf8 } from '../../src/base/bytes.ts';
import { Random } from '../../src/base/random.ts';
import { reconfigurationPlanWith } from './faultless-cluster.ts';

test.each([
  { replaced: 1, isRestarted: true },
  { replaced: 0, isRestarted: false },
])(
  'a gateway is restarted only if none of its nodes is left: %o',
  async ({ replaced, isRestarted }) => {
    const drawn = randomSimPlan(1, { ...NO_PLAN_OVERRIDES, nodes: 1, etcd: true });
    const plan = {
      ...withoutFaults(drawn),
      etcd: drawn.etcd,
      changes: reconfigurationPlanWith('m1'),
    };
    const world = new SimCluster(plan, new Random(1), NODE_RUNTIME);
    for (const node of world.nodes) node.start();
    world.clients.administrator!.conclude(replaceRandomVoters(replaced, 1));
    await convergeOrThrow(world);
    expect(world.history.configuration.voters).toEqual(replaced === 1 ? ['m1'] : ['m1', 'n1']);

    const { endpoint } = new SimGateway('gateway-1', world, null);
    let isAnswered = false;
    void endpoint.call('KV.put', { key: utf8('k') }).then(() => (isAnswered = true));
    await world.run(world.scheduler.nowMs + 3_000, () => isAnswered);
    expect(isAnswered).toBe(true);
    expect(world.trace.lines.some((line) => line.includes('newest epochs.json'))).toBe(isRestarted);
  },
);
