/**
 * Checks LevelDB's journals, its write-ahead files (LevelDB's doc/log_format.md). LevelDB silently skips damaged
 * records and then deletes the journal, which could lose the node's newest promises. So the journals of the log are
 * checked before LevelDB opens the database (D1).
 */

const BLOCK_BYTES = 32_768;
const HEADER_BYTES = 7;
/** The fragment types with which a record can begin. */
const [FULL, FIRST] = [1, 2];
/** A write begins with its sequence number, and the count of its records. */
export const SEQUENCE_NUMBER_BYTES = 8;
const COUNT_BYTES = 4;
/**
 * LevelDB's limit, minus room for later writes. Intact writes may come close to it, because a repair continues from the
 * highest number in any table, even a damaged one.
 */
const SEQUENCE_MAX = 2n ** 56n - 2n ** 40n;

export interface JournalCheckResult {
  readonly isDamaged: boolean;
  /** The offset at which a torn last write begins; the file's length if there is none. */
  readonly end: number;
  /**
   * The offsets of sequence numbers that are impossibly high. After it has loaded such a write, LevelDB aborts the
   * process on every read.
   */
  readonly badSequences: readonly number[];
}

/**
 * Checks a journal's records. Unreadable bytes at the end are only a torn write. Unreadable bytes that are followed by
 * a later write count as damage, because they had been synced.
 */
export function checkLevelDbJournal(bytes: Uint8Array): JournalCheckResult {
  const view = viewOf(bytes);
  let unreadable: number | null = null;
  let isDamaged = false;
  const badSequences: number[] = [];
  for (const fragment of journalFragmentsOf(bytes)) {
    const { start, end, isFirst } = fragment;
    const isIntact = matchesJournalChecksum(bytes, fragment);
    const hasSequence = isFirst && start + SEQUENCE_NUMBER_BYTES <= end;
    if (hasSequence && view.getBigUint64(start, true) > SEQUENCE_MAX) {
      badSequences.push(start);
      isDamaged ||= isIntact;
    }
    if (!isIntact) unreadable ??= start - HEADER_BYTES;
    else if (unreadable !== null && isFirst) {
      isDamaged = true;
      unreadable = null;
    }
  }
  return { isDamaged, end: unreadable ?? bytes.length, badSequences };
}

/**
 * Corrects damaged sequence numbers in place, and returns whether there were any. LevelDB's repair would apply such a
 * write out of order, or abort because two writes have the same number. The right number is that of the next write,
 * minus the count of this write's records. It is kept only if the checksum confirms it.
 */
export function restoreSequenceNumbers(bytes: Uint8Array): boolean {
  const view = viewOf(bytes);
  const writes = [...journalFragmentsOf(bytes)].filter(
    ({ start, end, isFirst }) => isFirst && start + SEQUENCE_NUMBER_BYTES + COUNT_BYTES <= end,
  );
  let next: bigint | null = null;
  let isChanged = false;
  for (const write of writes.reverse()) {
    const { start } = write;
    if (next !== null && !matchesJournalChecksum(bytes, write)) {
      const stored = view.getBigUint64(start, true);
      const count = view.getUint32(start + SEQUENCE_NUMBER_BYTES, true);
      view.setBigUint64(start, next - BigInt(count), true);
      if (matchesJournalChecksum(bytes, write)) isChanged = true;
      else view.setBigUint64(start, stored, true);
    }
    next = view.getBigUint64(start, true);
  }
  return isChanged;
}

/** The part of a record that lies in one block. `start` and `end` are the offsets of its content. */
export interface JournalFragment {
  readonly start: number;
  readonly end: number;
  readonly isFirst: boolean;
  /** Whether its header claims more bytes than the block has left. */
  readonly isCut: boolean;
}

export function* journalFragmentsOf(
  bytes: Uint8Array,
): Generator<JournalFragment, void, undefined> {
  const view = viewOf(bytes);
  for (let block = 0; block < bytes.length; block += BLOCK_BYTES) {
    const blockEnd = Math.min(block + BLOCK_BYTES, bytes.length);
    for (let at = block; at + HEADER_BYTES <= blockEnd;) {
      const start = at + HEADER_BYTES;
      const end = start + view.getUint16(at + 4, true);
      const type = view.getUint8(start - 1);
      const isFirst = type === FULL || type === FIRST;
      yield { start, end: Math.min(end, blockEnd), isFirst, isCut: end > blockEnd };
      at = end;
    }
  }
}

export function matchesJournalChecksum(
  bytes: Uint8Array,
  { start, end, isCut }: JournalFragment,
): boolean {
  const stored = viewOf(bytes).getUint32(start - HEADER_BYTES, true);
  return !isCut && stored === maskedCrc32c(bytes.subarray(start - 1, end));
}

function viewOf(bytes: Uint8Array): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
}

/** The checksum as LevelDB stores it (util/crc32c.h). */
export function maskedCrc32c(bytes: Uint8Array): number {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + 0xa282_ead8) >>> 0;
}

const CRC_TABLE = Uint32Array.from({ length: 256 }, (_, byte) => {
  let crc = byte;
  for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ 0x82f6_3b78 : crc >>> 1;
  return crc;
});

export function crc32c(bytes: Uint8Array): number {
  let crc = 0xffff_ffff;
  for (let i = 0; i < bytes.length; i++)
    crc = (CRC_TABLE[(crc ^ (bytes[i] as number)) & 0xff] as number) ^ (crc >>> 8);
  return (crc ^ 0xffff_ffff) >>> 0;
}
