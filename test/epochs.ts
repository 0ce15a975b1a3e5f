/** Makes successive epochs with valid proofs (G5). */
import { utf8 } from '../src/base/bytes.ts';
import type { EpochProof } from '../src/consensus/model/certificate.ts';
import type { Configuration } from '../src/consensus/model/configuration.ts';
import { positionOf } from '../src/consensus/model/entry.ts';
import {
  ZERO_HASH,
  type ClientId,
  type ClusterId,
  type Epoch,
  type LogIndex,
  type NodeId,
  type Term,
} from '../src/consensus/model/ids.ts';
import { quorumSize } from '../src/consensus/model/quorum.ts';
import { portableDigest as digest } from '../src/crypto/digest.ts';
import type { Ed25519 } from '../src/crypto/ed25519.ts';
import { EpochHistory } from '../src/crypto/epochs.ts';
import { makeSigner } from '../src/crypto/sign.ts';
import { encodeBody } from '../src/wire/body.ts';
import { configurationDigest } from '../src/wire/change.ts';
import { entryOn } from './fixtures-crypto.ts';
import { makeEntry } from '../scripts/sim/simulator/make-entry.ts';

/** The epochs that a new node knows: a genesis with this configuration. */
export function epochsOf(configuration: Configuration): EpochHistory {
  const fields = {
    index: 1 as LogIndex,
    epoch: 0 as Epoch,
    term: 0 as Term,
    parent: ZERO_HASH,
    kind: 'configuration',
    timestamp: 0,
  } as const;
  const content = { kind: 'configuration', configuration, reason: { type: 'genesis' } } as const;
  return new EpochHistory(makeEntry(fields, utf8('genesis'), content, digest));
}

export interface ProofSigners {
  readonly clusterId: ClusterId;
  readonly ed25519: Ed25519;
  readonly secretOf: (voter: NodeId) => Uint8Array;
}

/** Proves the epoch after the newest one. Its configuration is the present one with `change`. */
export function proveNextEpoch(
  { current, configuration: present }: EpochHistory,
  change: Partial<Configuration>,
  { clusterId, ed25519, secretOf }: ProofSigners,
): EpochProof {
  const { epoch, voters } = present;
  const configuration = { ...present, ...change, epoch: (epoch + 1) as Epoch };
  // The quorum has already checked the administrators' signatures, so these are invalid.
  const signatures = [{ client: 'ad'.repeat(32) as ClientId, signature: new Uint8Array(64) }];
  const reason = {
    type: 'signed',
    digest: configurationDigest(configuration, digest),
    signatures,
  } as const;
  const term = (current.header.term + 1) as Term;
  const content = { kind: 'configuration', configuration, reason } as const;
  const entry = entryOn(current, content, { epoch, term });
  const position = positionOf(entry);
  const responses = voters.slice(0, quorumSize(voters.length)).map((self) => {
    const signer = makeSigner(
      { self, secretKey: secretOf(self), clusterId, digest },
      { ed25519, encodeBody },
    );
    const kind = 'append-entries-response' as const;
    return signer.sign({ kind, epoch, term, accepted: position, prepared: position });
  });
  const { header, hash } = entry;
  return {
    entry,
    headers: [],
    certificate: { phase: 'commit', headers: [header], hash, responses },
  };
}

/**
 * Forges the epoch after that of `proof`, and reuses the certificate of `proof`. `ends` is the epoch that it claims to
 * end.
 */
export function forgeNextEpoch(
  proof: EpochProof,
  ends: number = proof.entry.header.epoch + 1,
): EpochProof {
  const { entry } = proof;
  if (entry.content.kind !== 'configuration') throw new Error('a proof has a configuration');
  const { configuration: present } = entry.content;
  const configuration = { ...present, epoch: (present.epoch + 1) as Epoch };
  const content = { ...entry.content, configuration };
  return { ...proof, entry: entryOn(entry, content, { epoch: ends }) };
}
