/** Loads LevelDB, and uses its file lock to exclude other processes from a data directory. */
import { existsSync } from 'node:fs';
import { mkdtemp, rm, symlink } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import { dirname, join, resolve } from 'node:path';
import process from 'node:process';
import type { ClassicLevel } from 'classic-level';
import { shellQuote } from '../../base/text.ts';
import { errorCodes } from '../../platform/error-code.ts';
import {
  DIRECTORY_LOCK_FILE,
  lockDirectoryInProcess,
  type InProcessDirectoryLock,
} from '../directory-claim.ts';
import { DiskError, toDatabaseError } from '../disk-error.ts';
import { WRITE_COUNTER_FILE } from '../write-counter.ts';

const LOCK_FILE = 'LOCK';

/**
 * Excludes other processes from a database until the result is disposed of. Dispose of it before LevelDB opens the
 * database, because closing any descriptor of a file releases the process's lock on it (fcntl(2)).
 *
 * @throws an error with the code LEVEL_LOCKED
 */
export async function lockDatabase(path: string): Promise<AsyncDisposable> {
  const lock = await lockFile(resolve(path, LOCK_FILE), tmpdir());
  if (lock !== null) return lock;
  // The lock can only be tested. With these options, LevelDB takes it, and fails before it reads anything.
  const Level = await loadLevelDb();
  const probe = new Level(path, { createIfMissing: false, errorIfExists: true });
  await probe.open().catch(rethrowIfLocked);
  return probe;
}

/**
 * Locks the write counter of a data directory, if it has one. People delete files named `LOCK` that they take for
 * stale, and a second process could then replace the journal of the first. The counter holds data, so it stays. While
 * the lock is held, this process must close no descriptor of that file.
 *
 * @throws an error with the code LEVEL_LOCKED
 */
export async function lockWriteCounter(directory: string): Promise<FileLock | null> {
  const file = resolve(directory, WRITE_COUNTER_FILE);
  // Windows lets nobody delete a locked file, and nobody else write to it.
  if (process.platform === 'win32' || !existsSync(file)) return null;
  // A container may have no writable directory but this one.
  return (await lockFile(file, tmpdir())) ?? lockFile(file, directory);
}

interface FileLock extends AsyncDisposable {
  close(): Promise<void>;
}

/**
 * Node.js cannot lock files, so this opens an empty database in `scratch`, whose lock file is a link to `file`. Returns
 * null if that database or the link cannot be made.
 */
async function lockFile(file: string, scratch: string): Promise<FileLock | null> {
  const Level = await loadLevelDb();
  let empty: string | undefined;
  try {
    empty = await mkdtemp(join(scratch, 'tangaroa-lock-'));
    await symlink(file, join(empty, LOCK_FILE));
    const holder = new Level(empty);
    await holder.open();
    return holder;
  } catch (error) {
    rethrowIfLocked(error);
    return null;
  } finally {
    // The lock outlasts the files, so a process that is killed leaves none behind.
    if (empty !== undefined) await rm(empty, { recursive: true }).catch(() => undefined);
  }
}

function rethrowIfLocked(error: unknown): void {
  if (errorCodes(error).includes('LEVEL_LOCKED')) throw error;
}

/** @throws DiskError if this or another process runs the node of this data directory */
export async function checkDirectoryUnlocked(directory: string): Promise<void> {
  const path = join(directory, 'log');
  let claim: InProcessDirectoryLock | null = null;
  try {
    // Without this file, no node of this process has the log open, because a node creates it first.
    if (existsSync(join(directory, DIRECTORY_LOCK_FILE)))
      claim = await lockDirectoryInProcess(directory, false);
    await using _counter = await lockWriteCounter(directory);
    await using _log = existsSync(join(path, LOCK_FILE)) ? await lockDatabase(path) : null;
  } catch (error) {
    throw toDatabaseError('log', path, error);
  } finally {
    claim?.close();
  }
}

/** Loads LevelDB on demand, so that commands which do not need it work on platforms without its binary. */
export async function loadLevelDb(): Promise<typeof ClassicLevel> {
  try {
    return (await import('classic-level')).ClassicLevel;
  } catch (error) {
    const folder = dirname(createRequire(import.meta.url).resolve('classic-level'));
    const [reason] = String(error).split('\n');
    throw new DiskError(
      'no-leveldb',
      folder,
      `holds no LevelDB binary for this platform (${reason}). With Python and a C++ compiler installed, ` +
        `build one: npx node-gyp rebuild --directory ${shellQuote(folder)}`,
      error,
    );
  }
}
