/** Tests that the specification names the node that breaks a rule, and the rule. */
import { expect, test } from 'vitest';
import { electionBaseOf } from '../../../src/consensus/model/certificate.ts';
import { leaderRotation } from '../../../src/consensus/model/configuration.ts';
import {
  configurationOfEntry,
  positionOf,
  type Entry,
} from '../../../src/consensus/model/entry.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type {
  CompactionRecord,
  RecoveredState,
  StoreRecord,
} from '../../../src/consensus/model/record.ts';
import { SpecificationChecker } from '../../../scripts/sim/simulator/checkers/specification.ts';
import { idOf } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from '../../consensus/tangaroa/scripted-peers.ts';

const p = new ScriptedPeers(1);
const [first, second] = p.chain(1, 2) as [Entry, Entry];
const other = p.batch(first, 1);
const TRAITOR = 4;

const TERM = { type: 'term', record: { epoch: 0, term: 1 } } as StoreRecord;
const TERM_2 = { type: 'term', record: { epoch: 0, term: 2 } } as StoreRecord;
const PREPARED: StoreRecord = { type: 'prepared', certificate: p.certificate('prepare', [first]) };
const entries = (...stored: readonly Entry[]): readonly StoreRecord[] =>
  stored.map((entry) => ({ type: 'entry', entry }));

function recovered(term: object | null): RecoveredState {
  return { genesis: p.genesis, recent: [], tail: [], term } as unknown as RecoveredState;
}

/**
 * A specification in which the first three of four voters have elected n1 in term 1, and have these records on their
 * disks.
 */
function elected(...records: readonly StoreRecord[]): SpecificationChecker {
  const order = leaderRotation(configurationOfEntry(p.genesis));
  const checker = new SpecificationChecker({
    isHonest: (node) => node !== idOf(TRAITOR),
    votersOf: () => order,
    genesisOf: () => p.genesis,
  });
  for (const number of [1, 2, 3]) {
    checker.started(idOf(number), recovered(null));
    checker.storing(idOf(number), records);
    checker.stored(idOf(number), [TERM, ...records]);
    say(checker, number, p.vote(number, 1));
  }
  return checker;
}

function say(checker: SpecificationChecker, number: number, message: PeerMessage): void {
  checker.sent(idOf(number), message);
}

test('the error names the broken rule, the node, and what the node had signed before', () => {
  const checker = elected(...entries(first, second, other));
  say(checker, 3, p.response(3, 1, second));
  say(checker, 3, p.response(3, 1, second));
  const [had, now] = [second, other].map(
    ({ hash }) => `accept 3/1 (${hash.slice(0, 4)}) in term 1`,
  );
  expect(() => say(checker, 3, p.response(3, 1, other))).toThrow(
    `N2: A voter accepts a single chain in a term, unless a quorum certificate of that term proves another. But n3 was not allowed to ${now}. It had signed: vote 1/0 (${p.genesis.hash.slice(0, 4)}) in term 1, ${had}`,
  );
});

test('a signed message may be sent again, by other nodes, and in a later term', () => {
  const checker = elected(TERM_2, ...entries(first, second));
  for (const entry of [first, second]) say(checker, 3, p.response(3, 1, entry));
  for (const number of [1, 2]) say(checker, number, p.suspect(number, 2));
  for (const number of [2, 3]) say(checker, number, p.vote(number, 2));
  say(checker, 1, p.response(3, 1, first));
  expect(() => say(checker, 2, p.response(2, 1, first))).toThrow('E3 (lower terms):');
});

/** n1 has prepared the first entry, n3 has accepted it, and term 2 may begin. Returns n3's next Response. */
function beforeSecondTerm(): { checker: SpecificationChecker; response: PeerMessage } {
  const checker = elected(TERM_2, PREPARED, ...entries(first));
  for (const number of [1, 3]) say(checker, number, p.response(number, 1, first));
  say(checker, 1, p.response(1, 1, first, first));
  for (const number of [1, 2]) say(checker, number, p.suspect(number, 2));
  return { checker, response: p.response(3, 1, first, first) };
}

const VOTE_FOR_FIRST = p.vote(3, 2, electionBaseOf(p.certificate('prepare', [first])));
const APPLIED_FIRST = { index: 2, hash: first.hash, stateDigest: '' };

test('C7, E3: a voter may defer a Response, vote in the next term, and then apply the entry', () => {
  const { checker, response } = beforeSecondTerm();
  for (const { signed } of [response, VOTE_FOR_FIRST]) checker.signed(idOf(3), signed);
  say(checker, 3, VOTE_FOR_FIRST);
  expect(() => checker.applied(idOf(3), APPLIED_FIRST)).not.toThrow();
});

test.each(['sent', 'unsent'])('E3: a Response that is signed after a %s vote fails', (vote) => {
  const { checker, response } = beforeSecondTerm();
  for (const { signed } of [VOTE_FOR_FIRST, response]) checker.signed(idOf(3), signed);
  if (vote === 'sent') say(checker, 3, VOTE_FOR_FIRST);
  expect(() => checker.applied(idOf(3), APPLIED_FIRST)).toThrow('E3 (lower terms):');
});

test('C7, E3: a vote below a deferred Response fails', () => {
  const { checker, response } = beforeSecondTerm();
  const vote = p.vote(3, 2);
  for (const { signed } of [response, vote]) checker.signed(idOf(3), signed);
  expect(() => say(checker, 3, vote)).toThrow(/E3.* n3 was not allowed to vote .* prepare 2\/1/u);
});

test('a traitor counts as having signed everything that helps it', () => {
  const checker = elected(PREPARED, ...entries(first));
  say(checker, 1, p.response(1, 1, first));
  expect(() => say(checker, 1, p.response(1, 1, first, first))).toThrow('N4 (prepare):');
  const another = elected(PREPARED, ...entries(first));
  say(another, 1, p.response(1, 1, first));
  say(another, 2, p.response(2, 1, first));
  say(another, 1, p.response(1, 1, first, first));
});

test('a committed entry must have been prepared by a quorum', () => {
  const checker = elected(PREPARED, ...entries(first));
  const commit = (): void =>
    checker.applied(idOf(2), { index: 2, hash: first.hash, stateDigest: '' });
  for (const number of [1, 2]) say(checker, number, p.response(number, 1, first));
  say(checker, 1, p.response(1, 1, first, first));
  expect(commit).toThrow(
    /N4 \(commit\): .* But n2 was not allowed to commit 2\/1 .* It had signed: vote .* accept /u,
  );
  const another = elected(PREPARED, ...entries(first));
  for (const number of [1, 2]) say(another, number, p.response(number, 1, first));
  for (const number of [1, 2]) say(another, number, p.response(number, 1, first, first));
  another.applied(idOf(2), { index: 2, hash: first.hash, stateDigest: '' });
});

test('everything that a message promises must be durable', () => {
  const lacks = (what: string): string =>
    `But n1 sends append-entries-response, and has no ${what}`;
  const held = elected(...entries(first));
  say(held, 2, p.response(2, 1, first));
  expect(() => say(held, 1, p.response(1, 1, second))).toThrow(lacks(`entry ${second.hash}`));
  expect(() => say(held, 1, p.response(1, 1, first, first))).toThrow(lacks('certificate'));
  expect(() => say(held, 1, p.response(1, 2, first))).toThrow(lacks('record of term 2'));
  const state = {
    checkpoints: [{ statement: { hash: second.hash } }],
  } as unknown as CompactionRecord;
  held.storing(idOf(2), entries(second));
  held.opened(idOf(4), state);
  held.stored(idOf(4), [TERM]);
  say(held, 4, p.response(4, 1, first));
});

test('a candidate that restarts in its own term may neither ask for votes nor propose', () => {
  const checker = elected(...entries(first));
  say(checker, 1, p.append(1, 1, [first]));
  const proof = { type: 'bundle', bundle: p.bundle(1) };
  checker.started(idOf(1), recovered({ epoch: 0, term: 1, proof, lock: p.genesisBase }));
  expect(() => say(checker, 1, p.append(1, 1, [], { head: positionOf(first) }))).toThrow('E6:');
});

test('a single voter may have begun a term with a Suspect that only its disk has', () => {
  const checker = new SpecificationChecker({
    isHonest: () => true,
    votersOf: () => [idOf(1)],
    genesisOf: () => p.genesis,
  });
  checker.started(idOf(1), recovered(null));
  expect(() => say(checker, 1, p.suspect(1, 3))).toThrow('S1:');
  const proof = { type: 'suspicion', certificate: p.suspicion(3, [1]) };
  checker.started(idOf(1), recovered({ epoch: 0, term: 3, proof, lock: p.genesisBase }));
  checker.stored(idOf(1), [{ type: 'term', record: { epoch: 0, term: 4 } } as StoreRecord]);
  say(checker, 1, p.suspect(1, 4));
});
