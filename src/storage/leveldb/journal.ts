/**
 * Reads LevelDB's journals, its write-ahead files (LevelDB's doc/log_format.md). A manifest has the same framing.
 *
 * D6: a torn write lacks its end, and after a power loss any of its sectors may read as zeros. Its values may hold forged
 * fragments, and can make a checksum fit anywhere. So the reader never searches, neither for a header nor for a checksum.
 */
import {
  LevelDbDecoder,
  maskedCrc32c,
  nullOnRangeError,
  RECORD_TYPE,
  wellFormedPrefix,
  type LevelRecord,
} from './encoding.ts';

const BLOCK_BYTES = 32_768;
/** A fragment's header: its checksum, its length, and its type. */
const HEADER_BYTES = 7;
const [FULL, FIRST, MIDDLE, LAST] = [1, 2, 3, 4];
const LOST_SECTOR = Buffer.alloc(512);

export interface JournalWrite {
  readonly bytes: Buffer;
  /** Whether LevelDB would read it. Otherwise some of its bytes may be wrong or missing. */
  readonly isIntact: boolean;
}

export interface Journal {
  /** All writes except a torn one, each with the offset at which it ends. */
  readonly writes: readonly (JournalWrite & { readonly end: number })[];
  /** Whether it ends with unreadable bytes. Those that a later write follows are damage, because they were synced. */
  readonly isTorn: boolean;
}

/** The digests within a database's values. Unlike LevelDB's checksums, no client can make them fit other bytes. */
export interface RecordDigests {
  /** Whether a digest confirms the record. */
  readonly hasOwnDigest: (key: Uint8Array, value: Uint8Array) => boolean;
  /** Whether the record is certainly wrong. A record that needs no digest is neither confirmed nor corrupt. */
  readonly isCorrupt: (key: Uint8Array, value: Uint8Array) => boolean;
}

export function readJournal(file: Buffer, digests?: RecordDigests): Journal {
  const journal = readWrites(file, lengthOfBatch);
  const last = journal.writes.at(-1);
  if (journal.isTorn || last === undefined || digests === undefined) return journal;
  // A client can choose sectors whose loss leaves LevelDB's checksum as it is.
  const hasLostSector = recordsOfWrite(last).some(
    ({ key, value }) => value?.includes(LOST_SECTOR) === true && digests.isCorrupt(key, value),
  );
  return hasLostSector ? { writes: journal.writes.slice(0, -1), isTorn: true } : journal;
}

/** Returns the length of the write with which the bytes begin, or null if its content does not show it. */
type MeasureWrite = (bytes: Buffer) => number | null;

export function readWrites(file: Buffer, measure: MeasureWrite = () => null): Journal {
  const writes: Journal['writes'][number][] = [];
  let pending: Fragment[] = [];
  let at = 0;
  const endWrite = (isComplete: boolean): void => {
    // Without its beginning, nothing shows where a write's values end and its records begin.
    const lacksBeginning = pending[0]?.isIntact === true && !beginsWrite(pending[0]);
    const bytes = Buffer.concat(lacksBeginning ? [] : pending.map(({ content }) => content));
    const isIntact = isComplete && pending.every((fragment) => fragment.isIntact);
    writes.push({ bytes, isIntact, end: at });
    pending = [];
  };
  let synced = 0;
  for (let header = 0; header + HEADER_BYTES <= file.length; header = skipPadding(at)) {
    const fragment = readFragment(file, header, pending, measure);
    const { type, content, isIntact } = fragment;
    if (beginsWrite(fragment) && pending.length > 0) endWrite(false);
    if (beginsWrite(fragment) && isIntact) synced = writes.length;
    pending.push(fragment);
    at = header + HEADER_BYTES + content.length;
    if (type === FULL || type === LAST) endWrite(type === FULL || pending[0]?.type === FIRST);
  }
  if (writes[synced]?.isIntact === true) synced++;
  return { writes: writes.slice(0, synced), isTorn: synced < writes.length || pending.length > 0 };
}

/** The part of a write that lies in one block. */
interface Fragment {
  readonly type: number;
  readonly content: Buffer;
  readonly isIntact: boolean;
}

function beginsWrite({ type }: Fragment): boolean {
  return type === FULL || type === FIRST;
}

function endOfBlock(at: number): number {
  return at - (at % BLOCK_BYTES) + BLOCK_BYTES;
}

function skipPadding(at: number): number {
  return at + HEADER_BYTES > endOfBlock(at) ? endOfBlock(at) : at;
}

/** `earlier` are the fragments since the last write ended. */
function readFragment(
  file: Buffer,
  header: number,
  earlier: readonly Fragment[],
  measure: MeasureWrite,
): Fragment {
  const start = header + HEADER_BYTES;
  const rest = file.subarray(start, endOfBlock(header));
  const [stated, type] = [file.readUInt16LE(header + 4), file.readUInt8(start - 1)];
  const fits = (length: number): boolean =>
    length <= rest.length &&
    file.readUInt32LE(header) === maskedCrc32c(file.subarray(start - 1, start + length));
  const fragment = (length: number, isIntact: boolean): Fragment => ({
    type,
    content: rest.subarray(0, length),
    isIntact,
  });
  // A lost sector that reaches into the length shortens it, so that it points into a value. One that begins within the
  // header leaves a length below 256, which points into that sector, and so to a header of zeros.
  const isLengthLost = file.readUIntLE(header, 5) === 0;
  if (!isLengthLost && fits(stated)) return fragment(stated, true);
  // The length may be all that is damaged. Then the content implies the right one.
  const fillsBlock = type === FIRST || type === MIDDLE;
  const implied = fillsBlock
    ? endOfBlock(header) - start
    : measureRest(type, earlier, rest, measure);
  if (implied !== null && fits(implied)) return fragment(implied, implied === stated);
  return fragment(isLengthLost ? rest.length : stated, false);
}

/** How many bytes of `rest` complete a write; null if that is unknown. */
function measureRest(
  type: number,
  earlier: readonly Fragment[],
  rest: Buffer,
  measure: MeasureWrite,
): number | null {
  if (type === FULL) return measure(rest);
  if (type !== LAST || earlier[0]?.type !== FIRST || earlier.some(({ isIntact }) => !isIntact))
    return null;
  const bytes = Buffer.concat([...earlier.map(({ content }) => content), rest]);
  const length = (measure(bytes) ?? 0) - (bytes.length - rest.length);
  return length > 0 ? length : null;
}

/**
 * Where the announced records end. This skips the values, so they cannot influence it. A lost sector outside of them
 * shows as an empty key, an unknown type or a padded number.
 */
function lengthOfBatch(bytes: Buffer): number | null {
  return nullOnRangeError(() => {
    const batch = new LevelDbDecoder(bytes);
    batch.take(8);
    for (let count = batch.uint(4); count > 0; count--) {
      const type = batch.uint(1);
      if (type > RECORD_TYPE.value || batch.string().length === 0) return null;
      if (type === RECORD_TYPE.value) batch.string();
    }
    return batch.offset;
  });
}

/** The number of records that a write announces, or null if it is too short for that. */
export function recordCountOf({ bytes }: JournalWrite): number | null {
  return nullOnRangeError(() => bytes.readUInt32LE(8));
}

/**
 * The records of a write (LevelDB's db/write_batch.cc), as far as they can be decoded. An intact write with a wrong
 * count has none: it belongs to another kind of file, such as a manifest.
 */
export function recordsOfWrite(write: JournalWrite): readonly LevelRecord[] {
  const records = wellFormedPrefix(decodeWrite(write));
  return write.isIntact && records.length !== recordCountOf(write) ? [] : records;
}

function* decodeWrite({ bytes, isIntact }: JournalWrite): Generator<LevelRecord, void, undefined> {
  const write = new LevelDbDecoder(bytes);
  let sequence = write.uint(8);
  // Skip the count of records, which may be damaged.
  write.take(4);
  while (!write.isAtEnd) {
    const isDeletion = write.uint(1) === RECORD_TYPE.deletion;
    const key = write.string();
    // No key is empty. These are zeros, which may end within a value.
    if (key.length === 0) return;
    yield { key, value: isDeletion ? null : write.string(), sequence: sequence++, isIntact };
  }
}
