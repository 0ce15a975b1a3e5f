/** Tests what the log keeps of successive epochs (G4, G5). */
import { expect, test } from 'vitest';
import type { EpochProof } from '../../src/consensus/model/certificate.ts';
import { positionOf } from '../../src/consensus/model/entry.ts';
import type { Epoch, Hash, LogIndex, NodeId, PublicKey } from '../../src/consensus/model/ids.ts';
import { EpochHistory } from '../../src/crypto/epochs.ts';
import { proveNextEpoch } from '../../scripts/lib/fixtures/epochs.ts';
import { certificateOf, fakeEd25519, testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import {
  acceptedRecord,
  cluster,
  memory,
  open,
  LOG_OPTIONS,
  termRecord,
  openWhole,
} from './fixtures.ts';

const self = LOG_OPTIONS.owner.id;
const keyOf = (number: number): PublicKey => fakeEd25519.publicKey(testSecretKey(number));

/** The proof of the next epoch, in which this node has that key. */
function rotated(epochs: EpochHistory, publicKey: PublicKey): EpochProof {
  const members = epochs.configuration.members.map((member) =>
    member.id === self ? { ...member, publicKey } : member,
  );
  const secretOf = (voter: NodeId): Uint8Array => testSecretKey(Number(voter.slice(1)));
  const { clusterId } = cluster;
  const proof = proveNextEpoch(epochs, { members }, { clusterId, ed25519: fakeEd25519, secretOf });
  epochs.add(proof);
  return proof;
}

test("G4: a log belongs to its node's present key, however often that changes while the node runs", async () => {
  const database = memory();
  const epochs = new EpochHistory(cluster.genesis);
  const pair = { present: LOG_OPTIONS.owner.publicKey, next: keyOf(71) };
  const keys = (): readonly PublicKey[] => [pair.present, pair.next];
  const { store } = await openWhole(database, { ...LOG_OPTIONS, keys });
  for (const number of [72, 73]) {
    const proof = rotated(epochs, pair.next);
    await store.write([
      { type: 'entry', entry: proof.entry },
      { type: 'epoch', proof },
    ]);
    Object.assign(pair, { present: pair.next, next: keyOf(number) });
  }
  const owner = { id: self, publicKey: pair.present };
  const loaded = await openWhole(database, { ...LOG_OPTIONS, owner, keys });
  expect(loaded.epochs.configuration.epoch).toBe(2);
  const stolen = { ...LOG_OPTIONS, owner: { id: self, publicKey: keyOf(99) } };
  await expect(openWhole(database, stolen)).rejects.toMatchObject({ code: 'key-not-of-log' });
});

const withKey = (number: number, id = self) => ({
  ...LOG_OPTIONS,
  owner: { id, publicKey: keyOf(number) },
});

/** A log that has entered the epoch which lists key 71, as a node with `keys` writes it. */
async function rotatedLog(...keys: readonly PublicKey[]) {
  const database = memory();
  const proof = rotated(new EpochHistory(cluster.genesis), keyOf(71));
  const options = { ...LOG_OPTIONS, keys: () => keys };
  const { store } = await openWhole(database, options);
  await store.write([
    { type: 'entry', entry: proof.entry },
    termRecord(1),
    acceptedRecord(proof.entry),
    { type: 'epoch', proof },
  ]);
  /** Restarts the node, which then truncates its log at a snapshot that the voters of `epoch` have signed. */
  const truncate = async (epoch: number) => {
    const checkpoint = cluster.signer(self).sign({
      kind: 'checkpoint',
      epoch: epoch as Epoch,
      ...positionOf(proof.entry),
      snapshot: 'ab'.repeat(32) as Hash,
      keepsFrom: 1 as LogIndex,
    });
    const reopened = await openWhole(database, options);
    await reopened.store.compact({ header: proof.entry.header, checkpoints: [checkpoint] });
  };
  const record = { ...acceptedRecord(proof.entry).record, epoch: 1 as Epoch };
  return { database, truncate, accept: () => store.write([{ type: 'accepted', record }]) };
}

const REFUSED = { code: 'key-not-of-log' };

test('G4, K4: a node that restarts with both keys leaves the new one as the owner', async () => {
  const { database, truncate } = await rotatedLog(keyOf(71));
  await truncate(0);
  await expect(openWhole(database, withKey(71))).resolves.toBeDefined();
  await expect(openWhole(database, LOG_OPTIONS)).rejects.toMatchObject(REFUSED);
});

test.for(['accept', 'truncate'] as const)(
  'D1: a log that names an erased key opens with its successor alone, if it went on to %s in the new epoch',
  async (step) => {
    const log = await rotatedLog();
    await log[step](1);
    await expect(openWhole(log.database, withKey(71))).resolves.toBeDefined();
    for (const other of [withKey(72), withKey(71, cluster.nodes[1])])
      await expect(openWhole(log.database, other)).rejects.toMatchObject(REFUSED);
    const rolledBack = { ...withKey(71), mark: { ...LOG_OPTIONS.mark, writes: 3 } };
    await expect(openWhole(log.database, rolledBack)).rejects.toThrow('write 3 is missing');
  },
);

test('D1: a new key opens neither the log of the node that it replaced, nor a copy from before the change', async () => {
  const replaced = await rotatedLog();
  await replaced.truncate(0);
  const earlier = memory();
  await open(earlier);
  for (const database of [replaced.database, earlier])
    await expect(openWhole(database, withKey(71))).rejects.toMatchObject(REFUSED);
});

test('G6: promises of an epoch do not bind the node once the epoch is over', async () => {
  const database = memory();
  const proof = rotated(new EpochHistory(cluster.genesis), keyOf(71));
  const { entry } = proof;
  const { store } = await open(database);
  await store.write([
    { type: 'entry', entry },
    termRecord(1),
    acceptedRecord(entry),
    { type: 'prepared', certificate: certificateOf(cluster, 'prepare', [entry]) },
    { type: 'commit', certificate: certificateOf(cluster, 'commit', [entry]) },
  ]);
  const promises = ({ recovered }: Awaited<ReturnType<typeof open>>): readonly unknown[] => {
    const { term, accepted, prepared, commit } = recovered;
    return [term, accepted, prepared, commit];
  };
  expect(promises(await open(database))).not.toContain(null);
  await store.write([{ type: 'epoch', proof }]);
  expect(promises(await open(database))).toEqual([null, null, null, null]);
});

test('G6: an epoch whose end only the state knows is still open, because its proof was lost', async () => {
  const database = memory();
  const { entry } = rotated(new EpochHistory(cluster.genesis), keyOf(71));
  const { store } = await open(database);
  await store.write([{ type: 'entry', entry }]);
  const { recovered } = await open(database, positionOf(entry));
  expect(recovered).toMatchObject({
    committed: positionOf(cluster.genesis),
    applied: entry.header.index,
    recent: [{ hash: cluster.genesis.hash }],
    tail: [entry],
  });
});

test('G6: a log that begins with the end of its epoch waits for the proof', async () => {
  const database = memory();
  const { entry } = rotated(new EpochHistory(cluster.genesis), keyOf(71));
  const { store } = await open(database);
  // K6: the state came from peers, whose checkpoint proves it.
  const checkpoint = cluster.signer(cluster.nodes[0] as NodeId).sign({
    kind: 'checkpoint',
    epoch: 0 as Epoch,
    index: entry.header.index,
    hash: entry.hash,
    snapshot: 'ab'.repeat(32) as Hash,
    keepsFrom: 1 as LogIndex,
  });
  await store.compact({ header: entry.header, checkpoints: [checkpoint] });
  const { recovered } = await open(database, positionOf(entry));
  expect(recovered).toMatchObject({ committed: positionOf(entry), recent: [{ hash: entry.hash }] });
});
