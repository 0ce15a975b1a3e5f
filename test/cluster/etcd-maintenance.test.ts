/**
 * W4, W6: nodes without an etcd port end the leases of gateways that have died.
 *
 * @module-tag long
 */
import { rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { RealGateway } from '../../scripts/lib/cluster/real-gateway.ts';

const CLIENTS = ['acme:writer:acme/', 'reader:reader', 'admin:admin'];
const FLAGS = ['--service=etcd', ...CLIENTS.map((client) => `--client=${client}`)];
const PATIENT = { timeout: 60_000, interval: 250 };

async function warningsOf(cluster: RealCluster): Promise<string> {
  const { out, err } = await cluster.run(['status', '--key=admin']);
  return (out + err).match(/no running node.*/gu)?.join('\n') ?? '';
}

test.for([{ flags: [] }, { flags: ['--tls'] }, { flags: ['--encrypted'] }])(
  'a lease expires without its gateway: init with $flags',
  async ({ flags }) => {
    await using cluster = await RealCluster.make(1, [...FLAGS, ...flags]);
    await cluster.start();
    await using reader = await RealGateway.start(cluster, 'reader');
    {
      await using owner = await RealGateway.start(cluster, 'acme');
      const { ID } = (await owner.call('lease/grant', { TTL: 8 })) as { ID: string };
      await owner.call('kv/put', { key: btoa('acme/primary'), value: btoa('a'), lease: ID });
      expect(await reader.get('acme/primary')).toBe('a');
    }
    await expect.poll(() => reader.get('acme/primary'), PATIENT).toBeNull();
    expect(await warningsOf(cluster)).toBe('');
    expect(await cluster.end('SIGTERM')).toEqual([{ code: 0, signal: null }]);
  },
);

test('a node that lacks the key of its client runs, and its log and `status` say what is not done', async () => {
  await using cluster = await RealCluster.make(1, FLAGS);
  rmSync(path.join(cluster.dataDirectory('node1'), 'clients/node1.key'));
  await cluster.start();
  await expect.poll(() => cluster.log('node1'), PATIENT).toContain('etcd-duties-failed');
  await expect
    .poll(() => warningsOf(cluster), PATIENT)
    .toMatch(/compacts the history[^]*ends leases/u);
  expect(cluster.log('node1').match(/etcd-duties-failed/gu)).toHaveLength(1);
});

test('a node follows the listing of its client', async () => {
  await using cluster = await RealCluster.make(1, FLAGS);
  await cluster.start();
  const change = async (...words: readonly string[]): Promise<void> =>
    expect(await cluster.run(['client', ...words, '--key=admin'])).toMatchObject({ code: 0 });
  await change('remove', 'node1');
  await expect.poll(() => warningsOf(cluster), PATIENT).toMatch(/ends leases/u);
  // W27: a reader is enough, because it votes. The removed key is never listed again.
  rmSync(path.join(cluster.dataDirectory('node1'), 'clients'), { recursive: true });
  const request = await cluster.run(['join', cluster.dataDirectory('node1'), '--client=node1']);
  writeFileSync(path.join(cluster.cwd, 'node1.json'), request.out);
  await cluster.end('SIGTERM');
  await cluster.start();
  await change('add', 'node1.json', '--role=reader');
  await expect.poll(() => warningsOf(cluster), PATIENT).toBe('');
  expect(cluster.log('node1')).not.toContain('etcd-duties-failed');
});
