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

test('K3: the first entry waits for a node that was never heard, unless the cluster has just begun', async () => {
  const dueAfter = async (hasRestarted: boolean) => {
    const net = new SnapshotTestNetwork();
    const [node, , , absent] = net.nodes as FourNodes;
    for (const set of [net.old, net.neverHeard]) set.add(absent.id);
    net.up.delete(absent.id);
    net.ordersCheckpoints = false;
    await net.run(1, 4);
    if (hasRestarted) for (const each of net.nodes) each.restart();
    await net.run(5, 18);
    return dueAt(node);
  };
  expect([await dueAfter(false), await dueAfter(true)]).toEqual([16, null]);
});

test.each([
  ['is linked', true],
  ['was linked', false],
])(
  'K3: the first entry waits for an hour while a node of an earlier release %s',
  async (_, isLinked) => {
    const net = new SnapshotTestNetwork();
    const [node, , , old] = net.nodes as FourNodes;
    net.old.add(old.id);
    old.snapshots.stop();
    if (!isLinked) net.up.delete(old.id);
    await net.run(1, 18);
    await net.pass(11_000);
    expect(dueAt(node)).toBeNull();
    const warnings = node.log.filter((line) => line.startsWith('upgrade-needed'));
    expect(warnings).toHaveLength(isLinked ? 2 : 1);
    expect(warnings.join()).toContain(`start or upgrade ${old.id}.`);
    expect(warnings.join().includes(`take snapshots at other indexes: upgrade ${old.id}`)).toBe(
      isLinked,
    );
    net.ms += 3_600_000;
    await net.pass(250);
    expect([dueAt(node), node.due?.isTimed]).toEqual([16, true]);
  },
);

test('K3: the first entry never comes while fewer nodes than a quorum know it', async () => {
  const net = new SnapshotTestNetwork();
  const [node, , ...old] = net.nodes as FourNodes;
  for (const { id } of old) net.old.add(id);
  await net.run(1, 16);
  node.apply(17);
  net.ms += 7_200_000;
  await net.pass(250);
  expect(dueAt(node)).toBeNull();
});

test('K3: one voter’s forward does not end the wait for earlier releases, but that of f+1 does', async () => {
  // The same history without an earlier release yields the Checkpoints.
  const [net, upgraded] = [new SnapshotTestNetwork(), new SnapshotTestNetwork()];
  const [leader, first, second, poser] = net.nodes as FourNodes;
  net.old.add(poser.id);
  poser.snapshots.stop();
  for (const each of [net, upgraded]) {
    each.ordersCheckpoints = false;
    await each.run(1, 17);
  }
  const { checkpoints } = upgraded.nodes[0]!.due!;
  const forward = encodeSnapshotFrame({ kind: 'forward-checkpoints', checkpoints });
  for (const { id } of [first, first]) leader.snapshots.peerFrame(id, forward);
  expect(dueAt(leader)).toBeNull();
  leader.snapshots.peerFrame(second.id, forward);
  expect([dueAt(leader), leader.due?.isTimed]).toEqual([16, false]);
});

test('K3: a voter times the first entry only while a quorum demands it, and keeps its own demand', async () => {
  const net = new SnapshotTestNetwork();
  const [voter, second, third, poser] = net.nodes as FourNodes;
  net.ordersCheckpoints = false;
  await net.run(1, 16);
  voter.apply(17);
  voter.tick();
  net.old.add(poser.id);
  const forward = encodeSnapshotFrame({
    kind: 'forward-checkpoints',
    checkpoints: voter.due!.checkpoints,
  });
  const isTimedAfter = ({ id }: SnapshotTestNode) => {
    voter.snapshots.peerFrame(id, forward);
    voter.tick();
    return voter.due?.isTimed;
  };
  expect([poser, poser, second].map(isTimedAfter)).toEqual([false, false, true]);
  voter.snapshots.onPeerConnected(second.id);
  expect([poser, third].map(isTimedAfter)).toEqual([false, true]);
});

test('K3, A9: once the log is metered, the first entry waits for no earlier release', async () => {
  const net = new SnapshotTestNetwork();
  const [node, , , poser] = net.nodes as FourNodes;
  net.old.add(poser.id);
  poser.snapshots.stop();
  net.ordersCheckpoints = false;
  await net.run(1, 18);
  expect(dueAt(node)).toBeNull();
  node.machine.hasMeteredEntries = true;
  node.tick();
  expect(dueAt(node)).toBe(16);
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

test('K1, K3: while the first entry waits for an earlier release, a node keeps only four snapshots', async () => {
  const net = new SnapshotTestNetwork();
  const [node, , , old] = net.nodes as FourNodes;
  net.old.add(old.id);
  old.snapshots.stop();
  await net.run(1, 1);
  for (let index = 2; index <= 40; index++) {
    node.apply(index, true);
    await net.settle();
  }
  // A manifest and a part for each.
  expect(node.parts.all.size).toBe(8);
});
