/** Section 5 of the protocol: E1 to E7. */
import { expect, test } from 'vitest';
import type { Certificate } from '../../../src/consensus/model/certificate.ts';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import { TangaroaTestCluster } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from './scripted-peers.ts';

/** A node that has prepared the second entry of term 1, and accepted the third. */
function prepared(number: number): {
  readonly p: ScriptedPeers;
  readonly entries: readonly Entry[];
} {
  const p = new ScriptedPeers(number);
  const entries = p.chain(1, 3);
  p.appends(entries);
  p.responds([1, 4], entries[1]!);
  expect(p.status.prepared).toEqual(positionOf(entries[1]!));
  p.forget();
  return { p, entries };
}

test.each([
  ['firstTerm belongs to the lowest id and needs no suspicion', 1, 1, true],
  ['the second term belongs to the second', 2, 2, true],
  ['and to nobody else', 3, 2, false],
  ['after the last comes the first', 1, 5, true],
])('E1: the candidate of a term is fixed by rotation: %s', (_, number, term, isCandidate) => {
  const p = new ScriptedPeers(number);
  if (term > 1) p.enters(term);
  p.run(100);
  const asked = p.sent('request-vote').at(-1);
  expect(asked?.signed.statement.term === term).toBe(isCandidate);
  if (term === 1) expect(asked?.suspicion).toBe(null);
});

test('E2, E6: a candidate asks with its highest certificate, once the new term is durable', () => {
  const { p, entries } = prepared(2);
  p.hold(2);
  p.enters(2);
  expect(p.sent('request-vote')).toEqual([]);
  p.self.flush();
  const [asked] = p.sent('request-vote');
  const base = { base: positionOf(entries[1]!), baseRank: { term: 1, index: 3 } };
  expect(asked?.signed.statement).toMatchObject({ term: 2, ...base });
  expect(asked?.suspicion?.suspects.length).toBeGreaterThanOrEqual(3);
  expect(p.self.disk.term?.term).toBe(2);
});

test('E2: the base may be a certificate that came with a Suspect', () => {
  const p = new ScriptedPeers(3);
  const entries = p.chain(1, 2);
  p.appends(entries);
  p.tell(4, p.suspect(4, 3, 'silent', p.certificate('prepare', [entries[1]!], [1, 2, 4])));
  p.suspects([1, 2], 3);
  expect(p.sent('request-vote')[0]?.signed.statement.base).toEqual(positionOf(entries[1]!));
});

test('E2: a candidate that asks again uses the highest base that it can prove by then', () => {
  const p = new ScriptedPeers(2);
  const [lower, higher] = p.chain(1, 2) as [Entry, Entry];
  p.appends([lower, higher]);
  p.enters(2);
  p.shows(1, p.certificate('commit', [higher]));
  p.refuses(3, 2, p.certificate('prepare', [lower]));
  const asked = p.sent('request-vote').map(({ signed }) => signed.statement.base.index);
  expect(asked).toEqual([1, 3]);
});

test('E2, E4: a candidate shows its suspicion certificate again, even if a traitor proves its election first', () => {
  const p = new ScriptedPeers(2);
  const [first] = p.chain(1, 1) as [Entry];
  p.appends([first]);
  p.enters(2);
  // The traitor n4 saw the votes of n1 and n3, which are still in flight, and makes a bundle of them and its own.
  const term = { type: 'bundle', bundle: p.bundle(2, p.genesisBase, [1, 3, 4]) } as const;
  p.tell(4, p.body(4, { kind: 'proof', body: { term, commit: null } }));
  p.refuses(3, 2, p.certificate('prepare', [first]));
  // Without the certificate, no voter would accept the request, and the voters would close the link.
  const [asked, again] = p.sent('request-vote');
  expect(again?.signed.statement.base).toEqual(positionOf(first));
  expect(again?.suspicion).toEqual(asked?.suspicion);
  expect(again?.suspicion).not.toBe(null);
});

test('E3: a voter votes for a base that ranks at least as high as its certificate, and refuses others with that certificate, however long the log is', () => {
  const { p, entries } = prepared(3);
  p.asks(2);
  expect(p.sent('vote')).toEqual([]);
  const base = positionOf(entries[1]!);
  expect(p.sent('vote-refusal')[0]?.signed.statement).toMatchObject({ term: 2, base });
  // Entries that it prepares later do not raise its certificate for this term.
  p.tell(4, p.suspect(4, 3, 'silent', p.certificate('prepare', [entries[2]!], [1, 2, 4])));
  p.asks(2, p.baseOn(entries[1]!));
  expect(p.sent('vote')[0]?.signed.statement.base).toEqual(base);
});

test('E3, D1: a voter votes once the term is durable, and takes no part in lower terms, even after a restart', () => {
  const p = new ScriptedPeers(3);
  p.hold(3);
  p.asks(2);
  expect(p.sent('vote')).toEqual([]);
  p.self.flush();
  expect(p.sent('vote')).toHaveLength(1);
  expect(p.self.disk.term?.term).toBe(2);
  for (const isRestarted of [false, true]) {
    if (isRestarted) {
      p.crash(3);
      p.restart(3);
    }
    expect(p.status.term).toBe(2);
    p.forget();
    p.appends(p.chain(1, 2));
    p.asks(1);
    expect([p.responses.filter(({ term }) => term === 1), p.sent('vote')]).toEqual([[], []]);
  }
});

test('E3, D1: a voter keeps its certificate for a term after a restart', () => {
  const { p, entries } = prepared(3);
  p.enters(2);
  p.crash(3);
  p.restart(3);
  p.forget();
  p.asks(2);
  expect(p.sent('vote')).toEqual([]);
  expect(p.sent('vote-refusal').map(({ signed }) => signed.statement.base)).toEqual([
    positionOf(entries[1]!),
  ]);
});

test("E3: each voter's vote counts once for the base that it names, and refusals do not count", () => {
  const p = new ScriptedPeers(2);
  p.enters(2);
  const other = p.termEntry(1);
  p.votes([3, 3], 2);
  p.votes([4], 2, p.baseOn(other));
  p.refuses(1, 2, p.certificate('prepare', [other]));
  expect(p.status.role).toBe('candidate');
  p.votes([4], 2);
  expect(p.status.role).toBe('leader');
});

test('E3: a candidate acts on one refusal of each voter, and fetches the log of an honest one even if a traitor names a log that nobody has', () => {
  const p = new ScriptedPeers(2);
  p.enters(2);
  const entries = p.chain(1, 8);
  const refusal = (entry: Entry): Certificate => p.certificate('prepare', [entry]);
  const hidden = p.batch(entries[0]!);
  p.refuses(1, 2, refusal(hidden));
  for (const entry of entries) {
    p.refuses(3, 2, refusal(entry));
    p.serving(200, (_, __, head) => (head.hash === hidden.hash ? null : { entries }));
  }
  const asked = p.sent('request-vote').map(({ signed }) => signed.statement.base);
  expect(asked).toEqual([positionOf(p.genesis), positionOf(entries[0]!)]);
});

test('E3, F2: a candidate asks each refusing voter for its own log before it asks other peers', () => {
  const p = new ScriptedPeers(2, 7);
  p.enters(2);
  const entries = p.chain(1, 2);
  p.refuses(1, 2, p.certificate('prepare', [p.batch(entries[0]!)]));
  p.refuses(5, 2, p.certificate('prepare', entries.slice(-1)));
  p.serving(400, () => null);
  expect(p.sentTo('fetch-entries').slice(0, 2)).toEqual(['n1', 'n5']);
});

test('E4: the first entry of a term is of kind `term`, contains the vote bundle, and directly follows the base', () => {
  const p = new ScriptedPeers(2);
  p.enters(2);
  p.votes([3, 4], 2);
  const entry = p.sent('append-entries')[0]?.entries[0];
  expect(entry?.header).toMatchObject({ kind: 'term', index: 2, term: 2, parent: p.genesis.hash });
  expect(entry?.content.kind === 'term' && entry.content.bundle.votes.length).toBe(3);
});

test('M4, E5: a vote bundle proves only the leader of its own term', () => {
  const p = new ScriptedPeers(3);
  p.enters(2);
  for (const term of [1, 2]) {
    p.tell(2, p.append(2, 2, [p.termEntry(term)]));
    expect(p.status.leader).toBe(term === 2 ? 'n2' : null);
  }
});

test('E5: a follower that verifies a bundle enters its term, drops conflicting entries, and still serves the log that E3 makes it keep', () => {
  const { p, entries } = prepared(3);
  const opening = p.termEntry(2);
  p.appends([opening]);
  expect(p.status.term).toBe(2);
  expect([...p.self.disk.entries.values()]).toEqual([...entries.slice(0, 2), opening]);
  p.run(20);
  const body = { from: 2 as never, head: positionOf(entries[1]!) };
  p.tell(4, p.body(4, { kind: 'fetch-entries', body }));
  expect(p.sent('entries')[0]?.body.entries).toEqual(entries.slice(0, 2));
});

test.each([
  [
    'a proven base that misses what is committed',
    (p: ScriptedPeers) => p.appends([p.termEntry(2)]),
  ],
  [
    'a second commit certificate for one index',
    (p: ScriptedPeers, first: Entry) => {
      const fork = p.above([p.batch(first)], 2);
      p.shows(4, p.certificate('commit', fork.slice(-1)));
      p.run(20);
      p.serves({ entries: fork });
    },
  ],
])('E5: %s means more than f traitors, so the node stops, and reports this once', (_, happens) => {
  const p = new ScriptedPeers(3);
  const entries = p.chain(1, 2);
  p.appends(entries, { commit: p.certificate('commit', entries.slice(-1)) });
  happens(p, entries[0]!);
  expect(p.self.halted).toBe('forked');
  p.forget();
  p.run(5_000);
  expect(p.history).toEqual([]);
});

test('E6: a candidate that restarts in its term neither asks for votes nor proposes, but resigns', () => {
  const cluster = new TangaroaTestCluster();
  cluster.run(200);
  cluster.crash(1);
  cluster.restart(1);
  cluster.history.length = 0;
  cluster.run(400);
  expect([cluster.sentBy(1, 'request-vote'), cluster.sentBy(1, 'append-entries')]).toEqual([
    [],
    [],
  ]);
  expect([cluster.leader?.id, cluster.node(3).core.status().term]).toEqual(['n2', 2]);
  cluster.node(2).step({ type: 'resign', now: cluster.now });
  cluster.settle();
  expect(cluster.leader?.id).toBe('n3');
});

test('S1 resigned: a leader that hands over gives up only its present term', () => {
  const cluster = new TangaroaTestCluster();
  cluster.run(200);
  for (const number of [1, 2, 3, 4]) {
    expect(cluster.leader?.id).toBe(`n${number}`);
    cluster.node(number).step({ type: 'resign', now: cluster.now });
    cluster.run(400);
  }
  expect([cluster.leader?.id, cluster.node(1).core.status().term]).toEqual(['n1', 5]);
});

test('E6: a single node that restarts begins the next term at once', () => {
  const cluster = new TangaroaTestCluster(1);
  cluster.run(200);
  cluster.crash(1);
  cluster.restart(1);
  cluster.run(100);
  const request = cluster.propose(1);
  cluster.run(200);
  expect(cluster.node(1).ordered).toEqual([request]);
});

test('E6, M6: a node that stored a term entry but lost the accepted record learns the bundle when it arrives again', () => {
  const p = new ScriptedPeers(3);
  const entries = p.chain(1, 3);
  const opening = p.append(1, 1, entries.slice(0, 1));
  p.tell(1, opening);
  // The crash happened after the write of the entry, and before the write of the accepted position.
  p.crash(3);
  p.self.disk.accepted = null;
  p.restart(3);
  p.heartbeats(entries[0]!);
  p.tell(1, opening);
  p.appends(entries.slice(1));
  expect(p.status).toMatchObject({ leader: 'n1', accepted: { index: 4 } });
});

test('E7: a term with two vote bundles stops no node: a certificate of this term commits its chain, even if the node accepted the other one', () => {
  const p = new ScriptedPeers(4);
  // In term 1, entry 2 is committed everywhere, and the traitor n2 has a hidden prepare certificate for entry 4.
  const old = p.chain(1, 3);
  const lower = p.certificate('commit', old.slice(0, 1), [1, 2, 3]);
  p.appends(old.slice(0, 1), { commit: lower });
  // The leader of term 2 is elected twice. n4 sees the chain above entry 2, and a quorum commits the one above entry 4.
  const opening = p.termEntry(2, old[0], p.baseOn(old[0]!));
  p.appends([opening, p.batch(opening)]);
  expect(p.status).toMatchObject({ term: 2, accepted: { index: 4 } });
  const other = p.termEntry(2, old[2], p.baseOn(old[2]!));
  const commit = p.certificate('commit', [other], [1, 2, 3]);
  p.shows(3, commit);
  p.run(20);
  // The traitor answers, and sends the certificate of term 1 beside a correct part.
  p.serves({ entries: [old[1]!], headers: [old[2]!.header, other.header], commit: lower });
  p.run(20);
  p.serves({ entries: [old[2]!, other], commit });
  expect(p.self.halted).toBe(null);
  expect(p.status.committed).toEqual(positionOf(other));
});

test('E7: a base that is off the chain of the other bundle is no proof of a fork', () => {
  const p = new ScriptedPeers(2);
  const root = p.termEntry(1);
  p.appends([root], { commit: p.certificate('commit', [root]) });
  expect(p.status.committed).toEqual(positionOf(root));
  // The traitor n4 hides its Responses, so only it can prove that n2 and n3 accepted A in term 2, and that n1 and n3
  // accepted B in term 3.
  const a = p.termEntry(2, root, p.baseOn(root));
  const b = p.above([p.termEntry(3, root, p.baseOn(root))], 2);
  // In term 4 it asks with both bases, and is elected with both. n2 receives the chain above A.
  p.appends([p.termEntry(4, a, p.baseOn(a, [2, 3, 4]))]);
  expect(p.status).toMatchObject({ term: 4, leader: 'n4' });
  // The other nodes commit the chain above B, of which n2 gets a part.
  const top = p.termEntry(4, b[1], p.baseOn(b[1]!));
  const commit = p.certificate('commit', [top]);
  p.shows(3, commit);
  p.run(20);
  p.serves({ entries: [b[0]!], headers: [b[1]!.header, top.header], commit });
  p.run(20);
  expect([p.status.committed, p.self.halted]).toEqual([positionOf(b[0]!), null]);
  p.serves({ entries: [b[1]!, top], commit });
  p.run(20);
  expect(p.status.committed).toEqual(positionOf(top));
});

test('E7: with two vote bundles, the entry that opens the term may lie above the higher base', () => {
  const p = new ScriptedPeers(2);
  // In term 1, n3 and n4 accepted 130 entries of the traitor n1. Only n1 can prove this, and n2 has seen none of them.
  const old = p.chain(1, 130);
  // n3 asks with the genesis as its base, and after a refusal with the last of these entries. n1 makes a bundle of the
  // first votes.
  const term = { type: 'bundle', bundle: p.bundle(3, p.genesisBase, [1, 3, 4]) } as const;
  p.tell(1, p.body(1, { kind: 'proof', body: { term, commit: null } }));
  const first = p.termEntry(3, old.at(-1), p.baseOn(old.at(-1)!));
  const append = p.append(3, 3, [first]);
  p.tell(3, append);
  p.run(20);
  p.serves({ entries: [...old, first], leader: append.signed });
  p.run(20);
  expect(p.status).toMatchObject({ term: 3, accepted: positionOf(first) });
});

test('E3, F2: a candidate fetches from one refusing voter at a time, so that its gap crosses its link once', () => {
  const p = new ScriptedPeers(2, 7);
  const entries = p.chain(1, 2);
  const certificate = p.certificate('prepare', entries.slice(-1));
  p.enters(2);
  for (const voter of [1, 3, 4, 5]) p.refuses(voter, 2, certificate);
  expect(p.sentTo('fetch-entries')).toEqual(['n1']);
  p.serves({ entries });
  expect(p.sent('request-vote').at(-1)?.certificate).toBe(certificate);
});
