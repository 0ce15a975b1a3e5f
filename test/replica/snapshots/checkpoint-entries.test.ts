/** K3, K4: tests when a checkpoint entry is due, and what a node deletes once it is committed. */
import { Point } from '@noble/ed25519';
import { expect, test, vi } from 'vitest';
import type { Member } from '../../../src/consensus/model/configuration.ts';
import { checkpointOf, type CheckpointCertificate } from '../../../src/consensus/model/entry.ts';
import type { CompactionRecord } from '../../../src/consensus/model/record.ts';
import { encodeSnapshotFrame } from '../../../src/wire/snapshot.ts';
import { makeTestCluster } from '../../../scripts/lib/fixtures/crypto.ts';
import {
  SnapshotTestNetwork,
  nodes,
  type FourNodes,
  type SnapshotTestNode,
} from './nodes-with-states.ts';

const dueAt = ({ due }: SnapshotTestNode) => due && checkpointOf(due.checkpoints).index;

test('K4: a stable snapshot deletes nothing until its checkpoint entry is committed', async () => {
  const net = new SnapshotTestNetwork();
  net.ordersCheckpoints = false;
  await net.run(1, 50);
  for (const node of net.nodes) {
    expect([node.cuts, dueAt(node), node.due?.isTimed]).toEqual([[], 32, true]);
    expect(node.snapshots.status.snapshots.stable?.index).toBe(32);
  }
});

test('K4: the log names a snapshot only once the disk proves its checkpoint entry', async () => {
  const net = new SnapshotTestNetwork();
  const [node] = net.nodes as FourNodes;
  node.certifiedUpTo = 17;
  await net.run(1, 20);
  expect(node.cuts).toEqual([]);
  node.certifiedUpTo = Infinity;
  await net.pass(250);
  expect(node.cuts).toMatchObject([{ commit: { index: 18, certificate: { phase: 'commit' } } }]);
});

test('K4: the end of the epoch serves as a certificate', async () => {
  const net = new SnapshotTestNetwork();
  const [node] = net.nodes as FourNodes;
  node.certifiedUpTo = 0;
  await net.run(1, 20);
  node.enterNextEpoch();
  await net.settle();
  expect(node.cuts).toMatchObject([{ commit: { index: 18, certificate: null } }]);
});

test('K3, B2: no checkpoint entry follows backups until another entry does', async () => {
  const net = new SnapshotTestNetwork();
  await net.run(1, 4);
  for (const index of [5, 6]) {
    for (const node of net.nodes) node.apply(index, true);
    await net.pass(1_000);
    expect(net.nodes.map(dueAt)).toEqual([null, null, null, null]);
  }
  await net.run(7, 7);
  expect(net.nodes.map(dueAt)).toEqual([6, 6, 6, 6]);
});

test('K3, B1: an order that the nodes skip counts as a write, so that backups alone truncate the log', async () => {
  const net = new SnapshotTestNetwork();
  await net.run(1, 4);
  for (const index of [5, 6, 7]) {
    for (const node of net.nodes) node.apply(index, true);
    await net.pass(250);
  }
  expect(net.nodes.map(dueAt)).toEqual([6, 6, 6, 6]);
});

test('K3: a voter forwards the entry that it times to a leader that lacks a Checkpoint', async () => {
  const net = new SnapshotTestNetwork();
  const [leader, voter, away, liar] = net.nodes as FourNodes;
  net.up.delete(away.id);
  net.ordersCheckpoints = false;
  leader.ignore(liar);
  await net.run(1, 16);
  for (const node of [leader, voter]) node.apply(17);
  leader.tick();
  expect(leader.due).toBeNull();
  voter.tick();
  await net.settle();
  expect([dueAt(voter), leader.due?.checkpoints]).toEqual([16, voter.due?.checkpoints]);
});

test('K3: forwarded Checkpoints of less than a quorum make no entry due', async () => {
  const net = new SnapshotTestNetwork();
  const [node, liar, , away] = net.nodes as FourNodes;
  net.up.delete(away.id);
  net.ordersCheckpoints = false;
  await net.run(1, 17);
  const checkpoints = node.due!.checkpoints.slice(1);
  away.snapshots.peerFrame(
    liar.id,
    encodeSnapshotFrame({ kind: 'forward-checkpoints', checkpoints }),
  );
  expect(away.due).toBeNull();
});

test('L3: a forwarded Checkpoint with a bad signature costs no slow check', async () => {
  const net = new SnapshotTestNetwork();
  const [honest, liar, , away] = net.nodes as FourNodes;
  net.up.delete(away.id);
  net.ordersCheckpoints = false;
  await net.run(1, 17);
  const chargeFor = ({ id }: SnapshotTestNode, checkpoints: CheckpointCertificate): number => {
    away.snapshots.peerFrame(id, encodeSnapshotFrame({ kind: 'forward-checkpoints', checkpoints }));
    return away.charged.get(id)!;
  };
  const valid = honest.due!.checkpoints;
  const forged = valid.map((each) => ({ ...each, signature: valid[0]!.signature }));
  const points = vi.spyOn(Point, 'fromBytes');
  const chargedUs = chargeFor(liar, forged);
  expect([points.mock.calls.length, away.due]).toEqual([0, null]);
  expect(chargedUs).toBe(chargeFor(honest, valid));
});

test('K3: a restarted voter times no entry, because it may have applied that entry before', async () => {
  const net = new SnapshotTestNetwork();
  const [node] = net.nodes as FourNodes;
  await net.run(1, 33);
  net.ordersCheckpoints = false;
  node.restart();
  await net.meet(node);
  expect([dueAt(node), node.due?.isTimed]).toEqual([32, false]);
});

test('K3: the first entry is due and timed although a node is down', async () => {
  const net = new SnapshotTestNetwork();
  const [node, , , down] = net.nodes as FourNodes;
  down.snapshots.stop();
  net.up.delete(down.id);
  net.ordersCheckpoints = false;
  await net.run(1, 18);
  expect([dueAt(node), node.due?.isTimed]).toEqual([16, true]);
});

test('K4: the log of an earlier release gets an entry for the snapshot that it names, in a later epoch', async () => {
  const net = new SnapshotTestNetwork();
  await net.run(1, 52);
  for (const node of net.nodes) {
    node.cuts.push({ ...(node.cuts.at(-1) as CompactionRecord), commit: undefined });
    node.restart();
    node.enterNextEpoch();
  }
  net.chain.checkpointed = 0;
  await net.settle();
  await net.run(53, 55);
  for (const { deleted, named, cuts } of net.nodes)
    expect([deleted, named, cuts.at(-1)?.commit?.index]).toEqual([32, 48, 54]);
});

test.each([
  ['with a standby', true],
  ['without a standby', false],
])(
  'K4: a node that restarts after each snapshot deletes as much as the others, %s',
  async (_, hasStandby) => {
    const net = new SnapshotTestNetwork();
    const [restarts, runs] = net.nodes as FourNodes;
    const standby = makeTestCluster(5).configuration.members.find(
      ({ id }) => !nodes.includes(id),
    ) as Member;
    for (const node of hasStandby ? net.nodes : []) {
      const members = [...node.epochs.configuration.members, standby];
      node.enterNextEpoch({ members, standbys: [standby.id] });
    }
    await net.run(1, 2);
    for (let from = 2; from < 64; from += 16) {
      await net.run(from + 1, from + 16);
      restarts.restart();
    }
    expect([restarts.deleted, runs.deleted]).toEqual([48, 48]);
  },
);
