/** A9: which batches a leader meters, and what voters refuse in each stage. */
import { expect, test } from 'vitest';
import type { MeteringStage } from '../../../src/consensus/core.ts';
import { TangaroaTestCluster } from '../../../scripts/lib/cores/cluster.ts';

/** A cluster that n1 leads, with the stage of each node. */
function clusterWith(...stages: readonly MeteringStage[]): TangaroaTestCluster {
  const cluster = new TangaroaTestCluster(4);
  cluster.run(200);
  for (const [at, stage] of stages.entries())
    cluster.node(at + 1).step({ type: 'metering', stage, now: cluster.now });
  return cluster;
}

test.for([
  ['off', 'allowed', 1],
  ['off', 'overdue', 0],
  ['off', 'required', 0],
  ['allowed', 'overdue', 1],
  ['allowed', 'required', 1],
] as const)(
  'A9: with metering %s at the leader and %s at the voters, %i requests commit',
  ([leader, voters, count]) => {
    const cluster = clusterWith(leader, voters, voters, voters);
    cluster.propose(1);
    cluster.run(200);
    expect(cluster.node(2).ordered).toHaveLength(count);
  },
);

test.for(['committed', 'prepared'] as const)(
  'A9: a new leader meters after a metered batch that it has %s, but not applied',
  (progress) => {
    const cluster = clusterWith('allowed', 'off', 'required', 'required');
    const { index } = cluster.node(2).core.status().committed;
    if (progress === 'prepared')
      cluster.passes = ({ to, message }) =>
        to !== 'n2' ||
        message.kind !== 'append-entries-response' ||
        message.signed.statement.prepared.index <= index;
    cluster.propose(1);
    cluster.settle();
    cluster.node(1).step({ type: 'resign', now: cluster.now });
    cluster.settle();
    expect(cluster.leader?.id).toBe('n2');
    expect(cluster.node(2).ordered).toHaveLength(progress === 'prepared' ? 0 : 1);
    cluster.propose(2);
    cluster.run(200);
    expect(cluster.node(3).ordered).toHaveLength(2);
  },
);
