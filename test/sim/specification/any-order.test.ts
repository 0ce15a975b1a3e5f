/**
 * The explorer tries only sorted runs. Here honest voters sign in any order, each in its own term, with the same
 * results. This is feasible only for two terms of one index.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { modelCheckAgreement } from '../../../scripts/sim/simulator/specification/explore.ts';
import {
  areOnSameChain,
  findViolatedSigningRule,
  specQuorumSize,
  SIGNING_RULES,
  addSpecVoterStep,
  type SpecEntry,
  type SpecVoterStep,
  type SpecVoter,
} from '../../../scripts/sim/simulator/specification/rules.ts';

const GENESIS: SpecEntry = { name: 'genesis', index: 0, term: 0, kind: 'batch', below: null };
const ENTRIES = [1, 1, 2, 2].map((term): SpecEntry => ({
  name: '',
  index: 1,
  term,
  kind: 'term',
  below: GENESIS,
}));
const VOTER: SpecVoter = { isTraitor: false, signed: [] };
const TRAITOR: SpecVoter = { isTraitor: true, signed: [] };

const STEPS = [1, 2].flatMap((term): readonly SpecVoterStep[] => [
  ...[GENESIS, ...ENTRIES].flatMap((entry) =>
    [0, 1].map((certified): SpecVoterStep => ({ does: 'vote', term, entry, certified })),
  ),
  ...(['accept', 'prepare'] as const).flatMap((does) =>
    ENTRIES.map((entry): SpecVoterStep => ({ does, term, entry, certified: term })),
  ),
]);

/** Whether some order of signatures leads to two committed entries. */
function isForked(without: string | null): boolean {
  const rules = SIGNING_RULES.filter(
    ({ rule, isConduct = false }) => rule !== without && !isConduct,
  );
  const seen = new Set<string>();
  const states = [[VOTER, VOTER, VOTER]];
  for (let honest = states.pop(); honest !== undefined; honest = states.pop()) {
    const world = { genesis: GENESIS, voters: [...honest, TRAITOR], quorum: specQuorumSize(4) };
    const allows = (step: SpecVoterStep, voter: SpecVoter): boolean =>
      findViolatedSigningRule(step, voter, world, rules) === null;
    const committed = STEPS.filter(
      (step) => step.does === 'prepare' && allows({ ...step, does: 'commit' }, TRAITOR),
    );
    if (committed.some((a) => committed.some((b) => !areOnSameChain(a.entry, b.entry))))
      return true;
    for (const [i, voter] of honest.entries())
      for (const step of STEPS) {
        if (voter.signed.includes(step) || !allows(step, voter)) continue;
        const next = honest.with(i, addSpecVoterStep(voter, step));
        const key = next.map(({ signed }) =>
          STEPS.map((one) => Number(signed.includes(one))).join(''),
        );
        const name = key.sort().join(';');
        if (!seen.has(name)) states.push(next);
        seen.add(name);
      }
  }
  return false;
}

const size = { voters: 4, terms: 2, indexes: 1, variants: 2 };
const forked = SIGNING_RULES.map(({ rule }) => rule).filter(
  (rule) => modelCheckAgreement(size, rule).fork !== null,
);

test('no order makes two honest nodes disagree', () => {
  expect(isForked(null)).toBe(false);
});

test.each(forked)('without %s, some order does', (rule) => {
  expect(isForked(rule)).toBe(true);
});
