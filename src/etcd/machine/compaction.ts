/**
 * Compaction stores a revision, which takes effect at once. Sweeps then delete the writes that nobody can read any more
 * (W4).
 */
import { Rejected } from '../../machine/api.ts';
import type { RawStore } from '../../machine/raw.ts';
import { mark } from './past.ts';
import {
  idOfWrite,
  newestKey,
  read,
  recordOf,
  STATE,
  STATE_KEY,
  upFrom,
  WRITE,
  writeKey,
} from './records.ts';
import { findNewest } from './stored-writes.ts';
import type { State } from './query.ts';
import type { Write, WriteId } from './write.ts';

export function compact(revision: number, state: State, store: RawStore): void {
  if (revision > state.revision) throw new Rejected('future-revision', String(state.revision));
  if (revision <= state.compacted) throw new Rejected('compacted', String(state.compacted));
  store.put(STATE_KEY, recordOf(STATE, { ...state, compacted: revision }));
}

/** After this many writes, a sweep stops at the end of the present revision. */
const PORTION = 1_024;
/** A sweep also stops after this many bytes of keys and values, because it has to read them. */
const PORTION_BYTES = 4_194_304;

/**
 * Deletes a batch, and returns whether there is more to sweep. If `from` is not the end of the last sweep, another
 * server has continued it, and this command deletes nothing.
 */
export async function sweep(from: number, state: State, store: RawStore): Promise<boolean> {
  const { compacted, swept } = state;
  if (from !== swept || swept === compacted) return swept < compacted;
  let reached = swept;
  let looked = 0;
  let bytes = 0;
  let isMore = false;
  const first = writeKey({ revision: swept, place: 0 });
  for await (const [at, record] of store.scan(first, upFrom(first).end)) {
    const { revision, place } = idOfWrite(at);
    if (revision > compacted) break;
    isMore = (looked >= PORTION || bytes >= PORTION_BYTES) && revision > reached;
    if (isMore) break;
    reached = revision;
    looked++;
    bytes += record.length;
    sweepOne({ ...read(at, WRITE, record), revision, place }, state, store);
  }
  store.put(STATE_KEY, recordOf(STATE, { ...state, swept: isMore ? reached : compacted }));
  return isMore;
}

/**
 * Deletes the write that this write replaced, which compaction has made unreadable. Tombstones are deleted as well,
 * except those in the compacted revision, because a watch may begin there. The next sweep begins with those.
 */
function sweepOne(write: Write, { compacted, swept }: State, store: RawStore): void {
  const { revision, place, previous, key } = write;
  if (revision > swept && previous !== null) forget(previous, key, store);
  if (write.value !== null || revision === compacted) return;
  forget(write, key, store);
  const newest = findNewest(store, key);
  if (newest?.revision === revision && newest.place === place) store.delete(newestKey(key));
}

function forget(id: WriteId, key: Uint8Array, store: RawStore): void {
  store.delete(writeKey(id));
  mark(store, key, id, false);
}
