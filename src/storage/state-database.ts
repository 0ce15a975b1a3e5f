/**
 * The state's database, with protection against slow scans. LevelDB keeps overwritten and deleted records until it
 * compacts its tables, and a scan has to skip all of them. Skipping half a million takes 50 ms, and an entry may scan
 * thousands of times. So this module measures the time that scans lose. Once they have lost as much as a compaction
 * takes, it compacts the range of the last slow scan. This affects only speed, never results.
 */
import type {
  DatabaseIterator,
  DatabaseKeyRange,
  MachineDatabase,
  SnapshotDatabase,
} from '../machine/database.ts';
import { APPLIED_KEY } from '../machine/layout.ts';
import { flushMemtable } from './restore-state.ts';
import type { StateDatabase } from './restore-state.ts';

/** One batch of a scan: at most `size` rows from the beginning of the range. */
interface ScanBatch extends DatabaseKeyRange {
  readonly size: number;
}

/** The size of a batch. LevelDB's default holds about 70 small items, and each batch waits for a thread. */
const BATCH_BYTES = 131_072;
/** The usual time for a batch, and for each of its rows without the value. */
const [BATCH_MS, ROW_MS] = [0.5, 0.002];
/** The least time that scans must lose before anything is compacted. */
const LOST_MS_MIN = 50;
/** How often a slow batch is read again, to find out whether reading or waiting took the time. */
const PROBES = 3;
/** The most bytes that a probe reads. The keys of a batch are smaller, so that no probe ends early. */
const PROBE_BYTES = 1_048_576;
/** A key next to the machine's position that never exists. */
const UNUSED_KEY: Uint8Array = Uint8Array.of(...APPLIED_KEY, 0);

type ReadableTables = Pick<StateDatabase, 'getSync' | 'snapshot' | 'iterator'>;

export interface CompactingReaderDeps {
  readonly nowMs: () => number;
  /** Compacts a range, in the thread that writes the database. */
  readonly compact: (start: Uint8Array, end: Uint8Array) => Promise<void>;
}

/** Wraps a database in the thread that writes it. */
export function compactingDatabase(database: StateDatabase, nowMs: () => number): MachineDatabase {
  const { idle, ...reader } = compactingReader(database, {
    nowMs,
    compact: (start, end) => compactStateRange(database, start, end),
  });
  return {
    ...reader,
    open: () => database.open(),
    batch: () => database.batch(),
    close: async () => {
      await idle();
      await flushMemtable(database);
      await database.close();
    },
  };
}

/**
 * Triggers the compaction of a range once scans have lost enough time. `idle` resolves when no compaction is in
 * progress.
 */
export function compactingReader(
  database: ReadableTables,
  deps: CompactingReaderDeps,
): SnapshotDatabase & { readonly idle: () => Promise<void> } {
  const { nowMs } = deps;
  /** The time that all scans have lost since the last compaction. */
  let lostMs = 0;
  /** Scans must lose as much time as the last compaction took before the next one begins. */
  let thresholdMs = LOST_MS_MIN;
  let compacting: Promise<void> = Promise.resolve();

  const compactIfSlow = async (scan: ScanBatch): Promise<void> => {
    const [walks, waits]: [number[], number[]] = [[], []];
    let rows: Rows = [];
    while (walks.length < PROBES) {
      const beganMs = nowMs();
      rows = await readKeysOnly(database, scan);
      const walkedMs = nowMs();
      await readKeysOnly(database, { ...scan, gte: UNUSED_KEY, lt: UNUSED_KEY });
      walks.push(walkedMs - beganMs);
      waits.push(nowMs() - walkedMs);
    }
    // Compares the fastest read with the slowest empty read, because any of them may have waited for a thread or the
    // disk.
    if (Math.min(...walks) > Math.max(...waits) + ROW_MS * rows.length) {
      const beganMs = nowMs();
      await deps.compact(scan.gte, rows[scan.size - 1]?.[0] ?? scan.lt);
      thresholdMs = Math.max(LOST_MS_MIN, nowMs() - beganMs);
    }
    lostMs = 0;
  };

  return {
    idle: () => compacting,
    getSync: (...read) => database.getSync(...read),
    snapshot: () => database.snapshot(),
    iterator: (options) => {
      const { gte, lt } = options;
      const iterator = database.iterator({ ...options, highWaterMarkBytes: BATCH_BYTES });
      let from = gte;
      return {
        nextv: async (size) => {
          const beganMs = nowMs();
          const rows = await iterator.nextv(size);
          const scan = { gte: from, lt, size: rows.length + 1 };
          from = rows.at(-1)?.[0] ?? lt;
          lostMs += Math.max(0, nowMs() - beganMs - BATCH_MS);
          if (lostMs < thresholdMs) return rows;
          // Until the compaction ends, other scans lose time for the same reason.
          lostMs = -Infinity;
          // Scans do not wait for the compaction. If the disk fails, the machine fails too, and reports it.
          compacting = compactIfSlow(scan).catch(() => undefined);
          return rows;
        },
        close: () => iterator.close(),
      };
    },
  };
}

async function readKeysOnly(database: ReadableTables, { gte, lt, size }: ScanBatch): Promise<Rows> {
  const options = { gte, lt, values: false, highWaterMarkBytes: PROBE_BYTES };
  const iterator = database.iterator(options);
  const rows = await iterator.nextv(size);
  await iterator.close();
  return rows;
}

export async function compactStateRange(
  database: StateDatabase,
  start: Uint8Array,
  end: Uint8Array,
): Promise<void> {
  // Each entry writes the machine's position, so every uncompacted table contains that key. LevelDB compacts a table
  // only if another one overlaps it, so this write creates such a table.
  const batch = database.batch();
  batch.del(UNUSED_KEY);
  await batch.write();
  await database.compactRange?.(APPLIED_KEY, UNUSED_KEY);
  await database.compactRange?.(start, end);
}

type Rows = Awaited<ReturnType<DatabaseIterator['nextv']>>;
