/** E5, E7: which conflicts with a commit certificate halt a node, and which do not. */
import { expect, test } from 'vitest';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import { ScriptedPeers } from './scripted-peers.ts';

/** Shows the node a commit certificate for the last entry, and serves all entries. */
function commitByFetch(p: ScriptedPeers, entries: readonly Entry[]): void {
  p.shows(4, p.certificate('commit', entries.slice(-1)));
  p.run(20);
  p.serves({ entries });
}

test("E5: a node halts if its leader's chain lacks an entry that an earlier term committed", () => {
  const p = new ScriptedPeers(3);
  p.appends(p.chain(2, 2));
  commitByFetch(p, p.chain(1, 2));
  expect([p.self.halted, p.status.committed.index]).toEqual(['forked', 1]);
});

test('E5: a node halts if a quorum commits a stored branch that leaves its committed log', () => {
  const p = new ScriptedPeers(3);
  const branch = p.chain(1, 3);
  p.appends(branch);
  p.responds([1, 4], branch[2]!);
  p.enters(2);
  const committed = p.batch(branch[0]!);
  commitByFetch(p, [branch[0]!, committed]);
  expect(p.self.halted).toBeNull();
  p.shows(1, p.certificate('commit', branch.slice(-1)));
  expect([p.self.halted, p.status.committed]).toEqual(['forked', positionOf(committed)]);
});

test('E5: a node halts if a certificate names another entry at a committed index', () => {
  const p = new ScriptedPeers(3);
  const entries = p.chain(1, 2);
  p.appends(entries, { commit: p.certificate('commit', entries.slice(-1)) });
  p.appends([p.batch(entries[1]!)], { commit: p.certificate('commit', [p.batch(entries[0]!)]) });
  expect(p.self.halted).toBe('forked');
});

test.for(['alone', 'beside an old certificate'])(
  'E7: a voter of the losing chain survives the first part of the winning one, %s',
  (how) => {
    const p = new ScriptedPeers(3);
    const [first, second] = p.chain(1, 2) as [Entry, Entry];
    const old = p.certificate('commit', [first]);
    p.appends([first], { commit: old });
    const losing = p.termEntry(2, first, p.baseOn(first));
    const winning = p.termEntry(2, second, p.baseOn(second));
    p.appends([losing]);
    expect(p.responses.at(-1)?.accepted).toEqual(positionOf(losing));
    p.shows(4, p.certificate('commit', [winning]));
    p.run(20);
    p.serves({
      entries: [second],
      headers: [winning.header],
      commit: how === 'alone' ? null : old,
    });
    expect(p.self.halted).toBeNull();
    p.run(20);
    p.serves({ entries: [winning] });
    expect(p.status.committed).toEqual(positionOf(winning));
  },
);

test('E5: a candidate halts if a quorum elects it on a base below its committed log', () => {
  const p = new ScriptedPeers(2);
  p.enters(2);
  commitByFetch(p, p.chain(1, 2));
  expect([p.self.halted, p.status.committed.index]).toEqual([null, 3]);
  p.votes([3, 4], 2);
  expect([p.self.halted, p.sent('append-entries')]).toEqual(['forked', []]);
});

test('E5: a conflict that only the leader has signed deposes it, and halts nobody', () => {
  const p = new ScriptedPeers(3);
  const entries = p.chain(1, 2);
  p.appends(entries, { commit: p.certificate('commit', entries.slice(-1)) });
  const head = p.batch(p.batch(entries[0]!));
  p.heartbeats(head);
  p.run(20);
  expect(p.requestedTerms).toEqual([]);
  p.serves({ entries: [head] });
  expect([p.self.halted, p.requestedTerms]).toEqual([null, ['2 rogue']]);
});
