/** C5: the rules that spare a congested link still repeat a lost read in time. */
import { expect, test } from 'vitest';
import { clusterWithSession } from '../fake-cluster.ts';

test('C5: after a slow round, a lost poll still leaves its caller time for the log', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  cluster.plan = () => [1_750];
  await cluster.until(client.get('a'));
  cluster.plan = () => [1];
  await clock.advance(5_000);
  cluster.plan = () => [];
  const read = client.get('a', { timeoutMs: 7_000 });
  await clock.advance(10);
  cluster.plan = () => [1];
  expect((await cluster.until(read)).text()).toBe('1');
});

test('C5: local reads that begin in the same millisecond all get past a silent node', async () => {
  const { cluster, client } = await clusterWithSession();
  const get = () => client.get('a', { consistency: 'local', timeoutMs: 800 });
  cluster.plan = () => [100];
  for (let count = 0; count < 4; count++) await cluster.until(get());
  cluster.mute(2);
  const results = await cluster.until(Promise.allSettled(Array.from({ length: 28 }, get)));
  expect(results.filter(({ status }) => status === 'rejected')).toHaveLength(0);
});

test.each([
  [3_000, 'fulfilled'],
  [2_700, 'rejected'],
])(
  'C5: after local reads of 1,400 ms, a lost one with a timeout of %i ms is %s',
  async (timeoutMs, status) => {
    const { cluster, client, clock } = await clusterWithSession();
    const get = (ms: number) => client.get('a', { consistency: 'local', timeoutMs: ms });
    cluster.plan = () => [700];
    for (let round = 0; round < 2; round++) {
      await cluster.until(Promise.all(Array.from({ length: 4 }, () => get(10_000))));
      await clock.advance(3_000);
    }
    cluster.plan = () => [];
    const lost = Promise.allSettled([get(timeoutMs)]);
    await clock.advance(10);
    cluster.plan = () => [1];
    expect(await cluster.until(lost)).toMatchObject([{ status }]);
  },
);
