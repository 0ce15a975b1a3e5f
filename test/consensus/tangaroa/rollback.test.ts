/**
 * B6: a voter that starts from an old copy of its disk stops before it contradicts itself, and no other voter stops.
 */
import { expect, test } from 'vitest';
import type { RecoveredState } from '../../../src/consensus/model/record.ts';
import type { ResponseStatement } from '../../../src/consensus/model/statement.ts';
import { ResponseHistory } from '../../../src/consensus/tangaroa/response-history.ts';
import { TangaroaTestCluster } from '../../../scripts/lib/cores/cluster.ts';
import type { TestNode } from '../../../scripts/lib/cores/node.ts';

/** A cluster whose nodes check whether they are old copies. */
function started(): TangaroaTestCluster {
  const cluster = new TangaroaTestCluster(4, { detectsRollback: true });
  cluster.run(1_000);
  return cluster;
}

/** Copies a node's disk, and returns a function that restores the copy. */
function copyOf({ disk, applied }: TestNode): (node: TestNode) => void {
  const { entries, evidence, proofs } = disk;
  const own = { entries: new Map(entries), evidence: [...evidence], proofs: [...proofs] };
  const copy = { ...disk, ...own };
  const machine = [...applied];
  return (node) => {
    Object.assign(node.disk, copy);
    node.applied = [...machine];
  };
}

/** The number of promises that a node has sent. */
function promisesOf(cluster: TangaroaTestCluster, number: number): number {
  const binding = ['append-entries', 'suspect', 'request-vote', 'vote', 'vote-refusal'] as const;
  const responses = cluster.sentBy(number, 'append-entries-response');
  return (
    responses.filter(({ signed }) => signed.statement.accepted.index > 0).length +
    binding.flatMap((kind) => cluster.sentBy(number, kind)).length
  );
}

test.each([
  ['is behind by a request', copyOf, () => {}],
  [
    'has forgotten a whole term, in which the others still are',
    copyOf,
    (cluster: TangaroaTestCluster) => cluster.leader?.step({ type: 'resign', now: cluster.now }),
  ],
  ['is lost, while its key is left', () => copyOf(new TangaroaTestCluster().node(4)), () => {}],
])('B6: a voter whose directory %s stops before it promises anything', (_, copy, meanwhile) => {
  const cluster = started();
  cluster.propose(2);
  cluster.run(400);
  const node = cluster.node(4);
  const restore = copy(node);
  meanwhile(cluster);
  cluster.run(400);
  cluster.propose(2);
  cluster.run(400);
  cluster.crash(4);
  restore(node);
  const before = promisesOf(cluster, 4);
  cluster.restart(4);
  cluster.run(1_000);
  expect(node.halted).toBe('restored-copy');
  expect(promisesOf(cluster, 4)).toBe(before);
});

test('B6: an honest voter remembers what it named on another chain, and ignores older terms', () => {
  const response = (term: number, index: number): ResponseStatement =>
    ({ term, accepted: { index }, prepared: { index: 0 } }) as ResponseStatement;
  // The voter is in term 9, and has changed its chain there (N2's exception).
  const term = { epoch: 0, term: 9 };
  const accepted = { ...term, position: { index: 5 }, highestAbandonedIndex: 8 };
  const memory = new ResponseHistory(
    { term, accepted, prepared: null } as unknown as RecoveredState,
    false,
  );
  const lacks = (said: readonly (readonly [number, number])[]): readonly boolean[] =>
    said.map(([of, index]) => memory.hasForgotten(response(of, index)));
  // Alternates between Responses that the voter knows, and ones that it does not.
  expect(
    lacks([
      [9, 8],
      [9, 9],
      [7, 100],
      [10, 0],
    ]),
  ).toEqual([false, true, false, true]);
  memory.sign(response(11, 20));
  expect(
    lacks([
      [11, 20],
      [10, 3],
      [11, 21],
    ]),
  ).toEqual([false, true, true]);
});

test('B6: a cluster whose nodes all start at once serves after one more heartbeat interval', () => {
  const cluster = started();
  cluster.run(400);
  cluster.crash(1, 2, 3, 4);
  cluster.restart(1, 2, 3, 4);
  const digest = cluster.propose(3);
  cluster.run(480);
  for (const { halted, ordered } of cluster.nodes)
    expect([halted, ordered]).toEqual([null, [digest]]);
});

test('B6: a voter that reaches no other node is silent for only one election timeout', () => {
  const cluster = started();
  cluster.run(400);
  cluster.partition([3]);
  cluster.crash(3);
  cluster.restart(3);
  const before = promisesOf(cluster, 3);
  cluster.run(780);
  expect(promisesOf(cluster, 3)).toBe(before);
  cluster.run(200);
  expect(promisesOf(cluster, 3)).toBeGreaterThan(before);
});
