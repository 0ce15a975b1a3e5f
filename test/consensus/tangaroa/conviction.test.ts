/** G10: cores replace a convicted voter by a standby. */
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import type { Configuration } from '../../../src/consensus/model/configuration.ts';
import type { EvidenceBody } from '../../../src/consensus/model/equivocation.ts';
import type { Epoch, Hash, LogIndex, NodeId } from '../../../src/consensus/model/ids.ts';
import {
  cancellationOf,
  makeChange,
  epochOf,
  epochsOf,
  startedCluster,
} from './reconfiguration.ts';
import {
  depsOf,
  idOf,
  makeConfiguration,
  makeRequest,
  signAs,
  type TangaroaTestCluster,
} from '../../../scripts/lib/cores/cluster.ts';

/** Voters n1 to `size`, and further nodes as standbys. */
function standing(
  size = 4,
  standbys = 1,
  change: Partial<Configuration> = {},
): TangaroaTestCluster {
  const cluster = startedCluster(size);
  const ids = Array.from({ length: standbys }, (_, i) => idOf(size + 1 + i));
  for (const id of ids) cluster.join(id);
  const { members } = makeConfiguration(size + standbys);
  const next = { members, standbys: ids, replacesConvicted: true, ...change };
  cluster.change(1, makeChange(cluster.configuration, next));
  cluster.run(300);
  return cluster;
}

/** Two heads that a node signed for one index, as the leader of a term that is long over. */
function against(culprit: NodeId, epoch = 0, index = 2): EvidenceBody {
  const about = { epoch: epoch as Epoch, index: index as LogIndex };
  const said = (hash: string): EvidenceBody['first'] => ({
    signed: signAs(culprit, {
      kind: 'append-entries',
      epoch: about.epoch,
      term: 4 as never,
      previous: { index: 1 as LogIndex, hash: 'f'.repeat(64) as Hash },
      head: { index: about.index, hash: hash.repeat(64) as Hash },
      sequence: 1 as never,
    }),
    headers: [],
  });
  return { culprit, ...about, first: said('a'), second: said('b') };
}

/** A node sends evidence to another one, which forwards it to all. */
function show(cluster: TangaroaTestCluster, body: EvidenceBody, to = 1): void {
  const from = idOf(to === 2 ? 3 : 2);
  cluster.post(from, idOf(to), depsOf(from).signBody({ kind: 'evidence', body }));
}

const configurationOf = (cluster: TangaroaTestCluster, name = 1): Configuration =>
  cluster.node(name).configuration;

test('G10: a standby replaces a convicted voter, which follows the log without a vote', () => {
  const cluster = standing();
  show(cluster, against(idOf(4)));
  cluster.run(500);
  expect(epochsOf(cluster)).toEqual([2, 2, 2, 2, 2]);
  expect(configurationOf(cluster)).toMatchObject({
    voters: ['n1', 'n2', 'n3', 'n5'],
    standbys: [],
    suspended: ['n4'],
    first: 'n1',
  });
  const digest = cluster.propose(2);
  cluster.run(300);
  for (const { ordered } of cluster.nodes) expect(ordered).toContain(digest);
  cluster.history.length = 0;
  cluster.run(300);
  expect(cluster.sentBy(4, 'append-entries-response')).toEqual([]);
});

test('G10, execution 21: a convicted leader leads only until a standby is ready, whether or not it orders the entry', () => {
  const cluster = standing(4, 1, { first: idOf(4) });
  expect(cluster.leader?.id).toBe('n4');
  // The leader does not learn that a standby is ready.
  cluster.passes = ({ to, message }) => to !== 'n4' || message.kind !== 'ready';
  show(cluster, against(idOf(4)));
  cluster.run(600);
  expect(configurationOf(cluster)).toMatchObject({
    suspended: ['n4'],
    voters: ['n1', 'n2', 'n3', 'n5'],
  });
});

test('G10: without a standby that is ready, a convicted node keeps its vote and its turns as candidate', () => {
  const cluster = standing(4, 1, { first: idOf(4) });
  cluster.crash(5);
  cluster.run(12_000);
  show(cluster, against(idOf(4)));
  cluster.run(3_000);
  expect([cluster.leader?.id, cluster.node(1).configuration.epoch]).toEqual(['n4', 1]);
  cluster.restart(5);
  cluster.run(1_000);
  expect(configurationOf(cluster)).toMatchObject({ suspended: ['n4'] });
});

test('G10, execution 23: at most f voters are replaced until an administrator acts, in one epoch each', () => {
  const cluster = standing(7, 3);
  for (const number of [5, 6, 7]) show(cluster, against(idOf(number)));
  cluster.run(2_000);
  const { suspended, voters, epoch } = configurationOf(cluster);
  expect([epoch, suspended.length, voters.length]).toEqual([3, 2, 7]);
  // An administrator removes one of them, and a standby replaces the third.
  const [gone] = suspended;
  const change = {
    suspended: suspended.slice(1),
    members: configurationOf(cluster).members.filter(({ id }) => id !== gone),
  };
  cluster.change(1, makeChange(configurationOf(cluster), change));
  cluster.run(1_000);
  expect(configurationOf(cluster)).toMatchObject({ epoch: 5, standbys: [] });
});

test('G10: a joint configuration takes precedence, and evidence counts again once the change is cancelled', () => {
  const cluster = standing();
  const present = configurationOf(cluster);
  cluster.change(1, makeChange(present, { target: [idOf(1), idOf(2), idOf(3)] }));
  cluster.passes = ({ message }) => message.kind !== 'ready';
  cluster.run(300);
  show(cluster, against(idOf(4)));
  cluster.run(1_000);
  expect(configurationOf(cluster)).toMatchObject({ epoch: 2, suspended: [] });
  const { members, target: _, ...back } = cancellationOf(cluster.node(1)).configuration;
  expect(members.length).toBeGreaterThan(0);
  cluster.heal();
  cluster.change(
    1,
    makeChange(configurationOf(cluster), { target: null, standbys: back.standbys }),
  );
  cluster.run(1_000);
  expect(configurationOf(cluster)).toMatchObject({ epoch: 4, suspended: ['n4'] });
});

test('G10, execution 24: a standby that is convicted after its Ready replaces nobody', () => {
  const cluster = standing(4, 2);
  // Only the leader does not know yet that n5 is convicted, too.
  cluster.passes = ({ to, message }) =>
    to !== 'n1' || message.kind !== 'evidence' || message.body.culprit !== 'n5';
  show(cluster, against(idOf(5), 1), 2);
  cluster.settle();
  show(cluster, against(idOf(4)));
  cluster.run(500);
  const proposed = cluster
    .sentBy(1, 'append-entries')
    .flatMap(({ entries }) => entries.map(({ content }) => content))
    .findLast(({ kind }) => kind === 'configuration');
  expect(proposed).toMatchObject({ reason: { ready: { signer: 'n5' } } });
  expect(epochsOf(cluster)).toEqual([1, 1, 1, 1, 1, 1]);
  // C4: the client sends its request to all nodes, so the voters suspect the leader as `stalled`.
  const request = makeRequest();
  for (const number of [1, 2, 3, 4]) cluster.propose(number, request);
  cluster.run(4_000);
  expect(configurationOf(cluster)).toMatchObject({
    voters: ['n1', 'n2', 'n3', 'n6'],
    standbys: ['n5'],
    suspended: ['n4'],
  });
});

test('V1, execution 18: contradictions signed with a stolen old key neither depose its owner nor hide evidence against the new key', () => {
  const cluster = startedCluster();
  const members = cluster.configuration.members.map((each) =>
    each.id === 'n4' ? { ...each, publicKey: new Uint8Array(32).fill(99) } : each,
  );
  cluster.change(1, makeChange(cluster.configuration, { first: idOf(4), members }));
  cluster.run(500);
  expect([epochOf(cluster.node(1)), cluster.leader?.id]).toEqual([1, 'n4']);
  for (let index = 5; index < 25; index++) {
    show(cluster, against(idOf(4), 0, index));
    cluster.settle();
  }
  cluster.run(2_000);
  const held = (): number => cluster.node(1).core.status().evidence.length;
  expect(held()).toBe(limits.evidencePerCulpritMax);
  expect([cluster.leader?.id, cluster.sentBy(1, 'suspect')]).toEqual(['n4', []]);
  show(cluster, against(idOf(4), 1, 30));
  cluster.settle();
  expect(held()).toBe(limits.evidencePerCulpritMax + 1);
});
