/** L2: only useful messages are verified free of charge. */
import { expect, test } from 'vitest';
import { tangaroaMessageCodec } from '../../../src/replica/tangaroa.ts';
import {
  appendStatement,
  chainOf,
  makeTestCluster,
  certificateOf,
} from '../../../scripts/lib/fixtures/crypto.ts';

test('L2, M2: an AppendEntries is useful once', () => {
  const cluster = makeTestCluster();
  const [leader, follower] = [cluster.nodes[0]!, cluster.nodes[1]!];
  const wire = tangaroaMessageCodec({ ...cluster, signer: cluster.signer(follower) });
  const isUseful = (term: number, sequence: number): boolean => {
    const entries = chainOf(cluster, 1, term);
    const signed = appendStatement(cluster, leader, entries, { sequence: sequence as never });
    return wire.isUseful({ kind: 'append-entries', signed, entries, commit: null }, 5 as never);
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
    return wire.isUseful({ kind: 'append-entries', signed, entries: [], commit }, 1 as never);
  };
  expect([null, 0, 0, 1, 0, 1].map(isUseful)).toEqual([false, true, false, true, false, false]);
});
