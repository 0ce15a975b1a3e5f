/**
 * G5: the fingerprint of a cluster is a hash over the genesis and every epoch. The cluster id alone could not
 * authenticate the epochs, because former voters can forge other ones for the same genesis.
 */
import { utf8 } from '../base/bytes.ts';
import type { EpochProof } from '../consensus/model/certificate.ts';
import type { HashFunction } from '../consensus/model/ids.ts';
import type { Genesis } from './genesis.ts';

/** One fingerprint for each epoch, the newest last. */
export function fingerprintsOf(
  genesis: Genesis,
  proofs: readonly EpochProof[],
  digest: HashFunction,
): readonly string[] {
  // The genesis nonce is hashed in, because a handshake reveals the cluster id to anyone, but never the nonce. So the
  // id alone gives no access to the files.
  let last = genesis.document.nonce;
  const hashes = [genesis.clusterId, ...proofs.map(({ entry }) => entry.hash)];
  return hashes.map((hash) => (last = digest(utf8(`tangaroa fingerprint\n${last}\n${hash}`))));
}

/**
 * The fingerprint that the parties compared when they made the cluster. Errors about another cluster show this one,
 * because it never changes. If they restored it together, it covers the founding entry (B3).
 */
export function firstFingerprint(
  genesis: Genesis,
  [first]: readonly EpochProof[],
  digest: HashFunction,
): string {
  const content = first?.entry.content;
  const isRestored = content?.kind === 'configuration' && content.reason.type === 'restored';
  return fingerprintsOf(genesis, first && isRestored ? [first] : [], digest).at(-1) as string;
}
