/**
 * B2: keys that a cluster has replaced may be stolen. So they prove nothing from after the end of their epoch, and
 * whatever else they prove gets a warning, as a receipt does (R3).
 */
import { join } from 'node:path';
import { formatList } from '../base/text.ts';
import type { Configuration } from '../consensus/model/configuration.ts';
import { checkpointOf, positionOf, type Entry } from '../consensus/model/entry.ts';
import type { EntryHeader } from '../consensus/model/header.ts';
import type { Epoch, NodeId } from '../consensus/model/ids.ts';
import { samePosition, type Position } from '../consensus/model/position.ts';
import { EpochHistory } from '../crypto/epochs.ts';
import type { CertifiedSnapshot } from '../replica/snapshots/checkpoints.ts';
import { EPOCHS_FILE, readEpochsFileLeniently } from '../storage/epochs-file.ts';
import type { Genesis } from '../wire/genesis.ts';
import { BackupError } from './backup-error.ts';
import type { StoppedNodeLog } from './offline-log.ts';

/** Verified epochs, and the file or directory that has their proofs. */
interface StoredEpochs {
  readonly path: string;
  readonly epochs: EpochHistory;
}

/**
 * The snapshot, the committed log or the uncommitted `tail` in the directory `path`, and the keys of `epochs` with which
 * it was verified.
 */
export interface SignedPrefix extends StoredEpochs {
  readonly kind: 'snapshot' | 'log' | 'tail';
  readonly epoch: Epoch;
  readonly signers: readonly NodeId[];
  readonly last: Position;
  /** The header of `last`. It may be missing if a prefix of the same log reaches further. */
  readonly header: EntryHeader | undefined;
}

export function snapshotPrefix(
  { path, epochs }: StoredEpochs,
  { checkpoints, index, hash }: CertifiedSnapshot,
  header: EntryHeader | undefined,
): SignedPrefix {
  const { epoch } = checkpointOf(checkpoints);
  const signers = checkpoints.map(({ signer }) => signer);
  return { kind: 'snapshot', path, epochs, epoch, signers, last: { index, hash }, header };
}

export function prefixesOfLog(log: StoppedNodeLog): readonly SignedPrefix[] {
  const { path, epochs, known, snapshot } = log;
  const { recent, tail, committed: last } = log.recovered;
  const headerAt = ({ hash }: Position): EntryHeader | undefined =>
    [...recent, ...tail].find((entry) => entry.hash === hash)?.header;
  const { epoch, voters: signers } = epochs.configuration;
  const entries = { kind: 'log', path, epoch, signers, last, header: headerAt(last) } as const;
  return [
    ...(snapshot ? [snapshotPrefix({ path, epochs: known }, snapshot, headerAt(snapshot))] : []),
    // The log and `epochs.json` each have proofs of epochs, which must agree.
    ...[epochs, known].map((each) => ({ ...entries, epochs: each })),
  ];
}

/**
 * B4: the uncommitted entries that a restore would execute. Entries that open terms do not count, because they hold no
 * write, and may follow the end of an epoch (G2).
 */
export function prefixOfTail(
  { path, epochs }: StoredEpochs,
  tail: readonly Entry[],
): readonly SignedPrefix[] {
  const entry = tail.findLast(({ header }) => header.kind !== 'term');
  if (entry === undefined) return [];
  const { header } = entry;
  const last = positionOf(entry);
  return [{ kind: 'tail', path, epochs, epoch: header.epoch, signers: [], last, header }];
}

export interface FormerKeysReport {
  /** The newest configuration that the source or the operator's directory proves. */
  readonly newest: Configuration;
  /** The signers whose keys the newest known epoch does not list. */
  readonly replaced: readonly NodeId[];
  readonly warnings: readonly string[];
}

const FORGERY_ADVICE =
  'Either former keys of voters have signed a forgery, or more nodes have lied than the cluster tolerates. Use only files whose origin you trust';
const STALE_TAIL_ADVICE =
  'So the cluster has never committed them: the node was cut off, or somebody has added them. Start the node so that it catches up, or use a log or a backup of a later epoch. If no other log is left, restore without --request leaves these entries out';

/**
 * Compares each prefix with all `known` epochs, because a forger omits or forks those in its own directory.
 * @throws BackupError `not-proven`, `forked`
 */
export function requireWithinEpochs(
  prefixes: readonly SignedPrefix[],
  known: readonly StoredEpochs[] = prefixes,
): void {
  for (const prefix of prefixes)
    for (const other of known) {
      const conflict = findForkedEpoch(prefix, other) ?? findExceededEpoch(prefix, other);
      if (conflict === null) continue;
      const advice = prefix.kind === 'tail' ? STALE_TAIL_ADVICE : FORGERY_ADVICE;
      throw new BackupError(
        prefix.kind === 'log' ? 'forked' : 'not-proven',
        prefix.path,
        `${conflict}. ${advice}`,
      );
    }
}

function findForkedEpoch({ epochs }: SignedPrefix, other: StoredEpochs): string | null {
  const shared = Math.min(epochs.configuration.epoch, other.epochs.configuration.epoch);
  for (let epoch = 1 as Epoch; epoch <= shared; epoch++)
    if (epochs.beginningOf(epoch).hash !== other.epochs.beginningOf(epoch).hash)
      return `begins epoch ${epoch} with a different entry than ${other.path}`;
  return null;
}

function findExceededEpoch(
  { kind, epoch, last, header }: SignedPrefix,
  { path, epochs }: StoredEpochs,
): string | null {
  const signed =
    kind === 'tail'
      ? `has uncommitted entries of epoch ${epoch} up to entry ${last.index}`
      : `its ${kind} up to entry ${last.index} is signed by voters of epoch ${epoch}`;
  if (header !== undefined && header.epoch > epoch)
    return `${signed}, but that entry is of epoch ${header.epoch}`;
  const end = epochs.proofOf((epoch + 1) as Epoch)?.entry;
  if (end === undefined || samePosition(last, positionOf(end))) return null;
  return passesEnd({ index: last.index, timestamp: header?.timestamp ?? 0 }, end.header)
    ? `${signed}, but ${path} proves that this epoch had already ended, with entry ${end.header.index}`
    : null;
}

/** Whether an entry cannot precede the `end` of its epoch, by index or by time. */
export function passesEnd(
  { index, timestamp }: Pick<EntryHeader, 'index' | 'timestamp'>,
  end: EntryHeader,
): boolean {
  return index >= end.index || timestamp > end.timestamp;
}

/**
 * Compares the prefixes with the epochs in the operator's own directory of the cluster, unless that is null.
 * @throws BackupError `not-proven`, `forked`; DiskError
 */
export async function checkFormerKeys(
  { genesis, prefixes }: { readonly genesis: Genesis; readonly prefixes: readonly SignedPrefix[] },
  directory: string | null,
): Promise<FormerKeysReport> {
  const own: StoredEpochs[] = [];
  const warnings = new Set<string>();
  if (directory !== null) {
    const { proofs, damage } = await readEpochsFileLeniently(directory, genesis);
    own.push({
      path: join(directory, EPOCHS_FILE),
      epochs: new EpochHistory(genesis.entry, proofs),
    });
    if (damage !== null) warnings.add(`cannot tell which keys were replaced: ${damage}`);
  }
  requireWithinEpochs(prefixes, own);
  const newest = [...own, ...prefixes]
    .map(({ epochs }) => epochs)
    .reduce((a, b) => (b.configuration.epoch > a.configuration.epoch ? b : a));
  for (const prefix of prefixes) {
    const replaced = newest.replacedSince(prefix.epoch, prefix.signers);
    if (replaced.length === 0) continue;
    const { index } = newest.beginningOf((prefix.epoch + 1) as Epoch).header;
    warnings.add(
      `${prefix.path} is signed in epoch ${prefix.epoch}, which ended with entry ${index}, and the keys of ${formatList(replaced)} have been replaced since. ` +
        'Anyone who has kept the keys of f+1 voters could have forged it. Use it only if you trust its origin',
    );
  }
  const replaced = new Set(
    prefixes.flatMap((prefix) => newest.replacedSince(prefix.epoch, prefix.signers)),
  );
  return { newest: newest.configuration, replaced: [...replaced], warnings: [...warnings] };
}
