/** G5: tests the epochs that a node or client knows, and the proofs of later ones that it accepts. */
import { describe, expect, test } from 'vitest';
import type { EpochProof } from '../../src/consensus/model/certificate.ts';
import { configurationOfEntry, positionOf } from '../../src/consensus/model/entry.ts';
import type { Epoch, LogIndex, NodeId } from '../../src/consensus/model/ids.ts';
import { portableEd25519 } from '../../src/crypto/ed25519.ts';
import { EpochHistory } from '../../src/crypto/epochs.ts';
import {
  signedChange,
  epochProofOf,
  nextConfiguration,
  immediateEpochProof,
} from '../support/changes.ts';
import { proveNextEpoch } from '../../scripts/lib/fixtures/epochs.ts';
import { fakeEd25519, makeTestCluster, testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';

const cluster = makeTestCluster(4, { administrators: 1 });
const [n00, n01, n02, n03] = cluster.nodes as [NodeId, NodeId, NodeId, NodeId];

function epochsWith(proof: EpochProof): EpochHistory {
  const epochs = new EpochHistory(cluster.genesis);
  epochs.add(proof);
  return epochs;
}

describe('G5: the known epochs', () => {
  const { clusterId, context } = cluster;
  const follow = (epochs: EpochHistory, proof: EpochProof): string | null => {
    const result = epochs.follow(
      proof,
      { clusterId, digest: context.digest },
      { ed25519: fakeEd25519 },
    );
    return result.ok ? null : result.reason;
  };
  const first = immediateEpochProof(
    cluster,
    signedChange(cluster, nextConfiguration(cluster, { first: n01 })),
  );
  const other = immediateEpochProof(
    cluster,
    signedChange(cluster, nextConfiguration(cluster, { first: n02 })),
  );

  test('G5, execution 5: keep the first valid proof of each epoch, and another one does no harm', () => {
    const epochs = new EpochHistory(cluster.genesis);
    expect(follow(epochs, first)).toBeNull();
    expect(follow(epochs, other)).toBeNull();
    expect(epochs.configuration.first).toBe(n01);
    expect(epochs.proofOf(1 as Epoch)).toBe(first);
    expect(epochs.current).toBe(first.entry);
    expect(epochs.proofsAfter(0 as Epoch)).toEqual([first]);
    expect(epochs.proofsAfter(1 as Epoch)).toEqual([]);
  });

  test('L4, G5, execution 5: an attacker with the keys of all former voters cannot mislead a party that knows a later epoch', () => {
    const signers = (firstKey: number) => ({
      clusterId,
      ed25519: fakeEd25519,
      secretOf: (id: NodeId) => testSecretKey(firstKey + Number(id.slice(1))),
    });
    const members = cluster.configuration.members.map((member, i) => ({
      ...member,
      publicKey: fakeEd25519.publicKey(testSecretKey(500 + i)),
    }));
    const known = new EpochHistory(cluster.genesis);
    known.add(proveNextEpoch(known, { members }, signers(0)));
    const { current } = known;
    const invented = new EpochHistory(cluster.genesis);
    for (const id of [n01, n02]) invented.add(proveNextEpoch(invented, { first: id }, signers(0)));
    const [second, third] = invented.proofsAfter(0 as Epoch) as [EpochProof, EpochProof];
    expect(follow(known, second)).toBeNull();
    expect(follow(known, third)).toMatch(/bad append-entries-response signature/u);
    expect(known.current).toBe(current);
    // The attacker would mislead a new party that has only the genesis document.
    const fooled = new EpochHistory(cluster.genesis);
    expect([follow(fooled, second), follow(fooled, third)]).toEqual([null, null]);
  });

  test('accept proofs in order, and no invalid one', () => {
    const epochs = new EpochHistory(cluster.genesis);
    const late = immediateEpochProof(makeTestCluster(4, { epoch: 1, administrators: 1 }));
    expect(follow(epochs, late)).toBe('expected the proof of epoch 1, but got that of epoch 2');
    const { certificate } = epochProofOf(cluster, cluster.genesis);
    expect(follow(epochs, { ...first, certificate })).toMatch(/different entry/u);
    expect(epochs.configuration.epoch).toBe(0);
  });

  test('assign an entry to the epoch that ended at or above it', () => {
    const epochs = epochsWith(first);
    const { index } = positionOf(first.entry);
    expect(epochs.endAbove(index)).toBe(first);
    expect(epochs.endAbove((index + 1) as LogIndex)).toBeNull();
  });

  test('L1, execution 20: list a removed node up to the epoch that ended with its removal', () => {
    const members = cluster.configuration.members.filter(({ id }) => id !== n03);
    const voters = [n00, n01, n02];
    const later = immediateEpochProof(
      cluster,
      signedChange(cluster, nextConfiguration(cluster, { members, voters })),
    );
    const epochs = epochsWith(later);
    const isListedSince = (id: NodeId, epoch: number): boolean =>
      epochs.isListedSince(id, epoch as Epoch);
    expect([isListedSince(n03, 0), isListedSince(n03, 1)]).toEqual([true, false]);
    expect([isListedSince(n02, 0), isListedSince(n02, 1)]).toEqual([true, true]);
    expect(isListedSince('n77' as NodeId, 0)).toBe(false);
  });

  test('L1: return every key that a name ever had, the newest first', () => {
    const nextKey = portableEd25519.publicKey(testSecretKey(88));
    const members = cluster.configuration.members.map((each) =>
      each.id === n01 ? { ...each, nextKey } : each,
    );
    const target = cluster.configuration.voters;
    const rotation = signedChange(cluster, nextConfiguration(cluster, { members, target }));
    const epochs = epochsWith(immediateEpochProof(cluster, rotation));
    const before = configurationOfEntry(cluster.genesis);
    expect(epochs.keysOf('peer', n01)).toEqual([
      nextKey,
      before.members.find(({ id }) => id === n01)?.publicKey,
    ]);
    expect(epochs.keysOf('peer', 'n77')).toEqual([]);
  });
});
