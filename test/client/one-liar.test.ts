/** One faulty voter neither delays the client, nor decides what it does. */
import { expect, test, vi } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { LeaderTracker } from '../../src/client/connection/leader-tracker.ts';
import { STATUS_GRACE_MS } from '../../src/client/status.ts';
import type { Term } from '../../src/consensus/model/ids.ts';
import { encodeError } from '../../src/machine/error-result.ts';
import { EtcdMemberDirectory } from '../../src/server/etcd/members.ts';
import { ADMIN_KEY, clusterWithSession, FakeCluster } from './fake-cluster.ts';
import { ReconfigurableFakeCluster } from './reconfigurable-cluster.ts';

test.each([
  ['has only prepared it', 1 as Term],
  ['has refused it', null],
])('C3: a lie does not make a write count as applied if one honest voter %s', async (_, term) => {
  const { cluster, client } = await clusterWithSession();
  cluster.mute(3, 4);
  cluster.node(1).preparedIn = term;
  cluster.node(1).lie = ({ index }) => ({ index, results: [encodeError('no-space')] });
  const error = await cluster.failureOf(client.put('a', '2', { timeoutMs: 200 }));
  expect(error).toMatchObject({ code: 'timeout', outcome: 'unknown' });
});

test('C4: resends back off, although one voter claims to have executed the request', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  const { leader } = cluster;
  leader.stalls = true;
  const put = client.put('a', '2', { timeoutMs: 10_000 });
  await clock.advance(10);
  leader.reply(leader.requests[0]!, { index: 9, results: [Uint8Array.of(0)] }, true);
  await cluster.failureOf(put);
  expect(cluster.node(2).requests.length).toBeLessThan(8);
});

/** Reads a page that is full by its bytes. Each voter reports its number as `expiredLeftAt`, or nothing if it is null. */
async function scanFullPage(leftAts: readonly (number | null)[]) {
  const { cluster, client, clock } = await clusterWithSession(
    new FakeCluster(4, 'tangaroa', { edition: 2 }),
  );
  const item = { key: utf8('a'), value: 1n, revision: { index: 1, order: 0 } };
  vi.spyOn(cluster.machine, 'read').mockImplementation(({ type }) =>
    type === 'scan' ? { type, items: [item], next: utf8('b') } : { type: 'get', found: null },
  );
  for (const [at, node] of cluster.nodes.entries()) {
    node.mute = leftAts[at] === null;
    node.reported = { expiredLeftAt: leftAts[at] };
  }
  const sinceMs = clock.monotonicMs();
  await cluster.until(client.scanPage());
  return { tookMs: clock.monotonicMs() - sinceMs, sweeps: cluster.leader.requests.length };
}

test('X2: a scan waits for a withheld report only briefly, and only if it could matter', async () => {
  expect((await scanFullPage([0, 0, 0, null])).tookMs).toBeLessThan(20);
  expect((await scanFullPage([0, 0, 1, null])).tookMs).toBeLessThan(2 * STATUS_GRACE_MS);
});

test('X2: the last report counts if those of the first quorum differ', async () => {
  expect((await scanFullPage([0, 0, 1, 1])).sweeps).toBe(1);
  expect((await scanFullPage([0, 0, 1, 0])).sweeps).toBe(0);
});

test('G7: a leader that stalls a change is replaced, although it is late and claims not to be ready', async () => {
  vi.spyOn(LeaderTracker.prototype, 'current', 'get').mockReturnValue(null);
  const cluster = new ReconfigurableFakeCluster();
  cluster.steps = false;
  cluster.leader.isLinked = false;
  cluster.enter({ target: cluster.present.voters, first: cluster.leader.id });
  const follow = async (): Promise<void> => {
    const client = cluster.client({ secretKey: ADMIN_KEY });
    for await (const _ of client.followChange({ timeoutMs: 20_000 }));
  };
  await cluster.failureOf(follow());
  expect(cluster.present).toMatchObject({ epoch: 2, first: 'n2' });
});

test("only the first of etcd's member lists awaits the timeout of a withheld report", async () => {
  const { cluster, client } = await clusterWithSession();
  cluster.node(2).reported = { etcd: ['127.0.0.1:2380'] };
  cluster.mute(4);
  const members = new EtcdMemberDirectory(
    client,
    'n1',
    () => client.known,
    () => false,
  );
  const reached = { host: '127.0.0.1', port: 2379, isSecure: false };
  const first = await cluster.until(members.list(reached));
  expect(first[1]?.clientUrls).toEqual(['http://127.0.0.1:2380']);
  // The client's clock stands still now, so its query never times out.
  expect(await members.list(reached)).toEqual(first);
});
