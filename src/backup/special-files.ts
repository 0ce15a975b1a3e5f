/**
 * B4, B5: a backup or a node's directory may come from another party. A symbolic link in it could make a command read
 * or overwrite the user's files, and a named pipe could block the command forever. So commands accept only regular
 * files there.
 */
import type { Stats } from 'node:fs';
import { lstat, readdir, realpath } from 'node:fs/promises';
import { join } from 'node:path';
import {
  STATE_MACHINE_NAME_FILE,
  REMOVAL_REASON_FILE,
  SNAPSHOTS_DIRECTORY,
} from '../storage/data-directory.ts';
import { WRITE_COUNTER_FILE } from '../storage/write-counter.ts';
import { toDiskError } from '../storage/disk-error.ts';
import { GENESIS_FILE_NAME, EPOCHS_FILE } from '../storage/epochs-file.ts';
import { COMMITTED_REPLACEMENTS } from '../storage/leveldb/files.ts';
import { NODE_KEY_FILES } from '../storage/node-keys.ts';
import { BackupError } from './backup-error.ts';

export const BACKUP_PROOF_FILE = 'backup';
/** The lock folder, which exists while a command writes to a directory. */
export const BACKUP_LOCK_DIRECTORY = 'in-use';

export const UNSIGNED_MACHINE_FILE_WARNING: string = `The file '${STATE_MACHINE_NAME_FILE}' is the only source of that name, and nobody has signed it. If the cluster has no custom state machine, remove that file, and do not trust its author`;

/** These files are read into memory whole, so their size is checked against `SMALL_BYTES_MAX`. */
const SMALL_FILES = [
  GENESIS_FILE_NAME,
  STATE_MACHINE_NAME_FILE,
  WRITE_COUNTER_FILE,
  REMOVAL_REASON_FILE,
  BACKUP_PROOF_FILE,
  ...NODE_KEY_FILES,
];
const SMALL_BYTES_MAX = 1_048_576;
const DATABASE_FOLDERS = ['log', 'state'].flatMap((part) =>
  ['', ...COMMITTED_REPLACEMENTS].map((name) => join(part, name)),
);
const FOLDERS = [...DATABASE_FOLDERS, SNAPSHOTS_DIRECTORY, BACKUP_LOCK_DIRECTORY];

/**
 * Checks the type and size of every file that a command may open in `directory`. With `followsFolders`, its folders
 * may be symbolic links.
 *
 * @throws BackupError `unreadable`; DiskError
 */
export async function requireRegularFiles(
  directory: string,
  { followsFolders = false }: { readonly followsFolders?: boolean } = {},
): Promise<void> {
  for (const name of SMALL_FILES) await checkFile(join(directory, name), SMALL_BYTES_MAX);
  await checkFile(join(directory, EPOCHS_FILE), Infinity);
  for (const name of FOLDERS) {
    const path = join(directory, name);
    await checkFolder(followsFolders ? await realpath(path).catch(() => path) : path);
  }
}

/**
 * Whether a directory is a backup, or has the log of a node; null if neither. The two prove different things, so all
 * commands must take a directory for the same kind.
 *
 * @throws BackupError `unsupported` if it is both; DiskError
 */
export async function sourceKindOf(directory: string): Promise<'backup' | 'log' | null> {
  const isBackup = (await statOf(join(directory, BACKUP_PROOF_FILE)))?.isDirectory() === false;
  if ((await statOf(join(directory, 'log'))) === null) return isBackup ? 'backup' : null;
  if (!isBackup) return 'log';
  throw new BackupError(
    'unsupported',
    directory,
    `has both the file '${BACKUP_PROOF_FILE}' of a backup and the folder 'log' of a node. No command makes such a directory: use another copy, or move away the one that you added yourself`,
  );
}

async function checkFile(path: string, bytesMax: number): Promise<void> {
  const found = await statOf(path);
  // A directory is harmless here, because reading it fails.
  if (found === null || found.isDirectory()) return;
  if (!found.isFile()) throw specialFileError(path, found);
  if (found.size > bytesMax)
    throw new BackupError(
      'unreadable',
      path,
      `has ${found.size} bytes, but such a file has at most ${bytesMax}. Use another copy`,
    );
}

async function checkFolder(path: string): Promise<void> {
  const found = await statOf(path);
  if (found === null) return;
  if (!found.isDirectory()) throw specialFileError(path, found);
  const entries = await readdir(path, { withFileTypes: true }).catch((error: unknown) => {
    throw toDiskError(path, error);
  });
  const other = entries.find((each) => !each.isFile() && !each.isDirectory());
  if (other !== undefined) throw specialFileError(join(path, other.name), other);
}

/** Returns null if the file does not exist. Does not follow symbolic links. */
function statOf(path: string): Promise<Stats | null> {
  return lstat(path).catch((error: unknown) => {
    const failure = toDiskError(path, error);
    if (failure.code === 'data-missing' || failure.code === 'data-not-a-directory') return null;
    throw failure;
  });
}

function specialFileError(path: string, found: Pick<Stats, 'isSymbolicLink'>): BackupError {
  const reason = found.isSymbolicLink()
    ? 'is a symbolic link, which is not followed because it may lead to any file of this machine. If you made it yourself, replace it with its target'
    : 'is not the kind of file that Tangaroa writes there. Use another copy';
  return new BackupError('unreadable', path, reason);
}
