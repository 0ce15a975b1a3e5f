/** Plain Raft on disks whose syncs take longer than the time between two writes. */
import { expect, test } from 'vitest';
import { runOnSlowDisks } from '../../../scripts/sim/simulator/raft/slow-disks.ts';
import { LaggingCluster, NO_TRAITORS } from '../catching-up/lagging-cluster.ts';
import { TimedCluster } from '../timed-cluster.ts';

test('under steady load, the leader stays, and no put takes more than four syncs', async () => {
  const [syncMs, puts] = [200, 120];
  const cluster = new TimedCluster({ protocol: 'raft', nodes: 3, clients: 6 });
  const clients = await cluster.open(3_000);
  for (const client of clients) void client.put('key', 'value');
  await cluster.run(500);
  for (const node of cluster.world.nodes) node.syncMsMax = syncMs;
  let inTime = 0;
  for (let at = 0; at < puts; at++)
    cluster.world.scheduler.after(25 * at, () => {
      const dueMs = cluster.nowMs + 4 * syncMs;
      const put = clients[at % clients.length]!.put('key', 'value');
      void put.then(() => (inTime += Number(cluster.nowMs < dueMs)));
    });
  await cluster.run(25 * puts + 4 * syncMs);
  expect({ inTime, elections: cluster.elections }).toEqual({ inTime: puts, elections: 0 });
});

test.for([0, 30])('seeds notice whether Responses are late: by %i ms', async (lateMs) => {
  const cluster = new LaggingCluster('entries', NO_TRAITORS, { protocol: 'raft', isChecked: true });
  await cluster.run(2_000);
  const { world } = cluster;
  const follower = world.nodes.find(({ status }) => status.role === 'follower')!;
  world.network.holdsMs = (from) => (from === follower.id ? lateMs : 0);
  const outcome = await runOnSlowDisks(world).then(() => 'in time', String);
  expect(outcome).toContain(lateMs > 0 ? `${follower.id} has not acknowledged` : 'in time');
});
