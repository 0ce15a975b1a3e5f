/** @module-tag long */
import { randomBytes } from 'node:crypto';
import { rmSync } from 'node:fs';
import path from 'node:path';
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';

test('K8: an idle cluster whose snapshots were all deleted brings a returning node up to date', async () => {
  await using cluster = await RealCluster.make();
  const running = ['node1', 'node2', 'node3'];
  await cluster.start(...running);
  await using client = await cluster.client('writer');
  const isTruncated = async (): Promise<boolean> => {
    const { reports } = await cluster.status();
    return [...reports.values()].every(({ snapshots }) => (snapshots?.logFrom ?? 0) > 2);
  };
  await client.put('large', randomBytes(600_000));
  // Backups cause snapshots sooner than writes would.
  for (let round = 0; !(await isTruncated()); round++) {
    expect(round).toBeLessThan(10);
    expect((await cluster.run(['backup', 'backup', '--key', 'admin'])).code).toBe(0);
    for (const value of ['a', 'b']) await client.put('small', value);
  }
  for (const id of running)
    rmSync(path.join(cluster.dataDirectory(id), 'snapshots'), { recursive: true });
  await cluster.start('node4');
  expect(new Set(await cluster.convergedDigests()).size).toBe(1);
  expect(cluster.log('node1')).toContain('"snapshot-damaged"');
  expect(cluster.log('node4')).toContain('"fetching-state"');
  expect(cluster.accusations()).toEqual([]);
});
