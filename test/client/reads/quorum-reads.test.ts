/** C5: tests linearizable reads without the log, with nodes that lie or lag. */
import { describe, expect, test } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { encodeError } from '../../../src/machine/error-result.ts';
import { encodeQueryResult } from '../../../scripts/lib/protocol/queries.ts';
import { clusterWithSession, type FakeCluster } from '../fake-cluster.ts';
import type { FakeNode } from '../fake-node.ts';

const text = (value: unknown): string => new TextDecoder().decode(value as Uint8Array);

/** The number of ordered requests. */
const ordered = (cluster: FakeCluster): number => cluster.machine.bundles.length;

/** An answer to `get` from another state. */
const answerOf = (value: string): Uint8Array =>
  encodeQueryResult({
    type: 'all',
    results: [
      encodeQueryResult({
        type: 'get',
        found: { value: utf8(value), revision: { index: 1, order: 0 } },
      }),
    ],
  });

async function valueNow(cluster: FakeCluster, client: TangaroaClient): Promise<string> {
  return text((await cluster.until(client.get('a'))).value);
}

describe('C5: a quorum read', () => {
  test.each([
    ['right after a write', 0],
    ['after a rest', 1_000],
  ])('C7: %s needs no answer from a silent voter', async (_, restMs) => {
    const { cluster, client } = await clusterWithSession();
    await cluster.clock.advance(restMs);
    const before = ordered(cluster);
    // The client learned of the write before these nodes applied it.
    for (const number of [1, 2, 3])
      cluster.node(number).readLie = { applied: 0, result: answerOf('0') };
    cluster.mute(4);
    const read = client.get('a');
    await cluster.clock.advance(10);
    for (const number of [1, 2, 3]) cluster.node(number).readLie = {};
    const since = cluster.clock.monotonicMs();
    expect(text((await cluster.until(read)).value)).toBe('1');
    expect(cluster.clock.monotonicMs() - since).toBeLessThan(50);
    expect(ordered(cluster)).toBe(before);
  });

  test('orders nothing in the log, and waiting reads share a query', async () => {
    const { cluster, client } = await clusterWithSession();
    const before = ordered(cluster);
    const answers = await cluster.until(
      Promise.all(Array.from({ length: 50 }, () => client.get('a'))),
    );
    for (const answer of answers) {
      expect(text(answer.value)).toBe('1');
      expect(answer).toMatchObject({ verified: true, node: null });
    }
    expect(ordered(cluster)).toBe(before);
    for (const { reads } of cluster.nodes) expect(reads.length).toBeLessThan(5);
  });

  test('sends no more queries at once than nodes accept, and limits the waiting ones', async () => {
    const { cluster, client } = await clusterWithSession();
    const start = new Uint8Array(limits.keyBytesMax).fill(0xfe);
    const end = new Uint8Array(limits.keyBytesMax).fill(0xff);
    const before = ordered(cluster);
    const pages = Array.from({ length: 200 }, () => client.scanPage({ start, end }));
    for (const { items } of await cluster.until(Promise.all(pages))) expect(items).toEqual([]);
    expect(ordered(cluster)).toBe(before);

    const small = cluster.client({ queueCommandsMax: 2 });
    await cluster.until(small.put('a', '1'));
    const [first, second, third] = [small.get('a'), small.get('a'), small.get('a')];
    expect(await cluster.failureOf(third)).toMatchObject({ code: 'overloaded' });
    for (const read of [first, second]) expect(text((await cluster.until(read)).value)).toBe('1');
  });

  test('does not start, or return a value, once its signal has fired', async () => {
    const { cluster, client } = await clusterWithSession();
    const asked = cluster.node(1).reads.length;
    const early = client.get('a', { signal: AbortSignal.abort() });
    expect(await cluster.failureOf(early)).toMatchObject({ code: 'aborted' });
    expect(cluster.node(1).reads.length).toBe(asked);
    const controller = new AbortController();
    const late = client.get('a', { signal: controller.signal });
    cluster.mute(1, 2, 3, 4);
    await cluster.clock.advance(20);
    const before = cluster.clock.monotonicMs();
    controller.abort();
    expect(await cluster.failureOf(late)).toMatchObject({ code: 'aborted' });
    expect(cluster.clock.monotonicMs()).toBe(before);
  });

  test.each<[string, FakeNode['readLie']]>([
    ['another value', { result: answerOf('2') }],
    ['an older state', { applied: 0, result: answerOf('0') }],
    ['that it has prepared what nobody has', { prepared: 1e9 }],
    ['another value of a later state', { applied: 1e9, prepared: 1e9, result: answerOf('2') }],
  ])('is neither misled nor delayed by a voter that claims %s', async (_, lie) => {
    const { cluster, client } = await clusterWithSession();
    cluster.node(1).readLie = lie;
    const before = ordered(cluster);
    expect(await valueNow(cluster, client)).toBe('1');
    expect(ordered(cluster)).toBe(before);
  });

  test('returns no state older than the entries that a quorum has prepared', async () => {
    const { cluster, client } = await clusterWithSession();
    const { index } = cluster.machine;
    // n3 and n4 have acknowledged the write. n2 has prepared it, but not applied it yet, and n1 denies that it exists.
    const behind = { applied: index - 1, result: answerOf('0') };
    cluster.node(1).readLie = { ...behind, prepared: 0 };
    cluster.node(2).readLie = { ...behind, prepared: index };
    cluster.mute(4);
    const reading = client.get('a');
    await cluster.clock.advance(50);
    cluster.node(2).readLie = {};
    expect(text((await cluster.until(reading)).value)).toBe('1');
  });

  test('is ordered in the log if nodes do not agree in time, or answer with errors', async () => {
    const { cluster, client } = await clusterWithSession();
    const before = ordered(cluster);
    for (const number of [1, 2, 3])
      cluster.node(number).readLie = { result: encodeError('invalid-query') };
    expect(await valueNow(cluster, client)).toBe('1');
    expect(ordered(cluster)).toBe(before + 1);
  });

  test.each([300, 900, 1_800])(
    'stays out of the log if every frame takes %i ms',
    async (delayMs) => {
      const { cluster, client } = await clusterWithSession();
      cluster.plan = () => [delayMs];
      const [before, asked] = [ordered(cluster), cluster.node(1).reads.length];
      for (let i = 0; i < 3; i++) expect(await valueNow(cluster, client)).toBe('1');
      expect(ordered(cluster)).toBe(before);
      expect(
        cluster
          .node(1)
          .reads.slice(asked)
          .filter(({ query }) => query[0] === 0x12),
      ).toHaveLength(3);
    },
  );

  test('is ordered in the log half a second after f+1 voters have refused it', async () => {
    const { cluster, client } = await clusterWithSession();
    for (const node of cluster.nodes) node.refusesReads = 'stopping';
    const before = ordered(cluster);
    await cluster.until(client.get('a'), 700);
    expect(ordered(cluster)).toBe(before + 1);
  });

  test.each([400, 600, 1_000, 3_000, 30_000])(
    'ends with the tick after its timeout of %i ms',
    async (timeoutMs) => {
      const { cluster, client, clock } = await clusterWithSession();
      cluster.mute(1, 2, 3, 4);
      const since = clock.monotonicMs();
      const error = await cluster.failureOf(client.get('a', { timeoutMs }));
      expect(String(error)).toContain(`within ${timeoutMs} ms`);
      expect(clock.monotonicMs() - since).toBeGreaterThanOrEqual(timeoutMs);
      expect(clock.monotonicMs() - since).toBeLessThan(timeoutMs + 60);
    },
  );

  test('C6: is ordered in the log after an abandoned write, so a write that it does not show is never applied', async () => {
    const { cluster, client } = await clusterWithSession();
    cluster.leader.stalls = true;
    const late = await cluster.failureOf(client.put('a', '2', { timeoutMs: 500 }));
    expect(late).toMatchObject({ outcome: 'unknown' });
    const reading = client.get('a');
    await cluster.clock.advance(1_000);
    cluster.leader.stalls = false;
    cluster.goOn();
    const seen = text((await cluster.until(reading)).value);
    await cluster.clock.advance(5_000);
    expect(await valueNow(cluster, client)).toBe(seen);
    const before = ordered(cluster);
    await valueNow(cluster, client);
    expect(ordered(cluster)).toBe(before);
  });
});
