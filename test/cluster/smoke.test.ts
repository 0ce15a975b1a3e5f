/** The shortest test that four processes form a cluster. The other files of this folder test the details. */
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';

test('a cluster stores values, continues without its leader, and stops on request', async () => {
  await using cluster = await RealCluster.make();
  await cluster.start();
  expect(await cluster.run(['put', 'greeting', 'kia ora'])).toMatchObject({ code: 0, err: '' });
  const leader = await cluster.leader();
  await cluster.end('SIGKILL', leader);
  expect(await cluster.run(['increment', 'visits'])).toMatchObject({ code: 0, out: '1\n' });
  expect(await cluster.leader()).not.toBe(leader);
  await cluster.start(leader);
  expect(new Set(await cluster.convergedDigests()).size).toBe(1);
  expect(await cluster.run(['get', 'greeting'])).toMatchObject({ code: 0, out: 'kia ora\n' });
  for (const { code } of await cluster.end('SIGTERM')) expect(code).toBe(0);
});
