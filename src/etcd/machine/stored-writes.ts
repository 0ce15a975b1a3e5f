/**
 * Reads and writes the records that every put needs. The code encodes them directly into the store, and avoids object
 * spreads, which take a microsecond each.
 */
import { DamagedState, type RawReader, type RawStore } from '../../machine/raw.ts';
import type { State } from './query.ts';
import { atNewest, atState, atWrite, NEWEST, read, STATE, WRITE, type Newest } from './records.ts';
import type { Write, WriteId } from './write.ts';

/** The newest write to a key; null if there never was one, or if the key's deletion was compacted. */
export function findNewest(state: RawReader, key: Uint8Array): Newest | null {
  const at = atNewest(key);
  const record = state.find(at);
  return record === null ? null : read(at, NEWEST, record);
}

type PresentWrite = Write & { readonly value: Uint8Array };

/** The newest write to an existing key. @throws DamagedState if it has no value */
export function presentWrite(state: RawReader, id: WriteId): PresentWrite {
  const write = findWrite(state, id);
  if (write !== null && write.value !== null) return write as PresentWrite;
  throw new DamagedState(`write ${id.revision}.${id.place}`, 'its key exists, and it has no value');
}

/** The write with this id, or null if it was compacted. */
export function findWrite(state: RawReader, id: WriteId): Write | null {
  const at = atWrite(id);
  const record = state.find(at);
  if (record === null) return null;
  const { revision, place } = id;
  const { key, value, created, version, lease, previous } = read(at, WRITE, record);
  return { revision, place, key, value, created, version, lease, previous };
}

export function keepState(store: RawStore, state: State): void {
  store.write(atState, (writer) => STATE.codec.write(writer, state));
}

/** Writes the record of a write, and that of the newest write to its key. */
export function keepWrite(store: RawStore, write: Write): void {
  const { revision, place, key, value, created, version, lease } = write;
  const isDeleted = value === null;
  const bytes = isDeleted ? 0 : value.length;
  const newest: Newest = { revision, place, isDeleted, created, version, lease, bytes };
  store.write(atWrite(write), (writer) => WRITE.codec.write(writer, write));
  store.write(atNewest(key), (writer) => NEWEST.codec.write(writer, newest));
}
