/**
 * Reads and frees entries in the log's database. Entries of different branches may have the same index, and are called
 * siblings.
 */
import { parentPosition, type HashedHeader } from '../consensus/model/entry.ts';
import type { EntryHeader } from '../consensus/model/header.ts';
import type { DecodeResult } from '../base/binary.ts';
import type { Hash, LogIndex } from '../consensus/model/ids.ts';
import type { Position } from '../consensus/model/position.ts';
import type { AncestorHeaders } from '../replica/ports.ts';
import {
  scanLogRange,
  type LogDatabase,
  type LogReader,
  type DatabaseScanRange,
} from './log-database.ts';
import { LostEntriesError } from './log-errors.ts';
import { entryKeyRange, logIndexOfKey, positionOfKey } from './log-records.ts';

export interface StoredEntry<T extends HashedHeader> {
  readonly position: Position;
  /** Null if the record does not contain the entry that its key names. */
  readonly entry: T | null;
  /** The size of the record. */
  readonly bytes: number;
}

export type EntryDecoder<T extends HashedHeader> = (record: Uint8Array) => DecodeResult<T>;

export async function* scanEntries<T extends HashedHeader>(
  database: LogReader,
  range: DatabaseScanRange,
  decode: EntryDecoder<T>,
): AsyncGenerator<StoredEntry<T>, void, undefined> {
  for await (const [key, value] of scanLogRange(database, range)) {
    const position = positionOfKey(key);
    if (position === null) continue;
    const decoded = decode(value);
    const isNamed =
      decoded.ok &&
      decoded.value.hash === position.hash &&
      decoded.value.header.index === position.index;
    yield { position, entry: isNamed ? decoded.value : null, bytes: value.length };
  }
}

/**
 * Picks from `stored` the hash chain that ends at `head`, and returns it in ascending order from index `from`.
 *
 * @throws LostEntriesError
 */
export function selectEntryChain<T extends HashedHeader>(
  stored: ReadonlyMap<Hash, T>,
  head: Position,
  from: number,
): readonly T[] {
  const chain: T[] = [];
  for (let next = head; next.index >= from;) {
    const entry = stored.get(next.hash);
    if (entry?.header.index !== next.index)
      throw new LostEntriesError(next.index, next, 'is missing or damaged');
    chain.push(entry);
    next = parentPosition(entry.header);
  }
  return chain.reverse();
}

export interface ChainReadBounds {
  readonly from: LogIndex;
  /** The head of the chain to read. All its entries from `from` on are stored. */
  readonly to: Position;
  readonly countMax: number;
  /** The most bytes of records to read. At least one entry is read. */
  readonly bytesMax: number;
}

/**
 * Reads the entries of the hash chain that ends at `to`, ascending from `from`. After a limit is reached, reading
 * continues to the next index that has only one entry. The whole chain is stored, so that entry must belong to it, and
 * identifies the chain below.
 *
 * @throws LostEntriesError
 */
export async function readEntryChain<T extends HashedHeader>(
  database: LogReader,
  { from, to, countMax, bytesMax }: ChainReadBounds,
  decode: EntryDecoder<T>,
): Promise<readonly T[]> {
  const stored = new Map<Hash, T>();
  const entries = scanEntries(database, entryKeyRange(from, to.index), decode);
  let last: Position | null = null;
  let siblings = 0;
  let size = 0;
  for await (const { position, entry, bytes } of entries) {
    size += bytes;
    if (position.index !== last?.index) {
      if (last !== null && siblings === 1 && (stored.size >= countMax || size > bytesMax))
        return selectEntryChain(stored, last, from);
      siblings = 0;
    }
    if (entry !== null) stored.set(entry.hash, entry);
    siblings++;
    last = position;
  }
  return selectEntryChain(stored, to, from);
}

/**
 * Reads the headers of `to` and its ancestors, in descending order. It simply stops at a missing entry: `to` comes from
 * a peer, so a gap does not indicate damage.
 */
export async function readAncestorHeaders(
  database: LogDatabase,
  { from, to, bytesMax }: Omit<ChainReadBounds, 'countMax'>,
  decode: EntryDecoder<HashedHeader>,
): Promise<AncestorHeaders> {
  const headers: EntryHeader[] = [];
  let bytes = 0;
  let next = to;
  const range = { ...entryKeyRange(from, to.index), reverse: true };
  for await (const { position, entry, bytes: size } of scanEntries(database, range, decode)) {
    bytes += size;
    if (position.index < next.index) break;
    if (entry?.hash !== next.hash) continue;
    headers.push(entry.header);
    next = parentPosition(entry.header);
    if (bytes >= bytesMax) break;
  }
  return { headers, bytes };
}

/** Yields `top` and its ancestors, and ends at the first one that is missing or damaged. */
export async function* descendEntryChain<T extends HashedHeader>(
  database: LogReader,
  top: Position,
  decode: EntryDecoder<T>,
): AsyncGenerator<T, void, undefined> {
  let next = top;
  const range = { ...entryKeyRange(0, top.index), reverse: true };
  for await (const { position, entry } of scanEntries(database, range, decode)) {
    if (position.index < next.index) return;
    if (entry?.hash !== next.hash) continue;
    yield entry;
    next = parentPosition(entry.header);
  }
}

/** The lowest index up to `to` at which an entry is still stored, or null. */
export async function firstStoredIndex(database: LogDatabase, to: number): Promise<number | null> {
  for await (const [key] of scanLogRange(database, entryKeyRange(0, to))) return logIndexOfKey(key);
  return null;
}

/** How many bytes of tables the entries from `from` up to `to` take. */
export async function entryBytes(database: LogDatabase, from: number, to: number): Promise<number> {
  const { gte, lt } = entryKeyRange(from, to);
  return (await database.approximateSize?.(gte, lt)) ?? 0;
}

/**
 * The most bytes of the log that one LevelDB compaction frees: about thirty tables. Smaller steps would cost more,
 * because each compaction also rewrites a few megabytes.
 */
export const LOG_COMPACTION_BYTES_MAX = 67_108_864;

/**
 * Deletes all entries up to `to`, and frees their space. The first one is looked up, because after a crash there may be
 * entries that an earlier call should have deleted.
 */
export async function freeEntries(database: LogDatabase, to: number): Promise<void> {
  const first = await firstStoredIndex(database, to);
  if (first !== null) await freeRange(database, first, to);
}

/**
 * A large range is freed in pieces, because LevelDB memory-maps every table that it searches, and blocks all writes
 * while it deletes the tables of one compaction.
 */
async function freeRange(database: LogDatabase, from: number, to: number): Promise<void> {
  if ((await entryBytes(database, from, to)) > LOG_COMPACTION_BYTES_MAX && from < to) {
    const middle = Math.floor((from + to) / 2);
    await freeRange(database, from, middle);
    await freeRange(database, middle + 1, to);
    return;
  }
  const { gte, lt } = entryKeyRange(from, to);
  await database.clear({ gte, lt });
  await database.compactRange?.(gte, lt);
}
