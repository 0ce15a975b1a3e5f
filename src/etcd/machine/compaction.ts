/**
 * A compaction only stores the compacted revision, and takes effect at once. Later `sweep` commands delete the writes
 * that nobody can read any more (W4).
 */
import { limits } from '../../base/limits.ts';
import { Rejected } from '../../machine/api.ts';
import type { RawContext, RawStore } from '../../machine/raw.ts';
import { updateSparseWriteIndex } from './past-versions.ts';
import {
  parseHistoryRecordKey,
  newestWriteRecordKey,
  decodeEtcdRecord,
  encodeEtcdRecord,
  REVISION_COUNTERS_RECORD,
  REVISION_COUNTERS_KEY,
  recordRangeFrom,
  HISTORY_RECORD,
  historyRecordKey,
} from './records.ts';
import { findNewestWrite } from './stored-writes.ts';
import type { RevisionCounters } from './query.ts';
import type { KeyWrite, WriteId } from './write.ts';
import type { EtcdMachineSizes } from './sizes.ts';

export function compactHistory(revision: number, state: RevisionCounters, store: RawStore): void {
  if (revision > state.revision) throw new Rejected('future-revision', String(state.revision));
  if (revision <= state.compacted) throw new Rejected('compacted', String(state.compacted));
  store.put(
    REVISION_COUNTERS_KEY,
    encodeEtcdRecord(REVISION_COUNTERS_RECORD, { ...state, compacted: revision }),
  );
}

/**
 * Deletes a batch, and returns whether there is more to sweep. If `from` is not the end of the last sweep, another
 * server has continued it, and this command deletes nothing.
 */
export async function sweepCompactedWrites(
  from: number,
  state: RevisionCounters,
  { state: store, budget }: RawContext,
  sizes: EtcdMachineSizes,
): Promise<boolean> {
  const { compacted, swept } = state;
  if (from !== swept || swept === compacted) return swept < compacted;
  let reached = swept;
  let scanned = 0;
  let bytes = 0;
  let isMore = false;
  const first = historyRecordKey({ revision: swept, place: 0 });
  for await (const [at, record] of store.scan(first, recordRangeFrom(first).end)) {
    const { revision, place } = parseHistoryRecordKey(at);
    if (revision > compacted) break;
    // The sweep first repeats the revision `swept`. Unless the entry is metered (A9), a large one ends every sweep.
    const mayStop = revision > reached && (reached > swept || !budget.isMetered);
    isMore = mayStop && (scanned >= sizes.sweepWritesMax || bytes >= sizes.sweepBytesMax);
    if (isMore) break;
    // A7: a space limit reads each write that is deleted. So a sweep may stop within a revision, which the next one
    // repeats.
    isMore = budget.bytesRead - bytes >= limits.entryReadBytesMax;
    if (isMore) {
      reached = Math.max(swept, Math.min(reached, revision - 1));
      break;
    }
    reached = revision;
    scanned++;
    bytes += record.length;
    sweepOne({ ...decodeEtcdRecord(at, HISTORY_RECORD, record), revision, place }, state, store);
  }
  store.put(
    REVISION_COUNTERS_KEY,
    encodeEtcdRecord(REVISION_COUNTERS_RECORD, { ...state, swept: isMore ? reached : compacted }),
  );
  return isMore;
}

/**
 * Deletes the write that `write` replaced, because compaction has made it unreadable. If `write` is a tombstone, it is
 * deleted too, unless it is in the compacted revision, where a watch may still begin. A later sweep deletes such a
 * tombstone.
 */
function sweepOne(write: KeyWrite, { compacted, swept }: RevisionCounters, store: RawStore): void {
  const { revision, place, previous, key } = write;
  if (revision > swept && previous !== null) deleteWrite(previous, key, store);
  if (write.value !== null || revision === compacted) return;
  deleteWrite(write, key, store);
  const newest = findNewestWrite(store, key);
  if (newest?.revision === revision && newest.place === place)
    store.delete(newestWriteRecordKey(key));
}

function deleteWrite(id: WriteId, key: Uint8Array, store: RawStore): void {
  store.delete(historyRecordKey(id));
  updateSparseWriteIndex(store, key, id, false);
}
