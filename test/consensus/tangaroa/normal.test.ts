/** Section 3 of the protocol: N1 to N6. `fetching.test.ts` tests how a node fetches missing entries. */
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { DEFAULT_PARAMETERS } from '../../../src/consensus/model/configuration.ts';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { NO_POSITION } from '../../../src/consensus/model/position.ts';
import { TangaroaTestCluster, makeRequest, trust } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from './scripted-peers.ts';

/** A cluster whose first leader has begun its term. */
function started(eagerEntries?: number): TangaroaTestCluster {
  const cluster = new TangaroaTestCluster(4, eagerEntries === undefined ? {} : { eagerEntries });
  cluster.run(200);
  return cluster;
}

/** The number of batches that the leader has proposed. */
function batches(cluster: TangaroaTestCluster): number {
  const entries = cluster.sentBy(1, 'append-entries').flatMap((message) => message.entries);
  return new Set(entries.filter(({ header }) => header.kind === 'batch')).size;
}

test('N1: the leader sends entries before its own disk has stored them, and only its own Response waits', () => {
  const cluster = started();
  cluster.hold(1);
  cluster.history.length = 0;
  cluster.propose(1);
  expect(batches(cluster)).toBe(1);
  expect(cluster.sentBy(1, 'append-entries-response')).toEqual([]);
  cluster.sync(1);
  expect(cluster.sentBy(1, 'append-entries-response').length).toBeGreaterThan(0);
});

test('N1: at most a window of entries is in flight, and the next batch takes all waiting requests', () => {
  const cluster = started();
  cluster.passes = () => false;
  for (let i = 0; i < 2 * limits.window; i++) cluster.propose(1);
  expect(batches(cluster)).toBe(limits.window);
  cluster.heal();
  cluster.run(400);
  expect(cluster.node(2).ordered.length).toBe(2 * limits.window);
  expect(cluster.node(2).applied.length).toBeLessThan(2 * limits.window);
});

test('N1: with two entries in flight, a small batch waits for a quarter of a heartbeat interval, but a large one does not', () => {
  const cluster = started(limits.eagerEntries);
  cluster.passes = () => false;
  for (let i = 0; i < 10; i++) cluster.propose(1);
  expect(batches(cluster)).toBe(limits.eagerEntries);
  cluster.propose(1, makeRequest('aa', undefined, limits.entryBytesWorthwhile));
  expect(batches(cluster)).toBe(limits.eagerEntries + 1);
  cluster.propose(1);
  cluster.run(cluster.configuration.parameters.heartbeatIntervalMs / 2);
  cluster.node(1).step({ type: 'drained', now: cluster.now });
  expect(batches(cluster)).toBe(limits.eagerEntries + 2);
});

test("N1: an entry's timestamp is never below its parent's, even if the leader's clock was set back", () => {
  const cluster = started();
  cluster.propose(1);
  cluster.settle();
  cluster.now = { ...cluster.now, wallMs: cluster.now.wallMs - 3_600_000 };
  cluster.propose(1);
  cluster.settle();
  const [, before, after] = cluster.node(3).applied.map(({ header }) => header.timestamp);
  expect(after).toBe(before);
});

test.each([
  [
    'a second opening of the term',
    (p: ScriptedPeers, first: Entry) => p.entry(first, 1, { kind: 'term', bundle: p.bundle(1) }),
  ],
  [
    "a timestamp below its parent's",
    (p: ScriptedPeers, first: Entry) =>
      p.entry(first, 1, { kind: 'batch', requests: [makeRequest()] }, 4_999),
  ],
])('N2, S1: voters suspect a leader as `rogue` for %s', (_, above) => {
  const p = new ScriptedPeers(2);
  const first = p.entry(p.genesis, 1, { kind: 'term', bundle: p.bundle(1) }, 5_000);
  p.appends([first, above(p, first)]);
  expect(p.responses).toEqual([]);
  expect(p.requestedTerms).toEqual(['2 rogue']);
});

test('N2: in a term, a voter never accepts another entry at an accepted index, nor returns to a shorter chain', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 4);
  const last = positionOf(entries[3]!);
  p.appends(entries);
  const fork = p.batch(entries[0]!);
  p.appends([fork, p.batch(fork)]);
  p.appends(p.above([p.batch(fork)], 4));
  p.appends(entries.slice(0, 2));
  expect(p.status.accepted).toEqual(last);
  expect(p.responses.map(({ accepted }) => accepted)).toEqual([last]);
});

test("N2: an entry with a future timestamp waits until the voter's clock reaches it, and does not make its leader `rogue`", () => {
  const p = new ScriptedPeers(2);
  const first = p.termEntry(1);
  const aheadMs = p.now.wallMs + p.configuration.parameters.clockDriftMs + 100;
  const ahead = p.entry(first, 1, { kind: 'batch', requests: [makeRequest()] }, aheadMs);
  p.appends([first, ahead]);
  expect(p.responses).toEqual([]);
  p.run(200);
  expect(p.responses.at(-1)?.accepted).toEqual(positionOf(ahead));
  expect(p.requestedTerms).toEqual([]);
});

test("N2: a commit keeps an entry with a future timestamp, although the leader's newest head is missing", () => {
  const p = new ScriptedPeers(2);
  const first = p.termEntry(1);
  p.appends([first]);
  const aheadMs = p.now.wallMs + p.configuration.parameters.clockDriftMs + 100;
  const ahead = p.entry(first, 1, { kind: 'batch', requests: [makeRequest()] }, aheadMs);
  p.appends([ahead]);
  p.heartbeats(p.entry(ahead, 1, { kind: 'batch', requests: [makeRequest()] }, aheadMs));
  p.shows(1, p.certificate('commit', [first]));
  expect(p.status).toMatchObject({ accepted: positionOf(first), committed: positionOf(first) });
  p.run(200);
  expect([p.status.accepted, p.requestedTerms]).toEqual([positionOf(ahead), []]);
});

test('N2: a voter keeps entries with future timestamps when earlier ones commit', () => {
  const p = new ScriptedPeers(2);
  const first = p.termEntry(1);
  p.appends([first]);
  const aheadMs = p.now.wallMs + p.configuration.parameters.clockDriftMs + 100;
  const ahead = p.entry(first, 1, { kind: 'batch', requests: [makeRequest()] }, aheadMs);
  p.appends([ahead]);
  p.shows(1, p.certificate('commit', [first]));
  expect(p.status.committed).toEqual(positionOf(first));
  p.forget();
  p.run(200);
  expect(p.responses.at(-1)?.accepted).toEqual(positionOf(ahead));
  expect(p.sent('fetch-entries')).toEqual([]);
});

test('N2: a position with a certificate of the term counts as accepted, whatever the voter accepted before, and the voter names no index twice', () => {
  const p = new ScriptedPeers(2);
  const [first, a] = p.chain(1, 2) as [Entry, Entry];
  const b = p.batch(first);
  const above = p.batch(b);
  p.appends([first, a]);
  p.heartbeats(a, { commit: p.certificate('commit', [above]) });
  p.run(20);
  p.serves({ entries: [first, b, above] });
  expect(p.status.committed).toEqual(positionOf(above));
  const named = p.responses.map(({ accepted }) => accepted);
  expect(named).toContainEqual(positionOf(above));
  expect(named.filter(({ index }) => index === 3).map(({ hash }) => hash)).toEqual([a.hash]);
});

test('N2, N4: after a change of chains, a voter does not fetch the entries that it named on the old chain', () => {
  const p = new ScriptedPeers(2);
  p.appends(p.chain(1, 2));
  // The leader gave the others another chain in this term, and they committed less of it than n2 accepted.
  const other = p.entry(p.genesis, 1, { kind: 'term', bundle: p.bundle(1) }, 1_000);
  p.heartbeats(p.genesis, { commit: p.certificate('commit', [other]) });
  p.serves({ entries: [other] });
  expect(p.status.committed).toEqual(positionOf(other));
  p.forget();
  p.run(2_000);
  expect(p.sent('fetch-entries')).toEqual([]);
});

test("N2, K6: a node whose new state reaches the leader's head enters the term and follows from there", () => {
  const p = new ScriptedPeers(4);
  const entries = p.chain(2, 3);
  p.appends(entries, { commit: p.certificate('commit', entries.slice(-1)) });
  p.crash(4);
  // The node lost its data, and its peers gave it the state.
  Object.assign(p.self.disk, { term: null, accepted: null, prepared: null, commit: null });
  p.restart(4);
  p.appends(entries.slice(0, 2));
  p.appends(entries);
  expect(p.self.reports).not.toContain('rogue');
  const next = p.batch(entries[2]!);
  p.appends([next]);
  expect(p.status.accepted).toEqual(positionOf(next));
});

test('N3, N4: a Response names only durable positions of this term: first the accepted entries, then the prepared ones', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 3);
  const last = entries[2]!;
  p.hold(2);
  p.appends(entries);
  expect(p.responses).toEqual([]);
  p.self.flush();
  expect(p.responses).toMatchObject([{ term: 1, accepted: { index: 4 }, prepared: NO_POSITION }]);
  p.responds([1, 3], last);
  expect(p.responses).toHaveLength(1);
  p.self.flush();
  expect(p.responses.at(-1)?.prepared).toEqual(positionOf(last));
  expect(p.self.disk.prepared?.hash).toBe(last.hash);
});

test('C7: a voter has prepared an entry, and may answer clients, once the certificate is durable', () => {
  const cluster = started();
  const node = cluster.node(2);
  node.prepared.length = 0;
  cluster.hold(2);
  cluster.propose(1);
  cluster.settle();
  expect(node.prepared).toEqual([]);
  cluster.sync(2);
  cluster.settle();
  expect(node.prepared).toMatchObject([{ term: 1, entries: [{ header: { index: 3 } }] }]);
});

describe('N3: if no client waits for the commit, the Response that an entry is prepared', () => {
  const committed = (cluster: TangaroaTestCluster): readonly number[] =>
    cluster.nodes.map((node) => node.core.status().committed.index);
  const begun = (): TangaroaTestCluster => {
    // With one entry in flight at a time, each waits for the one before.
    const cluster = new TangaroaTestCluster(4, { eagerEntries: 1, awaitedBy: () => new Set() });
    cluster.run(200);
    cluster.propose(1);
    cluster.settle();
    expect(committed(cluster)).toEqual([2, 2, 2, 2]);
    return cluster;
  };

  test('is not deferred if two ticks are more than a quarter of the request timeout', () => {
    const times = { heartbeatIntervalMs: 1, requestTimeoutMs: 2 };
    const parameters = { ...DEFAULT_PARAMETERS, ...times };
    const cluster = new TangaroaTestCluster(4, { awaitedBy: () => new Set() }, parameters);
    cluster.run(200);
    cluster.propose(1);
    cluster.settle();
    expect(committed(cluster)).toEqual([3, 3, 3, 3]);
  });

  test('is sent with the next entry, which does not wait for it (N1)', () => {
    const cluster = begun();
    const before = cluster.sentBy(2, 'append-entries-response').length;
    cluster.propose(1);
    cluster.settle();
    expect(committed(cluster)).toEqual([3, 3, 3, 3]);
    // One copy for each of the three other nodes.
    expect(cluster.sentBy(2, 'append-entries-response')).toHaveLength(before + 3);
  });

  test('is sent at once to a voter that waits, and to the others after a tick', () => {
    const waiting = new Set(['n3' as NodeId]);
    const cluster = new TangaroaTestCluster(4, { eagerEntries: 1, awaitedBy: () => waiting });
    cluster.run(200);
    const before = cluster.sentBy(2, 'append-entries-response').length;
    cluster.propose(1);
    cluster.settle();
    expect(committed(cluster)).toEqual([2, 2, 3, 2]);
    // The voter reports to three peers that it has accepted the entry, and to one of them that it has prepared it.
    expect(cluster.sentBy(2, 'append-entries-response')).toHaveLength(before + 4);
    cluster.run(40);
    expect(committed(cluster)).toEqual([3, 3, 3, 3]);
  });

  test('is sent after a tick', () => {
    const cluster = begun();
    cluster.run(20);
    expect(committed(cluster)).toEqual([2, 2, 2, 2]);
    cluster.run(20);
    expect(committed(cluster)).toEqual([3, 3, 3, 3]);
  });

  test('is sent as soon as a client reads', () => {
    const cluster = begun();
    for (const node of cluster.nodes) node.step({ type: 'read', now: cluster.now });
    cluster.settle();
    expect(committed(cluster)).toEqual([3, 3, 3, 3]);
  });
});

test('N4: an entry is committed when a quorum has prepared it, not when a quorum has accepted it', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 2);
  const last = entries[1]!;
  p.appends(entries);
  p.responds([1, 3, 4], last);
  p.responds([1], last, last);
  expect(p.status).toMatchObject({ prepared: positionOf(last), committed: { index: 1 } });
  p.responds([3], last, last);
  expect(p.status.committed).toEqual(positionOf(last));
});

test('N4: a voter counts once, and only for this chain in this term', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 3);
  const last = entries[2]!;
  p.appends(entries);
  for (const entry of entries) p.responds([3], entry);
  for (const entry of entries) p.responds([3], last, entry);
  const other = p.batch(entries[0]!);
  p.responds([1, 4], other, other);
  for (const voter of [1, 4]) p.tell(voter, p.response(voter, 2, last, last));
  expect(p.status.prepared.index).toBe(1);
});

test('N4: if Responses arrive before their entries, the highest one counts, in any order', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, limits.unplacedPerVoterMax + 8);
  const last = entries.at(-1)!;
  for (const voter of [1, 3])
    for (const entry of entries.toReversed()) {
      const message = trust(p.response(voter, 1, entry, entry));
      p.step({ type: 'received', from: message.signed.signer, message });
    }
  p.appends(entries);
  expect(p.status.committed).toEqual(positionOf(last));
});

test('N4, N2: the newest Response of a voter that changed its chain counts, although earlier ones named more', () => {
  const p = new ScriptedPeers(2);
  const left = p.chain(1, limits.unplacedPerVoterMax + 8);
  const [first] = left as [Entry];
  const second = p.batch(first);
  for (const voter of [1, 3]) {
    for (const entry of left) p.responds([voter], entry);
    p.responds([voter], second, second);
  }
  p.appends([first, second]);
  expect(p.status.committed).toEqual(positionOf(second));
});

test('N5: counting never certifies an entry of an earlier term, which only a later entry commits', () => {
  const p = new ScriptedPeers(3);
  const entries = p.chain(1, 2);
  const old = entries[1]!;
  p.appends(entries);
  const base = p.baseOn(old, [1, 2, 4]);
  const carried = p.termEntry(2, old, base);
  p.appends([carried]);
  for (const voter of [1, 2, 4]) p.tell(voter, p.response(voter, 2, old, old));
  expect(p.status.committed.index).toBe(1);
  p.responds([1, 2], carried, carried);
  expect(p.status.committed).toEqual(positionOf(carried));
  expect(p.self.applied).toContain(old);
});

test(`N5: a certificate has the headers up to the highest position counted, and at most ${limits.certificateHeadersMax}`, () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, limits.certificateHeadersMax + 10);
  p.appends(entries);
  p.responds([1], entries.at(-1)!);
  p.responds([3], entries[0]!);
  expect(p.self.disk.prepared).toBe(null);
  p.responds([3], entries.at(-20)!);
  expect(p.self.disk.prepared?.headers).toEqual(entries.slice(-20).map(({ header }) => header));
});

test('N6: a node applies entries that the newest certificate proves in order, without gaps, once they are durable', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 5);
  p.hold(2);
  p.appends(entries);
  p.heartbeats(entries[4]!, { commit: p.certificate('commit', entries.slice(3)) });
  expect(p.self.applied).toEqual([]);
  p.sync(2);
  expect(p.self.applied).toEqual(entries.slice(0, 4));
});

test('N6, D4: after a crash of all nodes, applied entries can still be fetched', () => {
  const cluster = new TangaroaTestCluster();
  // n4 is cut off while the others commit faster than they store the newest certificate.
  cluster.partition([4]);
  for (let i = 0; i < 10; i++) {
    cluster.propose(1);
    cluster.run(40);
  }
  expect(cluster.node(3).applied.length).toBeGreaterThan(8);
  // All nodes crash, and n1 never comes back.
  cluster.crash(1, 2, 3, 4);
  cluster.heal();
  cluster.restart(2, 3, 4);
  const request = cluster.propose(2);
  cluster.run(100_000);
  expect(cluster.node(2).ordered).toContain(request);
});
