/** Reads LevelDB's manifest: a journal whose records are edits to the set of tables (LevelDB's db/version_edit.cc). */
import { checkLevelDbJournal, journalFragmentsOf, matchesJournalChecksum } from './journal.ts';
import { LevelDbDecoder, nullOnRangeError } from './tables.ts';

const NEW_TABLE = 7;
/** The fields that follow each tag. LevelDB's `enum Tag` names them; all but `NEW_TABLE` are only skipped. */
const FIELDS: Readonly<Record<number, readonly ('number' | 'bytes')[]>> = {
  1: ['bytes'],
  2: ['number'],
  3: ['number'],
  4: ['number'],
  5: ['number', 'bytes'],
  6: ['number', 'number'],
  // The level, the table's number, its size, and its first and last key.
  [NEW_TABLE]: ['number', 'number', 'number', 'bytes', 'bytes'],
  9: ['number'],
};

/**
 * The numbers of all tables that a manifest has ever listed, or null if it is damaged. LevelDB lists a table only
 * after syncing it, so a crash cannot have left one of these unfinished.
 */
export function finishedTableNumbers(manifest: Buffer): ReadonlySet<number> | null {
  // `isDamaged` does not apply, because it also checks sequence numbers, with which a manifest's records do not begin.
  const { end } = checkLevelDbJournal(manifest);
  const fragments = [...journalFragmentsOf(manifest.subarray(0, end))];
  if (!fragments.every((each) => matchesJournalChecksum(manifest, each))) return null;
  const edits = Buffer.concat(fragments.map((each) => manifest.subarray(each.start, each.end)));
  return nullOnRangeError(() => readNewTables(new LevelDbDecoder(edits)));
}

/** @throws RangeError */
function readNewTables(edits: LevelDbDecoder): ReadonlySet<number> {
  const tables = new Set<number>();
  while (!edits.isAtEnd) {
    const tag = edits.varint();
    const fields = FIELDS[tag];
    if (fields === undefined) throw new RangeError('an unknown tag');
    const [, table] = fields.map((kind) =>
      kind === 'number' ? edits.varint() : edits.take(edits.varint()),
    );
    if (tag === NEW_TABLE) tables.add(table as number);
  }
  return tables;
}
