/** B7: finds the signed states from which the stored entries lead to the last committed one. */
import { join } from 'node:path';
import {
  checkpointOf,
  configurationOfEntry,
  type CheckpointCertificate,
} from '../../consensus/model/entry.ts';
import type { EntryHeader } from '../../consensus/model/header.ts';
import type { Epoch, Hash } from '../../consensus/model/ids.ts';
import type { CertifiedSnapshot } from '../../replica/snapshots/checkpoints.ts';
import { SNAPSHOTS_DIRECTORY } from '../../storage/data-directory.ts';
import { readKeptRecords } from '../../storage/kept-snapshots.ts';
import { configurationDigest } from '../../wire/change.ts';
import { mayBeCheckpointEntry } from '../../wire/entry.ts';
import type { SnapshotManifest } from '../../wire/snapshot.ts';
import { decodeSignedManifest, findProvenSnapshot } from '../proven-snapshot.ts';
import type { LogCopy } from './log-copy.ts';

export interface ReplayStart {
  /** The last entry that the state includes. */
  readonly header: EntryHeader;
  /** Null for the genesis. */
  readonly snapshot: {
    readonly signed: CertifiedSnapshot;
    readonly manifest: SnapshotManifest;
    /** Whether a committed entry has its Checkpoints (K3). Otherwise former keys may have signed it (B2). */
    readonly isCommitted: boolean;
  } | null;
}

interface Candidate {
  readonly checkpoints: CheckpointCertificate;
  readonly isCommitted: boolean;
}

/**
 * Yields the newest first. A lost or altered entry only ends the search, because a node neither needs nor repairs what
 * lies below its base record. `onEntry` gets the index of each entry on the way.
 */
export async function* findReplayStarts(
  copy: LogCopy,
  onEntry: (index: number) => Promise<void> | undefined,
): AsyncGenerator<ReplayStart, void, undefined> {
  const { node, log, verifier } = copy.proven;
  const candidates = await uncommittedCandidates(copy);
  const startAt = async (hash: Hash): Promise<readonly ReplayStart[]> => {
    if (hash === verifier.genesis.hash)
      return [{ header: verifier.genesis.header, snapshot: null }];
    const candidate = candidates.get(hash);
    candidates.delete(hash);
    return candidate === undefined ? [] : prove(copy, candidate);
  };
  yield* await startAt(log.recovered.committed.hash);
  for await (const entry of copy.descend()) {
    const { header } = entry;
    if (header.index <= verifier.genesis.header.index) return;
    await onEntry(header.index);
    if (mayBeCheckpointEntry(entry) && entry.content.kind === 'checkpoint') {
      const { checkpoints } = entry.content;
      const { hash, snapshot } = checkpointOf(checkpoints);
      // The quorum's word overrules a file, even if its snapshot is gone.
      if (node.parts.has(snapshot)) candidates.set(hash, { checkpoints, isCommitted: true });
      else candidates.delete(hash);
    }
    if (candidates.has(header.parent) || header.parent === verifier.genesis.hash)
      yield* await startAt(header.parent);
  }
}

/**
 * The snapshots that need no checkpoint entry: the first one of a restored cluster (B3), and the named one if the
 * present voters have signed it. A node that has just installed that one may lack the entry (K6).
 */
async function uncommittedCandidates(copy: LogCopy): Promise<Map<Hash, Candidate>> {
  const { node, log, verifier } = copy.proven;
  const founding = foundingHashOf(copy);
  const kept = await readKeptRecords(join(node.path, SNAPSHOTS_DIRECTORY), verifier.context);
  const candidates = new Map<Hash, Candidate>();
  for (const record of log.base === null ? kept : [...kept, log.base]) {
    const { checkpoints } = record;
    const { hash, epoch } = checkpointOf(checkpoints);
    if (hash === founding || (record === log.base && epoch >= log.epochs.configuration.epoch))
      candidates.set(hash, { checkpoints, isCommitted: false });
  }
  return candidates;
}

/** B3: the founding entry begins epoch 1, and changes nothing. Null if the cluster was not restored. */
function foundingHashOf({ proven: { node, log, verifier } }: LogCopy): Hash | null {
  const entry = log.known.proofOf(1 as Epoch)?.entry;
  if (entry === undefined) return null;
  const { digest } = verifier.context;
  const unchanged = { ...node.genesis.configuration, epoch: 1 as Epoch };
  const isUnchanged =
    configurationDigest(configurationOfEntry(entry), digest) ===
    configurationDigest(unchanged, digest);
  return isUnchanged ? entry.hash : null;
}

/** Empty unless voters have signed the snapshot, and the directory has its files. */
async function prove(copy: LogCopy, candidate: Candidate): Promise<readonly ReplayStart[]> {
  const { node, log, verifier } = copy.proven;
  if (checkpointOf(candidate.checkpoints).epoch > log.known.configuration.epoch) return [];
  const signed = findProvenSnapshot(candidate, log.known, verifier, {
    path: node.path,
    advice: '',
  });
  const bytes = signed && (await node.parts.read(signed.snapshot));
  const decoded = signed && bytes && decodeSignedManifest(bytes, signed);
  if (signed === null || decoded?.ok !== true) return [];
  const manifest = decoded.value;
  if (!manifest.parts.every((part) => node.parts.has(part))) return [];
  const { isCommitted } = candidate;
  return [{ header: manifest.header, snapshot: { signed, manifest, isCommitted } }];
}
