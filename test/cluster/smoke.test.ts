/** The shortest test that four processes form a cluster. The other files of this folder test the details. */
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/cluster/real-cluster.ts';
import { run } from '../cli/fake-world.ts';

test('a cluster stores values, continues without its leader, and stops on request', async () => {
  await using cluster = await RealCluster.make();
  const command = (...args: readonly string[]) => run([...args, '--cluster', cluster.directory]);
  await cluster.start();
  expect(await command('put', 'greeting', 'kia ora')).toMatchObject({ code: 0, err: '' });
  const leader = await cluster.leader();
  await cluster.end('SIGKILL', leader);
  expect(await command('increment', 'visits')).toMatchObject({ code: 0, out: '1\n' });
  expect(await cluster.leader()).not.toBe(leader);
  await cluster.start(leader);
  expect(new Set(await cluster.convergedDigests()).size).toBe(1);
  expect(await command('get', 'greeting')).toMatchObject({ code: 0, out: 'kia ora\n' });
  for (const { code } of await cluster.end('SIGTERM')) expect(code).toBe(0);
});
