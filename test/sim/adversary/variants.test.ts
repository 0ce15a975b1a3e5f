/**
 * Plays the attacks that no seed draws.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { ATTACK_VARIANTS, COVERT_ATTACKS } from '../../../scripts/adversary/attacks/variants.ts';
import { NODE_RUNTIME } from '../../../scripts/sim/node-runtime.ts';
import { NO_PLAN_OVERRIDES } from '../../../scripts/sim/simulator/plan.ts';
import { runSeed } from '../../../scripts/sim/simulator/run.ts';
import { sampled } from '../../support/size.ts';

const SMALL = { nodes: 4, traitors: 1, stormMs: 2_000, without: ['changes', 'snapshots', 'etcd'] };

/** `covert.test.ts` plays the others, some of which act only together. */
const VARIANTS = ATTACK_VARIANTS.filter((kind) => !COVERT_ATTACKS.includes(kind));

test.for(sampled(2, VARIANTS))('$name takes place, and breaks nothing', async ({ name }) => {
  const fixed = { ...NO_PLAN_OVERRIDES, ...SMALL, attacks: [name] };
  let actions = 0;
  // The traitor leads only in some seeds.
  for (let seed = 1; seed <= 20 && actions === 0; seed++)
    actions = (await runSeed(seed, NODE_RUNTIME, fixed)).attacks[name] ?? 0;
  expect(actions).toBeGreaterThan(0);
});
