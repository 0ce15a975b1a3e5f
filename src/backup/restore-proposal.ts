/**
 * B3: the proof that a restored cluster continues the log of an old cluster. The restored cluster's genesis is entry 1,
 * as always. Its next entry, the _founding entry_, follows the last entry of the old log, repeats the configuration,
 * and begins epoch 1. From there on, elections and indexes work as in a cluster that was never restored.
 */
import type { EpochProof } from '../consensus/model/certificate.ts';
import type { EpochChangeReason } from '../consensus/model/change.ts';
import type { Configuration } from '../consensus/model/configuration.ts';
import {
  createEntry,
  positionOf,
  type Entry,
  type HashedHeader,
} from '../consensus/model/entry.ts';
import type {
  ClientId,
  Epoch,
  Hash,
  LogIndex,
  NodeId,
  Signature,
  Term,
} from '../consensus/model/ids.ts';
import type { CompactionRecord } from '../consensus/model/record.ts';
import type { Ed25519 } from '../crypto/ed25519.ts';
import { makeClientSigner, makeSigner } from '../crypto/sign.ts';
import { SignatureChecker } from '../crypto/signatures.ts';
import { nativeDigest as digest, bestNativeEd25519 } from '../platform/native-crypto.ts';
import { encodeBody } from '../wire/body.ts';
import { configurationDigest } from '../wire/change.ts';
import type { Genesis } from '../wire/genesis.ts';
import { encodeEntryContent } from '../wire/payload.ts';
import { entryHasherOf } from '../wire/protocol.ts';

export interface AdministratorKey {
  readonly id: ClientId;
  readonly secretKey: Uint8Array;
}

/**
 * What the voters of a restored cluster sign: the entry that continues the old log, and the snapshot after that entry.
 */
export interface RestoreProposal {
  readonly genesis: Genesis;
  readonly entry: Entry;
  /** The digest of the state after the entry. */
  readonly snapshot: Hash;
}

/**
 * A voter's two signatures on a `RestoreProposal`: its Response commits the entry, and its Checkpoint confirms the
 * snapshot (K2).
 */
export interface RestoreSignatures {
  readonly signer: NodeId;
  readonly response: Signature;
  readonly checkpoint: Signature;
}

const EPOCH = 0 as Epoch;
const NEXT_EPOCH = 1 as Epoch;
const TERM = 1 as Term;

/**
 * N1: the timestamp of the entry that continues the old log: the later of `nowMs` and the last old entry's timestamp.
 * If the old timestamp is ahead of `nowMs` by more than the allowed clock drift, returns `nowMs`.
 */
export function restoreEntryTimestamp(
  { header }: HashedHeader,
  nowMs: number,
  { configuration }: Genesis,
): number {
  const isAhead = header.timestamp > nowMs + configuration.parameters.clockDriftMs;
  return isAhead ? nowMs : Math.max(nowMs, header.timestamp);
}

function nextConfiguration({ configuration }: Genesis): Configuration {
  return { ...configuration, epoch: NEXT_EPOCH };
}

/**
 * Signs the restored cluster's first configuration change as an administrator, in a form that clients of all releases
 * can decode.
 */
export function signRestoredConfiguration(
  genesis: Genesis,
  { id, secretKey }: AdministratorKey,
): EpochChangeReason {
  const { clusterId } = genesis;
  const nextDigest = configurationDigest(nextConfiguration(genesis), digest);
  const sign = makeClientSigner(
    { self: id, secretKey, clusterId },
    { ed25519: bestNativeEd25519() },
  );
  const signature = sign({ kind: 'change', configurationDigest: nextDigest });
  return { type: 'signed', digest: nextDigest, signatures: [{ client: id, signature }] };
}

/** Builds the founding entry, which follows `last`, the last entry of the old log. */
export function buildRestoredClusterEntry(
  genesis: Genesis,
  last: HashedHeader,
  timestamp: number,
  reason: EpochChangeReason,
): Entry {
  const content = {
    kind: 'configuration',
    configuration: nextConfiguration(genesis),
    reason,
  } as const;
  const index = (last.header.index + 1) as LogIndex;
  const fields = {
    index,
    epoch: EPOCH,
    term: TERM,
    parent: last.hash,
    kind: 'configuration',
    timestamp,
  } as const;
  const hasher = entryHasherOf(genesis.document.protocol, digest);
  return createEntry(fields, encodeEntryContent(content), content, hasher);
}

function statementsOf({ entry, snapshot }: RestoreProposal) {
  const position = positionOf(entry);
  const keepsFrom = (position.index + 1) as LogIndex;
  return {
    response: {
      kind: 'append-entries-response',
      epoch: EPOCH,
      term: TERM,
      accepted: position,
      prepared: position,
    },
    checkpoint: { kind: 'checkpoint', epoch: NEXT_EPOCH, ...position, snapshot, keepsFrom },
  } as const;
}

export function signRestoreProposal(
  founding: RestoreProposal,
  self: NodeId,
  secretKey: Uint8Array,
  ed25519: Ed25519 = bestNativeEd25519(),
): RestoreSignatures {
  const { clusterId } = founding.genesis;
  const signer = makeSigner({ self, secretKey, clusterId, digest }, { ed25519, encodeBody });
  const { response, checkpoint } = statementsOf(founding);
  return {
    signer: self,
    response: signer.sign(response).signature,
    checkpoint: signer.sign(checkpoint).signature,
  };
}

/** Whether a voter of the new cluster has signed exactly this entry and snapshot. */
export function verifyRestoreSignatures(
  founding: RestoreProposal,
  signed: RestoreSignatures,
): boolean {
  const { genesis, entry } = founding;
  const checkerAfter = (epochStart: Entry): SignatureChecker =>
    new SignatureChecker(
      { epochStart, clusterId: genesis.clusterId, digest },
      { ed25519: bestNativeEd25519() },
    );
  const { signer } = signed;
  const { response, checkpoint } = statementsOf(founding);
  return (
    checkerAfter(genesis.entry).voter({
      signer,
      statement: response,
      signature: signed.response,
    }) === null &&
    checkerAfter(entry).voter({ signer, statement: checkpoint, signature: signed.checkpoint }) ===
      null
  );
}

/**
 * Builds the proof of epoch 1, and the compaction record with which the new logs begin. `signatures` must come from a
 * quorum of distinct voters.
 */
export function certifyRestoreProposal(
  founding: RestoreProposal,
  signatures: readonly RestoreSignatures[],
): { readonly proof: EpochProof; readonly base: CompactionRecord } {
  const { entry } = founding;
  const { header, hash } = entry;
  const { response, checkpoint } = statementsOf(founding);
  const sorted = signatures.toSorted((a, b) => (a.signer < b.signer ? -1 : 1));
  const responses = sorted.map(({ signer, response: signature }) => ({
    signer,
    statement: response,
    signature,
  }));
  const checkpoints = sorted.map(({ signer, checkpoint: signature }) => ({
    signer,
    statement: checkpoint,
    signature,
  }));
  return {
    proof: {
      entry,
      headers: [],
      certificate: { phase: 'commit', headers: [header], hash, responses },
    },
    base: { header, checkpoints },
  };
}
