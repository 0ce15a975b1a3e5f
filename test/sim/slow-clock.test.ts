/** N2: wrong clocks, and the time of the log. */
import { expect, test } from 'vitest';
import type { TangaroaClient } from '../../src/client/client.ts';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { TimedCluster } from './timed-cluster.ts';

const HOUR_MS = 3_600_000;

async function open() {
  const cluster = new TimedCluster();
  const [client] = (await cluster.open()) as [TangaroaClient];
  const result = async <T>(call: Promise<T>): Promise<T> => {
    let isDone = false;
    void Promise.allSettled([call]).then(() => (isDone = true));
    await cluster.run(100_000, () => isDone);
    return call;
  };
  const put = (key: string, ttlMs: number) =>
    result(client.put(key, 'x', { ttlMs, timeoutMs: 90_000 }));
  const has = async (key: string) => (await result(client.get(key))).value !== null;
  return { cluster, client, result, put, has, nodes: cluster.world.nodes };
}

test('N2: values expire under a leader whose clock is an hour behind', async () => {
  const { cluster, put, has, nodes } = await open();
  // With one voter down, terms fail until the slow node leads, and voters no longer check the age of its entries.
  const slow = nodes[3]!;
  slow.clock.skewMs = -HOUR_MS;
  cluster.kill('n1' as NodeId);
  for (let tries = 0; cluster.leader !== slow.id; tries++) {
    expect(tries).toBeLessThan(10);
    nodes.find(({ id }) => id === cluster.leader)?.resign();
    await cluster.run(12_000);
    await put('during', HOUR_MS);
  }
  nodes[0]!.start();
  await cluster.run(3_000);
  await put('session', 2_000);
  await put('long', HOUR_MS / 2);
  await cluster.run(3_000);
  expect([cluster.leader, await has('session')]).toEqual([slow.id, false]);
  slow.clock.skewMs = 0;
  await put('later', 1_000);
  expect(await has('long')).toBe(true);
});

test('N2: f+1 clocks that are ahead do not move the time of the log', async () => {
  const { cluster, put, has, nodes } = await open();
  await put('day', 24 * HOUR_MS);
  for (const { clock } of nodes.slice(0, 2)) clock.skewMs = 365 * 24 * HOUR_MS;
  await cluster.run(2_000);
  await put('during', HOUR_MS);
  for (const { clock } of nodes) clock.skewMs = 0;
  await cluster.run(2_000);
  await put('later', HOUR_MS);
  expect(await has('day')).toBe(true);
});

test("N2: a slow leader keeps the log's time running while a voter is down", async () => {
  const { cluster, put, has, nodes } = await open();
  const slow = nodes[3]!;
  await put('first', HOUR_MS);
  await cluster.run(2_000);
  slow.clock.skewMs = -HOUR_MS;
  cluster.kill('n1' as NodeId);
  for (let tries = 0; cluster.leader !== slow.id; tries++) {
    expect(tries).toBeLessThan(10);
    nodes.find(({ id }) => id === cluster.leader)?.resign();
    await cluster.run(12_000);
    await put('during', HOUR_MS);
  }
  await put('session', 2_000);
  await cluster.run(3_000);
  expect([cluster.leader, await has('session')]).toEqual([slow.id, false]);
});

test("N2: the wrong clock of a stopped voter does not help f+1 others to move the log's time", async () => {
  const { cluster, put, has, nodes } = await open();
  await put('day', 24 * HOUR_MS);
  const [stopped, ...others] = [nodes[3]!, ...nodes.slice(0, 2)];
  stopped.clock.skewMs = 365 * 24 * HOUR_MS;
  await cluster.run(2_000);
  cluster.kill(stopped.id);
  for (const { clock } of others) clock.skewMs = 365 * 24 * HOUR_MS;
  await cluster.run(2_000);
  await put('during', HOUR_MS).catch(() => null);
  for (const { clock } of nodes) clock.skewMs = 0;
  await cluster.run(2_000);
  await put('later', HOUR_MS);
  expect(await has('day')).toBe(true);
});

test("C18: a feed backs off while the leader's clock has not reached an expiry", async () => {
  const { cluster, client, put, nodes } = await open();
  const leader = nodes.find(({ id }) => id === cluster.leader)!;
  leader.clock.skewMs = -5_000;
  await cluster.run(6_000);
  const seen: string[] = [];
  const feed = client.changes({ prefix: 's' });
  void (async () => {
    for await (const { changes } of feed) seen.push(...changes.map(({ type }) => type));
  })();
  await cluster.run(1_000);
  const before = await put('session', 8_000);
  await cluster.run(12_000, () => seen.length === 2);
  expect(seen).toEqual(['put', 'expire']);
  const after = await put('other', 1_000);
  expect(Number(after.index - before.index) - 1).toBeLessThanOrEqual(4);
  await feed.return?.();
});

test('C18: a feed does not back off while its entries delete the expired values of other ranges', async () => {
  const { cluster, client, result, put } = await open();
  await put('first', 3_000);
  const { expiresAtMs = 0 } = await result(client.get('first'));
  const puts = (batch: number) =>
    Array.from(
      { length: 128 },
      (_, at) => ({ type: 'put', key: `other/${batch}/${at}`, value: '', expiresAtMs }) as const,
    );
  // Three entries cannot delete all of these, and the value of the feed comes last.
  const batches = Array.from({ length: 25 }, (_, at) => client.transaction({ then: puts(at) }));
  await result(Promise.all([...batches, client.put('session', 'x', { expiresAtMs })]));
  const feed = client.changes({ prefix: 's' });
  await result(feed.next());
  const beganMs = cluster.nowMs;
  expect(await result(feed.next())).toMatchObject({ value: { changes: [{ type: 'expire' }] } });
  expect(cluster.nowMs - beganMs).toBeLessThan(5_000);
  await feed.return?.();
});
