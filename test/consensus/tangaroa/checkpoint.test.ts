/** K3, S1: tests how a core proposes and times checkpoint entries. */
import { expect, test } from 'vitest';
import { checkpointOf, type CheckpointCertificate } from '../../../src/consensus/model/entry.ts';
import type { Epoch, Hash, LogIndex } from '../../../src/consensus/model/ids.ts';
import { TangaroaTestCluster, idOf, signAs } from '../../../scripts/lib/cores/cluster.ts';
import type { TestNode } from '../../../scripts/lib/cores/node.ts';

function checkpointsAt(index: number, epoch = 0): CheckpointCertificate {
  const statement = {
    kind: 'checkpoint',
    epoch: epoch as Epoch,
    index: index as LogIndex,
    hash: 'aa'.repeat(32) as Hash,
    snapshot: 'bb'.repeat(32) as Hash,
    keepsFrom: 1 as LogIndex,
  } as const;
  return [1, 2, 3].map((signer) => signAs(idOf(signer), statement));
}

/** A cluster that n1 leads. `report` acts as a node's host. */
function begin() {
  const cluster = new TangaroaTestCluster();
  cluster.run(200);
  const report = (name: number, checkpoints: CheckpointCertificate, isTimed = true): void => {
    const { now } = cluster;
    cluster.node(name).step({ type: 'checkpoint', due: { checkpoints, isTimed }, now });
    cluster.node(name).step({ type: 'drained', now });
  };
  const { requestTimeoutMs } = cluster.node(1).configuration.parameters;
  return { cluster, report, requestTimeoutMs };
}

const checkpointedBy = ({ applied }: TestNode): number[] =>
  applied.flatMap(({ content }) =>
    content.kind === 'checkpoint' ? [checkpointOf(content.checkpoints).index] : [],
  );

test('K3: the leader proposes a due entry once, and no voter suspects it', () => {
  const { cluster, report, requestTimeoutMs } = begin();
  for (let round = 0; round < 3; round++) {
    for (const name of [1, 1, 2, 3, 4]) report(name, checkpointsAt(1));
    cluster.run(requestTimeoutMs);
  }
  for (const node of cluster.nodes) {
    expect(checkpointedBy(node)).toEqual([1]);
    expect(node.reports).not.toContain('suspect');
  }
});

test('K3: Checkpoints of another epoch are neither proposed nor timed', () => {
  const { cluster, report, requestTimeoutMs } = begin();
  for (const name of [1, 2]) report(name, checkpointsAt(1, 1));
  cluster.run(2 * requestTimeoutMs);
  expect(checkpointedBy(cluster.node(1))).toEqual([]);
  expect(cluster.node(2).reports).not.toContain('suspect');
});

test.each([true, false])(
  'S1: a voter suspects a leader that omits an entry, if it is timed: %s',
  (isTimed) => {
    const { cluster, report, requestTimeoutMs } = begin();
    // Newer snapshots do not restart the timer.
    for (const index of [1, 2, 3]) {
      report(2, checkpointsAt(index), isTimed);
      cluster.run(requestTimeoutMs / 2);
    }
    expect(cluster.node(2).reports.includes('suspect')).toBe(isTimed);
  },
);

test.each([
  [1, true],
  [2, false],
])(
  'K3: if a voter waits for the entry of snapshot 2, one for snapshot %i leaves its timer running: %s',
  (ordered, isSuspected) => {
    const { cluster, report, requestTimeoutMs } = begin();
    report(2, checkpointsAt(2));
    report(1, checkpointsAt(ordered));
    cluster.run(2 * requestTimeoutMs);
    expect(cluster.node(2).reports.includes('suspect')).toBe(isSuspected);
  },
);

test('K4: a node stores the commit certificate of a checkpoint entry at once', () => {
  const { cluster, report } = begin();
  let stored = 0;
  cluster.watch = (node, effect) => {
    if (node === cluster.node(2) && effect.type === 'store')
      stored += effect.records.filter(({ type }) => type === 'commit').length;
  };
  report(1, checkpointsAt(1));
  cluster.run(100);
  expect(stored).toBe(1);
  cluster.propose(1);
  cluster.run(100);
  expect(stored).toBe(1);
});
