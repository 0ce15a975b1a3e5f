/** Reads LevelDB's journals, its write-ahead files (LevelDB's doc/log_format.md). A manifest has the same framing. */
import {
  findChecksummedEnd,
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
const [FULL, FIRST, LAST] = [1, 2, 4];

export interface JournalWrite {
  readonly bytes: Buffer;
  /** Whether LevelDB would read it. Otherwise some of its bytes may be wrong or missing. */
  readonly isIntact: boolean;
}

export interface Journal {
  /** All writes except a torn one. */
  readonly writes: readonly JournalWrite[];
  /** Whether it ends with unreadable bytes. Those that a later write follows are damage, because they were synced. */
  readonly isTorn: boolean;
}

export function readJournal(file: Buffer): Journal {
  const writes: JournalWrite[] = [];
  let pending: Fragment[] = [];
  const end = (isComplete: boolean): void => {
    const bytes = Buffer.concat(pending.map(({ content }) => content));
    writes.push({ bytes, isIntact: isComplete && pending.every(({ isIntact }) => isIntact) });
    pending = [];
  };
  let synced = 0;
  for (const fragment of fragmentsOf(file)) {
    const { type, isIntact } = fragment;
    const begins = type === FULL || type === FIRST;
    if (begins && pending.length > 0) end(false);
    if (begins && isIntact) synced = writes.length;
    pending.push(fragment);
    if (type === FULL || type === LAST) end(type === FULL || pending[0]?.type === FIRST);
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

function* fragmentsOf(file: Buffer): Generator<Fragment, void, undefined> {
  for (let offset = 0; offset < file.length; offset += BLOCK_BYTES) {
    const block = file.subarray(offset, offset + BLOCK_BYTES);
    let maySearch = true;
    for (let at = 0; at + HEADER_BYTES <= block.length;) {
      const checksum = block.readUInt32LE(at);
      const start = at + HEADER_BYTES;
      let end = start + block.readUInt16LE(at + 4);
      const isIntact =
        end <= block.length && checksum === maskedCrc32c(block.subarray(start - 1, end));
      // The length may be what is damaged. The reader does not search for the next header instead, because a client can
      // put a forged one into a value. It searches once in a run of damaged fragments, to keep its time linear.
      if (!isIntact && maySearch) end = findChecksummedEnd(block, start - 1, () => checksum) ?? end;
      maySearch = isIntact;
      yield { type: block.readUInt8(start - 1), content: block.subarray(start, end), isIntact };
      at = end;
    }
  }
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
    yield { key, value: isDeletion ? null : write.string(), sequence: sequence++, isIntact };
  }
}
