/**
 * Real nodes whose clocks were ahead, and values that expire in large numbers.
 *
 * @module-tag long
 */
import { cpSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import type { TangaroaClient } from '../../src/client/client.ts';
import { systemClock } from '../../src/platform/clock.ts';
import { startNode } from '../../src/server/node.ts';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';

const DAY_MS = 86_400_000;

/** A node in this process, whose clock the test sets. */
async function nodeOf(cluster: RealCluster) {
  const time = { aheadMs: 0 };
  const now = () => ({ ...systemClock.now(), wallMs: Date.now() + time.aheadMs });
  const deps = { clock: { ...systemClock, now }, log: () => undefined };
  return { time, node: await startNode({ store: cluster.dataDirectory('node1') }, deps) };
}

test("commands report that the log's time is ahead, and a restore inherits neither that time nor standbys", async () => {
  await using cluster = await RealCluster.make(1);
  const said = async (line: string) => {
    const { out, err } = await cluster.run(line.split(' '));
    return out + err;
  };
  const { time, node } = await nodeOf(cluster);
  await using running = node;
  await said('change set --dead-after 2m');
  time.aheadMs = DAY_MS;
  await said('put a 1');
  time.aheadMs = 0;
  const ahead = /ahead of the clocks, and stands still until \d{4}-/u;
  for (const line of ['status', 'why', 'doctor c/node1']) expect(await said(line)).toMatch(ahead);
  await said('backup kv --key admin');
  await running.stop();
  expect(await said('doctor c/node1')).toMatch(ahead);

  const restored = await said('restore kv --to new -c c/genesis.json');
  expect(restored).toContain('The new log begins at the present time');
  expect(restored).toContain('--dead-after 120s');
  await cluster.spawn('node1', path.join(cluster.cwd, 'new/node1')).ready;
  await said('put b 1 --ttl 1ms -c new');
  expect(await said('get b -c new')).toContain('there is no key b');
  expect(await said('status -c new')).not.toMatch(ahead);

  cpSync(path.join(cluster.cwd, 'new/genesis.json'), path.join(cluster.directory, 'genesis.json'));
  const flags = '--cluster FOLDER --key c/clients/admin.key';
  expect(await said('restore kv --to newer')).toContain(flags);
  cpSync(path.join(cluster.cwd, 'kv/genesis.json'), path.join(cluster.cwd, 'FOLDER/genesis.json'));
  expect(await said(`restore kv --to newer ${flags}`)).toContain('made a cluster');
});

async function putExpiring(client: TangaroaClient, count: number, round = 0): Promise<void> {
  const puts = Array.from({ length: count / 125 }, (_, part) =>
    client.transaction({
      then: Array.from({ length: 125 }, (__, at) => ({
        type: 'put',
        key: `s/${round}.${part}.${at}`,
        value: '',
        ttlMs: DAY_MS,
      })),
    }),
  );
  await Promise.all(puts);
}

test('X2: expired values do not count against a limit', async () => {
  await using cluster = await RealCluster.make(1, ['--limit', 'acme/=1KiB']);
  const { time, node } = await nodeOf(cluster);
  await using _ = node;
  await using client = await cluster.client('writer');
  await putExpiring(client, 5_000);
  const value = 'x'.repeat(800);
  await client.put('acme/a', value, { ttlMs: DAY_MS + 1 });
  await expect(client.put('acme/b', value)).rejects.toMatchObject({ code: 'no-space' });
  time.aheadMs = 2 * DAY_MS;
  await client.put('acme/b', value);
  await expect(client.put('acme/c', value)).rejects.toMatchObject({ code: 'no-space' });
});

test('X2: expired values do not count against the page size', async () => {
  await using cluster = await RealCluster.make(1);
  const { time, node } = await nodeOf(cluster);
  await using _ = node;
  await using client = await cluster.client('writer', 200_000);
  await client.put('s/stays', 'x');
  for (let round = 0; round < 20; round++) await putExpiring(client, 2_000, round);
  time.aheadMs = 2 * DAY_MS;
  // Queries use the real clock, and learn the time from this entry.
  await client.put('other', 'x');
  const [page, watched] = await Promise.all([
    client.scanPage({ prefix: 's/' }),
    client.watch({ prefix: 's/' }).next(),
  ]);
  for (const each of [page, watched.value]) expect(each).toMatchObject({ items: [{}], next: null });
});
