/**
 * W16: chooses the first revision of a restored cluster. It is above every revision that the lost cluster can have used
 * after the backup, so no revision is used twice. All earlier revisions count as compacted. That ends watches from
 * before the restore, which would otherwise silently miss the lost changes.
 */
import {
  INITIAL_REVISION_COUNTERS,
  decodeEtcdRecord,
  encodeEtcdRecord,
  REVISION_COUNTERS_RECORD,
  REVISION_COUNTERS_KEY,
} from './records.ts';

/** An upper bound for the revisions that a cluster creates in a millisecond. */
const REVISIONS_PER_MS = 1_000;
/**
 * The minimum increase of the revision, because the clocks of the lost and the restored cluster may differ. Etcd
 * recommends the same number.
 */
const REVISIONS_MIN = 1_000_000_000;

/**
 * Returns the `RevisionCounters` record for the restored cluster. `record` is that record in the backup, or null if
 * nothing had been written. `elapsedMs` is the time from the last entry of the backup to the restore.
 */
export function bumpRestoredRevision(record: Uint8Array | null, elapsedMs: number): Uint8Array {
  const state =
    record === null
      ? INITIAL_REVISION_COUNTERS
      : decodeEtcdRecord(REVISION_COUNTERS_KEY, REVISION_COUNTERS_RECORD, record);
  const revision = state.revision + REVISIONS_MIN + REVISIONS_PER_MS * elapsedMs;
  return encodeEtcdRecord(REVISION_COUNTERS_RECORD, { ...state, revision, compacted: revision });
}
