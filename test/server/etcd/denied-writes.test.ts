/**
 * W15: what an operator learns of a write that a node's etcd API denies.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { RealCluster } from '../../../scripts/lib/cluster/real-cluster.ts';
import { findFreePorts } from '../../../src/network/free-ports.ts';

test('why refused counts denied writes, and the advice of the log keeps the reads', async () => {
  await using cluster = await RealCluster.make(1, ['--service=etcd']);
  const [port] = await findFreePorts('127.0.0.1', 1);
  const run = async (...words: string[]): Promise<string> => (await cluster.run(words)).out;
  await cluster.spawn('node1', undefined, ['--etcd', `${port}`]).ready;
  const call = async (method: string, key: string): Promise<number> => {
    const url = `http://127.0.0.1:${port}/v3/kv/${method}`;
    return (await fetch(url, { method: 'POST', body: JSON.stringify({ key: btoa(key) }) })).status;
  };
  const why = () => run('why', 'refused', '--look=200ms');
  expect(await why()).toContain('none has refused');
  await run('client', 'role', 'node1', 'reader');
  await expect.poll(() => call('put', 'app/a').catch(() => 0)).toBe(403);
  expect(await call('deleterange', 'app/a')).toBe(403);
  await expect.poll(why).toMatch(/^node1 denied 2 etcd writes, .* has the role reader/u);

  const [, advice = ''] = /tangaroa (client role [^"]*)/u.exec(cluster.log('node1')) ?? [];
  await run(...advice.replace('PREFIX', 'app/').split(' '));
  await expect.poll(() => call('put', 'app/a').catch(() => 0)).toBe(200);
  expect(await call('range', 'config')).toBe(200);
});
