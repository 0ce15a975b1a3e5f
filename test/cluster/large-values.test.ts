/**
 * L2, S4, W17: tests many writers of large values, and the default capacity, on real nodes.
 *
 * @module-tag long
 */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { describe, expect, onTestFinished, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { openClient } from '../../src/network/client-transport.ts';
import { readCluster } from '../../src/network/cluster-directory.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { sampleResidentMemory } from '../../scripts/lib/host/proc.ts';
import { EtcdClient, methodOf } from '../etcd/api/etcd-client.ts';
import { sampled, sized } from '../support/size.ts';

const NAMES = Array.from({ length: 100 }, (_, at) => `app${at}`);
const VALUE = randomBytes(750_000).toString('base64');
const LOAD_MS = sized(30_000, 60_000);
const CALLERS = sampled(1, ['library', 'etcd']);

/** Repeats each put, which resolves with whether it succeeded. Returns the most memory that a node has used. */
async function peakBytesDuring(
  cluster: RealCluster,
  puts: readonly (() => Promise<boolean>)[],
): Promise<number> {
  let [done, peak] = [0, 0];
  const endMs = Date.now() + LOAD_MS;
  const repeat = async (put: () => Promise<boolean>): Promise<void> => {
    while (Date.now() < endMs)
      if (await put().catch(() => false)) done++;
      else await sleep(1_000);
  };
  for (const put of puts) void repeat(put);
  for (; Date.now() < endMs; await sleep(50))
    for (const node of cluster.nodes)
      peak = Math.max(peak, sampleResidentMemory(cluster.pid(node)!)?.ownBytes ?? Infinity);
  expect(done).toBeGreaterThan(0);
  return peak;
}

describe.runIf(process.platform === 'linux')(
  '100 programs put 1 MB, and nodes keep their memory bound',
  () => {
    test.runIf(CALLERS.includes('library'))('L2: with the client library', async () => {
      await using cluster = await RealCluster.make(4, [
        '--client=admin:admin',
        ...NAMES.map((name) => `--client=${name}:writer`),
      ]);
      await cluster.start();
      const puts = NAMES.map(async (name) => {
        const client = openClient(await readCluster(cluster.directory, name));
        onTestFinished(() => client.close());
        await client.put(name, 'ready', { timeoutMs: 90_000 });
        return () => client.put(name, VALUE).then(() => true);
      });
      expect(await peakBytesDuring(cluster, await Promise.all(puts))).toBeLessThan(
        limits.nodeMemoryBytesMax,
      );
    });

    test.runIf(CALLERS.includes('etcd'))('W17: with the etcd API of one node', async () => {
      await using cluster = await RealCluster.make(4, ['--service', 'etcd']);
      await cluster.start(...cluster.nodes.slice(1));
      const [port] = await findFreePorts('127.0.0.1', 1);
      await cluster.spawn('node1', undefined, ['--etcd', `${port}`]).ready;
      const { path, encode } = methodOf('Put');
      const puts = NAMES.map((key) => {
        const request = encode({ key, value: VALUE });
        const { client } = new EtcdClient(`http://127.0.0.1:${port}`);
        onTestFinished(() => client.session.destroy());
        return async () => Buffer.isBuffer(await client.call(path, request));
      });
      expect(await peakBytesDuring(cluster, puts)).toBeLessThan(
        limits.nodeMemoryBytesMax + limits.apiMemoryBytesMax,
      );
    });
  },
);

test.each([
  [1, 5],
  [7, 8.75],
  [13, 16.25],
])('S4: a new cluster of %i nodes has a capacity of %f MiB', async (size, mebibytes) => {
  await using cluster = await RealCluster.make(size);
  const { genesis } = await readCluster(cluster.directory, 'writer');
  expect(genesis.configuration.parameters.capacityBytes).toBe(mebibytes * 2 ** 20);
});
