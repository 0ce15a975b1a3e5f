/** Copies a database that another process may be writing. The copy is what a kill would have left at some moment. */
import { chmod, copyFile, link, mkdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { nullIfMissing } from '../../platform/exists.ts';
import { LEVELDB_CURRENT_FILE, listDatabaseFiles, numberedFileName } from './files.ts';
import { currentManifestName, readManifest } from './manifest.ts';

/** Each attempt keeps the tables of the earlier ones, so it has ever less to do. */
const ATTEMPTS = 8;

/**
 * Returns false if a file that the database names stays missing or damaged. `beforeCopy` gets the size of each file that
 * takes space, because it is no hard link. @throws errors of the file system, and of `beforeCopy`
 */
export async function copyLiveDatabase(
  from: string,
  to: string,
  beforeCopy: (bytes: number) => Promise<void>,
): Promise<boolean> {
  await mkdir(to, { mode: 0o700 });
  const copy = async (name: string): Promise<void> => {
    await beforeCopy((await stat(join(from, name))).size);
    await copyFile(join(from, name), join(to, name));
  };
  const tables = new Set<string>();
  // LevelDB changes no table that a manifest lists, and deletes a file only after a later edit has replaced it.
  const attempt = async (): Promise<boolean> => {
    const current = await readFile(join(from, LEVELDB_CURRENT_FILE));
    const manifestName = currentManifestName(current);
    if (manifestName === null) return false;
    const edits = await readFile(join(from, manifestName));
    const manifest = readManifest(edits);
    if (manifest === null) return false;
    const { journals } = await listDatabaseFiles(from);
    if (!journals.some(({ number }) => number === manifest.journal)) return false;
    for (const { name } of (await listDatabaseFiles(to)).journals) await rm(join(to, name));
    for (const { name } of journals.filter(({ number }) => number >= manifest.journal)) {
      await copy(name);
      // A torn journal gets truncated, but its original may be read-only. Some file systems have no modes.
      await chmod(join(to, name), 0o600).catch(() => undefined);
    }
    for (const number of manifest.tables.keys()) {
      const name = numberedFileName(number, 'ldb');
      if (!tables.has(name)) await link(join(from, name), join(to, name)).catch(() => copy(name));
      tables.add(name);
    }
    await writeFile(join(to, manifestName), edits);
    await writeFile(join(to, LEVELDB_CURRENT_FILE), current);
    return true;
  };
  for (let left = ATTEMPTS; left > 0; left--)
    if ((await attempt().catch(nullIfMissing)) === true) return true;
  await rm(to, { recursive: true });
  return false;
}
