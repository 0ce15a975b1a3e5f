/**
 * K9: frees the disk space of deleted and overwritten records. LevelDB schedules compactions by the bytes that are
 * written, and a deletion writes almost none.
 */
import { compareBytes } from '../base/bytes.ts';
import { STATE_RECORDS_RANGE } from '../machine/layout.ts';
import { flushMemtable, type StateDatabase } from './restore-state.ts';
import { compactStateRange } from './state-database.ts';

export interface DeadRecordSizes {
  /** Dead records that always may stay. LevelDB's upper levels hold about this much under steady writes. */
  readonly toleratedBytes: number;
  /**
   * The most bytes that one compaction covers. A shutdown waits for it, and so do the log's flushes, because all
   * databases of a process share one compaction thread.
   */
  readonly stepBytes: number;
}

const DEFAULT_SIZES: DeadRecordSizes = { toleratedBytes: 67_108_864, stepBytes: 33_554_432 };
/** Steady overwrites alone can make the tables more than twice as large as the state. */
const SPACE_AMPLIFICATION_MAX = 4;
/** Keys that agree in this many bytes are compacted in one step. */
const SPLIT_KEY_BYTES_MAX = 512;

/** Compacts the state step by step if its tables are mostly dead. `liveBytes` is the size of its records. */
export async function freeDeadRecords(
  database: StateDatabase,
  liveBytes: number,
  isStopped: () => boolean,
  { toleratedBytes, stepBytes }: DeadRecordSizes = DEFAULT_SIZES,
): Promise<void> {
  const { gte, lt } = STATE_RECORDS_RANGE;
  const bytesMax = SPACE_AMPLIFICATION_MAX * liveBytes + toleratedBytes;
  // A snapshot's iterator may have pinned compacted tables. They count no more, but only a flush deletes their files.
  if ((await tableBytes(database, gte, lt)) <= bytesMax) return flushMemtable(database);
  for (let start = gte; compareBytes(start, lt) < 0;) {
    const end = await findStepEnd(database, start, stepBytes);
    if (isStopped()) return;
    await compactStateRange(database, start, end);
    start = end;
  }
}

/**
 * Returns a key up to which the tables hold between half a step and a whole one, if there is such a key. No iterator
 * shows deleted keys, so this is a binary search, which decides one bit of the key at a time.
 */
async function findStepEnd(
  database: StateDatabase,
  start: Uint8Array,
  stepBytes: number,
): Promise<Uint8Array> {
  let high = STATE_RECORDS_RANGE.lt;
  if ((await tableBytes(database, start, high)) <= stepBytes) return high;
  const low = new Uint8Array(SPLIT_KEY_BYTES_MAX);
  for (let at = 0; at < low.length; at++)
    for (let bit = 0x80; bit > 0; bit >>= 1) {
      const middle = low.slice(0, at + 1).fill((low[at] as number) | bit, at);
      const bytes = await tableBytes(database, start, middle);
      if (bytes > stepBytes) high = middle;
      else if (bytes < stepBytes / 2) low.set(middle);
      else return middle;
    }
  return high;
}

async function tableBytes(
  database: StateDatabase,
  start: Uint8Array,
  end: Uint8Array,
): Promise<number> {
  if (compareBytes(start, end) >= 0) return 0;
  return (await database.approximateSize?.(start, end)) ?? 0;
}
