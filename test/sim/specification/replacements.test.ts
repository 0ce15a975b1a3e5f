/** G10: the rules for replacing a convicted voter, each with a replacement that only this rule forbids. */
import { expect, test } from 'vitest';
import {
  VOTER_REPLACEMENT_RULES,
  type SpecVoterReplacement,
} from '../../../scripts/sim/simulator/specification/replacement-rules.ts';

const ALLOWED: SpecVoterReplacement = {
  convicted: 'n4',
  isTraitor: true,
  before: { voters: ['n1', 'n2', 'n3', 'n4'], standbys: ['n5', 'n6'], suspended: [] },
  after: { voters: ['n1', 'n2', 'n3', 'n5'], standbys: ['n6'], suspended: ['n4'] },
};
const { before, after } = ALLOWED;

const FORBIDDEN: Readonly<Record<string, Partial<SpecVoterReplacement>>> = {
  'G10 (evidence)': { isTraitor: false },
  'G10 (standby)': { before: { ...before, standbys: ['n6'] } },
  'G10 (suspended)': { after: { ...after, standbys: ['n4', 'n6'] } },
  'G10 (limit)': { after: { ...after, suspended: ['n0', 'n4'] } },
};

const brokenBy = (exchange: SpecVoterReplacement): readonly string[] =>
  VOTER_REPLACEMENT_RULES.filter(({ allows }) => !allows(exchange)).map(({ rule }) => rule);

test('a standby replaces a convicted voter', () => {
  expect(brokenBy(ALLOWED)).toEqual([]);
});

test.each(VOTER_REPLACEMENT_RULES.map(({ rule }) => rule))('%s', (rule) => {
  expect(brokenBy({ ...ALLOWED, ...FORBIDDEN[rule] })).toEqual([rule]);
});
