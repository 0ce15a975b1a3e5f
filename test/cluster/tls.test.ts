/**
 * Tests clusters with TLS, as `init` and `cert` make them.
 *
 * @module-tag long
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { expect, test } from 'vitest';
import type { TangaroaClient } from '../../src/client/client.ts';
import { openClient, type ClientTls } from '../../src/network/client-transport.ts';
import { readKeyFile } from '../../src/storage/key-files.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import { run } from '../cli/fake-world.ts';
import { sized } from '../support/size.ts';

const LIMIT_MS = 900_000;
/** Enough for a busy host, because these tests do not measure time. */
const PATIENCE = ['--timeout', '3m'];

async function clientOver(cluster: RealCluster, tls?: ClientTls): Promise<TangaroaClient> {
  const { secretKey } = await readKeyFile(
    path.join(cluster.directory, 'clients', 'admin.key'),
    'client',
  );
  return openClient({ genesis: cluster.genesis, secretKey, tls, timeoutMs: 180_000 });
}

/** Waits until each of the four nodes has a link to each other one. */
async function linked(cluster: RealCluster, ...flags: readonly string[]): Promise<void> {
  const links = async (): Promise<number> => {
    const env = { TANGAROA_CLUSTER: cluster.directory };
    const { out } = await run(['status', '--json', ...PATIENCE, ...flags], {
      cwd: process.cwd(),
      env,
    });
    return out.match(/"connected":true/gu)?.length ?? 0;
  };
  await expect.poll(links, { interval: 50, timeout: LIMIT_MS / 3 }).toBeGreaterThanOrEqual(4 * 3);
}

const authorityOf = ({ directory }: RealCluster): ClientTls => ({
  ca: readFileSync(path.join(directory, 'ca.pem')),
});

test('a new cluster uses only TLS, and a wrong certificate does not stop running nodes', async () => {
  await using cluster = await RealCluster.make(4, ['--tls']);
  await cluster.start('node1', 'node2', 'node3');
  expect(await cluster.run(['put', 'greeting', 'kia ora'])).toMatchObject({ code: 0, err: '' });
  const plain = await cluster.run(['get', 'greeting', '--plain', '--timeout', '2s']);
  expect(plain).toMatchObject({
    code: 6,
    err: expect.stringContaining('speaks TLS only') as string,
  });

  // Node4 got the authority of node3 by mistake, and reports this itself.
  const tls = (id: string): string => path.join(cluster.dataDirectory(id), 'tls');
  const swapped = ['--tls-cert', `${tls('node3')}/node.pem`, '--tls-ca', `${tls('node4')}/ca.pem`];
  await expect(cluster.spawn('node4', undefined, swapped).ready).rejects.toThrow(
    /was issued to spiffe:\/\/tangaroa\/node\/node3, and node\.key belongs to node4/u,
  );
  await cluster.start('node4');
  await using client = await clientOver(cluster, authorityOf(cluster));
  await client.increment('visits');
  await linked(cluster);
});

/** Adds 1 repeatedly until the signal, and returns the number of acknowledged increments. */
async function count(client: TangaroaClient, until: AbortSignal): Promise<bigint> {
  let sum = 0n;
  while (!until.aborted) {
    await client.increment('visits');
    sum++;
    await sleep(sized(100, 5));
  }
  return sum;
}

test(
  'a running cluster changes to TLS node by node, without an effect on clients',
  { timeout: LIMIT_MS },
  async () => {
    await using cluster = await RealCluster.make();
    await cluster.start();
    const restart = async (...flags: readonly string[]): Promise<void> => {
      for (const id of cluster.nodes) {
        await cluster.end('SIGTERM', id);
        await cluster.spawn(id, undefined, flags).ready;
        // The next node may stop only once all are linked, because the other three are a quorum only together.
        await linked(cluster, ...flags);
      }
    };
    const [old, moved] = [new AbortController(), new AbortController()];
    await using before = await clientOver(cluster);
    const first = count(before, old.signal);
    expect(await cluster.run(['cert', 'create'])).toMatchObject({ code: 0 });
    await restart('--plain');
    old.abort();
    const sum = await first;
    await using after = await clientOver(cluster, authorityOf(cluster));
    const second = count(after, moved.signal);
    await restart();
    moved.abort();
    const total = sum + (await second);
    expect((await cluster.run(['get', 'visits', ...PATIENCE])).out).toBe(`${total}\n`);
    const plain = await cluster.run(['status', '--plain']);
    expect(plain.err).toContain('speaks TLS only');
  },
);
