/** Fetching missing entries (N2, F1 to F5): traitors can neither starve a node, nor make it ask or verify endlessly. */
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { Hash, LogIndex, NodeId } from '../../../src/consensus/model/ids.ts';
import type { FetchedEntriesBody } from '../../../src/consensus/model/message.ts';
import { idOf, makeRequest } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from './scripted-peers.ts';

/** A head that no node has. */
const BOGUS = { index: 99 as LogIndex, hash: 'b'.repeat(64) as Hash };

/** A number of entries from an index on, and the headers above them. */
function part(
  entries: readonly Entry[],
  from: number,
  count = Infinity,
): Partial<FetchedEntriesBody> {
  const above = entries.filter(({ header }) => header.index >= from);
  return {
    entries: above.slice(0, count),
    headers: above.slice(count).map(({ header }) => header),
  };
}

test('N2: a voter fetches missing entries from the leader, and accepts them up to the head that the leader signed', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 5);
  const head = entries[3]!;
  p.appends([head]);
  expect(p.sent('fetch-entries')[0]?.body).toEqual({ from: 2, head: positionOf(head) });
  p.serves({ entries: entries.slice(0, 4) });
  expect(p.responses.at(-1)?.accepted).toEqual(positionOf(head));
  // A follower's Response is a reason to fetch, but not to accept.
  p.forget();
  p.responds([3], entries[4]!);
  p.run(300);
  expect(p.sent('fetch-entries').length).toBeGreaterThan(0);
  p.serves({ entries: entries.slice(4) });
  expect(p.status.accepted).toEqual(positionOf(head));
});

test.each([
  ['answers nothing, and the others take 260 ms', null],
  ['answers with what is held already', 2],
])('F1, N2: a leader that %s does not stop a voter from asking others', (_, count) => {
  const p = new ScriptedPeers(4);
  const entries = p.chain(1, 6);
  const { signed: leader } = p.append(1, 1, entries);
  p.appends(entries.slice(0, 2));
  // The traitor n1 names a false head only to n4, while n2 and n3 continue to follow it.
  p.responds([2, 3], entries[5]!);
  p.serving(
    20_000,
    (peer) => {
      if (peer === 'n1') return count === null ? null : { entries: entries.slice(0, count) };
      return { entries: entries.slice(2), leader, lateMs: count === null ? 260 : 0 };
    },
    (ms) => ms % 100 === 0 && p.heartbeats(BOGUS),
  );
  expect(p.status.accepted).toEqual(positionOf(entries[5]!));
});

test('F2: a node does not fetch everything from a traitor that sends one entry at a time', () => {
  const p = new ScriptedPeers(4);
  const entries = p.chain(1, 300);
  const commit = p.certificate('commit', entries.slice(-1), [1, 2, 3]);
  p.appends(entries.slice(0, 1));
  p.shows(2, commit);
  p.serving(20_000, (peer, from) =>
    peer === 'n1'
      ? { ...part(entries, from, 1), commit, lateMs: 120 }
      : { ...part(entries, from), commit },
  );
  expect(p.status.committed).toEqual(positionOf(entries.at(-1)!));
});

test('F3: a peer that does not answer does not make the node lose entries that other peers have served', () => {
  const p = new ScriptedPeers(2);
  // n2 missed the entries that the honest n1 has in flight. n1 and n3 serve them, and the traitor n4 names entries that
  // no node has.
  const entries = p.above([p.termEntry(1)], 32, 1_300_000);
  const top = entries.at(-1)!;
  const { signed: leader } = p.append(1, 1, [top]);
  p.appends(entries.slice(0, 1));
  p.run(200);
  p.responds([3], top);
  p.responds([4], p.chain(1, 50).at(-1)!);
  p.serving(
    30_000,
    (peer, from) => (peer === 'n4' ? null : { ...part(entries, from, 3), leader }),
    (ms) => ms % 100 === 0 && p.heartbeats(top),
  );
  expect(p.status.accepted).toEqual(positionOf(top));
});

test('F3: a node does not ask a peer again for entries committed since its last answer', () => {
  const p = new ScriptedPeers(4);
  const entries = p.chain(1, 9);
  const { signed: leader } = p.append(1, 1, entries);
  p.appends(entries.slice(0, 1));
  p.heartbeats(entries[8]!);
  p.run(20);
  p.serves({ ...part(entries.slice(1), 0, 2), leader });
  p.appends(entries.slice(3, 6), { commit: p.certificate('commit', [entries[5]!]) });
  expect(p.status.committed).toEqual(positionOf(entries[5]!));
  p.run(1_000);
  expect(p.sent('fetch-entries').at(-1)?.body.from).toBe(entries[6]!.header.index);
});

test('D5: a node whose disk hangs does not ask endlessly, and continues when the disk writes again', () => {
  const p = new ScriptedPeers(4);
  const entries = p.chain(1, 2_300);
  const newest = p.certificate('commit', entries.slice(-1), [1, 2, 3]);
  p.appends(entries.slice(0, 1));
  p.hold(4);
  p.heartbeats(entries.at(-1)!, { commit: newest });
  // All nodes are honest. A stored certificate every 1,024 entries proves the older ones.
  const answer = (_: unknown, from: number): Partial<FetchedEntriesBody> => {
    const body = part(entries, from, limits.fetchEntriesMax);
    if ((body.headers?.length ?? 0) <= limits.fetchHeadersMax) return { ...body, commit: newest };
    const commit = p.certificate('commit', body.entries!.slice(-1), [1, 2, 3]);
    return { ...body, headers: [], commit };
  };
  p.serving(2_000, answer);
  expect(p.sent('fetch-entries').length).toBeLessThan(40);
  p.sync(4);
  p.serving(4_000, answer);
  expect(p.status.committed).toEqual(positionOf(entries.at(-1)!));
});

test('F5: a node also serves uncommitted entries, up to the head that the peer names', () => {
  const p = new ScriptedPeers(4);
  const entries = p.chain(1, 5);
  p.appends(entries);
  const served = (from: number, head: Entry): readonly Entry[] => {
    p.forget();
    const body = { from: from as LogIndex, head: positionOf(head) };
    p.tell(3, p.body(3, { kind: 'fetch-entries', body }));
    return p.sent('entries').flatMap((message) => message.body.entries);
  };
  expect(served(3, entries[3]!)).toEqual(entries.slice(1));
  expect(served(4, entries[4]!)).toEqual(entries.slice(2));
  expect(served(7, entries[4]!)).toEqual([]);
});

test('D5: an answer without a certificate causes no more signature checks than one entry may need', () => {
  const p = new ScriptedPeers(2);
  const requests = Array.from({ length: limits.unprovenSignaturesMax / 2 }, () => makeRequest());
  const content = { kind: 'batch', requests } as const;
  const opening = p.termEntry(1);
  const entries = p
    .above([opening], 4, 100)
    .map((one) => (one === opening ? one : { ...one, content }));
  p.appends(entries);
  for (const from of [0, 1]) {
    const body = { from: entries[from]!.header.index, head: positionOf(entries[3]!) };
    p.tell(3, p.body(3, { kind: 'fetch-entries', body }));
    expect(p.sent('entries').at(-1)?.body.entries).toEqual(entries.slice(from, from + 2));
  }
  expect(p.sent('entries').at(-1)?.body.headers).toEqual([entries[3]!.header]);
});

test('F4, M6: unrequested Entries are verified only if they bring something new, even from a peer that was asked before', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 6);
  const { signed: leader } = p.append(1, 1, entries);
  p.appends(entries.slice(0, 1));
  p.heartbeats(entries[5]!);
  const answer = (body: Partial<FetchedEntriesBody>) =>
    p.body(1, {
      kind: 'entries',
      body: { entries: [], headers: [], leader: null, commit: null, ...body },
    });
  const made = answer({ entries: p.above(entries.slice(0, 1), 9, 1_000_000).slice(1) });
  const right = answer({ entries: entries.slice(1), leader });
  // A node checks the answer to a pending fetch if it comes over the link of the peer that it asked. It checks a
  // correct answer even if it is late.
  expect(p.sentTo('fetch-entries')).toEqual([idOf(1)]);
  expect([p.wants(made), p.wants(made, idOf(3))]).toEqual([true, false]);
  while (p.sentTo('fetch-entries').at(-1) === idOf(1)) p.run(20);
  expect([p.wants(made), p.wants(right)]).toEqual([false, true]);
  p.tell(1, right);
  expect(p.status.accepted).toEqual(positionOf(entries[5]!));
  expect(
    [right, answer({ entries: entries.slice(1, 3), leader })].map((one) => p.wants(one)),
  ).toEqual([false, false]);
});

/**
 * A voter lacks the 96 entries below its leader's base. Each answer brings one, as with large entries. n1 is silent in its
 * own turns. If it overtakes, it sends each entry just before the peer that was asked for it.
 */
function fetchBase(overtakes: boolean) {
  const p = new ScriptedPeers(4);
  const base = p.chain(1, 96);
  const opening = p.termEntry(2, base.at(-1), p.baseOn(base.at(-1)!));
  p.enters(2);
  p.appends([opening]);
  const served: number[] = [];
  let tookMs = 0;
  p.serving(
    12_000,
    (peer, from) => {
      const [entry, ...above] = [...base, opening].filter(({ header }) => header.index >= from);
      if (peer === 'n1' || entry === undefined) return null;
      served.push(from);
      const answer = { entries: [entry], headers: above.map(({ header }) => header) };
      if (overtakes) p.serves(answer, 1);
      return answer;
    },
    (ms) => {
      if (ms % 100 === 0) p.heartbeats(opening);
      if (p.status.accepted.hash !== opening.hash) tookMs = ms;
    },
  );
  return { tookMs, repeated: served.length - new Set(served).size };
}

test('F3: all peers continue a chain that a quorum has accepted, so that few entries are fetched twice', () => {
  // Each of the two honest peers begins its first turn at the node's own head.
  expect(fetchBase(false).repeated).toBeLessThanOrEqual(1);
});

test('F3, F6: a peer that overtakes answers on that chain ends no turn of another', () => {
  expect(fetchBase(true).tookMs).toBeLessThan(3 * fetchBase(false).tookMs + 3_000);
});

test('M6: a node verifies only the entries of an answer that it can use', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 6);
  p.appends(entries.slice(0, 2));
  p.responds([1, 3], entries[1]!, entries[1]);
  expect(p.status.committed).toEqual(positionOf(entries[1]!));
  const kept = (body: Partial<FetchedEntriesBody>): readonly Entry[] | null => {
    const whole = { entries, headers: [], leader: null, commit: null, ...body };
    const trimmed = p.self.core.trim!(p.body(3, { kind: 'entries', body: whole }));
    return trimmed.kind === 'entries' ? trimmed.body.entries : null;
  };
  const { signed: leader } = p.append(1, 1, entries.slice(0, 5));
  expect(kept({ leader })).toEqual(entries.slice(2, 5));
  expect(kept({ commit: p.certificate('commit', entries.slice(3, 4)) })).toEqual(
    entries.slice(2, 4),
  );
  expect(kept({ commit: p.certificate('commit', entries.slice(1, 2)) })).toEqual([]);
  expect(kept({})).toEqual([]);
  // Only the leader of the node's term proves a position.
  expect(kept({ leader: p.append(3, 3, entries).signed })).toEqual([]);
});

test("M6, V1: an answer still convicts a leader whose other chain forks at the node's commit index", () => {
  const p = new ScriptedPeers(2);
  const opening = p.termEntry(1);
  const committed = p.batch(opening);
  const rival = p.above([p.batch(opening)], 4);
  p.appends([opening, committed]);
  p.heartbeats(rival.at(-1)!);
  p.tick();
  const peer = p.sentTo('fetch-entries').at(-1) as NodeId;
  p.shows(3, p.certificate('commit', [committed]));
  expect(p.status.evidence).toEqual([]);
  const leader = p.append(1, 1, rival.slice(-1)).signed;
  const body = { entries: rival, headers: [], leader, commit: null };
  p.tell(peer, p.body(peer, { kind: 'entries', body }));
  expect(p.status.evidence).toHaveLength(1);
});
