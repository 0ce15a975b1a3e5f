/**
 * B4: reads the log of a stopped node, even if records are lost. The node will never run again, so its records of
 * accepted and prepared entries are used only to find out which entries existed.
 */
import type { DecodeResult } from '../base/binary.ts';
import { limits } from '../base/limits.ts';
import { sanitizeRemoteText } from '../base/text.ts';
import {
  certifiedPosition,
  certificateRankOf,
  type CommitCertificate,
  type EpochProof,
} from '../consensus/model/certificate.ts';
import { positionOf, parentPosition, type Entry } from '../consensus/model/entry.ts';
import { hashHeader, type EntryHeader } from '../consensus/model/header.ts';
import {
  isNodeId,
  ZERO_HASH,
  type Epoch,
  type Hash,
  type LogIndex,
  type NodeId,
} from '../consensus/model/ids.ts';
import type { PeerMessage, TermProof } from '../consensus/model/message.ts';
import type { Position } from '../consensus/model/position.ts';
import type { CompactionRecord, RecoveredState } from '../consensus/model/record.ts';
import { checkCertificate, checkVoteBundle } from '../crypto/certificates.ts';
import type { EpochHistory } from '../crypto/epochs.ts';
import type { SignatureChecker } from '../crypto/signatures.ts';
import type { CertifiedSnapshot } from '../replica/snapshots/checkpoints.ts';
import type { SnapshotPartStore } from '../replica/snapshots/ports.ts';
import { readLogValue, scanLogRange, type LogDatabase } from '../storage/log-database.ts';
import { readEntryChain } from '../storage/log-entries.ts';
import { DamageError, LostEntriesError } from '../storage/log-errors.ts';
import {
  ACCEPTED_POSITION_RECORD,
  LOG_START_RECORD,
  commitCertKeyRange,
  decodeHaltRecord,
  decodeLogMetadata,
  entryKey,
  HALT_RECORD,
  logIndexOfKey,
  LOG_METADATA_RECORD,
  PREPARE_CERTIFICATE_RECORD,
  TERM_RECORD,
  type LogOwnerIdentity,
  type SingletonRecord,
} from '../storage/log-records.ts';
import { readEpochsFromLog } from '../storage/log-epochs.ts';
import { recoverLog } from '../storage/log-recovery.ts';
import type { WireContext } from '../wire/context.ts';
import { decodePeerMessage } from '../wire/peer.ts';
import {
  decodeAcceptedRecord,
  decodeCompactionRecord,
  decodeCertificateRecord,
  decodeCommitRecord,
  decodeEntryRecord,
  decodeTermRecord,
  encodeEntryRecord,
} from '../wire/record.ts';
import { BackupError } from './backup-error.ts';
import { copyLostProofs, findNewestEpoch } from './lost-proofs.ts';
import {
  decodeSignedManifest,
  invalidProofError,
  verifyStoredEpochs,
  findProvenSnapshot,
  describeVerificationFailure,
  verifiersByEpoch,
  type BackupVerifyContext,
  type VerifierByEpoch,
} from './proven-snapshot.ts';

/** A working copy of a node's log, which recovery may modify. */
export interface StoppedNodeLogCopy {
  /** The path of the node's directory, for error messages. */
  readonly path: string;
  readonly database: LogDatabase;
  readonly damage: string | null;
  /** The proofs of epochs from the node's `epochs.json`. */
  readonly proofs: readonly EpochProof[];
  readonly parts?: Pick<SnapshotPartStore, 'read'>;
}

export interface StoppedNodeLog extends StoppedNodeLogCopy {
  readonly node: NodeId;
  readonly owner: LogOwnerIdentity;
  readonly recovered: RecoveredState;
  /** The epochs that the log has reached. */
  readonly epochs: EpochHistory;
  /**
   * The epochs needed to verify the log. They may go beyond `epochs`, because voters of a later epoch may have signed
   * the log's snapshot, or the certificate that came with it (K6).
   */
  readonly known: EpochHistory;
  /** K4: the record of the last compaction, after which the log begins; null if the log begins with the genesis. */
  readonly base: CompactionRecord | null;
  /** The snapshot that the log refers to; null if the log was never compacted. */
  readonly snapshot: CertifiedSnapshot | null;
  /** The hashes that the log's commit certificates prove, by index. */
  readonly certified: ReadonlyMap<LogIndex, Hash>;
  /** E5: the valid certificates that the node stored when it halted. They may be newer than those of the log (D4). */
  readonly haltCertificates: readonly CommitCertificate[];
  /** E5: whether the node has halted with `forked`. */
  readonly isForked: boolean;
  /** Describes invalid votes in the node's term record or halt; null if there are none. */
  readonly forgedElection: string | null;
  /** False if anything suggests that the log has lost a record. */
  readonly isComplete: boolean;
  readonly warnings: readonly string[];
}

export const COPY_EPOCHS_ADVICE = 'Copy it from another node or from the directory of the cluster';

type Decode<T> = (value: Uint8Array, context: WireContext) => DecodeResult<T>;

/**
 * `others` are other nodes' logs, from which lost entries are copied (D6). If `others` is null, any loss or damage is
 * an error (B5).
 * @throws BackupError `unreadable`, `not-proven`; DamageError
 */
export async function readStoppedNodeLog(
  copy: StoppedNodeLogCopy,
  others: readonly StoppedNodeLogCopy[] | null,
  verifier: BackupVerifyContext,
): Promise<StoppedNodeLog> {
  const { path, database, damage } = copy;
  const { genesis, context } = verifier;
  const warnings: string[] =
    damage === null ? [] : [`its log was damaged: ${sanitizeRemoteText(damage)}`];
  let isComplete = damage === null;
  const noteLoss = (warning: string): void => {
    isComplete = false;
    warnings.push(warning);
  };
  /** Returns null if the record is missing or cannot be read. */
  const readRecord = async <T>(
    { key, name }: SingletonRecord,
    decode: Decode<T>,
  ): Promise<T | null> => {
    const value = await readLogValue(database, key);
    const decoded = value === null ? null : decode(value, context);
    if (decoded?.ok !== false) return decoded?.value ?? null;
    const reason = `cannot be read: ${decoded.reason}`;
    if (others === null) throw new DamageError(name, reason);
    noteLoss(`${name} ${reason}`);
    return null;
  };
  const meta = await readRecord(LOG_METADATA_RECORD, decodeLogMetadata);
  if (meta === null || !isNodeId(meta.owner.id))
    throw new BackupError('unreadable', path, 'contains no node log, or has lost its first record');
  if (meta.clusterId !== context.clusterId)
    throw new BackupError(
      'other-cluster',
      path,
      `holds the log of another cluster, ${meta.clusterId}, than its genesis.json describes`,
    );
  const halt = await readRecord(HALT_RECORD, decodeHaltRecord);
  if (halt !== null)
    warnings.push(sanitizeRemoteText(`the node halted (${halt.code}): ${halt.text}`));
  let base = await readRecord(LOG_START_RECORD, decodeCompactionRecord);
  if (base === null && meta.isCut && !isComplete)
    throw new DamageError(LOG_START_RECORD.name, 'is missing');
  const used = damage === null ? 0 : await findNewestEpoch(database, context);
  const newest = Math.max(meta.epoch, used) as Epoch;
  const lists = [copy, ...(others ?? [])].map((each) => each.proofs);
  if (others !== null) await copyLostProofs(database, lists, newest, context);
  const stored = await readEpochsFromLog(database, verifier, newest);
  const epochs = verifyStoredEpochs(path, stored.proofsAfter(0 as Epoch), verifier);
  const signedIn = base?.checkpoints[0]?.statement.epoch ?? 0;
  const { epoch } = epochs.configuration;
  const proofs = lists.find(({ length }) => Math.max(length, epoch) >= signedIn) ?? copy.proofs;
  const known = proofs.length > epoch ? verifyStoredEpochs(path, proofs, verifier) : epochs;
  const snapshot =
    base && findProvenSnapshot(base, known, verifier, { path, advice: COPY_EPOCHS_ADVICE });
  const isProven =
    base === null ? !meta.isCut : snapshot !== null && leadsTo(base, snapshot, verifier);
  if (!isProven)
    throw new BackupError(
      'not-proven',
      path,
      'holds a truncated log, but no signed snapshot of the entries before it',
    );
  const checkerOf = verifiersByEpoch(epochs, verifier);
  const haltProofs = decodeHaltProofs(halt?.proof ?? [], context);
  const haltCertificates = haltProofs
    .flatMap(({ commit }) => commit ?? [])
    .filter((one) => checkCertificate(one, checkerOf(epoch)) === null);
  const certified = await verifyCommitCertificates(copy, checkerOf, verifier, others === null);
  const promises: Promises = {
    term: await readRecord(TERM_RECORD, decodeTermRecord),
    accepted: await readRecord(ACCEPTED_POSITION_RECORD, decodeAcceptedRecord),
    prepared: await readRecord(PREPARE_CERTIFICATE_RECORD, decodeCertificateRecord),
  };
  const applied: Position = snapshot ?? { index: 0 as LogIndex, hash: ZERO_HASH };
  // During a recovery, damaged certificates are ignored, because other logs have copies.
  const options = { genesis, context, applied, damage: others === null ? null : (damage ?? '') };
  const recover = async (promised: Promises): Promise<RecoveredState> => {
    for (;;)
      try {
        const rest = { vote: null, epoch: 0 as Epoch, base };
        return await recoverLog(database, options, { ...promised, ...rest });
      } catch (error) {
        if (others === null || !(error instanceof LostEntriesError)) throw error;
        if (await copyLostEntries(error, copy, others, verifier)) continue;
        const isReplaced = snapshot !== null && error.to.index <= snapshot.index;
        const header = isReplaced ? await readSnapshotHeader(snapshot, others) : null;
        if (base !== null && header !== null) {
          warnings.push(`its entry ${error.to.index} is lost, but its snapshot replaces it`);
          base = { ...base, header };
          continue;
        }
        if (promised === NO_PROMISES)
          throw new BackupError(
            'unreadable',
            path,
            `has lost entry ${error.to.index}, which was committed, and no given directory has it. Add the directories of other nodes, or leave this one out`,
            error,
          );
        noteLoss(`its entry ${error.to.index} is lost, and none of the given directories has it`);
        return recover(NO_PROMISES);
      }
  };
  const recovered = await recover(promises);
  const termProofs = [recovered.term?.proof, ...haltProofs.map(({ term }) => term)];
  const forgedElection = findForgedElection(termProofs, checkerOf(epoch));
  if (forgedElection !== null) warnings.push(forgedElection);
  const { owner } = meta;
  const isForked = halt?.code === 'forked';
  const proven = { epochs, known, base, snapshot, certified, haltCertificates };
  return {
    ...copy,
    ...proven,
    node: owner.id,
    owner,
    recovered,
    isForked,
    forgedElection,
    isComplete: isComplete && halt?.code !== 'restored-copy',
    warnings,
  };
}

function decodeHaltProofs(
  messages: readonly Uint8Array[],
  context: WireContext,
): readonly Extract<PeerMessage, { kind: 'proof' }>['body'][] {
  return messages.flatMap((bytes) => {
    const decoded = decodePeerMessage(bytes, context);
    return decoded.ok && decoded.value.kind === 'proof' ? decoded.value.body : [];
  });
}

function findForgedElection(
  proofs: readonly (TermProof | undefined)[],
  signatures: SignatureChecker,
): string | null {
  for (const proof of proofs) {
    if (proof?.type !== 'bundle' || checkVoteBundle(proof.bundle, signatures) === null) continue;
    return `the node accepted a forged election for term ${proof.bundle.votes[0]?.statement.term}`;
  }
  return null;
}

/**
 * K4: whether the signed snapshot vouches for the log's compaction record, which is unsigned. The snapshot must be of
 * the record's entry, or of a later one.
 */
function leadsTo(
  { header }: CompactionRecord,
  { index, hash }: CertifiedSnapshot,
  { context }: BackupVerifyContext,
): boolean {
  return (
    header.index < index || (header.index === index && hashHeader(header, context.digest) === hash)
  );
}

/**
 * Verifies the commit certificates of all epochs, because each one commits the entries below it. Returns the certified
 * hashes. With `isStrict`, an unreadable certificate is an error.
 */
async function verifyCommitCertificates(
  { path, database }: StoppedNodeLogCopy,
  checkerOf: VerifierByEpoch,
  { context }: BackupVerifyContext,
  isStrict: boolean,
): Promise<ReadonlyMap<LogIndex, Hash>> {
  const certified = new Map<LogIndex, Hash>();
  for await (const [key, value] of scanLogRange(database, commitCertKeyRange(0))) {
    const name = `the commit certificate of entry ${logIndexOfKey(key)}`;
    const decoded = decodeCommitRecord(value, context);
    if (!decoded.ok && !isStrict) continue;
    if (!decoded.ok)
      throw new BackupError(
        'unreadable',
        path,
        `${name} cannot be read: ${decoded.reason}. The log is damaged: start the node, and its peers repair it`,
      );
    const fault = checkCertificate(
      decoded.value,
      checkerOf(certificateRankOf(decoded.value).epoch),
    );
    if (fault !== null)
      throw invalidProofError(path, `${name} is invalid: ${describeVerificationFailure(fault)}`);
    const { index, hash } = certifiedPosition(decoded.value);
    certified.set(index, hash);
  }
  return certified;
}

/** The header of the snapshot's last entry; null if no directory has the snapshot's manifest. */
async function readSnapshotHeader(
  signed: CertifiedSnapshot,
  copies: readonly StoppedNodeLogCopy[],
): Promise<EntryHeader | null> {
  for (const { parts } of copies) {
    const bytes = await parts?.read(signed.snapshot);
    const manifest = bytes && decodeSignedManifest(bytes, signed);
    if (manifest?.ok === true) return manifest.value.header;
  }
  return null;
}

type Promises = Pick<RecoveredState, 'term' | 'accepted' | 'prepared'>;
const NO_PROMISES: Promises = { term: null, accepted: null, prepared: null };

/** D6, offline: copies lost entries from other logs, from the highest down, until no log has the next one. */
async function copyLostEntries(
  { from, to }: LostEntriesError,
  { database }: StoppedNodeLogCopy,
  others: readonly StoppedNodeLogCopy[],
  { genesis, context }: BackupVerifyContext,
): Promise<boolean> {
  const find = async (position: Position): Promise<Entry | null> => {
    if (position.hash === genesis.hash) return genesis;
    for (const other of others) {
      const value = await readLogValue(other.database, entryKey(position));
      const decoded = value && decodeEntryRecord(value, context);
      if (decoded?.ok === true && decoded.value.hash === position.hash) return decoded.value;
    }
    return null;
  };
  const found: Entry[] = [];
  for (let next = to; next.index >= from;) {
    const entry = await find(next);
    if (entry === null) break;
    found.push(entry);
    next = parentPosition(entry.header);
  }
  const batch = database.batch();
  for (const entry of found) batch.put(entryKey(positionOf(entry)), encodeEntryRecord(entry));
  await batch.write({ sync: false });
  return found.length > 0;
}

/**
 * Reads one batch of entries from `from` on, along the chain that ends at `to`. Empty if the log begins above `from`.
 */
export async function readLogEntries(
  { database, base }: StoppedNodeLog,
  from: LogIndex,
  to: Position,
  context: WireContext,
): Promise<readonly Entry[]> {
  if (from <= (base?.header.index ?? 0)) return [];
  const bounds = { from, to, countMax: limits.fetchEntriesMax, bytesMax: limits.fetchBytesMax };
  return readEntryChain(database, bounds, (value) => decodeEntryRecord(value, context));
}
