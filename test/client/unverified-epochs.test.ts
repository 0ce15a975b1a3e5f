/** G5: tests that no function of the library uses an epoch that the voters before it have not signed. */
import { expect, test, vi } from 'vitest';
import { EvidenceChecker } from '../../src/client/admin/evidence-proof.ts';
import { formatEpochs, parseEpochs } from '../../src/client/epochs.ts';
import { ClientIdentity } from '../../src/client/identity.ts';
import type { Epoch, NodeId } from '../../src/consensus/model/ids.ts';
import { portableDigest as digest } from '../../src/crypto/digest.ts';
import { forgeNextEpoch } from '../../scripts/lib/fixtures/epochs.ts';
import { itemAt, testSecretKey } from '../../scripts/lib/fixtures/crypto.ts';
import { makeEvidence, signerOf } from '../support/valid-evidence.ts';
import { CLIENT_KEY as secretKey, FakeCluster } from './fake-cluster.ts';

const cluster = new FakeCluster(4);
const { genesis, ed25519 } = cluster;
const deps = { digest, ed25519 };
cluster.enter({});
cluster.enter({});
const proofs = cluster.node(1).epochs.proofsAfter(0 as Epoch);
const first = itemAt(proofs, 0);

test.each([
  ['has the certificate of another one', forgeNextEpoch(first)],
  ['claims to end an epoch that is already over', forgeNextEpoch(first, 0)],
])('G5: an appended epoch that %s is refused', (_, appended) => {
  const epochs = [first, appended];
  const parsed = parseEpochs(formatEpochs(epochs), genesis, deps);
  expect(parsed.ok || parsed.reason).toMatch(/^the proof of epoch 2 is invalid/u);
  expect(() => new ClientIdentity({ genesis, secretKey, epochs }, deps)).toThrow('is invalid');

  const self = 'n1' as NodeId;
  const signer = signerOf({ self, secretKey: testSecretKey(0), ...genesis }, ed25519);
  const evidence = makeEvidence(self, signer, { epoch: 2 });
  expect(new EvidenceChecker(genesis, deps, () => proofs).body(evidence).ok).toBe(true);
  expect(new EvidenceChecker(genesis, deps, () => epochs).body(evidence).ok).toBe(false);
});

test('G5: the result of parseEpochs is not verified again, except for another cluster', () => {
  const parsed = parseEpochs(formatEpochs(proofs), genesis, deps);
  if (!parsed.ok) throw new Error(parsed.reason);
  const { epochs } = parsed;
  const verify = vi.spyOn(ed25519, 'verify');
  expect(new ClientIdentity({ genesis, secretKey, epochs }, deps).configuration.epoch).toBe(2);
  expect(verify).not.toHaveBeenCalled();
  const other = { genesis: new FakeCluster(5).genesis, secretKey, epochs };
  expect(() => new ClientIdentity(other, deps)).toThrow('epochs do not match this genesis');
});
