/**
 * K6: replaces the state machine's data with a snapshot. The applied position is written last, so an interrupted
 * restore leaves a state that is recognised as incomplete.
 */
import { SnapshotRecordReader } from '../replica/snapshots/parts.ts';
import type { SnapshotPartStore } from '../replica/snapshots/ports.ts';
import { ByteWriter } from '../base/writer.ts';
import type { Hash } from '../consensus/model/ids.ts';
import {
  APPLIED_POSITION_LAYOUT,
  APPLIED_POSITION_KEY,
  STATE_RECORDS_RANGE,
} from '../machine/layout.ts';
import type {
  DatabaseIterator,
  DatabaseSnapshot,
  DatabaseKeyRange,
  MachineDatabase,
} from '../machine/database.ts';
import type { SnapshotManifest } from '../wire/snapshot.ts';

export interface StateIteratorOptions extends DatabaseKeyRange {
  readonly snapshot?: DatabaseSnapshot;
  /** If false, the values are empty. */
  readonly values?: boolean;
  /** A batch of rows ends early when it has this many bytes. */
  readonly highWaterMarkBytes?: number;
}

export interface SeekingIterator extends DatabaseIterator {
  /** Continues at the first key that is not below this one. */
  seek(key: Uint8Array): void;
}

/** The state's database, with functions that only LevelDB has. */
export interface StateDatabase extends MachineDatabase {
  clear(range: DatabaseKeyRange): Promise<void>;
  iterator(options: StateIteratorOptions): SeekingIterator;
  approximateSize?(start: Uint8Array, end: Uint8Array): Promise<number>;
  compactRange?(start: Uint8Array, end: Uint8Array): Promise<void>;
}

const ALL: DatabaseKeyRange = { gte: Uint8Array.of(0), lt: Uint8Array.of(0xff) };
const BATCH_BYTES = 4_194_304;

/**
 * Writes the memtable to a table. That makes the state's writes survive a restart, which discards its journals.
 * Compacting an empty range does only this flush.
 */
export async function flushMemtable(database: Pick<StateDatabase, 'compactRange'>): Promise<void> {
  await database.compactRange?.(ALL.lt, ALL.lt);
}

/** Clears the state if it has no applied position. Such a state is incomplete, so nothing in it may be read. */
export async function dropIncompleteState(database: StateDatabase): Promise<void> {
  if (database.getSync(APPLIED_POSITION_KEY) === undefined) await database.clear(ALL);
}

export interface RestoreStateDeps {
  readonly database: StateDatabase;
  readonly store: Pick<SnapshotPartStore, 'has' | 'read'>;
  /** Called when the old state is no longer valid, before the new one is written. */
  readonly onEmptied?: () => void;
}

/**
 * Replaces the state with the snapshot's records. Returns false if a part is missing, or if the parts end in the middle
 * of a record.
 */
export async function restoreState(
  { header, stateDigest, parts }: SnapshotManifest,
  hash: Hash,
  { database, store, onEmptied }: RestoreStateDeps,
): Promise<boolean> {
  if (parts.some((part) => !store.has(part))) return false;
  await database.clear({ ...ALL, lt: Uint8Array.of(1) });
  onEmptied?.();
  await database.clear(STATE_RECORDS_RANGE);
  const reader = new SnapshotRecordReader();
  let batch = database.batch();
  let bytes = 0;
  for (const part of parts) {
    const content = await store.read(part);
    if (content === null) return false;
    for (const [key, value] of reader.take(content)) batch.put(key, value);
    bytes += content.length;
    if (bytes < BATCH_BYTES) continue;
    await batch.write();
    batch = database.batch();
    bytes = 0;
  }
  if (!reader.isAtEnd) return false;
  const applied = { index: header.index, hash, digest: stateDigest };
  batch.put(APPLIED_POSITION_KEY, APPLIED_POSITION_LAYOUT.encode(new ByteWriter(), applied));
  await batch.write();
  await flushMemtable(database);
  return true;
}
