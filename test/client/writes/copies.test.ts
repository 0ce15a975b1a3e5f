/** C4: when a request is repeated. */
import { describe, expect, test } from 'vitest';
import { clusterWithSession } from '../fake-cluster.ts';

/** Begins a large put that the leader does not order. */
async function stalledPut(timeoutMs = 60_000, bytes = 20_000) {
  const { cluster, client, clock } = await clusterWithSession();
  await clock.advance(10);
  cluster.leader.stalls = true;
  const end = client.put('k', new Uint8Array(bytes), { timeoutMs }).catch(String);
  return { cluster, clock, end };
}

test.for([
  [100, true],
  [600, false],
] as const)(
  'C4: a put of %i bytes is repeated at a node that answers no probe: %s',
  async ([bytes, isRepeated]) => {
    const { cluster, clock } = await stalledPut(60_000, bytes);
    cluster.mute(1);
    cluster.leader.traffic = () => ({ bufferedBytes: 0, receivedBytes: clock.monotonicMs() });
    await clock.advance(10_000);
    expect(cluster.asked.map((copies) => copies > 1)).toEqual([isRepeated, true, true, true]);
  },
);

describe('C4: a large request', () => {
  test('is repeated where it has arrived, and at a silent node only after 30 s', async () => {
    const { cluster, clock } = await stalledPut();
    cluster.mute(1);
    cluster.leader.traffic = () => ({ bufferedBytes: 0, receivedBytes: clock.monotonicMs() });
    await clock.advance(29_000);
    expect(cluster.asked.map((copies) => copies > 1)).toEqual([false, true, true, true]);
    await clock.advance(6_000);
    expect(cluster.asked[0]).toBe(2);
  });

  test('is repeated on a new connection', async () => {
    const { cluster, clock } = await stalledPut();
    await clock.advance(10);
    cluster.leader.breakLinks();
    await clock.advance(240);
    expect(cluster.asked[0]).toBe(2);
  });

  test('is repeated at the first timeout after a refusal', async () => {
    const { cluster, clock } = await stalledPut();
    cluster.leader.refuses = 'overloaded';
    await clock.advance(400);
    expect(cluster.asked).toEqual([2, 1, 1, 1]);
  });

  test('that times out in transit does not advise to start the nodes', async () => {
    const { cluster, end } = await stalledPut(5_000);
    cluster.plan = () => [10_000];
    expect(await cluster.until(end)).toContain('A large request may still be on its way');
  });
});
