/** Tests the random plans of seeds: some seed of an ordinary run has each combination of two features. */
import { expect, test } from 'vitest';
import { SIM_FEATURES } from '../../scripts/sim/simulator/features.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { randomSimPlan } from '../../scripts/sim/simulator/random-plan.ts';
import { PROTOCOL_NAMES } from '../../src/wire/protocol.ts';
import { TimedCluster } from './timed-cluster.ts';

/** The number of seeds that `npm run sim` runs. */
const SEEDS = 100;

test.each(PROTOCOL_NAMES)('an ordinary run of %s has every pair of its features', (protocol) => {
  const plans = Array.from({ length: SEEDS }, (_, i) =>
    randomSimPlan(i + 1, { ...NO_PLAN_OVERRIDES, protocol }),
  );
  const features = Object.entries(SIM_FEATURES).filter(([, feature]) =>
    [null, protocol].includes(feature.protocol),
  );
  const missing = features.flatMap(([one, a], i) =>
    features
      .slice(i)
      .filter(([, b]) => !plans.some((plan) => a.isOn(plan) && b.isOn(plan)))
      .map(([other]) => `${one} and ${other}`),
  );
  expect(missing).toEqual([]);
});

test('an ordinary run has ten nodes with three traitors', () => {
  const plans = Array.from({ length: SEEDS }, (_, i) => randomSimPlan(i + 1, NO_PLAN_OVERRIDES));
  expect(plans.map(({ nodes, traitors }) => [nodes, traitors.length])).toContainEqual([10, 3]);
});

test('ten nodes have their own keys, although n10 sorts before n2', async () => {
  const cluster = new TimedCluster({ nodes: 10 });
  await cluster.open();
  expect(cluster.leader).toBe('n1');
});
