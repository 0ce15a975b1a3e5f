/**
 * Counts the hashes and signature checks for one request, because a node handles many thousands of requests a second.
 */
import { expect, test } from 'vitest';
import type { HashFunction } from '../../src/consensus/model/ids.ts';
import { portableDigest } from '../../src/crypto/digest.ts';
import { MessageVerifier } from '../../src/crypto/verify.ts';
import { decodeRequest } from '../../src/wire/request.ts';
import { makeTestCluster, requestOf } from '../../scripts/lib/fixtures/crypto.ts';

test('M6: a node hashes a request twice, and checks its signature once', () => {
  const cluster = makeTestCluster(4);
  const { bytes } = requestOf(cluster, { session: '0123456789abcdef' });
  let hashes = 0;
  const digest: HashFunction = (data) => {
    hashes++;
    return portableDigest(data);
  };
  const { genesis: epochStart, clusterId, ed25519 } = cluster;
  const verifier = new MessageVerifier({ epochStart, clusterId, digest }, { ed25519 });
  // The request first comes from its client, and then in an entry of the leader.
  for (const times of [1, 2]) {
    const decoded = decodeRequest(bytes, { clusterId, digest });
    if (!decoded.ok) throw new Error(decoded.reason);
    expect(verifier.request(decoded.value).type).toBe('verified');
    expect(hashes).toBe(2 * times);
  }
  expect(verifier.checked).toBe(1);
});
