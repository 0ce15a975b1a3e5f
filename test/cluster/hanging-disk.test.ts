/** @module-tag long */
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';
import type { ClusterOverview } from '../../src/health/overview.ts';
import { skipWithout } from '../support/capabilities.ts';
import { HangingDisks } from './hanging-disk.ts';

const PATIENT = { timeout: 90_000, interval: 500 };

test('a voter whose disk hangs says so, and is no reserve until the disk answers', async ({
  skip,
}) => {
  skipWithout(skip, 'Linux and a C compiler');
  await using cluster = await RealCluster.make();
  const disks = new HangingDisks(cluster);
  await Promise.all(cluster.nodes.map((id) => disks.spawn(id, ['--admin', '0']).ready));
  const ask = (id: string, page: string): Promise<Response> =>
    fetch(`${/dashboard at (http:\S+?)\/,/u.exec(cluster.log(id))?.[1]}${page}`);
  const healthyAt = async (id: string): Promise<number> =>
    ((await (await ask(id, '/status')).json()) as ClusterOverview).reserve.healthy;
  const counts = (): Promise<number[]> => Promise.all(cluster.nodes.map(healthyAt));
  await cluster.run(['put', 'a', '1']);
  await expect.poll(counts, PATIENT).toEqual([4, 4, 4, 4]);

  disks.hang('node4');
  expect((await cluster.run(['put', 'a', '2'])).code).toBe(0);
  await expect.poll(counts, PATIENT).toEqual([3, 3, 3, 3]);
  expect(cluster.log('node4')).toMatch(/"disk-stalled".*node4\/log has been pending/u);
  expect((await ask('node4', '/livez')).status).toBe(200);
  expect((await ask('node4', '/readyz')).status).toBe(503);
  expect(await (await ask('node4', '/metrics')).text()).toMatch(
    /^tangaroa_disk_stall_seconds\S+ [1-9]/mu,
  );
  for (const command of [['status'], ['member', 'list'], ['why', 'stalled']]) {
    const { out, err } = await cluster.run(command);
    expect(out + err).toMatch(/node4 has waited \d+ (?:s|min) for its disk/u);
    expect(out + err).toContain('no other voter may fail: 3 of 4 are healthy');
  }

  disks.resume('node4');
  await expect.poll(counts, PATIENT).toEqual([4, 4, 4, 4]);
  expect(cluster.log('node4')).toContain('"disk-resumed"');
  expect(cluster.log('node1')).not.toContain('"disk-');
});
