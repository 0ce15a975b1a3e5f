/** A7: what it costs a client to repeat commands that their entry had no bytes for. */
import { expect, test } from 'vitest';
import { openClientInSimulator } from '../../scripts/sim/simulator/clients/library.ts';
import { TimedCluster } from './timed-cluster.ts';

/** A client 20 ms from each node. `durationOf` runs until all calls have succeeded. */
function begin() {
  const cluster = new TimedCluster({ repliesEarly: true });
  cluster.delay = () => 20;
  for (const node of cluster.world.nodes) node.start();
  const client = openClientInSimulator(cluster.clientIds[0] as never, cluster.world);
  const durationOf = async (calls: Promise<unknown>[]): Promise<number> => {
    let hasEnded = false;
    void Promise.allSettled(calls).then(() => (hasEnded = true));
    const ms = await cluster.run(120_000, () => hasEnded);
    await Promise.all(calls);
    return ms;
  };
  return { cluster, client, durationOf };
}

test('A7: deletes that follow large ones are repeated in batches', { tags: 'long' }, async () => {
  const { client, durationOf } = begin();
  const keys = Array.from({ length: 2_020 }, (_, n) => `key/${n}`);
  for (const key of keys.slice(0, 20))
    await durationOf([client.put(key, new Uint8Array(1_000_000))]);
  await durationOf(keys.slice(20).map((key) => client.put(key, 'x')));
  const deletes = keys.map((key) => client.delete(key));
  expect(await durationOf(deletes)).toBeLessThan(1_000);
  expect((await Promise.all(deletes)).filter(({ existed }) => !existed)).toEqual([]);
});

test('A7: commands of which only two fit into an entry are not sent again for each entry', async () => {
  const { cluster, client, durationOf } = begin();
  await durationOf([client.put('large', new Uint8Array(1_048_576))]);
  const sentBytes = new Map<string, number>();
  cluster.delay = ({ kind, to, bytes }) => {
    if (kind === 'request') sentBytes.set(to, (sentBytes.get(to) ?? 0) + bytes);
    return 20;
  };
  const [count, value] = [64, new Uint8Array(4_000)];
  const transaction = {
    if: Array.from({ length: 8 }, () => ({ key: 'large', exists: true })),
    then: [{ type: 'put', key: 'small', value } as const],
  };
  await durationOf(Array.from({ length: count }, () => client.transaction(transaction)));
  // Full batches would send each command 16 times on average.
  expect(Math.max(...sentBytes.values()) / (count * value.length)).toBeLessThan(6);
});
