/** Verifies a backup or a node's directory: its cluster, its epochs (G5), and the snapshot that voters signed (K6). */
import { join } from 'node:path';
import type { Result } from '../base/result.ts';
import type { EpochProof } from '../consensus/model/certificate.ts';
import type { Configuration } from '../consensus/model/configuration.ts';
import type { Entry } from '../consensus/model/entry.ts';
import { hashHeader } from '../consensus/model/header.ts';
import type { Epoch } from '../consensus/model/ids.ts';
import { samePosition, type Position } from '../consensus/model/position.ts';
import { isBlockingSet } from '../consensus/model/quorum.ts';
import type { CompactionRecord } from '../consensus/model/record.ts';
import type { Ed25519 } from '../crypto/ed25519.ts';
import { EpochHistory, verifyEpochs } from '../crypto/epochs.ts';
import { SignatureChecker } from '../crypto/signatures.ts';
import type { VerificationFailure } from '../crypto/verdict.ts';
import { nativeDigest as digest, bestNativeEd25519 } from '../platform/native-crypto.ts';
import { certifiedSnapshotOf, type CertifiedSnapshot } from '../replica/snapshots/checkpoints.ts';
import { EPOCHS_FILE } from '../storage/epochs-file.ts';
import { createWireContext, type WireContext } from '../wire/context.ts';
import { firstFingerprint } from '../wire/fingerprint.ts';
import type { Genesis } from '../wire/genesis.ts';
import { decodeManifest, type SnapshotManifest } from '../wire/snapshot.ts';
import { BackupError } from './backup-error.ts';

export interface BackupVerifyContext {
  readonly genesis: Entry;
  readonly context: WireContext;
  readonly ed25519: Ed25519;
}

interface StateDirectory {
  readonly path: string;
  readonly genesis: Genesis;
  /** The name of the state machine that produced the state. */
  readonly machine: string;
}

/** All `sources` must belong to one cluster. @throws BackupError `other-cluster`, or `unsupported` for plain Raft */
export function backupVerifyContextFor(sources: readonly StateDirectory[]): BackupVerifyContext {
  const [{ genesis, path: first, machine }] = sources as [StateDirectory];
  const { clusterId, document, entry } = genesis;
  if (document.protocol === 'raft')
    throw new BackupError(
      'unsupported',
      first,
      (run) =>
        `belongs to a plain Raft cluster, which has no signed backups. Use ${run.program} export and import instead`,
    );
  for (const { path, genesis: other, machine: name } of sources) {
    if (other.clusterId !== clusterId)
      throw new BackupError(
        'other-cluster',
        path,
        `belongs to a different cluster than ${first}, according to genesis.json`,
      );
    if (name !== machine)
      throw new BackupError(
        'other-cluster',
        path,
        `was written by the state machine ${name}, but ${first} by ${machine}, according to the file 'machine'`,
      );
  }
  return {
    genesis: entry,
    context: createWireContext(genesis, digest),
    ed25519: bestNativeEd25519(),
  };
}

/**
 * Returns the snapshot that the given Checkpoints prove, or null unless f+1 voters of their epoch have signed it.
 * @throws BackupError `unreadable` if the voters of that epoch are unknown
 */
export function findProvenSnapshot(
  { checkpoints }: Pick<CompactionRecord, 'checkpoints'>,
  known: EpochHistory,
  verifier: BackupVerifyContext,
  source: EpochsFileSource,
): CertifiedSnapshot | null {
  const first = checkpoints[0]?.statement;
  if (first === undefined) return null;
  requireKnownEpoch(first.epoch, known, source);
  const signatures = verifiersByEpoch(known, verifier)(first.epoch);
  const valid = checkpoints.filter(
    (signed) =>
      signed.statement.snapshot === first.snapshot &&
      samePosition(signed.statement, first) &&
      signatures.relayed(signed) === null,
  );
  return isBlockingSet(signatures.keyring.voters, new Set(valid.map(({ signer }) => signer)))
    ? certifiedSnapshotOf({ checkpoints: valid })
    : null;
}

/** The directory with `epochs.json`, and where to get another copy of that file. */
interface EpochsFileSource {
  readonly path: string;
  readonly advice: string;
}

/** @throws BackupError `unreadable` */
export function requireKnownEpoch(
  epoch: Epoch,
  known: EpochHistory,
  { path, advice }: EpochsFileSource,
): void {
  if (epoch <= known.configuration.epoch) return;
  throw new BackupError(
    'unreadable',
    join(path, EPOCHS_FILE),
    `is missing, or ends before epoch ${epoch}, whose voters have signed the state. ${advice}`,
  );
}

/** B2: decodes the manifest of a snapshot. Readers use its header, so that must be of the entry that the voters named. */
export function decodeSignedManifest(
  bytes: Uint8Array,
  signed: Position,
): Result<SnapshotManifest> {
  const manifest = decodeManifest(bytes);
  if (!manifest.ok) return manifest;
  const { header } = manifest.value;
  return header.index === signed.index && hashHeader(header, digest) === signed.hash
    ? manifest
    : {
        ok: false,
        reason: `the snapshot is not of the entry ${signed.index} that its signatures name`,
      };
}

/** G5: checks the proofs of epochs. @throws BackupError `not-proven` if one is invalid */
export function verifyStoredEpochs(
  path: string,
  proofs: readonly EpochProof[],
  { genesis, context, ed25519 }: BackupVerifyContext,
): EpochHistory {
  const verified = verifyEpochs({ ...context, entry: genesis }, proofs, { ...context, ed25519 });
  if (!verified.ok) throw invalidProofError(path, verified.reason);
  return new EpochHistory(genesis, verified.value);
}

export function verifiersByEpoch(
  epochs: EpochHistory,
  { context, ed25519 }: BackupVerifyContext,
): VerifierByEpoch {
  const known = new Map<Epoch, SignatureChecker>();
  const pastConfiguration = (epoch: Epoch): Configuration | null =>
    epoch <= epochs.configuration.epoch ? epochs.configurationOf(epoch) : null;
  const make = (epoch: Epoch): SignatureChecker => {
    // An unknown epoch falls back to the genesis, whose keyring rejects statements of any other epoch.
    const epochStart = epochs.beginningOf(epoch);
    const checker = new SignatureChecker(
      { epochStart, pastConfiguration, ...context },
      { ed25519 },
    );
    known.set(epoch, checker);
    return checker;
  };
  return (epoch) => known.get(epoch) ?? make(epoch);
}

export type VerifierByEpoch = (epoch: Epoch) => SignatureChecker;

/** A cluster's genesis, and the proofs of its epochs as far as they are at hand. */
interface NamedCluster {
  readonly genesis: Genesis;
  readonly proofs?: readonly EpochProof[];
}

/** @throws BackupError `other-cluster` unless the cluster `found` in `path` is the `expected` one */
export function requireSameCluster(
  path: string,
  found: NamedCluster,
  expected: NamedCluster & { readonly of: string },
): void {
  if (found.genesis.clusterId === expected.genesis.clusterId) return;
  throw new BackupError(
    'other-cluster',
    path,
    `belongs to the cluster ${formatClusterName(found)}, but ${expected.of} describes ${formatClusterName(expected)}, ` +
      'whose nodes did not sign it. If it is the one that you want, pass the directory of its own cluster',
  );
}

/** Returns, for example, `shop (fingerprint 5d41402abc4b2a76)`, because cluster names need not be unique. */
export function formatClusterName({ genesis, proofs = [] }: NamedCluster): string {
  const fingerprint = firstFingerprint(genesis, proofs, digest);
  return `${genesis.document.name} (fingerprint ${fingerprint.slice(0, 16)})`;
}

export function invalidProofError(path: string, reason: string): BackupError {
  const advice = 'This node is faulty: do not start it, and leave it out of a restore';
  return new BackupError('not-proven', path, `${reason}. ${advice}`);
}

export function describeVerificationFailure(fault: VerificationFailure): string {
  return 'reason' in fault ? fault.reason : 'there is no proof of its epoch';
}
