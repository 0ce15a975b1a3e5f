/**
 * Checks LevelDB's journals, its write-ahead files (LevelDB's doc/log_format.md). LevelDB silently skips damaged
 * records and then deletes the journal, which could lose the node's newest promises. So the journals of the log are
 * checked before LevelDB opens the database (D1).
 */

const BLOCK_BYTES = 32_768;
const HEADER_BYTES = 7;
/** The fragment types with which a record can begin. */
const [FULL, FIRST] = [1, 2];
/** A write begins with its sequence number. */
export const SEQUENCE_NUMBER_BYTES = 8;
const SEQUENCE_MAX = 2n ** 55n;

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
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let unreadable: number | null = null;
  let isDamaged = false;
  const badSequences: number[] = [];
  for (let block = 0; block < bytes.length; block += BLOCK_BYTES) {
    const blockEnd = Math.min(block + BLOCK_BYTES, bytes.length);
    for (let at = block; at + HEADER_BYTES <= blockEnd;) {
      const start = at + HEADER_BYTES;
      const end = start + view.getUint16(at + 4, true);
      const isIntact =
        end <= blockEnd &&
        view.getUint32(at, true) === maskedCrc32c(bytes.subarray(start - 1, end));
      const type = view.getUint8(start - 1);
      const isFirst = type === FULL || type === FIRST;
      const hasSequence = isFirst && start + SEQUENCE_NUMBER_BYTES <= Math.min(end, blockEnd);
      if (hasSequence && view.getBigUint64(start, true) > SEQUENCE_MAX) {
        badSequences.push(start);
        isDamaged ||= isIntact;
      }
      if (!isIntact) unreadable ??= at;
      else if (unreadable !== null && isFirst) {
        isDamaged = true;
        unreadable = null;
      }
      at = end;
    }
  }
  return { isDamaged, end: unreadable ?? bytes.length, badSequences };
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
