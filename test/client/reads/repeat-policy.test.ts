/** C5: when a local read is repeated. */
import { expect, test } from 'vitest';
import { ReadRepeatPolicy } from '../../../src/client/reads/repeat-policy.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { clusterWithSession } from '../fake-cluster.ts';

/** A policy after answers at time 0, with these latencies. */
function after(faults: number, ...answers: readonly Record<string, number>[]): ReadRepeatPolicy {
  const policy = new ReadRepeatPolicy();
  for (const [node, tookMs] of answers.flatMap((each) => Object.entries(each)))
    policy.onAnswer(node as NodeId, { sentMs: -tookMs, number: 1 }, 0, faults);
  return policy;
}

test('C5: a read is late after twice the latency, or half of its time', () => {
  const policy = after(1, { n1: 1_000, n2: 1_200 });
  expect([1_999, 2_000].map((ms) => policy.isLate(0, 30_000, ms))).toEqual([false, true]);
  expect([1_499, 1_500].map((ms) => policy.isLate(0, 3_000, ms))).toEqual([false, true]);
});

test('C5: a read is not repeated if the answer would miss its deadline', () => {
  expect(after(1, { n1: 540, n2: 540 }).isLate(0, 850, 450)).toBe(false);
});

test('C5: an old latency delays no repeat', () => {
  expect(after(1, { n1: 5_000, n2: 5_000 }).isLate(10_000, 40_000, 10_400)).toBe(true);
});

test.each([
  ['before all others', after(1, { n1: 9_000 })],
  ['repeatedly', after(1, { n2: 5, n1: 9_000 }, { n1: 9_000 })],
  ['in turn', after(2, { n3: 5, n1: 9_000, n2: 9_000 }, { n1: 9_000, n2: 9_000 })],
])('C5: f nodes that answer late %s delay no repeat', (_, policy) => {
  expect(policy.isLate(0, 30_000, 400)).toBe(true);
});

test('C5: all reads share one backoff, until a later read is answered', () => {
  const policy = after(1);
  const admitted = (...times: number[]) => times.filter((ms) => policy.admit(2, ms));
  expect(admitted(400, 401, 1_199, 1_200, 2_799, 2_800)).toEqual([400, 1_200, 2_800]);
  policy.onAnswer('n2' as NodeId, { sentMs: 2_800, number: 3 }, 2_805, 1);
  expect(admitted(2_810, 2_811)).toEqual([2_810, 2_811]);
});

test.each([1, 2, 3, 4])('C5: a burst of local reads gets past the silent n%i', async (silent) => {
  const { cluster, client } = await clusterWithSession();
  cluster.mute(silent);
  const options = { consistency: 'local', timeoutMs: 700 } as const;
  const reads = Array.from({ length: 40 }, () => client.get('a', options));
  expect(await cluster.until(Promise.all(reads))).toHaveLength(40);
});

test.each([
  ['local', 0, 700],
  ['linearizable', 11_000, 4_500],
] as const)(
  'C5: one pause does not delay the repeat of a later %s read',
  async (consistency, idleMs, boundMs) => {
    const { cluster, client, clock } = await clusterWithSession();
    const read = () => client.get('a', { consistency });
    cluster.plan = () => [1_500];
    await cluster.until(Promise.all([read(), read(), read(), read()]));
    cluster.plan = () => [1];
    await clock.advance(idleMs);
    cluster.plan = () => [];
    const lost = read();
    await clock.advance(10);
    cluster.plan = () => [1];
    expect((await cluster.until(lost, boundMs)).text()).toBe('1');
  },
);
