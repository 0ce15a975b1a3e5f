/**
 * W16: the revision with which a restored cluster begins. It is above every revision that the lost cluster can have
 * given out after the backup, and all earlier ones count as compacted. So no revision names two writes. Watches from
 * before the restore end, because they would otherwise silently miss the lost changes.
 */
import {
  INITIAL_REVISION_STATE,
  decodeEtcdRecord,
  encodeEtcdRecord,
  STATE_RECORD,
  STATE_KEY,
} from './records.ts';

/** An upper bound for the revisions that a cluster creates in a millisecond. */
const REVISIONS_PER_MS = 1_000;
/** Always added, because the clocks of the two clusters may differ. Etcd advises the same number. */
const REVISIONS_MIN = 1_000_000_000;

/**
 * The new record at `STATE_KEY`. `record` is the one in the backup, or null if nothing had been written. `elapsedMs` is
 * the time from the last entry of the backup to the restore.
 */
export function bumpRestoredRevision(record: Uint8Array | null, elapsedMs: number): Uint8Array {
  const state =
    record === null ? INITIAL_REVISION_STATE : decodeEtcdRecord(STATE_KEY, STATE_RECORD, record);
  const revision = state.revision + REVISIONS_MIN + REVISIONS_PER_MS * elapsedMs;
  return encodeEtcdRecord(STATE_RECORD, { ...state, revision, compacted: revision });
}
