/** Messages that a core refuses although they are verified. */
import { expect, test, vi } from 'vitest';
import { idOf, trust } from '../../../scripts/lib/cores/cluster.ts';
import { limits } from '../../../src/base/limits.ts';
import { positionOf } from '../../../src/consensus/model/entry.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import { ScriptedPeers } from './scripted-peers.ts';

/** Skips the relevance check, which only saves work (M6), so that safety must not depend on it. */
function deliver(p: ScriptedPeers, message: PeerMessage): void {
  p.step({ type: 'received', from: idOf(4), message: trust(message) });
}

test("N2: a voter deposes a leader whose head is an earlier term's entry", () => {
  const p = new ScriptedPeers(3);
  const entry = p.termEntry(1);
  p.appends([entry]);
  p.responds([1, 4], entry);
  const term = { type: 'bundle', bundle: p.bundle(2, p.baseOn(entry)) } as const;
  p.tell(2, p.body(2, { kind: 'proof', body: { term, commit: null } }));
  p.forget();
  p.heartbeats(entry);
  expect([p.requestedTerms, p.responses]).toEqual([['3 rogue'], []]);
});

test('E1: a voter accepts no entry that another node than the leader has signed', () => {
  const p = new ScriptedPeers(3);
  const entry = p.termEntry(1);
  deliver(p, p.append(4, 1, [entry]));
  expect(p.responses).toEqual([]);
  deliver(p, p.append(1, 1, [entry]));
  expect(p.responses).toMatchObject([{ accepted: positionOf(entry) }]);
});

test('E2: a voter votes for no base of the term that is being elected', () => {
  const p = new ScriptedPeers(3);
  p.asks(2, p.baseOn(p.termEntry(2)));
  expect([p.status.term, p.sent('vote')]).toEqual([2, []]);
});

test('E3: a voter votes for at most n + 1 bases in a term', () => {
  const p = new ScriptedPeers(3);
  for (const entry of p.chain(1, 7)) p.asks(2, p.baseOn(entry));
  expect(p.sent('vote')).toHaveLength(5);
});

test.for([
  [1, true],
  [2, false],
] as const)(
  'E3: the candidate of term 2 fetches the base in a refusal, of term %i: %s',
  ([term, fetches]) => {
    const p = new ScriptedPeers(2);
    p.enters(2);
    p.refuses(4, 2, p.certificate('prepare', [p.termEntry(term)]));
    p.run(20);
    expect(p.sent('fetch-entries').length > 0).toBe(fetches);
  },
);

test('E4: votes do not elect a node that is no candidate', () => {
  const p = new ScriptedPeers(3);
  for (const voter of [1, 2, 4]) deliver(p, p.vote(voter, 1));
  expect(p.sent('append-entries')).toEqual([]);
});

test("S1: only the leader's own fault deposes it", () => {
  const p = new ScriptedPeers(3);
  const { epoch, term } = p.status;
  const accusation = { type: 'accused', epoch, term, reason: 'a forged request' } as const;
  p.step({ ...accusation, culprit: idOf(4) });
  expect(p.requestedTerms).toEqual([]);
  p.step({ ...accusation, culprit: idOf(1) });
  expect(p.requestedTerms).toEqual(['2 rogue']);
});

test('B6: a replay of a Response that the node remembers does not halt it', () => {
  const p = new ScriptedPeers(3);
  p.appends(p.chain(1, 2));
  deliver(p, p.sent('append-entries-response')[0]!);
  expect(p.self.halted).toBeNull();
});

test('D5: a voter accepts no entry while its state machine is too far behind', () => {
  const p = new ScriptedPeers(3);
  const carryOut = p.self.carryOut.bind(p.self);
  p.self.carryOut = (effects) => carryOut(effects.filter(({ type }) => type !== 'apply'));
  const entries = p.chain(1, limits.applyLagMax + 1);
  p.appends(entries.slice(0, 1), { commit: p.certificate('commit', entries.slice(-1)) });
  p.run(20);
  p.serves({ entries });
  const next = p.batch(entries.at(-1)!);
  p.appends([next]);
  expect(p.responses.at(-1)?.accepted).toEqual(positionOf(entries.at(-1)!));
  p.step({ type: 'applied', index: entries[0]!.header.index, executed: [] });
  p.run(20);
  expect(p.responses.at(-1)?.accepted).toEqual(positionOf(next));
});

test('D5: a node whose memory is full stores at most n + 1 first entries of a term', () => {
  const p = new ScriptedPeers(3);
  const entries = p.chain(1, limits.heldEntriesMax);
  p.shows(4, p.certificate('commit', entries.slice(-1)));
  p.run(20);
  p.self.writes = false;
  p.serves({ entries });
  const carryOut = vi.spyOn(p.self, 'carryOut');
  for (const base of entries.slice(0, 7)) p.appends([p.termEntry(2, base, p.baseOn(base))]);
  const effects = carryOut.mock.calls.flatMap(([some]) => some);
  const records = effects.flatMap((effect) => (effect.type === 'store' ? effect.records : []));
  expect(records.filter(({ type }) => type === 'entry')).toHaveLength(5);
});
