/**
 * W3: finds keys as they were at an old revision. The writes to a key form a chain, in which each write names the one
 * before. Marks form a sparse index by key and revision, so that a node can enter a long chain near the requested
 * revision.
 */
import { equalBytes } from '../../base/bytes.ts';
import { ByteWriter } from '../../base/writer.ts';
import type { RawQueryContext, RawStore } from '../../machine/raw.ts';
import type { PageBudget } from './page-budget.ts';
import { readableKeyFilter } from './permission.ts';
import { parseHistoryRecordKey, historyRecordKey, type NewestWrite } from './records.ts';
import { findWriteInHistory } from './stored-writes.ts';
import { isEarlierWrite, type KeyWrite, type WriteId } from './write.ts';

/** On average, one write in this many gets a mark, which is an entry in the sparse index. */
const SPACING = 8;
/** How many previous writes a search follows before it uses the sparse index. */
const STEPS = 4;
/**
 * Concurrent searches may each find a large value after their page has used up its reads. They leave this many of the
 * query's reads, which suffice for one such value and those of the answer.
 */
const FINISHING_READS = 4_096;

/** Whether a write belongs in the sparse index. This depends only on a hash of its id, so no lookup is needed. */
function isMarked({ revision, place }: WriteId): boolean {
  let mixed = Math.imul((revision % 0x1_0000_0000) ^ (place << 16), 0x85eb_ca6b);
  mixed = Math.imul(mixed ^ (mixed >>> 13), 0xc2b2_ae35);
  return ((mixed ^ (mixed >>> 16)) >>> 0) % SPACING === 0;
}

/** A mark consists of the key's length, the key, and the record key of the write. */
function markOf(key: Uint8Array, id: WriteId): Uint8Array {
  const named = historyRecordKey(id);
  return new ByteWriter(2 + key.length + named.length).u16(key.length).raw(key).raw(named).finish();
}

/**
 * Adds a write to the sparse index when it is made (`isSet`), and removes it when its record is deleted. Most writes
 * are not indexed.
 */
export function updateSparseWriteIndex(
  state: RawStore,
  key: Uint8Array,
  id: WriteId,
  isSet: boolean,
): void {
  if (isMarked(id)) state.mark(markOf(key, id), isSet);
}

export type PastVersionResult =
  | { readonly type: 'none' }
  /** `write` is null if the newest write to the key is the answer. */
  | { readonly type: 'found'; readonly write: KeyWrite | null }
  /** The page's read budget is used up. The next page continues at the write `from`. */
  | { readonly type: 'more'; readonly from: WriteId };

interface Search {
  readonly context: RawQueryContext;
  readonly budget: PageBudget;
}

/**
 * Finds the version that a key had just before the write `at`. `resume` is the write at which the previous page stopped
 * this search.
 */
export function findVersionBefore(
  at: WriteId,
  key: Uint8Array,
  newest: NewestWrite,
  resume: WriteId | null,
  search: Search,
): PastVersionResult | Promise<PastVersionResult> {
  const { context, budget } = search;
  budget.read();
  if (isEarlierWrite(newest, at))
    return newest.isDeleted ? { type: 'none' } : { type: 'found', write: null };
  const from = resume ?? newest;
  if (context.findMark === null) return goBack(at, key, from, Infinity, search);
  const past = goBack(at, key, from, STEPS, search);
  if (past.type !== 'more' || budget.isExhausted) return past;
  return nearest(at, key, past.from, search).then((near) =>
    goBack(at, key, near, Infinity, search),
  );
}

/**
 * Uses the sparse index to find the key's first indexed write at or after `at`. Returns `from` if there is none, for
 * example after the node installed a snapshot. The index is not trusted: the write is used only if it really belongs to
 * this key.
 */
async function nearest(
  at: WriteId,
  key: Uint8Array,
  from: WriteId,
  { context, budget }: Search,
): Promise<WriteId> {
  budget.seek();
  const range = { start: markOf(key, at), end: markOf(key, from) };
  const found = (await context.findMark?.(range)) ?? null;
  if (found === null || context.budget.reads < FINISHING_READS) return from;
  const near = parseHistoryRecordKey(found.subarray(2 + key.length));
  const write = findWriteInHistory(context.state, near);
  budget.lookUp(write?.value?.length ?? 0);
  return write !== null && equalBytes(write.key, key) ? near : from;
}

/**
 * Follows the key's `previous` links from `from` to the last write before `at`. A missing write was compacted, which
 * means that the key did not exist at `at`.
 */
function goBack(
  at: WriteId,
  key: Uint8Array,
  from: WriteId,
  steps: number,
  { context, budget }: Search,
): PastVersionResult {
  let id: WriteId | null = from;
  for (let step = 0; id !== null; step++) {
    if (budget.isExhausted || step === steps) return { type: 'more', from: id };
    const write = findWriteInHistory(context.state, id);
    budget.lookUp(write?.value?.length ?? 0);
    if (write === null || !mayFollow(write, key, context)) return { type: 'none' };
    if (isEarlierWrite(write, at))
      return write.value === null ? { type: 'none' } : { type: 'found', write };
    id = write.previous;
  }
  return { type: 'none' };
}

/**
 * P2: the client chooses `resume`, so a write to another key counts as missing. Releases before 0.10.0 follow it. In the
 * log, that result stays wherever it reveals nothing, because another one would make the states diverge (W7).
 */
function mayFollow(
  write: KeyWrite,
  key: Uint8Array,
  { client, findMark }: RawQueryContext,
): boolean {
  if (equalBytes(write.key, key)) return true;
  const isOrdered = findMark === null;
  return isOrdered && readableKeyFilter(client.role)(write.key);
}
