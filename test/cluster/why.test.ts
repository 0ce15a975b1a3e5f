/** Tests `tangaroa why` and the admin ports of real nodes, while some of them are killed. */
import { expect, test } from 'vitest';
import { RealCluster } from '../../scripts/lib/cluster/real-cluster.ts';

function adminOf(cluster: RealCluster, id: string): string {
  return /admin port and dashboard at (http:\S+?)\/,/u.exec(cluster.log(id))?.[1] ?? '';
}

test(
  'after two of four nodes were killed, the command and the admin ports name them and the reason',
  { tags: 'long' },
  async () => {
    await using cluster = await RealCluster.make();
    const { nodes } = cluster;
    const start = (id: string) =>
      cluster.spawn(id, cluster.dataDirectory(id), ['--admin', '0']).ready;
    await Promise.all(nodes.map(start));
    await cluster.run(['put', 'a', 'b']);
    const well = await cluster.run(['why', 'stalled']);
    expect(well.out).toMatch(/^nothing is stalled: .* leads term \d+\n$/u);
    expect(well.code).toBe(0);
    await cluster.end('SIGKILL', 'node3', 'node4');
    const readiness = async (): Promise<number> =>
      (await fetch(`${adminOf(cluster, 'node1')}/readyz`)).status;
    await expect.poll(readiness, { interval: 100 }).toBe(503);
    const told =
      /^3 of 4 signatures are needed at index \d+: .*node3 has been unreachable .*, node4 has/u;
    const stalled = await cluster.run(['why', 'stalled']);
    expect(stalled.out).toMatch(told);
    const all = await cluster.run(['why']);
    expect(all.out.trimEnd().split('\n')).toHaveLength(2);
    const ready = await (await fetch(`${adminOf(cluster, 'node2')}/readyz`)).text();
    expect(ready.split('\n')[1]).toMatch(told);
    await cluster.end('SIGKILL', 'node1', 'node2');
    for (const question of ['stalled', 'slow', 'refused']) {
      const dead = await cluster.run(['why', question, '--json', '--timeout', '500ms']);
      expect(dead.code).toBe(6);
      expect(JSON.parse(dead.out)).toMatchObject({ question, cause: 'no-answer' });
    }
  },
);
