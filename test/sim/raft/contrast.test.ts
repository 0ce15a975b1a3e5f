/**
 * Tests that one traitor can break plain Raft, but not Tangaroa with the same attacks.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { faultsTolerated } from '../../../src/consensus/model/quorum.ts';
import { TANGAROA_ATTACKS } from '../../../scripts/adversary/catalogue.ts';
import type { SimPlanOverrides } from '../../../scripts/sim/simulator/plan.ts';
import { runSeed, SimFailure } from '../../../scripts/sim/simulator/run.ts';
import { RAFT_ATTACKS } from '../../../scripts/adversary/raft/catalogue.ts';
import {
  VISIBLE_ERROR_CHECKERS,
  CONTRAST_ATTACKS,
  raftPlanOverrides,
  tangaroaPlanOverrides,
} from '../../../scripts/sim/contrast.ts';
import { NODE_RUNTIME } from '../../../scripts/sim/node-runtime.ts';
import { sampled } from '../../support/size.ts';

/** The checkers that fail in each seed, until one fails that shows a visible error. */
async function broken(fixed: SimPlanOverrides, seeds: number): Promise<readonly string[]> {
  const found: string[] = [];
  for (
    let seed = 1;
    seed <= seeds && !found.some((checker) => VISIBLE_ERROR_CHECKERS.has(checker));
    seed++
  )
    await runSeed(seed, NODE_RUNTIME, fixed).catch((error: unknown) => {
      if (!(error instanceof SimFailure)) throw error;
      expect(error.checker, error.message).not.toBe('error');
      found.push(error.checker);
    });
  return found;
}

test.for(CONTRAST_ATTACKS)('one traitor of $nodes nodes breaks plain Raft: $name', async (lie) => {
  expect(faultsTolerated(lie.nodes)).toBe(1);
  expect(
    (await broken(raftPlanOverrides(lie), lie.seeds)).filter((checker) =>
      VISIBLE_ERROR_CHECKERS.has(checker),
    ),
  ).toHaveLength(1);
});

test.for(sampled(1, CONTRAST_ATTACKS))(
  'one traitor of $nodes nodes does not break Tangaroa: $counterparts',
  async (lie) => {
    expect(await broken(tangaroaPlanOverrides(lie), 1)).toEqual([]);
  },
);

test('every attack on plain Raft and its counterparts are in the catalogue', () => {
  const lies = RAFT_ATTACKS.map(({ name }) => name);
  const known = TANGAROA_ATTACKS.map(({ name }) => name);
  for (const { name, counterparts } of CONTRAST_ATTACKS) {
    expect(lies).toContain(name);
    for (const counterpart of counterparts) expect(known).toContain(counterpart);
  }
});
