/** K6: tests what becomes of a download when the cluster or the node moves on. */
import { expect, test } from 'vitest';
import { certifiedSnapshotOf } from '../../../src/replica/snapshots/checkpoints.ts';
import { SnapshotTestNetwork, type FourNodes } from './nodes-with-states.ts';
import { StateTransfer } from '../../../src/replica/snapshots/state-transfer.ts';

/** One node has been away since entry 34. The others name the snapshot at entry 80. */
async function afterAbsence() {
  const net = new SnapshotTestNetwork();
  const [away, peer] = net.nodes as FourNodes;
  await net.run(1, 34);
  net.up.delete(away.id);
  await net.run(35, 82);
  expect([away.named, peer.named]).toEqual([32, 80]);
  return { net, away, peer };
}

test('K6: a newer offer does not replace a complete download', async () => {
  const { net, away, peer } = await afterAbsence();
  await net.meet(away);
  expect(away.took).toEqual([80]);
  net.up.delete(away.id);
  await net.run(83, 130);
  expect(peer.deleted).toBeGreaterThan(80);
  await net.meet(away);
  await net.pass(5_000);
  expect(away.took).toEqual([80]);
  expect(away.arrived[0]!.manifest.parts.filter((part) => !away.parts.has(part))).toEqual([]);
});

test('K4: a download after a restart leaves the snapshot that the log names', async () => {
  const { net, away } = await afterAbsence();
  away.restart();
  await net.meet(away);
  expect(away.took).toEqual([80]);
  expect(away.parts.has(away.cuts.at(-1)!.checkpoints[0]!.statement.snapshot)).toBe(true);
});

test('K6: a download that the log overtakes just before its end does not set the state back', async () => {
  const { net, away } = await afterAbsence();
  away.parts.stands = true;
  await net.meet(away);
  expect(away.snapshots.status.snapshots.fetching?.index).toBe(80);
  away.applied = 81;
  away.parts.goOn();
  await net.settle();
  expect([away.took, away.snapshots.status.snapshots.fetching]).toEqual([[], null]);
});

test('K4: the download of a required snapshot outlasts the epoch, because it needs no offer', async () => {
  const { net, away, peer } = await afterAbsence();
  net.up.add(away.id);
  away.snapshots.require(certifiedSnapshotOf(peer.cuts.at(-1)!));
  away.epochs.add(net.chain.proofOf(1, {}));
  await net.settle();
  expect(away.took).toEqual([80]);
});

test('K6: a peer that has withheld a part is asked last, also in the next epoch', async () => {
  const { net, away, peer } = await afterAbsence();
  const peers = net.nodes.slice(1).map(({ id }) => id);
  const configuration = { ...away.epochs.configuration };
  const asked: string[] = [];
  const transfer = new StateTransfer({
    epochs: { configuration },
    parts: away.parts,
    clock: { now: () => ({ monotonicMs: net.ms }) },
    links: {
      peers: () => new Map(peers.map((id) => [id, { connected: true }])),
      sendToPeer: (id: string) => asked.push(id) > 0,
    },
    log: () => {},
    applied: () => away.applied,
    offers: () => new Map(peers.map((id) => [id, certifiedSnapshotOf(peer.cuts.at(-1)!)])),
  } as never);
  for (let count = 0; count < 2; count++) {
    transfer.review();
    await net.settle();
    net.ms += 1_000;
    configuration.epoch++;
  }
  expect(asked).toEqual(peers.slice(0, 2));
});
