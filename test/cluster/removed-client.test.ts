/**
 * P5: the etcd API of a node whose log has not reached the removal of a client.
 *
 * @module-tag long
 */
import { copyFileSync, readFileSync } from 'node:fs';
import { request } from 'node:https';
import path from 'node:path';
import { expect, test } from 'vitest';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';

const OTHERS = ['node2', 'node3', 'node4'];

test('P5: a node that is behind denies a removed client', async () => {
  const clients = 'admin:admin,acme:writer';
  await using cluster = await RealCluster.make(4, [
    '--service',
    'etcd',
    '--encrypted',
    '--client',
    clients,
  ]);
  const at = (file: string): string => path.join(cluster.cwd, 'c', file);
  await cluster.start(...OTHERS);
  const { code, err } = await cluster.run(['client', 'remove', 'acme'], {
    env: { TANGAROA_TIMEOUT: '1m' },
  });
  expect(code, err).toBe(0);
  // Without peers, the node stays in the first epoch.
  await cluster.end('SIGTERM', ...OTHERS);
  copyFileSync(at('epochs.json'), at('node1/epochs.json'));
  const [port] = await findFreePorts('127.0.0.1', 1);
  await cluster.spawn('node1', undefined, ['--etcd', `0.0.0.0:${port}`]).ready;
  const statusOf = (client: string): Promise<number | undefined> =>
    new Promise((resolve, reject) => {
      const own = readFileSync(at(`clients/${client}.etcd.pem`));
      const ca = readFileSync(at('node1/tls/etcd.crt'));
      const options = { ca, cert: own, key: own, method: 'POST', agent: false };
      request(`https://127.0.0.1:${port}/v3/kv/range`, options, (answer) =>
        resolve(answer.resume().statusCode),
      )
        .on('error', reject)
        .end(JSON.stringify({ key: btoa('a'), serializable: true }));
    });
  // W11: a listed client is admitted, and then waits in vain for a quorum.
  expect(await statusOf('admin')).toBe(503);
  expect(await statusOf('acme')).toBe(403);
});
