/** Reads LevelDB's manifest: a journal whose writes are edits to the set of tables (LevelDB's db/version_edit.cc). */
import { readWrites, type JournalWrite } from './journal.ts';
import { LevelDbDecoder, nullOnRangeError } from './encoding.ts';
import type { DataFiles } from './files.ts';

const [COMPARATOR, JOURNAL, DELETED_TABLE, NEW_TABLE] = [1, 2, 6, 7];
/** The fields that follow each tag of LevelDB's `enum Tag`. */
const FIELDS: Readonly<Record<number, readonly ('number' | 'string')[]>> = {
  [COMPARATOR]: ['string'],
  [JOURNAL]: ['number'],
  3: ['number'],
  4: ['number'],
  5: ['number', 'string'],
  // The level, and the table's number.
  [DELETED_TABLE]: ['number', 'number'],
  // The same, then the table's size, and its first and last key.
  [NEW_TABLE]: ['number', 'number', 'number', 'string', 'string'],
  9: ['number'],
};

export interface LevelDbManifest {
  /** The size of each table, by its number. LevelDB lists a table only after syncing it. */
  readonly tables: ReadonlyMap<number, number>;
  /** The number of the first journal whose writes are in no table. */
  readonly journal: number;
  readonly isTorn: boolean;
}

interface ManifestEdit {
  /** The first edit of a manifest lists all tables. */
  readonly isFirst: boolean;
  /** The size of each new table, by its number. */
  readonly added: ReadonlyMap<number, number>;
  /** Without the tables that only move to another level. */
  readonly deleted: readonly number[];
  readonly journal: number | null;
}

/** The name in the file `CURRENT`; null if that file is damaged. */
export function currentManifestName(current: Buffer): string | null {
  return /^(MANIFEST-\d+)\n$/u.exec(String(current))?.[1] ?? null;
}

/** Returns null if the manifest is damaged. */
export function readManifest(file: Buffer): LevelDbManifest | null {
  const { writes, isTorn } = readWrites(file);
  const tables = new Map<number, number>();
  let journal: number | null = null;
  for (const edit of writes.map(readEdit)) {
    if (edit === null) return null;
    for (const table of edit.deleted) tables.delete(table);
    for (const [table, size] of edit.added) tables.set(table, size);
    journal = edit.journal ?? journal;
  }
  return journal === null ? null : { tables, journal, isTorn };
}

/**
 * Returns the files without those that the manifest has dropped. These are outdated, and may hold keys whose deletions
 * LevelDB has forgotten since. `number` is that in the manifest's name.
 */
export function omitDroppedFiles(
  { tables, journals }: DataFiles,
  file: Buffer,
  number: number,
): DataFiles {
  const edits = readWrites(file).writes.flatMap((write) => readEdit(write) ?? []);
  const firstJournal = edits.findLast(({ journal }) => journal !== null)?.journal ?? 0;
  const current = journals.filter((each) => each.number >= firstJournal);
  const manifest = readManifest(file);
  const listed = tables.filter((each) => manifest?.tables.has(each.number));
  // If all files exist that the manifest names, it has lost no edit (see `checkDatabase`).
  if (listed.length === manifest?.tables.size && current[0]?.number === firstJournal)
    return { tables: listed, journals: current };
  // A lost edit may have added an unlisted table, so only the edits that are left rule one out.
  const deleted = new Set(edits.flatMap((edit) => edit.deleted));
  const inherited = edits.find(({ isFirst }) => isFirst)?.added;
  const isDropped = (table: number): boolean =>
    deleted.has(table) || (table < number && inherited?.has(table) === false);
  return { tables: tables.filter((each) => !isDropped(each.number)), journals: current };
}

/** Returns null if the edit is damaged. */
function readEdit({ bytes, isIntact }: JournalWrite): ManifestEdit | null {
  return isIntact ? nullOnRangeError(() => decodeEdit(new LevelDbDecoder(bytes))) : null;
}

/** @throws RangeError */
function decodeEdit(edit: LevelDbDecoder): ManifestEdit {
  const added = new Map<number, number>();
  const deleted: number[] = [];
  let journal: number | null = null;
  let isFirst = false;
  while (!edit.isAtEnd) {
    const tag = edit.varint();
    const fields = FIELDS[tag];
    if (fields === undefined) throw new RangeError('unknown tag in the LevelDB manifest');
    const [first = 0, table = 0, size = 0] = fields.map((kind) =>
      kind === 'number' ? edit.varint() : edit.string().length,
    );
    if (tag === COMPARATOR) isFirst = true;
    else if (tag === JOURNAL) journal = first;
    else if (tag === DELETED_TABLE) deleted.push(table);
    else if (tag === NEW_TABLE) added.set(table, size);
  }
  return { isFirst, added, deleted: deleted.filter((table) => !added.has(table)), journal };
}
