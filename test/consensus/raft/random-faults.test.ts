/** Tests plain Raft with random faults, slow stores and leadership transfers. Figure 3 is checked after every step. */
import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import { runRandomFaults } from '../tangaroa/random-faults.ts';
import { RaftTestCluster } from './cluster.ts';

/** The kinds of events that occurred in all runs. A run without them would prove little. */
const seen = new Set<string>();

/** The seed decides the size of the cluster, and who receives Responses. */
function run(seed: number): void {
  const random = new Random(seed);
  const size = [3, 5, 4, 3, 7, 2, 1][seed % 7] as number;
  const cluster = new RaftTestCluster(size, { responses: seed % 3 === 2 ? 'all' : 'leader' }, seed);
  runRandomFaults(cluster, random, (some) => {
    for (const node of cluster.late.keys()) cluster.answerLoads(node, random.between(1, 5));
    if (random.chance(1, 4)) cluster.late.set(some(), []);
    if (random.chance(1, 8) && cluster.leader) cluster.resign(cluster.leader.id);
    cluster.queue.push(...cluster.queue.slice(0, random.below(10)));
    // State machines are not synced, so a stopped one may have lost its last changes.
    for (const { up, applied } of cluster.nodes)
      if (!up) applied.length = Math.max(0, applied.length - random.below(5));
  });
  if (cluster.loads > 0) seen.add('load');
  for (const { reports } of cluster.nodes) for (const report of reports) seen.add(report);
}

test('figure 3 holds at all times, and the cluster works after the faults end', () => {
  for (let seed = 1; seed <= 20; seed++) run(seed);
  const wanted = ['elected', 'truncated', 'stepped-down', 'suspect', 'transfer-failed', 'load'];
  expect([...seen]).toEqual(expect.arrayContaining(wanted));
});
