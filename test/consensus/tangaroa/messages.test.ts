/** Section 2 of the protocol: M2 to M6. M1 is tested in test/crypto and test/wire. */
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import { TangaroaTestCluster, idOf, makeRequest } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from './scripted-peers.ts';

test('M2: the sequence grows with each AppendEntries, including heartbeats', () => {
  const cluster = new TangaroaTestCluster();
  cluster.run(400);
  cluster.propose(1);
  cluster.run(400);
  const messages = [...new Set(cluster.sentBy(1, 'append-entries'))];
  expect(messages.length).toBeGreaterThan(5);
  expect(messages.map(({ signed }) => signed.statement.sequence)).toEqual(
    messages.map((_, i) => i + 1),
  );
});

test('M3: a node repeats RequestVote, and then the vote bundle, with the same bytes until they are no longer needed', () => {
  const p = new ScriptedPeers(1);
  p.run(500);
  const [request, ...others] = p.sent('request-vote');
  expect(others).toEqual([]);
  expect(p.times(request, 2)).toBeGreaterThan(3);
  p.votes([2, 3], 1);
  const opening = p.sent('append-entries')[0]!;
  p.forget();
  p.run(500);
  expect(p.sent('request-vote')).toEqual([]);
  expect(p.times(opening, 4)).toBeGreaterThan(3);
  p.responds([2, 3], opening.entries[0]!, opening.entries[0]);
  p.run(100);
  p.forget();
  p.run(500);
  expect(p.times(opening, 4)).toBe(0);
});

test('M3: a voter repeats a Suspect with the same bytes until a term at least as high has committed something', () => {
  const p = new ScriptedPeers(3);
  p.enters(2);
  const [own, ...others] = p.sent('suspect');
  expect(others).toEqual([]);
  p.forget();
  p.run(300);
  expect(p.times(own, 1)).toBeGreaterThan(0);
  const first = p.termEntry(2);
  p.appends([first], { commit: p.certificate('commit', [first]) });
  p.forget();
  p.run(300);
  expect(p.times(own, 1)).toBe(0);
});

test('M3: after a reconnect, a node repeats its newest Response to that peer', () => {
  const p = new ScriptedPeers(2);
  p.appends(p.chain(1, 2));
  const response = p.sent('append-entries-response').at(-1);
  p.forget();
  p.connect(2, 3);
  expect([3, 4].map((node) => p.times(response, node))).toEqual([1, 0]);
});

test('M3: a voter repeats its newest Response if an entry waits from one heartbeat to the next', () => {
  const cluster = new TangaroaTestCluster();
  cluster.run(400);
  cluster.passes = ({ message }) => message.kind !== 'append-entries-response';
  cluster.propose(1);
  cluster.settle();
  const said = cluster.sentBy(2, 'append-entries-response').length;
  // One heartbeat has come since the entry, so its Responses may still be in flight.
  cluster.run(100);
  expect(cluster.sentBy(2, 'append-entries-response')).toHaveLength(said);
  cluster.run(100);
  // One copy for each of the three other nodes.
  expect(cluster.sentBy(2, 'append-entries-response')).toHaveLength(said + 3);
});

test('M3: a leader that missed Responses gets them again from voters that have committed', () => {
  const cluster = new TangaroaTestCluster();
  cluster.run(200);
  cluster.crash(4);
  // The last Response of n2 about this entry is lost on the way to n1 (a full queue, L2). n2 and n3 commit the entry.
  cluster.passes = ({ from, to, message }) =>
    !(
      from === 'n2' &&
      to === 'n1' &&
      message.kind === 'append-entries-response' &&
      message.signed.statement.prepared.index >= 3
    );
  const request = cluster.propose(1);
  cluster.settle();
  cluster.heal();
  expect([1, 2].map((number) => cluster.node(number).ordered)).toEqual([[], [request]]);
  cluster.run(5_000);
  expect(cluster.node(1).ordered).toEqual([request]);
});

test.each([
  ['vote bundle', (p: ScriptedPeers) => ({ type: 'bundle', bundle: p.bundle(3) }) as const],
  [
    'suspicion',
    (p: ScriptedPeers) => ({ type: 'suspicion', certificate: p.suspicion(3) }) as const,
  ],
  [
    'prepare',
    (p: ScriptedPeers) =>
      ({ type: 'prepare', certificate: p.certificate('prepare', [p.termEntry(3)]) }) as const,
  ],
  [
    'commit',
    (p: ScriptedPeers) =>
      ({ type: 'commit', certificate: p.certificate('commit', [p.termEntry(3)]) }) as const,
  ],
])('M4: a %s certificate puts a node into its term', (_, proof) => {
  const p = new ScriptedPeers(2);
  p.tell(4, p.body(4, { kind: 'proof', body: { term: proof(p), commit: null } }));
  expect(p.status.term).toBe(3);
});

test('M4, M5: a node does not follow a mere claim of a higher term, but asks its sender for the proof', () => {
  const p = new ScriptedPeers(2);
  p.tell(4, p.append(4, 4, p.chain(1, 1)));
  p.tell(4, p.vote(4, 99));
  p.tell(4, { ...p.requestVote(4, 400), suspicion: null });
  p.forget();
  p.tell(3, p.response(3, 9, p.termEntry(9)));
  expect(p.responses.map(({ term }) => term)).toEqual([1]);
  expect(p.sentTo('append-entries-response')).toEqual([idOf(3)]);
  expect(p.status.term).toBe(1);
});

test('M5: a node answers a message of a lower term with the Proof of its own term, at a limited rate', () => {
  const p = new ScriptedPeers(2);
  p.enters(3);
  p.run(200);
  p.forget();
  const entry = p.termEntry(1);
  for (let i = 0; i < 20; i++) p.responds([4], p.batch(entry));
  expect(p.sent('proof').map(({ body }) => body.term.type)).toEqual(['suspicion']);
  expect(p.sentTo('proof')).toEqual([idOf(4)]);
  // The node does not verify a message that another node replays.
  expect(p.wants(p.response(4, 1, entry), idOf(3))).toBe(false);
  p.run(200);
  p.responds([4], entry);
  expect(p.sentTo('proof').filter((to) => to === idOf(4))).toHaveLength(2);
});

test('M5: a node that missed elections returns by Proof alone', () => {
  const cluster = new TangaroaTestCluster();
  cluster.run(200);
  cluster.partition([4]);
  cluster.crash(1);
  cluster.run(2_500);
  cluster.propose(2);
  cluster.run(200);
  const passing = ['proof', 'entries', 'append-entries'];
  cluster.passes = ({ message, to }) => to !== 'n4' || passing.includes(message.kind);
  cluster.run(1_000);
  const [awake, asleep] = [cluster.node(2), cluster.node(4)];
  expect(asleep.core.status().term).toBe(awake.core.status().term);
  expect(asleep.ordered).toEqual(awake.ordered);
});

test('M5, M6: a node rarely asks about entries of a later term, because its candidate can send them endlessly', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(4, 3);
  const flood = (): boolean => p.wants(p.append(4, 4, entries.slice(1)));
  expect(flood()).toBe(true);
  p.appends(entries.slice(1));
  expect(p.sentTo('append-entries-response')).toEqual([idOf(4)]);
  expect([flood(), flood()]).toEqual([false, false]);
  // A message that proves the term, or brings more entries, is always verified.
  expect(p.wants(p.append(4, 4, entries))).toBe(true);
  const commit = p.certificate('commit', entries.slice(1, 2));
  expect(p.wants(p.append(4, 4, entries.slice(1), { commit }))).toBe(true);
  p.run(200);
  expect(flood()).toBe(true);
});

/** Checks which messages a node verifies, in this order. */
function expectWanted(
  p: ScriptedPeers,
  cases: readonly (readonly [string, PeerMessage, boolean])[],
) {
  for (const [what, message, isWanted] of cases) expect(p.wants(message), what).toBe(isWanted);
}

test('M6: a node checks no signature of a message that can change nothing', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 3);
  const [first, second, last] = entries as [Entry, Entry, Entry];
  p.appends(entries, { sequence: 7 });
  p.responds([1, 3], last, last);
  p.suspects([4], 1);
  expect(p.status.committed).toEqual(positionOf(last));
  const never = p.baseOn(first);
  expectWanted(p, [
    ['a Response for what is committed', p.response(4, 1, last, last), false],
    ['a Response for less', p.response(4, 1, second, first), false],
    ['a Response that contradicts the own chain', p.response(3, 1, p.batch(first)), true],
    ['a Suspect again', p.suspect(4, 1), false],
    ['a vote for a follower', p.vote(4, 1), false],
    ['entries of who does not lead', p.append(3, 1, entries), false],
    ['AppendEntries with nothing new', p.append(1, 1, entries, { sequence: 1 }), false],
    ['old AppendEntries that contradict', p.append(1, 1, [p.batch(first)], { sequence: 1 }), true],
    ['entries of the candidate of a higher term', p.append(3, 3, p.chain(3, 2)), true],
    ['entries of another node in a higher term', p.append(4, 3, p.chain(3, 2)), false],
    ['RequestVote of another node in a higher term', p.requestVote(4, 3), false],
  ]);
  const candidate = new ScriptedPeers(1);
  candidate.run(20);
  const term = { type: 'bundle', bundle: { votes: [] } } as const;
  const noVotes = candidate.body(4, { kind: 'proof', body: { term, commit: null } });
  expectWanted(candidate, [
    ['an election proof has no votes', noVotes, false],
    ['a vote', candidate.vote(4, 1), true],
    ['a vote for a base that it never asked with', candidate.vote(4, 1, never), false],
  ]);
});

test('M6: a replayed AppendEntries is not verified, even if its committed head has left the memory', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 2 * limits.recentHeaders + 1);
  for (let at = 0; at < entries.length; at += 32) {
    const some = entries.slice(at, at + 32);
    p.appends(some, { sequence: at + 1 });
    p.responds([1, 3], some.at(-1)!, some.at(-1));
  }
  const last = entries.at(-1)!;
  expect(p.status.committed).toEqual(positionOf(last));
  expectWanted(p, [
    ['a committed head', p.append(1, 1, entries.slice(0, 32), { sequence: 1 }), false],
    ['a missing head', p.append(1, 1, [p.batch(last)], { sequence: 2 }), true],
  ]);
});

test('M6: while a Response waits for its entries, lower ones of the same voter are not verified, unless they contradict it', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 6);
  const at = (index: number): Entry => entries[index - 2] as Entry;
  // The node has none of these entries yet. A lagging follower receives Responses for many more entries than it has.
  p.responds([3], at(5), at(3));
  expectWanted(p, [
    ['again', p.response(3, 1, at(5), at(3)), false],
    ['less accepted', p.response(3, 1, at(4), at(3)), false],
    ['more accepted', p.response(3, 1, at(6), at(3)), true],
    ['more prepared', p.response(3, 1, at(4), at(4)), true],
    ['from another voter', p.response(4, 1, at(4), at(3)), true],
    ['another entry', p.response(3, 1, p.batch(at(4)), at(3)), true],
  ]);
  p.appends(entries);
  expectWanted(p, [
    ['less accepted, now that the entries are there', p.response(3, 1, at(4), at(3)), false],
    ['from another voter', p.response(4, 1, at(4), at(3)), true],
  ]);
});

test('M6, N2: one Response per heartbeat interval for entries beyond the limit is verified, as a reason to fetch', () => {
  const p = new ScriptedPeers(2);
  const { heartbeatIntervalMs } = p.configuration.parameters;
  // The chain begins at the genesis entry, and has three entries more than the node may hold.
  const entries = p.chain(1, limits.acceptAheadMax + 3);
  const [highest, above, next, last] = entries.slice(-4) as [Entry, Entry, Entry, Entry];
  expect(p.wants(p.response(3, 1, above))).toBe(true);
  p.responds([3], above);
  expectWanted(p, [
    ['the next voter in turn', p.response(3, 1, next), false],
    ['from another voter', p.response(4, 1, next), true],
    ['an entry within the limit', p.response(4, 1, highest), true],
  ]);
  p.run(heartbeatIntervalMs);
  expect(p.wants(p.response(3, 1, last))).toBe(true);
  // The node asks for the entry.
  p.run(heartbeatIntervalMs);
  expect(p.sent('fetch-entries').at(-1)?.body.head).toEqual(positionOf(above));
});

test('M6, S4: a node verifies no Forward of a voter, or of a client, whose quota is used up', () => {
  const p = new ScriptedPeers(1);
  p.run(20);
  const share = p.configuration.parameters.capacityBytes / 4;
  const forward = (signer: number, ...sizes: (readonly [string, number])[]): PeerMessage => {
    const requests = sizes.map(([client, bytes]) => makeRequest(client, undefined, bytes));
    return p.body(signer, { kind: 'forward', body: { requests } });
  };
  const megabyte = 1_000_000;
  for (let i = 0; i < 40; i++) p.tell(4, forward(4, ['aa', megabyte]));
  expect(p.status.pendingBytes).toBeLessThanOrEqual(share / 2);
  expectWanted(p, [
    ['only requests of the client with a full share', forward(4, ['aa', megabyte]), false],
    ['mostly requests of this client', forward(4, ['aa', megabyte], ['bb', 100]), false],
    [
      'half of the requests from another client',
      forward(4, ['aa', megabyte], ['bb', megabyte]),
      true,
    ],
    ['only requests of another client', forward(4, ['bb', 100]), true],
  ]);
  for (let i = 0; i < 40; i++) p.tell(4, forward(4, ['bb', megabyte]));
  expect(p.status.pendingBytes).toBeLessThanOrEqual(share);
  expect(p.wants(forward(4, ['cc', megabyte]))).toBe(false);
  // The node does not verify Forwards of other voters that this voter relays either, because these would also count
  // against this voter's quota.
  expect(p.wants(forward(2, ['cc', megabyte]), idOf(4))).toBe(false);
  expect(p.wants(forward(2, ['cc', megabyte]))).toBe(true);
});

test('M6: a node takes a message only from its signer', () => {
  const p = new ScriptedPeers(2);
  const opening = p.termEntry(1);
  const term = { type: 'suspicion', certificate: p.suspicion(3) } as const;
  const messages = [
    p.append(1, 1, [opening]),
    p.response(3, 1, opening, null),
    p.suspect(3, 2),
    p.requestVote(3, 3, p.genesisBase),
    p.body(3, { kind: 'proof', body: { term, commit: null } }),
    p.body(3, {
      kind: 'fetch-entries',
      body: { from: opening.header.index, head: positionOf(opening) },
    }),
  ];
  for (const message of messages)
    expect([p.wants(message), p.wants(message, idOf(4))], message.kind).toEqual([true, false]);
});

test('M3, L2: a flood of heartbeats does not make a voter flood its peers', () => {
  const p = new ScriptedPeers(2);
  const opening = p.termEntry(1);
  p.appends([opening]);
  p.responds([1, 3], opening, opening);
  p.run(200);
  p.forget();
  for (let count = 0; count < 100; count++) p.heartbeats(opening);
  expect(p.sentTo('append-entries-response')).toHaveLength(3);
});

test('N6, L2: a follower cannot replace the commit certificate that heartbeats repeat', () => {
  const p = new ScriptedPeers(1);
  p.tick();
  p.votes([2, 3], 1);
  const opening = p.sent('append-entries')[0]!.entries[0]!;
  p.responds([2, 3], opening, opening);
  const repeated = () => (p.run(200), p.sent('append-entries').at(-1)!.commit);
  const own = repeated();
  p.tell(4, { ...p.suspect(4, 2), certificate: p.certificate('commit', [opening]) });
  expect(own).not.toBeNull();
  expect(repeated()).toBe(own);
});
