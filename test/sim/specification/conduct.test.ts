/** The rules that agreement does not need, each with a step that only this rule forbids. */
import { expect, test } from 'vitest';
import {
  findViolatedSigningRule,
  specQuorumSize,
  SIGNING_RULES,
  addSpecVoterStep,
  type SpecEntry,
  type SpecVoterStep,
  type SpecVoter,
} from '../../../scripts/sim/simulator/specification/rules.ts';

const G: SpecEntry = { name: 'genesis', index: 0, term: 0, kind: 'batch', below: null };
const entryOn = (below: SpecEntry, name: string): SpecEntry => ({
  name,
  below,
  index: below.index + 1,
  term: 1,
  kind: below === G ? 'term' : 'batch',
});
const [A, B] = [entryOn(G, 'A'), entryOn(G, 'B')];
const A2 = entryOn(A, 'A2');

const step = (does: SpecVoterStep['does'], entry: SpecEntry, term = 1): SpecVoterStep => ({
  does,
  term,
  entry,
  certified: does === 'vote' ? 0 : term,
});
const VOTED: SpecVoter = { isTraitor: false, signed: [step('vote', G)] };
const hasSigned = (...steps: readonly SpecVoterStep[]): SpecVoter =>
  steps.reduce(addSpecVoterStep, VOTED);

const TRAITOR: SpecVoter = { isTraitor: true, signed: [] };
const ACCEPTED_A = hasSigned(step('accept', A));
const ACCEPTED_B = hasSigned(step('accept', B));
/** The first voter leads term 1. */
const LEADER = hasSigned(step('propose', A));
const SECOND = hasSigned(step('want', G, 2));

/** For each rule, the forbidden step, its voter, and the other voters. */
const FORBIDDEN: Readonly<
  Record<string, readonly [SpecVoter, SpecVoterStep, readonly SpecVoter[]]>
> = {
  S1: [VOTED, step('want', G, 5), [VOTED, VOTED, VOTED, TRAITOR]],
  S2: [VOTED, step('vote', G, 2), [VOTED, VOTED, VOTED, TRAITOR]],
  E1: [SECOND, step('propose', A), [VOTED, SECOND, VOTED, TRAITOR]],
  N1: [LEADER, step('propose', B), [LEADER, VOTED, VOTED, TRAITOR]],
  V3: [hasSigned(step('accept', A2)), step('accept', B), [VOTED, ACCEPTED_B, ACCEPTED_B, TRAITOR]],
  'N4 (hold)': [VOTED, step('prepare', A), [VOTED, ACCEPTED_A, ACCEPTED_A, TRAITOR]],
};

test.each(Object.entries(FORBIDDEN))('%s', (rule, [voter, forbidden, voters]) => {
  const world = { genesis: G, voters, quorum: specQuorumSize(4) };
  expect(findViolatedSigningRule(forbidden, voter, world)?.rule).toBe(rule);
  const others = SIGNING_RULES.filter((one) => one.rule !== rule);
  expect(findViolatedSigningRule(forbidden, voter, world, others)).toBeNull();
});

test('the list has all of these rules', () => {
  const rules = SIGNING_RULES.filter(({ isConduct }) => isConduct).map((one) => one.rule);
  expect(rules).toEqual(Object.keys(FORBIDDEN));
});
