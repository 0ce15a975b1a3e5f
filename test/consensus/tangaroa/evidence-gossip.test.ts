/** V4: every node gets all evidence once, and known evidence costs nothing. */
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { Random } from '../../../src/base/random.ts';
import { isSameEvidence } from '../../../src/consensus/model/evidence.ts';
import type { Hash, LogIndex } from '../../../src/consensus/model/ids.ts';
import type { EvidenceBody } from '../../../src/consensus/model/equivocation.ts';
import { TangaroaTestCluster, idOf, trust } from '../../../scripts/lib/cores/cluster.ts';
import { ScriptedPeers } from './scripted-peers.ts';

/** Evidence that another node found, about an AppendEntries of term 1 by default. */
function gathered(p: ScriptedPeers, culprit: number, index: number, inTerm = 1): EvidenceBody {
  const at = index as LogIndex;
  const said = (hash: string): EvidenceBody['first'] => {
    const head = { index: at, hash: hash.repeat(64) as Hash };
    return { signed: p.append(culprit, inTerm, [], { head }).signed, headers: [] };
  };
  const about = { culprit: idOf(culprit), epoch: 0 as never, index: at };
  return { ...about, first: said('a'), second: said('b') };
}

function pass(p: ScriptedPeers, from: number, body: EvidenceBody): void {
  p.tell(from, p.body(from, { kind: 'evidence', body }));
}

/** n2 after n3 has sent it evidence against n4 at these indexes. */
function holding(...indexes: readonly number[]): ScriptedPeers {
  const p = new ScriptedPeers(2);
  for (const index of indexes) pass(p, 3, gathered(p, 4, index));
  return p;
}

/** The indexes of the evidence that a node got, in order. */
function toldTo(p: ScriptedPeers, node: number): readonly number[] {
  return p.history.flatMap(({ to, message }) =>
    to === idOf(node) && message.kind === 'evidence' ? [message.body.index] : [],
  );
}

const HEARTBEAT_MS = new ScriptedPeers(1).configuration.parameters.heartbeatIntervalMs;

test('V4: a node sends evidence to all peers once, and neither verifies nor forwards what it knows', () => {
  const p = holding(7);
  const [body] = p.status.evidence as [EvidenceBody];
  expect([1, 3, 4].map((node) => toldTo(p, node))).toEqual([[7], [7], [7]]);
  p.forget();
  // Another pair of statements about the same index says nothing new.
  for (const said of [body, { ...body, first: body.second, second: body.first }]) {
    const message = p.body(1, { kind: 'evidence', body: said });
    expect(p.wants(message)).toBe(false);
    p.step({ type: 'received', from: idOf(1), message: trust(message) });
  }
  p.run(5_000);
  expect(p.sent('evidence')).toEqual([]);
  expect(p.status.evidence).toHaveLength(1);
  expect(p.wants(p.body(1, { kind: 'evidence', body: gathered(p, 4, 7, 5) }))).toBe(true);
});

test('V4, D1: when a link comes up, the peer gets all evidence, one piece per heartbeat interval, also after a restart', () => {
  const p = holding(5, 6, 7);
  p.crash(2);
  p.restart(2);
  p.forget();
  p.run(5_000);
  expect(toldTo(p, 3)).toEqual([]);
  p.connect(2, 3);
  for (const told of [[5], [5, 6], [5, 6, 7]]) {
    p.run(HEARTBEAT_MS);
    expect(toldTo(p, 3)).toEqual(told);
  }
  p.run(50 * HEARTBEAT_MS);
  expect([1, 3].map((node) => toldTo(p, node))).toEqual([[], [5, 6, 7]]);
});

test('V4: a flapping link gets no more evidence at once, and continues where it stopped', () => {
  const p = holding(5, 6, 7);
  p.forget();
  for (let round = 0; round < 4; round++) {
    for (let i = 0; i < 20; i++) p.connect(2, 3);
    p.run(HEARTBEAT_MS);
  }
  expect(toldTo(p, 3)).toEqual([5, 6, 7, 5]);
  // Evidence found in the meantime does not replace a piece.
  pass(p, 1, gathered(p, 4, 8));
  p.run(50 * HEARTBEAT_MS);
  expect(new Set(toldTo(p, 3).slice(4))).toEqual(new Set([6, 7, 8]));
});

test('V4, G6: a peer that lost evidence while it changed to the next epoch gets it over the same link', () => {
  const p = holding(5, 6);
  p.forget();
  p.tick(50_000);
  expect(toldTo(p, 3)).toEqual([]);
  p.tick(10_000);
  p.run(50 * HEARTBEAT_MS);
  expect([1, 3, 4].map((node) => toldTo(p, node))).toEqual([
    [5, 6],
    [5, 6],
    [5, 6],
  ]);
});

test('V4: a peer gets the end of a list that takes more than a minute to send', () => {
  const p = holding(5, 6, 7, 8);
  p.forget();
  p.connect(2, 3);
  // Each tick sends one piece.
  for (let round = 0; round < 4; round++) p.tick(30_000);
  expect(toldTo(p, 3)).toEqual([5, 6, 7, 8]);
});

/** A node that holds evidence against n4 at the indexes from 5 on, with so many headers. */
function holdingPadded(self: number, ...headerCounts: readonly number[]): ScriptedPeers {
  const p = new ScriptedPeers(self);
  const headers = (length: number) => Array.from({ length }, () => p.genesis.header);
  for (const [at, count] of headerCounts.entries()) {
    const body = gathered(p, 4, 5 + at);
    const first = { ...body.first, headers: headers(32) };
    pass(p, 4, { ...body, first, second: { ...body.second, headers: headers(count - 32) } });
  }
  p.forget();
  return p;
}

const recipientsOfEvidence = (p: ScriptedPeers) =>
  p.history.flatMap(({ to, message }) => (message.kind === 'evidence' ? [to] : []));

test('V4: a new link gets only the pieces with up to 64 headers', () => {
  const p = holdingPadded(2, 65, 64);
  p.connect(2, 3);
  p.run(3 * HEARTBEAT_MS);
  expect(toldTo(p, 3)).toEqual([6]);
});

test('V4: a node resends one large piece a minute, and reaches every peer with each, despite restarts', () => {
  const p = holdingPadded(2, 65, 65, 65);
  for (let minutes = 1; minutes <= 9; minutes++) {
    p.crash(2);
    p.restart(2);
    p.tick(60_000);
    expect(recipientsOfEvidence(p)).toHaveLength(minutes);
  }
  for (const peer of [1, 3, 4]) expect(new Set(toldTo(p, peer))).toEqual(new Set([5, 6, 7]));
});

test('V4: in each minute, the nodes resend their large pieces to different peers', () => {
  const nodes = [1, 2, 3].map((self) => holdingPadded(self, 65));
  for (let minute = 0; minute < 3; minute++) {
    for (const p of nodes) p.tick(60_000);
    expect(new Set(nodes.map((p) => recipientsOfEvidence(p)[minute])).size).toBe(3);
  }
});

test('V4: evidence against one node does not displace evidence against another', () => {
  const p = new ScriptedPeers(2, 7);
  const max = limits.evidencePerCulpritMax;
  for (let i = 1; i <= 3 * max; i++) pass(p, 4, gathered(p, 5, i));
  pass(p, 4, gathered(p, 6, 1));
  const culprits = p.status.evidence.map(({ culprit }) => culprit);
  expect(culprits).toEqual([...Array.from({ length: max }, () => 'n5'), 'n6']);
});

test('V4, S1: a node that restarts in the term of a convicted leader suspects it again', () => {
  const p = new ScriptedPeers(2);
  const body = gathered(p, 1, 7);
  pass(p, 3, body);
  p.crash(2);
  p.restart(2);
  expect(p.requestedTerms).toEqual(['2 rogue']);
  p.forget();
  pass(p, 3, body);
  expect([p.requestedTerms, p.sent('evidence')]).toEqual([['2 rogue'], []]);
  expect(p.wants(p.body(3, { kind: 'evidence', body }))).toBe(false);
});

/**
 * A cluster in which evidence appears at several nodes while messages are lost, and nodes crash and return. At the end
 * all links are new.
 */
function gossip(seed: number): TangaroaTestCluster {
  const random = new Random(seed);
  const p = new ScriptedPeers(1, 7);
  const cluster = new TangaroaTestCluster(7);
  cluster.passes = () => random.chance(1, 2);
  for (let step = 0; step < 60; step++) {
    const node = cluster.node(random.between(1, 7));
    if (random.chance(1, 6)) node.crash();
    else if (!node.up) node.start();
    const body = gathered(p, random.between(6, 7), random.between(1, 14));
    const message = trust(p.body(6, { kind: 'evidence', body }));
    if (node.core.wants(message, idOf(6)))
      node.step({ type: 'received', now: cluster.now, from: idOf(6), message });
    if (random.chance(1, 3)) cluster.run(20);
  }
  cluster.heal();
  for (const node of cluster.nodes) if (!node.up) node.start();
  for (const [i] of cluster.nodes.entries())
    for (const [j] of cluster.nodes.entries()) if (i !== j) cluster.connect(i + 1, j + 1);
  return cluster;
}

test('V4: despite losses, every node gets each piece of evidence, or eight others against the same node; then the gossip ends', () => {
  let pieces = 0;
  for (let seed = 1; seed <= 6; seed++) {
    const cluster = gossip(seed);
    cluster.run((2 * limits.evidencePerCulpritMax + 2) * HEARTBEAT_MS);
    const held = cluster.nodes.map(({ core }) => core.status().evidence);
    const all = held.flat();
    for (const [at, own] of held.entries())
      for (const piece of all) {
        const against = own.filter(({ culprit }) => culprit === piece.culprit);
        const has = against.some((body) => isSameEvidence(body, piece));
        const where = `seed ${seed}: n${at + 1}, ${piece.culprit} at ${piece.index}`;
        expect(has || against.length === limits.evidencePerCulpritMax, where).toBe(true);
        expect(against.length, where).toBeLessThanOrEqual(limits.evidencePerCulpritMax);
      }
    pieces += all.length;
    cluster.history.length = 0;
    cluster.run(50 * HEARTBEAT_MS);
    expect(cluster.history.filter(({ message }) => message.kind === 'evidence')).toEqual([]);
  }
  expect(pieces).toBeGreaterThan(200);
});
