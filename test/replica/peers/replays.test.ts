/** L2: only useful messages are verified free of charge. */
import { expect, test } from 'vitest';
import { tangaroaMessageCodec } from '../../../src/replica/tangaroa.ts';
import { appendStatement, chainOf, makeTestCluster } from '../../../scripts/lib/fixtures/crypto.ts';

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
