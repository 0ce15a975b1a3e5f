/**
 * L2: real nodes beside costly TLS input, and the switch that makes them ask for no certificates.
 *
 * @module-tag long
 */
import { spawnSync } from 'node:child_process';
import path from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createServer } from 'node:net';
import { acceptRawTls, certificateChain } from '../../scripts/attack/attacker/tls-floods.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { findTool } from '../../scripts/test/tools.mjs';
import { parseAddress, type Address } from '../../src/network/address.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { DIALS_PAUSED } from '../../src/network/tls/input/dial-budget.ts';

test('L2: a cluster serves puts beside a flooding member, says why it does not dial it, and links to it later', async () => {
  await using cluster = await RealCluster.make(4, ['--encrypted']);
  const identity = certificateChain(1);
  const faulty = createServer((tcp) => {
    void acceptRawTls(tcp, identity).then((raw) => raw?.tcp.write(raw.records.tickets(100_000)));
  });
  onTestFinished(() => void faulty.close());
  const { host, port } = parseAddress(
    cluster.genesis.configuration.members[3]?.address ?? '',
  ) as Address;
  faulty.listen(port, host);
  await cluster.start('node1', 'node2', 'node3');
  await using client = await cluster.client('writer');
  await client.put('key', 'value');
  for (const id of ['node1', 'node2', 'node3'])
    await expect.poll(() => cluster.log(id)).toContain(DIALS_PAUSED);
  await expect.poll(() => client.missing).toMatchObject([{ node: 'node4', reason: DIALS_PAUSED }]);
  await expect.poll(async () => (await cluster.run(['status'])).err).toContain(DIALS_PAUSED);
  await client.put('key', 'other');
  faulty.close();
  await cluster.start('node4');
  expect(new Set(await cluster.convergedDigests()).size).toBe(1);
  await expect.poll(() => client.missing, { timeout: 110_000 }).toEqual([]);
});

test('W14: the switch to encrypted links warns that etcd programs need other certificates, which then work', async ({
  skip,
}) => {
  skip(findTool('etcdctl') === null, 'needs etcdctl');
  await using cluster = await RealCluster.make(1, ['--service=etcd', '--tls']);
  const [port] = await findFreePorts('127.0.0.1', 1);
  await cluster.spawn('node1', undefined, ['--etcd', `0.0.0.0:${port}`]).ready;
  const putWith = (file: string): string => {
    const own = path.join(cluster.directory, 'clients', file);
    const flags = [`--cacert=${cluster.directory}/ca.pem`, `--cert=${own}`, `--key=${own}`];
    const args = [`--endpoints=https://127.0.0.1:${port}`, ...flags, 'put', 'a', '1'];
    const { stdout, stderr } = spawnSync('etcdctl', args, { encoding: 'utf8' });
    return stdout + stderr;
  };
  await expect.poll(() => putWith('writer.pem')).toBe('OK\n');
  expect(cluster.log('node1')).toContain('runtime-fault');
  expect((await cluster.run(['join', 'c', '--client', 'writer'])).code).toBe(0);
  const { code, err } = await cluster.run(['change', 'set', '--encrypted', 'yes']);
  expect([code, err]).toEqual([
    0,
    expect.stringMatching(/403 with clients\/NAME\.pem.*NAME\.etcd\.pem/su),
  ]);
  await expect.poll(() => putWith('writer.etcd.pem')).toBe('OK\n');
  expect(putWith('writer.pem')).toMatch(/permission denied|403/iu);
  expect((await cluster.run(['doctor', 'c/node1'])).out).not.toContain('asks for certificates');
  expect((await cluster.run(['change', 'set', '--dead-after', '5m'])).err).not.toContain('403');
});
