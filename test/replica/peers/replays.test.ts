/** L2: only useful messages are verified free of charge. */
import { expect, test } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { tangaroaMessageCodec } from '../../../src/replica/tangaroa.ts';
import {
  appendStatement,
  chainOf,
  makeTestCluster,
  certificateOf,
} from '../../../scripts/lib/fixtures/crypto.ts';

const statusAt = (term: number, prepared: number) => ({ term, prepared }) as never;

test('L2, M2: an AppendEntries is useful once', () => {
  const cluster = makeTestCluster();
  const [leader, follower] = [cluster.nodes[0]!, cluster.nodes[1]!];
  const wire = tangaroaMessageCodec({ ...cluster, signer: cluster.signer(follower) });
  const isUseful = (term: number, sequence: number): boolean => {
    const entries = chainOf(cluster, 1, term);
    const signed = appendStatement(cluster, leader, entries, { sequence: sequence as never });
    return wire.isUseful({ kind: 'append-entries', signed, entries, commit: null }, statusAt(5, 0));
  };
  expect(isUseful(1, 2)).toBe(true);
  expect([isUseful(1, 2), isUseful(1, 1), isUseful(1, 3)]).toEqual([false, false, true]);
  expect([isUseful(5, 1), isUseful(1, 4)]).toEqual([true, false]);
});

test('L2: a heartbeat is useful once for each higher commit certificate', () => {
  const cluster = makeTestCluster();
  const leader = cluster.nodes[0]!;
  const wire = tangaroaMessageCodec({ ...cluster, signer: cluster.signer(cluster.nodes[1]!) });
  const chain = chainOf(cluster, 2);
  const isUseful = (certified: number | null, at: number): boolean => {
    const signed = appendStatement(cluster, leader, chain, { sequence: (at + 1) as never });
    const commit =
      certified === null ? null : certificateOf(cluster, 'commit', [chain[certified]!]);
    return wire.isUseful({ kind: 'append-entries', signed, entries: [], commit }, statusAt(1, 0));
  };
  expect([null, 0, 0, 1, 0, 1].map(isUseful)).toEqual([false, true, false, true, false, false]);
});

test('L2: a leader is charged for the commit certificates of old entries', () => {
  const cluster = makeTestCluster();
  const wire = tangaroaMessageCodec({ ...cluster, signer: cluster.signer(cluster.nodes[1]!) });
  const chain = chainOf(cluster, 2);
  const signed = appendStatement(cluster, cluster.nodes[0]!, chain);
  const status = statusAt(1, chain[1]!.header.index + limits.window);
  const useful = chain.map((entry) => {
    const commit = certificateOf(cluster, 'commit', [entry]);
    return wire.isUseful({ kind: 'append-entries', signed, entries: [], commit }, status);
  });
  expect(useful).toEqual([false, true, true]);
});

test('L2: the leader of another term is charged for its commit certificates', () => {
  const cluster = makeTestCluster();
  const wire = tangaroaMessageCodec({ ...cluster, signer: cluster.signer(cluster.nodes[1]!) });
  const chain = chainOf(cluster, 1);
  const signed = appendStatement(cluster, cluster.nodes[0]!, chain, { term: 5 as never });
  const commit = certificateOf(cluster, 'commit', [chain[0]!]);
  const isUsefulIn = (term: number): boolean =>
    wire.isUseful({ kind: 'append-entries', signed, entries: [], commit }, statusAt(term, 0));
  expect([4, 6, 5].map(isUsefulIn)).toEqual([false, false, true]);
});
