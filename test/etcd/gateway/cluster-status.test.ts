/** W19: one faulty voter neither falsifies nor delays the status of a gateway. */
import { expect, test, vi } from 'vitest';
import { REAL_SERVER_CLOCK } from '../../../src/etcd/api/state/clock.ts';
import { ClusterStatusCache } from '../../../src/etcd/gateway/cluster-status.ts';
import { clusterWithSession, type FakeCluster } from '../../client/fake-cluster.ts';
import { takeBugs } from '../../support/bugs.ts';

async function statusAfter(fault: (cluster: FakeCluster) => void) {
  const { cluster, client, clock } = await clusterWithSession();
  fault(cluster);
  const cache = new ClusterStatusCache(client, REAL_SERVER_CLOCK);
  const sinceMs = clock.monotonicMs();
  const status = await cluster.until(cache.now());
  return { ...status, term: cache.leadership.term, tookMs: clock.monotonicMs() - sinceMs };
}

test('a report counts for nothing if no other voter answers', async () => {
  const status = await statusAfter((cluster) => {
    cluster.mute(1, 2, 3);
    cluster.node(4).reported = { core: { term: 1e15, committed: 9 }, disk: { state: 9 } };
  });
  expect(status).toMatchObject({ term: 0, leader: null, committed: 0, stateBytes: 0 });
});

test('a fraction between honest values is rounded', async () => {
  const status = await statusAfter((cluster) => {
    for (const [at, term] of [2, 1.5, 1, 1].entries())
      cluster.node(at + 1).reported = { core: { term, committed: term }, disk: { state: term } };
  });
  expect(status).toMatchObject({ term: 1, committed: 1, stateBytes: 1 });
});

test.each([1, 4])('nobody waits for the withheld report of node %i', async (silent) => {
  const { leader, tookMs } = await statusAfter((cluster) => cluster.mute(silent));
  expect(leader).toBe('n1');
  expect(tookMs).toBeLessThan(20);
});

test('a bug is logged, and gives a status without a leader', async () => {
  const { client } = await clusterWithSession();
  vi.spyOn(client, 'statusAll').mockRejectedValue(new RangeError('odd'));
  const log = vi.fn<(...line: unknown[]) => void>();
  expect(await new ClusterStatusCache(client, REAL_SERVER_CLOCK, log).now()).toMatchObject({
    leader: null,
  });
  expect([takeBugs().length, log.mock.calls.length]).toEqual([1, 1]);
});
