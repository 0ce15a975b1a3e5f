/**
 * V3, D4: a node that restarts does not contradict its earlier messages, whatever its disk and its state machine have
 * kept.
 */
import { expect, test } from 'vitest';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import type { LogIndex } from '../../../src/consensus/model/ids.ts';
import { ScriptedPeers } from './scripted-peers.ts';

/** Expects that no two Responses of a term name different hashes at one index. */
function expectConsistent({ responses }: ScriptedPeers): void {
  const named = new Map<string, string>();
  for (const { term, accepted, prepared } of responses)
    for (const { index, hash } of [accepted, prepared]) {
      if (index === 0) continue;
      expect(named.get(`${term} ${index}`) ?? hash).toBe(hash);
      named.set(`${term} ${index}`, hash);
    }
}

test('V3: after a crash between the writes of a certificate and of the change of chains, the node names no index twice', () => {
  const p = new ScriptedPeers(2);
  const a = p.chain(1, 3);
  const b = p.batch(a[0]!);
  // The traitor n1 shows chain A to n2, which names A at 3 and then at 4.
  p.appends(a.slice(0, 2));
  p.appends(a.slice(2));
  const { accepted } = p.self.disk;
  // n1, n3 and n4 committed B at 3. n2 fetches it, and stores first the certificate, and then the change of chains.
  p.heartbeats(a[2]!, { commit: p.certificate('commit', [b]) });
  p.run(20);
  p.serves({ entries: [a[0]!, b] });
  expect(p.status.committed).toEqual(positionOf(b));
  // Only the write of the certificate became durable, and nothing was applied.
  p.crash(2);
  p.self.applied.length = 0;
  p.self.disk.accepted = accepted;
  for (const entry of [...a, b]) p.self.disk.entries.set(entry.hash, entry);
  p.restart(2);
  p.run(200);
  expectConsistent(p);
});

test('V3: a node that learns a commit index from its state machine writes it before it names it', () => {
  const p = new ScriptedPeers(2);
  const entries = p.chain(1, 3);
  p.appends(entries.slice(0, 2));
  p.crash(2);
  // The node committed the third entry, and was killed before it wrote this. In a power failure, the disk of the state
  // machine may lose that entry.
  p.self.disk.entries.set(entries[2]!.hash, entries[2]!);
  p.self.applied.push(...entries);
  p.restart(2);
  const third = positionOf(entries[2]!);
  expect(p.responses.at(-1)?.accepted).toEqual(third);
  expect(p.self.disk.accepted?.position).toEqual(third);
});

test('V3: the range in which a voter must stay silent survives a restart, even if its accepted position conflicts with the committed one', () => {
  const p = new ScriptedPeers(2);
  const a = p.chain(1, 6); // indexes 2 to 7
  const b = p.batch(a[0]!);
  const c = p.batch(b);
  const d = p.above([p.batch(b)], 4) as [Entry, ...Entry[]]; // indexes 4 to 7
  p.appends(a);
  expect(p.responses.at(-1)?.accepted.index).toBe(7);
  p.crash(2);
  // The node named A at 7, changed to B at 3 because of a certificate, and then accepted C at 4 without sending a
  // Response. Its disk has all of this.
  const { disk, applied } = p.self;
  disk.accepted = {
    ...disk.accepted!,
    position: positionOf(c),
    highestAbandonedIndex: 7 as LogIndex,
  };
  disk.entries.clear();
  for (const entry of [a[0]!, b, c, ...d]) disk.entries.set(entry.hash, entry);
  // The state machine is already at D, index 4, because the change to D was not written in time.
  applied.push(a[0]!, b, d[0]);
  p.restart(2);
  p.appends(d.slice(1));
  expect(p.status.accepted).toEqual(positionOf(d[3]!));
  expectConsistent(p);
});

test('E5, S1: a voter that has entered its term by a vote bundle still knows its leader after a restart', () => {
  const p = new ScriptedPeers(4);
  const opening = p.termEntry(2, p.chain(1, 3).at(-1));
  const term = { type: 'bundle', bundle: p.bundle(2) } as const;
  p.tell(3, p.body(3, { kind: 'proof', body: { term, commit: null } }));
  p.restart(4);
  for (let beats = 0; beats < 30; beats++) {
    p.heartbeats(opening);
    p.run(100);
  }
  expect([p.status.leader, p.requestedTerms]).toEqual(['n2', []]);
});

test('E5, K6: a voter that enters the term of its snapshot by a commit certificate follows the leader', () => {
  const p = new ScriptedPeers(4);
  const entries = p.chain(2, 3);
  const commit = p.certificate('commit', entries.slice(-1));
  p.appends(entries, { commit });
  p.crash(4);
  // The snapshot has replaced the term's first entry, which had the vote bundle.
  Object.assign(p.self.disk, { term: null, accepted: null, prepared: null, commit: null });
  p.restart(4);
  expect(p.status.term).toBe(1);
  const next = p.batch(entries.at(-1)!);
  p.appends([next], { commit });
  expect(p.status).toMatchObject({ term: 2, leader: 'n2', accepted: positionOf(next) });
});
