/** Tests the client's results without faults. */
import { describe, expect, test, vi } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { ZERO_HASH, type NodeId } from '../../src/consensus/model/ids.ts';
import { revisionIndex, revisionOrder } from '../../src/client/answers.ts';
import type { StatusOptions } from '../../src/client/status.ts';
import { testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import { FakeCluster, clusterWithSession } from './fake-cluster.ts';

describe('operations', () => {
  test('put returns its revision, and get returns value and revision', async () => {
    const { cluster, client } = await clusterWithSession();
    const put = await cluster.until(client.put('city', 'Auckland'));
    expect(put).toMatchObject({ verified: true, node: null });
    expect(revisionIndex(put.revision)).toBe(put.index);
    const got = await cluster.until(client.get('city'));
    expect(got.value).toEqual(utf8('Auckland'));
    expect(got.revision).toBe(put.revision);
    expect(typeof got.index).toBe('bigint');
  });

  test('an increment takes a safe integer', async () => {
    const { client, clock } = await clusterWithSession();
    const by = Number.MAX_SAFE_INTEGER;
    expect((await clock.until(client.increment('n', by))).value).toBe(BigInt(by));
    const answer = client.transaction({ then: [{ type: 'increment', key: 'n', by: 1 - by }] });
    expect((await clock.until(answer)).results).toMatchObject([{ value: 1n }]);
  });

  test('delete, increment and transaction return what they did', async () => {
    const { cluster, client } = await clusterWithSession();
    const { clock } = cluster;
    expect((await clock.until(client.delete('a'))).existed).toBe(true);
    expect((await clock.until(client.increment('a', 5n))).value).toBe(5n);
    expect((await clock.until(client.increment('a'))).value).toBe(6n);
    const transaction = {
      compares: [{ type: 'exists', key: 'a', exists: true }],
      then: [
        { type: 'put', key: 'b', value: 7n },
        { type: 'get', key: 'b' },
        { type: 'delete', key: 'a' },
      ],
      else: [{ type: 'increment', key: 'a', by: 1n }],
    } as const;
    const first = await clock.until(client.transaction(transaction));
    expect(first.succeeded).toBe(true);
    expect(first.results.map(({ type }) => type)).toEqual(['put', 'get', 'delete']);
    expect(first.results[1]).toMatchObject({ value: 7n });
    const second = await clock.until(client.transaction(transaction));
    expect(second).toMatchObject({ succeeded: false, results: [{ type: 'increment', value: 1n }] });
  });

  test('a revision contains the index of the entry and the position within it', async () => {
    const { cluster, client } = await clusterWithSession();
    const [a, b] = await cluster.until(Promise.all([client.put('a', '1'), client.put('b', '2')]));
    expect(a.index).toBe(b.index);
    expect([revisionOrder(a.revision), revisionOrder(b.revision)]).toEqual([0, 1]);
    expect(b.revision).toBeGreaterThan(a.revision);
  });

  test('a scan returns all pages in order, up to its limit', async () => {
    const { cluster, client } = await clusterWithSession();
    const keys = Array.from({ length: 25 }, (_, i) => `k${String(i).padStart(2, '0')}`);
    await cluster.until(Promise.all(keys.map((key) => client.put(key, key))));
    await cluster.until(client.put('other', 'x'));
    const collect = async (limit?: number) => {
      const found: string[] = [];
      for await (const { key } of client.scan({ prefix: 'k' }, { pageSize: 10, limit }))
        found.push(Buffer.from(key).toString());
      return found;
    };
    expect(await cluster.until(collect())).toEqual(keys);
    expect(await cluster.until(collect(12))).toEqual(keys.slice(0, 12));
  });
});

describe('C5: a local read returns the answer of a single node', () => {
  test('which is any node, or the named one', async () => {
    const { cluster, client } = await clusterWithSession();
    const any = await cluster.until(client.get('a', { consistency: 'local' }));
    expect(any.verified).toBe(false);
    expect(client.nodes).toContain(any.node);
    const node = client.nodes[2];
    const one = await cluster.until(client.get('a', { consistency: 'local', node }));
    expect(one).toMatchObject({ node, value: utf8('1'), index: BigInt(cluster.machine.index) });
  });

  test('skips a node that does not serve, and names it if the caller chose it', async () => {
    const { cluster, client } = await clusterWithSession();
    cluster.node(2).stop();
    for (let i = 0; i < 8; i++)
      await cluster.until(client.get('a', { consistency: 'local' }), 1_000);
    const node = cluster.node(2).id;
    const error = await cluster.failureOf(
      client.get('a', { consistency: 'local', node, timeoutMs: 500 }),
    );
    expect(error).toMatchObject({ code: 'unreachable', missing: [{ node }] });
  });

  test('says why the named node is missing, also if it is connected and silent', async () => {
    const { cluster, client } = await clusterWithSession();
    cluster.mute(2);
    const node = cluster.node(2).id;
    const error = await cluster.failureOf(
      client.get('a', { consistency: 'local', node, timeoutMs: 500 }),
    );
    expect(error).toMatchObject({ missing: [{ node, reason: 'no answer within 500 ms' }] });
  });

  test('skips a single node that refuses permanently, and accepts the refusal of f+1', async () => {
    const { cluster, client } = await clusterWithSession();
    cluster.node(2).refusesReads = 'forbidden';
    for (let i = 0; i < 8; i++) await cluster.until(client.get('a', { consistency: 'local' }), 100);
    cluster.node(3).refusesReads = 'forbidden';
    cluster.mute(1, 4);
    const error = await cluster.failureOf(client.get('a', { consistency: 'local' }), 5_000);
    expect(error).toMatchObject({ code: 'forbidden', outcome: 'not-applied' });
  });

  test('closes the link after a forged answer, and asks another node', async () => {
    const { cluster, client } = await clusterWithSession();
    const liar = cluster.node(2);
    liar.forges = true;
    const dials = liar.dials;
    for (let i = 0; i < 8; i++)
      await cluster.until(client.get('a', { consistency: 'local' }), 3_000);
    await cluster.clock.advance(500);
    expect(liar.dials).toBeGreaterThan(dials);
  });

  test('does not wait for a query to a node that is down', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    cluster.node(4).stop();
    await clock.advance(100);
    const status = client.status('n4').catch(() => null);
    const reads = Array.from({ length: 500 }, () => client.get('a', { consistency: 'local' }));
    await clock.until(Promise.all(reads), 200);
    await clock.until(status);
  });

  test("status returns one node's report, and statusAll those of all", async () => {
    const { cluster, client } = await clusterWithSession();
    await cluster.clock.advance(100);
    const status = await cluster.until(client.status(client.nodes[1] as NodeId));
    expect(status.report['core']).toMatchObject({ id: client.nodes[1], leader: client.nodes[0] });
    cluster.node(3).stop();
    await cluster.clock.advance(100);
    const all = await cluster.until(client.statusAll());
    expect(all.map(({ ok }) => ok)).toEqual([true, true, false, true]);
    expect(all[2]).toMatchObject({ error: { code: 'unreachable' } });
    const wrong = await cluster.failureOf(client.status('nobody'));
    expect(wrong).toMatchObject({ code: 'invalid-argument' });
  });

  test('statusAll may leave out unreachable nodes, unless none answers', async () => {
    const cluster = new FakeCluster();
    cluster.node(3).stop();
    const { clock } = cluster;
    const tookMs = async (options?: StatusOptions): Promise<number> => {
      const startMs = clock.monotonicMs();
      await clock.until(cluster.client().statusAll(options));
      return clock.monotonicMs() - startMs;
    };
    expect(await tookMs({ waitForAll: false })).toBeLessThan(500);
    expect(await tookMs()).toBeGreaterThanOrEqual(2_000);
    for (const number of [1, 2, 4]) cluster.node(number).stop();
    expect(await tookMs({ waitForAll: false })).toBeGreaterThanOrEqual(2_000);
  });

  test('an idle client does almost nothing', async () => {
    const cluster = new FakeCluster();
    const { clock } = cluster;
    await clock.until(cluster.client().put('city', 'Auckland'));
    await clock.advance(100);
    const asked = vi.spyOn(clock, 'monotonicMs');
    await clock.advance(10_000);
    expect(asked.mock.calls.length).toBeLessThan(100);
  });

  test('B2: a client does not wait for a part of a backup from a node that goes down', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    await clock.advance(100);
    const asked = client.snapshots.piece(client.nodes[2] as NodeId, ZERO_HASH, 0);
    cluster.node(3).stop();
    const startMs = clock.monotonicMs();
    expect(await clock.failureOf(asked)).toMatchObject({ code: 'unreachable' });
    expect(clock.monotonicMs() - startMs).toBeLessThan(500);
  });
});

describe('C1: a client that nodes refuse', () => {
  test('with a key that the genesis document does not list', () => {
    const cluster = new FakeCluster();
    const strange = testSecretKey(77);
    expect(() => cluster.client({ secretKey: strange })).toThrow(
      expect.objectContaining({ code: 'unknown-client' }) as Error,
    );
  });

  test('because they belong to another cluster: the client trusts f+1 of them, but not one', async () => {
    const { cluster, client } = await clusterWithSession();
    cluster.node(2).clusterId = 'ff'.repeat(32);
    await cluster.until(client.put('a', '1'));
    const other = new FakeCluster();
    for (const node of other.nodes) node.clusterId = 'ff'.repeat(32);
    const error = await other.failureOf(other.client().put('a', '1'), 2_000);
    expect(error).toMatchObject({
      code: 'wrong-cluster',
      outcome: 'not-applied',
      retryable: false,
    });
  });

  test('as a client of another cluster: a node that is down does not count as refusing', async () => {
    const other = new FakeCluster();
    for (const node of other.nodes) node.clusterId = 'ff'.repeat(32);
    other.node(3).stop();
    const reports = await other.until(other.client().statusAll());
    const rejects = reports.map(
      (each) => !each.ok && each.error.missing[0]?.reason.includes('rejects'),
    );
    expect(rejects).toEqual([true, true, false, true]);
  });

  test('because its role may not write: f+1 refusals end the request at once', async () => {
    const { cluster, client } = await clusterWithSession();
    for (const node of cluster.nodes) node.refuses = 'forbidden';
    const error = await cluster.failureOf(client.put('a', '2'), 2_000);
    expect(error).toMatchObject({ code: 'forbidden', outcome: 'unknown' });
  });

  test('by one node only: the request continues', async () => {
    const { cluster, client } = await clusterWithSession();
    cluster.leader.refuses = 'forbidden';
    const answer = await cluster.until(client.put('a', '2'), 2_000);
    expect(answer.verified).toBe(true);
  });
});
