/** A bug that would make a voter break a rule stops it before it signs. No input can do that, so these tests skip the core. */
import { expect, test, vi } from 'vitest';
import { AssertionError } from '../../../src/base/assert.ts';
import type { Epoch, Hash, LogIndex, Term } from '../../../src/consensus/model/ids.ts';
import { NO_POSITION, type Position } from '../../../src/consensus/model/position.ts';
import { signVote } from '../../../src/consensus/tangaroa/election.ts';
import type { TangaroaState } from '../../../src/consensus/tangaroa/state.ts';
import { signResponse } from '../../../src/consensus/tangaroa/term.ts';

const [epoch, term] = [0 as Epoch, 3 as Term];
const at = (index: number): Position => ({ index: index as LogIndex, hash: `${index}` as Hash });
const rank = (inTerm: number, index: number) => ({
  epoch,
  term: inTerm as Term,
  index: index as LogIndex,
});
const VOTE = { epoch, term, baseRank: rank(2, 4), base: at(4) };

/** A voter in term 3 that has accepted entry 6 and prepared entry 5 durably, and is writing entries 7 and 6. */
function voter(change: object = {}) {
  const sign = vi.fn<(statement: unknown) => unknown>((statement) => statement);
  const writes = (durable: number) => [
    { ticket: 1, position: at(durable) },
    { ticket: 2, position: at(durable + 1) },
  ];
  const state = {
    epoch,
    term,
    isVoter: true,
    durable: 1,
    acceptance: { accepted: writes(6), prepared: writes(5), highestAbandonedIndex: 0 },
    lock: { rank: rank(2, 4) },
    best: { rank: rank(3, 6) },
    history: null,
    deps: { sign },
    ...change,
  };
  return { s: state as unknown as TangaroaState, sign };
}

test('a voter signs what the rules allow', () => {
  const { s, sign } = voter();
  signResponse(s, at(6), at(5));
  signResponse(s, NO_POSITION, NO_POSITION);
  signVote(s, VOTE);
  expect(sign).toHaveBeenCalledTimes(3);
});

const SWITCHED = { acceptance: { ...voter().s.acceptance, highestAbandonedIndex: 5 } };

test.each<[string, object, (s: TangaroaState) => unknown]>([
  ['G1: a Response of a learner', { isVoter: false }, (s) => signResponse(s, at(6), at(5))],
  ['N3: an accepted entry that is not durable', {}, (s) => signResponse(s, at(7), at(5))],
  ['N3: a prepared entry that is not durable', {}, (s) => signResponse(s, at(6), at(6))],
  ['V3: an index of the former chain', SWITCHED, (s) => signResponse(s, at(6), at(5))],
  [
    'N4: a prepared entry without a certificate',
    { best: { rank: rank(2, 9) } },
    (s) => signResponse(s, at(6), at(5)),
  ],
  ['G1: a Vote of a learner', { isVoter: false }, (s) => signVote(s, VOTE)],
  ['E3: a Vote in a lower term', { term: 4 }, (s) => signVote(s, VOTE)],
  ['E3: a Vote for a lower base', {}, (s) => signVote(s, { ...VOTE, baseRank: rank(1, 9) })],
])('%s stops the node before it signs', (title, change, act) => {
  const { s, sign } = voter(change);
  expect(() => act(s)).toThrow(AssertionError);
  expect(() => act(s)).toThrow(title.slice(0, 3));
  expect(sign).not.toHaveBeenCalled();
});
