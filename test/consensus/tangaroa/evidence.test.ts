/** V1, V3, V5: two contradicting statements that reach one honest node convict their signer, and no other node. */
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { Random } from '../../../src/base/random.ts';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { Hash, LogIndex, NodeId } from '../../../src/consensus/model/ids.ts';
import type { PeerMessage } from '../../../src/consensus/model/message.ts';
import type { Position } from '../../../src/consensus/model/position.ts';
import {
  signedHashesOf,
  EquivocationDetector,
} from '../../../src/consensus/tangaroa/equivocation.ts';
import { checkEvidence } from '../../../src/crypto/evidence.ts';
import type { SignatureChecker } from '../../../src/crypto/signatures.ts';
import {
  digest,
  idOf,
  makeRequest,
  trust,
  signAs,
  depsOf,
} from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from './scripted-peers.ts';

/** The signature checker of the crypto module, for which all signatures are valid. */
const SIGNED = {
  keyring: { epoch: 0 },
  digest,
  evidenceStatement: () => null,
} as unknown as SignatureChecker;

/** The nodes that the node convicts, with evidence that anybody can check. */
function convicted(p: ScriptedPeers): readonly NodeId[] {
  const { evidence } = p.status;
  for (const body of evidence) expect(checkEvidence(body, SIGNED)).toBe(null);
  return [...new Set(evidence.map(({ culprit }) => culprit))];
}

/** A position that no node has. */
function at(index: number, hash: string): Position {
  return { index: index as LogIndex, hash: hash.repeat(64) as Hash };
}

/** Begins term 1. Above its first entry, the leader signs A, A2 and A3, or B, B2 and B3. */
function forked(number = 2) {
  const p = new ScriptedPeers(number);
  const opening = p.termEntry(1);
  const branch = () => p.above([p.batch(opening)], 3) as [Entry, Entry, Entry];
  return { p, opening, a: branch(), b: branch() };
}

describe('V1: a leader is convicted', () => {
  test('by the heads of two heartbeats, and it is deposed', () => {
    const p = new ScriptedPeers(2);
    p.heartbeats(at(10, 'a'));
    expect(convicted(p)).toEqual([]);
    p.heartbeats(at(10, 'b'));
    expect(convicted(p)).toEqual(['n1']);
    expect(p.requestedTerms).toEqual(['2 rogue']);
  });

  test.each([
    ['its entries', (b: readonly Entry[]) => b.slice(0, 1), 0],
    ['headers below its head', (b: readonly Entry[]) => b.slice(0, 2), 2],
    ['its previous position', (b: readonly Entry[]) => b.slice(1), 0],
  ])('by %s, once and permanently', (_, shown, headers) => {
    const { p, opening, a, b } = forked();
    p.appends([opening, ...a]);
    for (let i = 0; i < 3; i++) p.appends(shown(b));
    expect(convicted(p)).toEqual(['n1']);
    const [evidence, ...more] = p.sent('evidence');
    expect(more).toEqual([]);
    expect(evidence?.body).toMatchObject({ index: 3, first: { headers: a.map((e) => e.header) } });
    expect(evidence?.body.second.headers).toHaveLength(headers);
    p.crash(2);
    p.restart(2);
    expect(convicted(p)).toEqual(['n1']);
  });

  test('N2: by a statement from before a certificate moved this node to another chain', () => {
    const { p, opening, a, b } = forked(4);
    p.appends([opening, a[0]]);
    // The quorum prepared the other chain. Its entries come from n3, without the leader's statement.
    p.responds([1, 2, 3], b[1], b[1]);
    p.run(200);
    p.serves({ entries: b.slice(0, 2), commit: p.certificate('commit', [b[1]], [1, 2, 3]) });
    expect(p.status.committed).toEqual(positionOf(b[1]));
    expect(convicted(p)).toEqual([]);
    p.appends([p.batch(b[0])]);
    expect(convicted(p)).toEqual(['n1']);
  });

  test('by its statement that comes with fetched entries, if they lead up to its head', () => {
    const { p, opening, a, b } = forked(4);
    p.appends([opening, ...a]);
    // n1 names a head that no node has, so that the node asks for entries.
    p.heartbeats(at(99, 'c'));
    const beside = { entries: [b[0]], headers: [b[1].header, b[2].header] };
    for (const [head, culprits] of [
      [at(6, 'd'), []],
      [positionOf(b[2]), ['n1']],
    ] as const) {
      p.run(200);
      p.serves({ leader: p.append(1, 1, [], { head }).signed, ...beside });
      expect(convicted(p)).toEqual(culprits);
    }
    expect(p.sent('evidence')[0]?.body).toMatchObject({
      index: 3,
      second: { headers: b.map(({ header }) => header) },
    });
  });

  test("by an old entry of this node's own chain", () => {
    const p = new ScriptedPeers(2);
    const entries = p.chain(1, 900);
    for (const [i, entry] of entries.entries())
      p.appends([entry], i % 50 === 0 ? { commit: p.certificate('commit', [entry]) } : {});
    p.appends([p.batch(entries[100]!)]);
    expect(convicted(p)).toEqual(['n1']);
    expect(p.sent('evidence')[0]?.body.index).toBe(103);
  });
});

describe('V1: a voter is convicted', () => {
  test.each([
    ['accepted, then accepted', [at(9, 'a')], [at(9, 'b')], true],
    ['prepared, then accepted', [at(9, 'a'), at(7, 'a')], [at(7, 'b')], true],
    ['one index twice in one Response', [at(9, 'a')], [at(9, 'a'), at(9, 'b')], false],
  ] as const)('by two Responses that contradict each other: %s', (_, first, second, isCrime) => {
    const p = new ScriptedPeers(2);
    for (const named of [first, second]) p.tell(4, p.response(4, 1, named[0], named[1] ?? null));
    expect(convicted(p)).toEqual(isCrime ? ['n4'] : []);
    // The other position of that Response does not replace this one in memory.
    p.tell(4, p.response(4, 1, at(9, 'b'), at(8, 'b')));
    expect(convicted(p)).toEqual(['n4']);
    // A follower's contradiction does not depose the leader.
    expect(p.requestedTerms).toEqual([]);
  });

  test('by a position that it named long before its newest Response', () => {
    const p = new ScriptedPeers(2);
    const entries = p.chain(1, 8);
    p.appends(entries);
    // In the tally, a higher position replaces the lower ones.
    for (const entry of entries) p.responds([4], entry);
    p.responds([4], p.batch(entries[2]!));
    expect(convicted(p)).toEqual(['n4']);
  });

  test('by a Response inside a certificate of this term', () => {
    const { p, opening, a, b } = forked();
    p.appends([opening, a[0]]);
    p.responds([4], b[0]);
    p.tell(3, p.suspect(3, 2, 'silent', p.certificate('prepare', [a[0]])));
    expect(convicted(p)).toEqual(['n4']);
  });

  test('M6: by Responses that the node verifies only for this reason, until it has enough evidence', () => {
    const p = new ScriptedPeers(2);
    const entries = p.chain(1, 20);
    const fork = (i: number): PeerMessage => p.response(4, 1, p.batch(entries[i]!));
    p.appends(entries, { commit: p.certificate('commit', entries.slice(-1)) });
    // The Response names a committed entry of the node's own chain, so it cannot change anything.
    expect(p.wants(p.response(4, 1, entries[1]!))).toBe(false);
    for (let i = 0; i < limits.evidencePerCulpritMax; i++) {
      p.tell(4, fork(i));
      expect(p.wants(fork(i))).toBe(true);
      p.tell(4, fork(i));
    }
    expect(convicted(p)).toEqual(['n4']);
    expect([fork(3), fork(15)].map((message) => p.wants(message))).toEqual([false, false]);
  });
});

test("V3: statements of an honest voter before and after N2's exception convict nobody", () => {
  const { p, opening, a, b } = forked();
  p.responds([4], b[0]);
  p.responds([4], a[1]);
  p.tell(4, p.response(4, 1, a[2], a[1]));
  p.appends([opening, ...a], { commit: p.certificate('commit', a.slice(-1)) });
  expect(convicted(p)).toEqual([]);
});

test('V5: a node compares statements only within a term', () => {
  const p = new ScriptedPeers(3);
  p.tell(4, p.response(4, 1, at(9, 'a')));
  p.enters(2);
  p.tell(4, p.response(4, 2, at(9, 'b')));
  expect(convicted(p)).toEqual([]);
});

test('V5: a node remembers the indexes that a signer named last', () => {
  const p = new ScriptedPeers(2);
  // Delivers a Response whether or not M6 would verify it.
  const hear = (from: number, index: number, hash: string): void =>
    p.step({
      type: 'received',
      from: idOf(from),
      message: trust(p.response(from, 1, at(index, hash))),
    });
  for (const [from, count] of [
    [4, limits.witnessedIndexesMax],
    [3, limits.witnessedIndexesMax + 1],
  ] as const) {
    for (let i = 0; i < count; i++) hear(from, 1_000 + i, 'a');
    hear(from, 1_000, 'b');
  }
  expect(convicted(p)).toEqual(['n4']);
});

test('V1: a node that contradicts itself endlessly causes a bounded amount of evidence, verification and log lines', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 40);
  p.appends(entries);
  for (let round = 0; round < 5; round++)
    for (const entry of entries) {
      const fork = p.batch(entry);
      p.appends([fork]);
      p.responds([4], entry);
      p.responds([4], fork);
    }
  expect(p.status.evidence).toHaveLength(2 * limits.evidencePerCulpritMax);
  expect(p.sent('evidence')).toHaveLength(2 * limits.evidencePerCulpritMax);
  expect(p.self.disk.evidence).toHaveLength(2 * limits.evidencePerCulpritMax);
  expect(p.self.reports.filter((code) => code === 'rogue')).toHaveLength(1);
  const low = p.append(1, 1, [], { head: positionOf(entries[3]!), sequence: 1 });
  expect(p.wants(low)).toBe(false);
});

test('S1, V1: a new contradiction deposes a leader even if there is enough evidence against it', () => {
  const p = new ScriptedPeers(4);
  const said = (index: number, hash: string) => ({
    signed: p.append(2, 2, [], { head: at(index, hash) }).signed,
    headers: [],
  });
  for (let index = 1 as LogIndex; index <= limits.evidencePerCulpritMax; index++) {
    const about = { culprit: idOf(2), epoch: 0 as never, index };
    const body = { ...about, first: said(index, 'a'), second: said(index, 'b') };
    p.tell(3, p.body(3, { kind: 'evidence', body }));
  }
  p.enters(2);
  p.forget();
  for (const hash of ['a', 'b']) p.heartbeats(at(10, hash));
  expect(p.sent('evidence')).toEqual([]);
  expect(p.requestedTerms).toEqual(['3 rogue']);
});

test('V5: within its limits, the equivocation detector finds the same contradictions as one with unlimited memory, and proves them', () => {
  for (let seed = 1; seed <= 12; seed++) {
    const random = new Random(seed);
    const p = new ScriptedPeers(2);
    const trunk = p.chain(1, 400);
    const witness = new EquivocationDetector();
    // The leader sends one chain in parts, omits some, and repeats others.
    let newest = 1;
    const said = new Map<number, number>();
    for (let step = 0; step < 120; step++) {
      const from = Math.max(1, newest - random.below(random.chance(1, 8) ? 300 : 12));
      const upTo = Math.min(399, from + random.below(random.chance(1, 8) ? 128 : 9));
      const entries = random.chance(1, 4) ? [] : trunk.slice(from, upTo + 1);
      const message = p.append(1, 1, entries, { head: positionOf(trunk[upTo]!) });
      const account = signedHashesOf(message.signed, message.entries);
      expect(witness.contradiction(message.signed, account)).toBe(null);
      witness.remember(message.signed, account);
      newest = Math.max(newest, upTo);
      for (const index of account.keys()) {
        said.delete(index);
        said.set(index, step);
      }
      expect(witness.sizes.indexes).toBeLessThanOrEqual(limits.witnessedIndexesMax);
      // Another entry at an index that the leader may have named.
      const fork = p.batch(trunk[random.between(1, newest) - 1]!, 1, [makeRequest('ff')]);
      const { signed } = p.append(1, 1, [fork]);
      const found = witness.contradiction(signed, signedHashesOf(signed, [fork]));
      const reach = [...said.keys()].slice(-limits.witnessedIndexesMax);
      expect(found !== null).toBe(reach.includes(fork.header.index));
      if (found === null) continue;
      expect(checkEvidence({ culprit: idOf(1), epoch: 0 as never, ...found }, SIGNED)).toBe(null);
    }
  }
});

test.for([
  [5, ['n1']],
  [0, []],
] as const)(
  'V4: a node keeps only evidence that others accept: two entries of index %i',
  ([index, culprits]) => {
    const { p, a, b } = forked();
    for (const [entry] of [a, b]) {
      const moved = { ...entry, header: { ...entry.header, index: index as LogIndex } };
      const head = positionOf(moved);
      const leader = signAs(idOf(1), {
        ...entry.header,
        kind: 'append-entries',
        previous: head,
        head,
        sequence: 1 as never,
      });
      const body = { entries: [moved], headers: [], leader, commit: null };
      p.step({
        type: 'received',
        from: idOf(1),
        message: trust(depsOf(idOf(1)).signBody({ kind: 'entries', body })),
      });
    }
    expect(convicted(p)).toEqual(culprits);
  },
);
