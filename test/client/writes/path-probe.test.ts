/** C4: a timeout counts only once f+1 voters have answered a later probe. */
import { expect, test } from 'vitest';
import { clusterWithSession } from '../fake-cluster.ts';

test('C4: a request behind a queue is sent once', async () => {
  const { cluster, client } = await clusterWithSession();
  cluster.plan = () => [1_500];
  await cluster.until(client.put('k', 'v'));
  expect(cluster.asked).toEqual([1, 0, 0, 0]);
});

test.each([
  ['f voters cannot end a probe', [1, 2, 3], 0],
  ['a silent leader and a silent follower cannot hold a probe', [1, 2], 1],
])('C4: %s', async (_, silent, copies) => {
  const { cluster, client, clock } = await clusterWithSession();
  cluster.leader.stalls = true;
  cluster.mute(...silent);
  void client.put('k', 'v').catch(String);
  await clock.advance(450);
  expect(cluster.asked[3]).toBe(copies);
});

test('C4: a lost probe is repeated, and its long time delays no copy', async () => {
  const { cluster, client, clock } = await clusterWithSession();
  cluster.plan = () => [];
  const put = client.put('k', 'v');
  await clock.advance(5_000);
  cluster.plan = () => [1];
  await expect(cluster.until(put, 4_200)).resolves.toMatchObject({ verified: true });
});
