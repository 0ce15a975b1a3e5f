/**
 * Tests properties of plain Raft that operators rely on, in addition to the test with random faults. The simulator runs
 * whole nodes, with their disks and links.
 */
import { describe, expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { LogIndex, Term } from '../../../src/consensus/model/ids.ts';
import type { RaftMessage } from '../../../src/consensus/raft/message.ts';
import { RaftTestCluster, termsOf, type RaftNode } from './cluster.ts';
import { entriesOf, nextRequest, positionAt } from './entries.ts';

function follower({ nodes, leader }: RaftTestCluster): RaftNode {
  return nodes.find((node) => node !== leader) as RaftNode;
}

test('if Responses go to all nodes, followers learn of the commit without the leader', () => {
  const cluster = new RaftTestCluster(4, { responses: 'all' });
  const { id } = cluster.elect();
  cluster.passes = ({ message }) =>
    message.kind !== 'append-entries' || message.entries.length > 0 || message.committed === 1;
  const wanted = cluster.propose(id);
  cluster.settle();
  for (const { ordered } of cluster.nodes) expect(ordered).toEqual([wanted]);
});

describe('a leader', () => {
  test('sends entries before earlier ones are answered, and before its own disk has them', () => {
    const cluster = new RaftTestCluster();
    const { id } = cluster.elect();
    cluster.passes = () => false;
    cluster.hold(id);
    cluster.history.length = 0;
    for (let i = 0; i < 5; i++) cluster.propose(id);
    const sizes = cluster.sentBy(id, 'append-entries').map(({ entries }) => entries.length);
    expect(sizes).toEqual(Array.from({ length: 10 }, () => 1));
  });

  test('counts only the entries that a follower reports in this term, not in an earlier one', () => {
    const cluster = new RaftTestCluster();
    const { id, core } = cluster.elect();
    cluster.passes = () => false;
    cluster.propose(id);
    const { index, hash } = core.state.log.last;
    const { term } = core.status();
    const answer = { matched: { index, hash }, hint: null };
    for (const of of [term - 1, term]) {
      const kind = 'append-entries-response';
      cluster.tell(id, follower(cluster).id, { kind, ...answer, term: of as Term });
      expect(core.status().committed.index === index).toBe(of === term);
    }
  });

  test('delays small batches while two entries are in flight, but no large ones', () => {
    const cluster = new RaftTestCluster(3, { eagerEntries: limits.eagerEntries });
    const { id, core } = cluster.elect();
    cluster.passes = () => false;
    const before = core.state.log.last.index;
    for (let i = 0; i < 10; i++) cluster.propose(id);
    expect(core.state.log.last.index - before).toBe(limits.eagerEntries);
    cluster.propose(id, nextRequest(limits.entryBytesWorthwhile));
    expect(core.state.log.last.index - before).toBe(limits.eagerEntries + 1);
  });

  test('never gives an entry an earlier time than the previous one, even if its clock goes back', () => {
    const cluster = new RaftTestCluster(1);
    const { log } = cluster.elect().core.state;
    const { timestamp } = log.tip.header;
    cluster.now = { ...cluster.now, wallMs: 5 };
    cluster.propose(1);
    expect(log.tip.header.timestamp).toBe(timestamp);
  });

  test('stops leading if it is disconnected, and another one orders its uncommitted requests', () => {
    const cluster = new RaftTestCluster(5);
    const old = cluster.elect();
    cluster.partition([old.id]);
    const wanted = cluster.propose(old.id);
    cluster.run(4_000);
    expect(old.core.status().role).not.toBe('leader');
    expect(cluster.leader).not.toBe(undefined);
    cluster.heal();
    cluster.run(3_000);
    for (const { ordered } of cluster.nodes) expect(ordered).toEqual([wanted]);
  });

  test('hands over without a pause when it resigns, or keeps leading if no node takes over', () => {
    const cluster = new RaftTestCluster(5);
    for (const takesOver of [true, false]) {
      const old = cluster.elect();
      if (!takesOver) cluster.passes = ({ message }) => message.kind !== 'transfer-leadership';
      cluster.resign(old.id);
      const wanted = cluster.propose(old.id);
      cluster.run(takesOver ? 40 : 2_000);
      expect(cluster.leader?.id === old.id).toBe(!takesOver);
      cluster.run(300);
      for (const { ordered } of cluster.nodes) expect(ordered).toContain(wanted);
    }
  });
});

test('a node that returns from a partition does not depose the leader', () => {
  const cluster = new RaftTestCluster(5);
  const { id: leader, core } = cluster.elect();
  const { term } = core.status();
  const other = follower(cluster);
  cluster.partition([other.id]);
  cluster.run(10_000);
  expect(other.core.status()).toMatchObject({ role: 'candidate', term });
  cluster.heal();
  cluster.run(2_000);
  for (const node of cluster.nodes) expect(node.core.status()).toMatchObject({ term, leader });
});

test('a node that has a live leader votes for no other one, so that a single node cannot depose it', () => {
  const cluster = new RaftTestCluster();
  const { id: leader, core } = cluster.elect();
  const [voter, other] = cluster.nodes.filter(({ id }) => id !== leader) as [RaftNode, RaftNode];
  const last = { index: 99 as LogIndex, term: 9 as Term };
  for (const isPreVote of [true, false]) {
    const question = { kind: 'request-vote', isPreVote, isTransfer: false, last } as const;
    cluster.tell(voter.id, other.id, { ...question, term: 9 as Term });
  }
  expect(voter.core.status()).toMatchObject({ term: core.status().term, leader });
});

test('a candidate counts only votes for its own term', () => {
  const cluster = new RaftTestCluster();
  const { core } = cluster.node(1);
  cluster.passes = () => false;
  while (core.status().role !== 'candidate') cluster.tick();
  const vote = { kind: 'vote', isPreVote: true, granted: true } as const;
  for (const term of [2, 1]) {
    cluster.tell(1, 2, { ...vote, term: term as Term });
    expect(core.status().term).toBe(term === 1 ? 1 : 0);
  }
});

test('Raft 5.2: a vote is still valid after a restart', () => {
  const cluster = new RaftTestCluster();
  const last = { index: 99 as LogIndex, term: 0 as Term };
  const question = { kind: 'request-vote', isPreVote: false, isTransfer: false, last } as const;
  for (const candidate of [2, 3, 2]) {
    cluster.tell(1, candidate, { ...question, term: 1 as Term });
    cluster.restart(1);
  }
  expect(cluster.sentBy(1, 'vote').map(({ granted }) => granted)).toEqual([true, false, true]);
});

test('a successful election follows one without a winner', () => {
  for (let seed = 0; seed < 8; seed++) {
    const cluster = new RaftTestCluster(4, {}, seed);
    // All nodes are candidates of term 1, so every vote is split.
    for (const { id, disk } of cluster.nodes) {
      disk.vote = { term: 1 as Term, votedFor: id, committed: positionAt(1, 0) };
      cluster.restart(id);
    }
    cluster.run(20_000);
    expect(cluster.leader, `seed ${seed}`).not.toBe(undefined);
  }
});

test('without a leader, a node keeps requests up to its quota, defers some, and refuses further ones', () => {
  const cluster = new RaftTestCluster();
  const each = 1_000_000;
  const fit = Math.floor(cluster.configuration.parameters.capacityBytes / 3 / each);
  const deferred = Math.floor(limits.deferredBytesMax / each);
  for (let i = 0; i <= fit + deferred; i++) {
    expect(cluster.node(1).overloaded).toEqual([]);
    cluster.propose(1, nextRequest(each));
  }
  expect(cluster.node(1).overloaded).toHaveLength(1);
  expect(cluster.node(1).core.status().pending).toBe(fit);
});

test('D4: a node that crashes as it learns of a later term does not take a deposed leader for a liar', () => {
  const cluster = new RaftTestCluster();
  const first = (term: number): RaftMessage => ({
    kind: 'append-entries',
    term: term as Term,
    previous: positionAt(1, 0),
    previousTerm: 0 as Term,
    entries: entriesOf(2, [term]),
    committed: 1 as LogIndex,
  });
  cluster.passes = () => false;
  const node = cluster.node(1);
  cluster.tell(1, 2, first(1));
  node.writes = false;
  cluster.tell(1, 2, {
    kind: 'append-entries',
    term: 3 as Term,
    previous: positionAt(2, 1),
    previousTerm: 1 as Term,
    entries: entriesOf(3, [3], 1),
    committed: 3 as LogIndex,
  });
  node.crash();
  node.start();
  cluster.tell(1, 3, first(2));
  expect(node.halted).toBeNull();
});

/** Plain Raft cannot prove misbehaviour, so the node halts and reports the reason. */
test.each([
  ['two leaders of a term', 1, 1, /^Two nodes lead term 1: n2 and n3\. /u],
  ['another entry where one is committed', 2, 2, /has a different entry at index 2/u],
])('a node stops and keeps its data if its peers lie: %s', (_, term, committed, says) => {
  const cluster = new RaftTestCluster();
  const append = (of: number): RaftMessage => ({
    kind: 'append-entries',
    term: of as Term,
    previous: positionAt(1, 0),
    previousTerm: 0 as Term,
    entries: entriesOf(2, [of]),
    committed: committed as LogIndex,
  });
  cluster.tell(1, 2, append(1));
  cluster.tell(1, 3, append(term));
  const node = cluster.node(1);
  expect(node.halted).toBe('forked');
  expect(node.lastWords).toMatch(says);
  expect(node.lastWords).toMatch(/Raft trusts its members, but a member .* lies\./u);
  expect(termsOf(node)).toEqual([1]);
});

test('a node stops if a leader continues from another entry than the committed one', () => {
  const cluster = new RaftTestCluster();
  const append = { kind: 'append-entries', committed: 2 as LogIndex } as const;
  const first = { previous: positionAt(1, 0), previousTerm: 0 as Term, entries: entriesOf(2, [1]) };
  cluster.tell(1, 2, { ...append, ...first, term: 1 as Term });
  const second = { previous: positionAt(2, 2), previousTerm: 2 as Term, entries: [] };
  cluster.tell(1, 3, { ...append, ...second, term: 2 as Term });
  expect(cluster.node(1).halted).toBe('forked');
  expect(cluster.node(1).lastWords).toContain('has a different entry at index 2');
});
