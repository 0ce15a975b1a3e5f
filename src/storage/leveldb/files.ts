/**
 * The files in the directory of a database, and how they are replaced (D6). Everything happens inside that directory,
 * because it may be a symbolic link or a mount point. The name of a subdirectory shows how far a replacement has come:
 *
 *     new.building/   is incomplete, and is deleted after a crash
 *     new.complete/   is synced and verified, and the old files are being deleted
 *     new.moving/     the old files are gone, and the new ones are being moved into their place
 */
import { existsSync } from 'node:fs';
import {
  chmod,
  copyFile,
  link,
  mkdir,
  readdir,
  realpath,
  rename,
  rm,
  stat,
  symlink,
} from 'node:fs/promises';
import { join } from 'node:path';
import { syncDirectory } from '../../platform/replace-file.ts';

/** LevelDB's file that names the current manifest. */
export const LEVELDB_CURRENT_FILE = 'CURRENT';
/** A marker that describes the damage which a running node has met. The next start repairs the database. */
export const DAMAGE_FILE = 'DAMAGE';
/** A marker that describes the damage which was repaired. It exists until the node has checked its whole log. */
export const REPAIRED_FILE = 'REPAIRED';
/** D8: see `outdated-state.ts`. */
export const GUARDED_FILE = 'GUARDED';
/** The subdirectory for the files of a damaged state, until the node has a state again. */
export const DAMAGED_DIRECTORY = 'damaged';

const [BUILDING, COMPLETE, MOVING] = ['new.building', 'new.complete', 'new.moving'];
/** The subdirectories whose files belong to the database. */
export const COMMITTED_REPLACEMENTS: readonly string[] = [COMPLETE, MOVING];
/** Releases up to 0.4.0 wrote `UNCLOSED` and `lost`. */
const OTHER_NAMES = [
  LEVELDB_CURRENT_FILE,
  DAMAGE_FILE,
  REPAIRED_FILE,
  GUARDED_FILE,
  'UNCLOSED',
  'lost',
];
const NUMBERED_NAME = /^(?:\d+\.(?:log|ldb|dbtmp)|MANIFEST-\d+)$/u;

export interface NumberedFile {
  readonly name: string;
  readonly number: number;
}

export interface DataFiles {
  readonly tables: readonly NumberedFile[];
  /** The oldest first. */
  readonly journals: readonly NumberedFile[];
}

export interface DatabaseFiles extends DataFiles {
  /** All that a replacement replaces. It leaves LevelDB's lock and diagnostics, and foreign files such as `lost+found`. */
  readonly names: readonly string[];
}

export function numberedFileName(number: number, extension: 'ldb' | 'log'): string {
  return `${String(number).padStart(6, '0')}.${extension}`;
}

export async function listDatabaseFiles(path: string): Promise<DatabaseFiles> {
  const all = await readdir(path);
  const names = all.filter((name) => NUMBERED_NAME.test(name) || OTHER_NAMES.includes(name));
  const endingIn = (extension: string): readonly NumberedFile[] =>
    names
      .filter((name) => name.endsWith(extension))
      .map((name) => ({ name, number: Number.parseInt(name, 10) }))
      .sort((a, b) => a.number - b.number);
  return { names, tables: endingIn('.ldb'), journals: endingIn('.log') };
}

/** The size of the tables and journals. */
export async function databaseBytes(path: string): Promise<number> {
  const { tables, journals } = await listDatabaseFiles(path);
  let bytes = 0;
  for (const { name } of [...tables, ...journals]) bytes += (await stat(join(path, name))).size;
  return bytes;
}

export async function deleteDatabaseFiles(path: string): Promise<void> {
  for (const name of (await listDatabaseFiles(path)).names)
    await rm(join(path, name), { recursive: true });
}

/** Moves a damaged state into `DAMAGED_DIRECTORY`. Files that an earlier call has moved there stay. */
export async function setDatabaseAside(path: string): Promise<void> {
  const aside = join(path, DAMAGED_DIRECTORY);
  await mkdir(aside, { recursive: true });
  // `CURRENT` goes first, so that what a crash leaves behind counts as damaged.
  for (const name of [LEVELDB_CURRENT_FILE, ...(await listDatabaseFiles(path)).names])
    if (existsSync(join(path, name)) && !existsSync(join(aside, name)))
      await rename(join(path, name), join(aside, name));
  await deleteDatabaseFiles(path);
}

/**
 * Lets `build` write a replacement into a subdirectory, where it must sync its files. If `build` succeeds, the next
 * call of `finishReplacement` installs them. Otherwise nothing has changed.
 */
export async function stageReplacement(
  path: string,
  build: (staging: string) => Promise<void>,
): Promise<void> {
  const staging = join(path, BUILDING);
  try {
    await mkdir(staging);
    await build(staging);
    await syncDirectory(staging);
    await rename(staging, join(path, COMPLETE));
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}

/** Installs a complete replacement, and deletes an incomplete one. The database must be closed and locked. */
export async function finishReplacement(path: string): Promise<void> {
  const [complete, moving] = [join(path, COMPLETE), join(path, MOVING)];
  if (existsSync(join(path, BUILDING))) await rm(join(path, BUILDING), { recursive: true });
  // Each sync makes one step durable before the next begins.
  if (existsSync(complete)) {
    await syncDirectory(path);
    await deleteDatabaseFiles(path);
    await syncDirectory(path);
    await rename(complete, moving);
  }
  if (!existsSync(moving)) return;
  await syncDirectory(path);
  for (const name of (await listDatabaseFiles(moving)).names)
    await rename(join(moving, name), join(path, name));
  await syncDirectory(path);
  await rm(moving, { recursive: true });
  await syncDirectory(path);
}

/**
 * Copies a database, with a replacement in progress, for tools that must not change it. Tables are links where
 * possible. That is safe because LevelDB writes only to tables that its manifest does not list, and `openNodeDatabase`
 * unlinks those first.
 */
export async function copyDatabaseFiles(from: string, to: string): Promise<void> {
  for (const folder of [
    '',
    ...COMMITTED_REPLACEMENTS.filter((each) => existsSync(join(from, each))),
  ]) {
    const { names } = await listDatabaseFiles(join(from, folder));
    await mkdir(join(to, folder), { recursive: true, mode: 0o700 });
    for (const name of names) {
      const [file, copy] = [await realpath(join(from, folder, name)), join(to, folder, name)];
      if (!(await stat(file)).isFile()) continue;
      if (!name.endsWith('.ldb')) await copyFile(file, copy);
      else
        await link(file, copy)
          .catch(() => symlink(file, copy))
          .catch(() => copyFile(file, copy));
      // A torn journal gets truncated, but its original may be read-only. Some file systems have no modes.
      if (name.endsWith('.log')) await chmod(copy, 0o600).catch(() => undefined);
    }
  }
}
