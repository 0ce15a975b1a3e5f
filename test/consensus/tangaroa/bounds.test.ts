/** D5: a traitor can neither exhaust memory and disks, nor use up the capacity that later leaders need. */
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import { UNCOMMITTED_ENTRIES_PER_BACKOFF } from '../../../src/consensus/tangaroa/accept.ts';
import type { EntryTree } from '../../../src/consensus/tangaroa/entry-tree.ts';
import { ResponseTally } from '../../../src/consensus/tangaroa/tally.ts';
import { idOf, makeRequest } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from './scripted-peers.ts';

const MEGABYTES = 2_000_000;

/** Sends the entries one after another, and returns the last one that the core accepted. */
function acceptedOf(p: ScriptedPeers, entries: readonly Entry[]): Entry {
  for (const entry of entries) p.appends([entry]);
  const { accepted } = p.status;
  return entries.find(({ hash }) => hash === accepted.hash)!;
}

/** n2 is elected in term 2 on an entry of term 1 that it, n1 and n3 hold. */
function electedOn(p: ScriptedPeers, last: Entry): void {
  p.responds([1, 3], last);
  p.enters(2);
  p.votes([3, 4], 2, p.baseOn(last));
  expect(p.status.role).toBe('leader');
}

test('N1: terms that certify all they can but commit nothing make a chain that grows by an entry each', () => {
  const p = new ScriptedPeers(2);
  let [last, base] = [p.genesis, p.genesisBase];
  for (const term of [1, 5, 9]) {
    if (term > 1) p.enters(term);
    // The traitor n1 leads, and proposes all that an honest voter accepts, and more.
    const entries = p.above([p.termEntry(term, last, base)], 2 * limits.acceptAheadMax);
    last = acceptedOf(p, entries);
    p.responds([1, 3], last);
    expect(p.status).toMatchObject({ term, prepared: positionOf(last) });
    base = p.baseOn(last);
  }
  expect(last.header.index).toBe(p.genesis.header.index + limits.acceptAheadMax + 2);
});

/** Batches of term 1 with the largest number of requests. */
function manyRequests(p: ScriptedPeers, batches = 5): readonly Entry[] {
  const requests = Array.from({ length: limits.requestsPerBatchMax }, () => makeRequest());
  const entries = [p.termEntry(1)];
  while (entries.length <= batches) entries.push(p.batch(entries.at(-1)!, 1, requests));
  return entries;
}

test('D5: a voter accepts only a limited number of requests above its commit index', () => {
  const p = new ScriptedPeers(2);
  const accepted = acceptedOf(p, manyRequests(p, 20)).header.index - 2;
  expect(accepted * limits.requestsPerBatchMax).toBe(limits.acceptAheadRequestsMax);
});

test('N4: a node keeps a limited number of Responses for entries that it does not have yet', () => {
  const p = new ScriptedPeers(2);
  const tally = new ResponseTally([idOf(3)]);
  const chain = { onPath: () => false, committed: p.status.committed } as unknown as EntryTree;
  for (const entry of p.chain(1, limits.unplacedPerVoterMax + 8))
    tally.record(p.response(3, 1, entry).signed, chain);
  expect(tally.sizes.responses).toBe(limits.unplacedPerVoterMax);
});

test.each([
  [4, UNCOMMITTED_ENTRIES_PER_BACKOFF],
  [22, 22],
])(
  'D5: in a cluster of %i, a chain of terms that commit nothing grows ever more slowly, but never stops',
  (size, perDoubling) => {
    const p = new ScriptedPeers(2, size);
    // The quorum consists of n2, which is the core under test, and these voters.
    const quorum = Math.floor((size + Math.floor((size - 1) / 3)) / 2) + 1;
    const others = Array.from({ length: quorum }, (_, at) => at + 1).filter((voter) => voter !== 2);
    let [last, base, rotation] = [p.genesis, p.genesisBase, 0];
    /** Counts the rotations until the chain is this long. */
    const rotationsUntil = (above: number): number => {
      const began = rotation;
      for (; last.header.index < p.genesis.header.index + above; rotation++) {
        const term = 1 + size * rotation;
        if (term > 1) p.suspects([...others, size], term);
        const opening = p.termEntry(term, last, base);
        const entries = p.above([opening], term === 1 ? limits.acceptAheadMax : 1);
        p.appends(entries);
        if (p.status.accepted.index !== entries.at(-1)!.header.index) continue;
        last = entries.at(-1)!;
        p.responds(others, last);
        base = p.baseOn(last, [2, ...others]);
      }
      return rotation - began;
    };
    const { acceptAheadMax, openingsMax } = limits;
    expect(rotationsUntil(openingsMax)).toBe(1 + openingsMax - acceptAheadMax);
    for (const slower of [2, 4]) {
      const rotations = rotationsUntil(last.header.index - 1 + perDoubling);
      expect(Math.abs(rotations - slower * perDoubling)).toBeLessThan(slower);
    }
  },
);

test.each([
  ['is as long as its window', (p: ScriptedPeers) => p.chain(1, limits.window)],
  ['has more requests than voters will accept with its own', manyRequests],
])('N1: a leader whose base %s proposes nothing more until that is committed', (_, baseOf) => {
  const p = new ScriptedPeers(2);
  const entries = baseOf(p);
  p.appends(entries);
  electedOn(p, entries.at(-1)!);
  const proposed = (): readonly Entry[] => {
    p.requested();
    p.step({ type: 'drained' });
    return p.sent('append-entries').flatMap((message) => message.entries);
  };
  const [opening, ...more] = proposed();
  expect(more).toEqual([]);
  p.responds([3, 4], opening!, opening);
  expect(p.status.committed).toEqual(positionOf(opening!));
  expect(proposed().length).toBeGreaterThan(1);
});

test('D5, N1: a leader cannot make a quorum accept so much that a later leader has no capacity for its first entry', () => {
  const p = new ScriptedPeers(2);
  const aheadMs = p.now.wallMs + p.configuration.parameters.clockDriftMs + 1_000;
  // The traitor n1 leads term 1. Voters hold a batch with a future timestamp, and accept neither it nor anything above
  // it.
  const opening = p.termEntry(1);
  const second = p.entry(opening, 1, { kind: 'batch', requests: [makeRequest()] }, aheadMs);
  const flood = p.above([opening, second], 82, MEGABYTES);
  expect(acceptedOf(p, flood)).toBe(opening);
  p.run(1_100);
  // n1 and n3 accepted everything that n2 accepted. They are a quorum, and only n2 knows it.
  electedOn(
    p,
    flood.find(({ hash }) => hash === p.status.accepted.hash)!,
  );
});

test('D5, N2: a leader that fills the memory for held entries blocks only its own term', () => {
  const p = new ScriptedPeers(3);
  const flood = p.chain(1, 2_100);
  for (let i = 0; i < flood.length; i += 100) p.appends(flood.slice(i, i + 100));
  p.enters(2);
  const opening = p.termEntry(2);
  p.appends([opening]);
  expect(p.status).toMatchObject({ term: 2, leader: 'n2', accepted: positionOf(opening) });
  p.enters(3);
  p.votes([2, 4], 3);
  expect(p.status.role).toBe('leader');
});

test('E3, D5: a voter that keeps the log of a losing certificate has capacity for the winning chain', () => {
  const p = new ScriptedPeers(4);
  // The traitor n1 leads term 1. n4 prepares chain A, as much as a voter accepts.
  const top = acceptedOf(p, p.above([p.termEntry(1)], 61, MEGABYTES));
  p.responds([1, 3], top);
  expect(p.status.prepared).toEqual(positionOf(top));
  // Term 2 passed without n4, and n2 and n3 prepared chain B in it. Now n3 leads term 3 on B, and needs n4.
  p.enters(3);
  const b = p.above([p.termEntry(2)], 21, MEGABYTES); // 40 MB, as much as an honest leader has in flight
  const third = p.termEntry(3, b.at(-1), p.baseOn(b.at(-1)!));
  const message = p.append(3, 3, [third]);
  p.serving(
    20_000,
    (_, from) => {
      const above = [...b, third].filter(({ header }) => header.index >= from);
      const headers = above.slice(2).map(({ header }) => header);
      return { entries: above.slice(0, 2), headers, leader: message.signed };
    },
    (ms) => {
      if (ms % 1_000 === 0) p.tell(3, message);
      else if (ms % 100 === 0) p.heartbeats(third);
    },
  );
  expect(p.status).toMatchObject({ term: 3, accepted: positionOf(third) });
});

test('D5: entries of a leader use limited memory, and are evicted for entries that a certificate proves', () => {
  const p = new ScriptedPeers(2);
  const opening = p.termEntry(1);
  p.appends([opening]);
  // No quorum can be reached, so this node stays in the term of a rogue leader.
  for (let i = 0; i < limits.heldEntriesMax; i++) p.appends([p.batch(opening)]);
  const again = (i: number): Entry =>
    p.entry(p.genesis, 1, { kind: 'term', bundle: p.bundle(1) }, 1_000 + i);
  for (let i = 0; i < 500; i++) p.appends([again(i)]);
  const room = p.ids.length + 1;
  expect(p.self.disk.entries.size).toBeLessThanOrEqual(limits.heldEntriesMax + room);
  // The leader gave the others another chain in this term, and they committed it.
  const other = p.above([again(1_000)], 2);
  p.shows(4, p.certificate('commit', other.slice(-1)));
  p.serves({ entries: other });
  expect(p.status.committed).toEqual(positionOf(other[1]!));
});

test('D5, N3: a flood does not queue up without limit while the disk hangs', () => {
  const p = new ScriptedPeers(2);
  const opening = p.termEntry(1);
  p.appends([opening]);
  let stored = 0;
  p.watch = (_, effect) => {
    if (effect.type === 'store')
      stored += effect.records.filter(({ type }) => type === 'entry').length;
  };
  p.hold(2);
  for (let i = 0; i < 3 * limits.heldEntriesMax; i++) p.appends([p.batch(opening)]);
  expect(stored).toBeLessThanOrEqual(2 * limits.heldEntriesMax);
  // Once the disk writes, the node has capacity again.
  p.sync(2);
  const before = stored;
  p.appends([p.batch(opening)]);
  expect(stored).toBe(before + 1);
});

test.each(['writes', 'hangs'])(
  'D5: a voter whose disk %s keeps few rival chains, and still stores a certified one',
  (disk) => {
    const p = new ScriptedPeers(2);
    const opening = p.termEntry(1);
    p.appends([opening]);
    const length = 20;
    // Entries from the future are stored, but not accepted.
    const rival = (): readonly Entry[] => {
      const content = { kind: 'batch', requests: [makeRequest()] } as const;
      return p.above([p.entry(opening, 1, content, p.now.wallMs + 3_600_000)], length);
    };
    if (disk === 'hangs') p.hold(2);
    for (let i = 0; i < 16; i++) p.appends(rival());
    const certified = rival();
    p.shows(4, p.certificate('commit', certified.slice(-1)));
    if (disk === 'writes') expect(p.self.disk.entries.size).toBeLessThan(3 * length);
    p.serves({ entries: certified });
    expect(heldEntries(p)).toBeLessThan(4 * length);
    p.sync(2);
    expect(p.status.committed).toEqual(positionOf(certified.at(-1)!));
  },
);

function heldEntries(p: ScriptedPeers): number {
  return (p.self.core as unknown as { state: { chain: EntryTree } }).state.chain.sizes.held;
}

test('D5: the chains that a leader serves for its earlier terms replace each other', () => {
  const p = new ScriptedPeers(3);
  p.enters(17);
  for (const term of [1, 5, 9, 13]) {
    const entries = p.chain(term, 20);
    const opening = p.termEntry(17, entries.at(-1));
    const { signed } = p.append(1, 17, [opening]);
    p.heartbeats(opening);
    p.serves({ entries, headers: [opening.header], leader: signed }, 1);
  }
  expect(heldEntries(p)).toBeLessThanOrEqual(2 * 20);
});

/** Only n1 wins its terms. Its entries are from the future, so n3 stores 20 in each term, but accepts none. */
function afterFailedTerms(): ScriptedPeers {
  const p = new ScriptedPeers(3);
  for (let term = 1; term <= 13; term++) {
    if (term > 1) p.enters(term);
    if (p.leaderOf(term) !== 'n1') continue;
    const content = { kind: 'term', bundle: p.bundle(term) } as const;
    p.appends(p.above([p.entry(p.genesis, term, content, p.now.wallMs + 3_600_000)], 20));
  }
  return p;
}

test('D5: the chains of failed terms do not add up, nor return at a restart', () => {
  const p = afterFailedTerms();
  expect(heldEntries(p)).toBe(20);
  p.restart(3);
  expect(heldEntries(p)).toBe(20);
});

test('D5: after failed terms, the next leader fits even while the disk hangs', () => {
  const p = afterFailedTerms();
  p.hold(3);
  p.enters(14);
  const base = p.chain(13, 10);
  const own = p.above([p.termEntry(14, base.at(-1), p.baseOn(base.at(-1)!))], 5);
  p.appends(own);
  p.serves({ entries: base, headers: own.map(({ header }) => header) });
  p.sync(3);
  expect(p.status.accepted).toEqual(positionOf(own.at(-1)!));
});

test('E5: a failed term drops nothing that the node has fetched', () => {
  const p = new ScriptedPeers(4);
  const base = p.chain(1, 10);
  const opening = p.termEntry(2, base.at(-1), p.baseOn(base.at(-1)!));
  p.enters(2);
  p.appends([opening]);
  const headers = [...base.slice(6), opening].map(({ header }) => header);
  p.serves({ entries: base.slice(0, 6), headers });
  p.enters(3);
  expect(heldEntries(p)).toBe(6);
});
