/**
 * D6: copies what is left of a damaged log into an empty database. It can do without a manifest, and changes no file.
 * Records from damaged blocks are copied too if their own digest confirms them. Others may be pieces of a value.
 */
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { readJournal, recordsOfWrite, type RecordDigests } from './journal.ts';
import type { LevelRecord } from './encoding.ts';
import { LEVELDB_CURRENT_FILE, listDatabaseFiles, type DataFiles } from './files.ts';
import { omitDroppedFiles } from './manifest.ts';
import type { SafeLevelDb } from './safe-level.ts';
import { LevelDbTable } from './tables.ts';

const BATCH_BYTES = 1_048_576;
const MANIFEST_PREFIX = 'MANIFEST-';

/** One version of each key. The keys are Latin-1 strings, which sort like their bytes. */
type Versions = Map<string, LevelRecord>;

/**
 * Merges the tables in the order of their first keys. So only tables that overlap are in memory together, and the new
 * tables do not overlap, and need no compaction.
 */
export async function salvageRecords(
  path: string,
  target: SafeLevelDb,
  digests?: RecordDigests,
): Promise<void> {
  // Nothing confirms the key of a deletion in a damaged block.
  const counts = ({ key, value, isIntact }: LevelRecord): boolean =>
    isIntact || (value !== null && (digests?.hasOwnDigest(key, value) ?? true));
  const newestIn = (table: Buffer): Versions => {
    const oldestFirst = new LevelDbTable(table).records().filter(counts).reverse();
    return new Map(oldestFirst.map((record) => [record.key.toString('latin1'), record]));
  };
  const { tables, journals } = await listCurrentFiles(path);
  const read = (name: string): Promise<Buffer> => readFile(join(path, name));
  const pending: Versions = new Map();
  // The journals are newer than all tables. Their order decides, because a sequence number may be damaged.
  for (const { name } of journals)
    for (const record of readJournal(await read(name), digests)
      .writes.flatMap(recordsOfWrite)
      .filter(counts))
      pending.set(record.key.toString('latin1'), { ...record, sequence: Infinity });
  const starts: { readonly name: string; readonly first: string }[] = [];
  for (const { name } of tables) {
    const [first] = [...newestIn(await read(name)).keys()].sort();
    if (first !== undefined) starts.push({ name, first });
  }
  for (const { name, first } of starts.sort((a, b) => (a.first < b.first ? -1 : 1))) {
    await moveRecords(pending, (key) => key < first, target);
    for (const [key, record] of newestIn(await read(name)))
      if (record.sequence > (pending.get(key)?.sequence ?? -1)) pending.set(key, record);
  }
  await moveRecords(pending, () => true, target);
}

async function listCurrentFiles(path: string): Promise<DataFiles> {
  const files = await listDatabaseFiles(path);
  const current = await readFile(join(path, LEVELDB_CURRENT_FILE), 'latin1').catch(() => '');
  const manifests = files.names.filter((name) => name.startsWith(MANIFEST_PREFIX));
  // There are several only after a crash while LevelDB was opening, and then only `CURRENT` says which one counts.
  const name = manifests.find((each) => manifests.length === 1 || current === `${each}\n`);
  if (name === undefined) return files;
  const number = Number(name.slice(MANIFEST_PREFIX.length));
  return omitDroppedFiles(files, await readFile(join(path, name)), number);
}

async function moveRecords(
  pending: Versions,
  isFinal: (key: string) => boolean,
  target: SafeLevelDb,
): Promise<void> {
  let [batch, bytes] = [target.batch(), 0];
  for (const name of [...pending.keys()].filter(isFinal).sort()) {
    const { key, value } = pending.get(name) as LevelRecord;
    pending.delete(name);
    if (value === null) continue;
    batch.put(key, value);
    bytes += key.length + value.length;
    if (bytes < BATCH_BYTES) continue;
    await batch.write();
    [batch, bytes] = [target.batch(), 0];
  }
  await batch.write();
}
