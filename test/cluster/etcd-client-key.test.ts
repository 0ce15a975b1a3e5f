/**
 * W1: what `start`, `doctor`, `why` and the log say if the cluster does not list a node's own client.
 *
 * @module-tag long
 */
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { run } from '../cli/fake-world.ts';

const INIT = ['--service=etcd'];
const PORT = ['--etcd', '0'];
const UNLISTED = 'node1 cannot serve etcd clients, because the cluster does not list';

/** Runs a command in this process, which is quicker than starting another. */
function command(cluster: RealCluster, ...args: readonly string[]): ReturnType<typeof run> {
  const env = { TANGAROA_CLUSTER: cluster.directory, TANGAROA_TIMEOUT: '1m' };
  return run(args, { cwd: process.cwd(), env });
}

async function outputOf(cluster: RealCluster, ...args: readonly string[]): Promise<string> {
  const { code, out, err } = await command(cluster, ...args);
  expect(code, err).toBe(0);
  return out;
}

const why = (cluster: RealCluster): Promise<string> =>
  outputOf(cluster, 'why', 'stalled', '--look=100ms');

async function request(cluster: RealCluster, directory: string): Promise<string> {
  const file = path.join(cluster.cwd, 'node1.json');
  writeFileSync(file, await outputOf(cluster, 'join', directory, '--client=node1'));
  return file;
}

test('W1: a replaced client key is named, with its cure', async () => {
  await using cluster = await RealCluster.make(1, INIT);
  const home = cluster.dataDirectory('node1');
  const key = path.join(home, 'clients/node1.key');
  const advice = /node1\/clients\/node1\.key.*copy that key over this file/u;
  await cluster.spawn('node1', undefined, PORT).ready;
  await outputOf(
    cluster,
    'client',
    'replace',
    'node1',
    await request(cluster, path.join(cluster.cwd, 'new')),
  );
  await expect.poll(() => why(cluster)).toContain(UNLISTED);
  await expect.poll(() => cluster.log('node1')).toMatch(advice);
  await cluster.end('SIGTERM');

  const refused = await cluster.run(['start', home, ...PORT, '--log-level=silent']);
  expect([refused.code, refused.err]).toEqual([7, expect.stringMatching(advice)]);
  expect(refused.err).not.toMatch(/--key|--cluster/u);
  const { code, out } = await command(cluster, 'doctor', home, ...PORT);
  expect([code, /^fault +etcd client.*/mu.exec(out)?.[0]]).toEqual([
    8,
    expect.stringMatching(advice),
  ]);
  expect((await command(cluster, 'doctor', home)).out).not.toContain('etcd client');

  writeFileSync(key, 'damaged');
  expect((await command(cluster, 'doctor', home, ...PORT)).err).toContain(
    'node1/clients/node1.key',
  );

  cpSync(path.join(cluster.cwd, 'new/clients/node1.key'), key);
  // The log lists the new key, too.
  rmSync(path.join(home, 'epochs.json'));
  expect((await command(cluster, 'doctor', home, ...PORT)).out).not.toContain('etcd client');
  await cluster.spawn('node1', undefined, PORT).ready;
  expect(await why(cluster)).not.toContain('etcd');
});

test('W1: a removed client is reported only for a node with an etcd port, and until it is back', async () => {
  await using cluster = await RealCluster.make(1, INIT);
  const home = cluster.dataDirectory('node1');
  await cluster.spawn('node1', undefined, PORT).ready;
  await outputOf(cluster, 'client', 'remove', 'node1');
  await expect.poll(() => why(cluster)).toContain(UNLISTED);
  await expect.poll(() => cluster.log('node1')).toContain('etcd-closed');
  await cluster.end('SIGTERM');
  expect((await command(cluster, 'doctor', home, ...PORT)).out).toMatch(
    /^warning +etcd client .*client add/mu,
  );

  await cluster.start();
  expect(await why(cluster)).not.toContain('etcd');
  await cluster.end('SIGTERM');

  // As the doctor advises, because no change lists the removed key again.
  rmSync(path.join(home, 'clients/node1.key'));
  const renewed = await request(cluster, home);
  await cluster.spawn('node1', undefined, PORT).ready;
  expect(await why(cluster)).toContain(UNLISTED);
  await outputOf(cluster, 'client', 'add', '--role=writer', renewed);
  await expect.poll(() => why(cluster)).not.toContain('etcd');
});

test('W1: a node that was stopped while its client got a new key starts, and doctor only warns', async () => {
  await using cluster = await RealCluster.make(4, INIT);
  await Promise.all(['node2', 'node3', 'node4'].map((id) => cluster.spawn(id).ready));
  const [home, made] = [cluster.dataDirectory('node1'), path.join(cluster.cwd, 'new')];
  await outputOf(cluster, 'client', 'replace', 'node1', await request(cluster, made));
  const examine = async () => (await command(cluster, 'doctor', home, ...PORT)).out;
  expect(await examine()).toMatch(/^fault +etcd client/mu);
  cpSync(path.join(made, 'clients/node1.key'), path.join(home, 'clients/node1.key'));
  expect(await examine()).toMatch(/^warning +etcd client .*only the peers .* join .* --from/mu);
  await cluster.spawn('node1', undefined, PORT).ready;
  await expect.poll(() => cluster.log('node1')).toContain('etcd-listening');
  await cluster.end('SIGTERM', 'node1');
  expect(await examine()).not.toContain('etcd client');
});
