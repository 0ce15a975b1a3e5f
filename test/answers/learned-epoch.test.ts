/** G5: a restart must not give removed parties their access back. */
import { expect, test, vi } from 'vitest';
import type { NodeId } from '../../src/consensus/model/ids.ts';
import { proveNextEpoch } from '../../scripts/lib/fixtures/epochs.ts';
import { ed25519, FOLLOWER, participant } from './cluster.ts';
import { newCluster } from './founding.ts';
import { World } from './world.ts';

test('G5: a node saves an epoch from a handshake, although its log has not reached it', async () => {
  const cluster = newCluster('tangaroa');
  const { context } = cluster;
  const world = await World.of(cluster, [FOLLOWER]);
  const { data, knownEpochs } = world.node(FOLLOWER)!;
  const save = vi.spyOn(data, 'saveEpochs');
  const secretOf = (id: NodeId): Uint8Array => participant(cluster, id).secretKey;
  const proof = proveNextEpoch(knownEpochs, {}, { ...context, ed25519, secretOf });
  expect(knownEpochs.forHandshakes(context, { ed25519 }).follow(proof).ok).toBe(true);
  expect(save).toHaveBeenCalledExactlyOnceWith([proof]);
});
