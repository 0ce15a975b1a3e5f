/**
 * Runs LevelDB's repair in a child process, because the repair aborts its process on a table without any readable key.
 * One flipped bit can cause that if a table has a single record, as it may after a short run of a node.
 */
import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { copyFile, mkdir, open, readdir, rename, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import type { ClassicLevel } from 'classic-level';

/**
 * The script of the repair process. It kills itself when the node exits, which closes its standard input. Otherwise it
 * could overlap with the repair at the node's next start, because LevelDB's repair takes no lock.
 */
const REPAIR = `
  process.stdin.on('close', () => process.kill(process.pid, 'SIGKILL')).resume();
  require(process.argv[1]).ClassicLevel.repair(process.argv[2]).then(() => process.exit());
`;
const UNHANDLED_REJECTION_EXIT = 1;
/** Signals that come from outside the process, and so do not indicate a damaged table. */
const EXTERNAL_SIGNALS: readonly unknown[] = ['SIGHUP', 'SIGINT', 'SIGKILL', 'SIGTERM'];
/** LevelDB's repair moves the files that it has replaced to this folder. */
export const LEVELDB_LOST_DIRECTORY = 'lost';

/** Repairs a LevelDB database. Tables in which nothing can be read are moved to `lost/`. */
export async function repairDatabase(path: string, Level: typeof ClassicLevel): Promise<void> {
  const outcome = await tryRepair(path);
  if (outcome === 'aborted') await setAsideUnreadable(path);
  // Repeat the repair in this process, so that a disk failure is thrown as an error with its code.
  if (outcome !== 'repaired') await Level.repair(path);
  await syncRewrittenTables(path);
}

/** LevelDB's repair moves a table with an unreadable block to `lost/`, and does not sync the copy that replaces it. */
async function syncRewrittenTables(path: string): Promise<void> {
  for (const name of await readdir(path)) {
    if (!name.endsWith('.ldb') || !existsSync(join(path, LEVELDB_LOST_DIRECTORY, name))) continue;
    await using table = await open(join(path, name), 'r+');
    await table.sync();
  }
}

function tryRepair(path: string): Promise<'repaired' | 'failed' | 'aborted'> {
  const library = createRequire(import.meta.url).resolve('classic-level');
  return new Promise((resolve) => {
    execFile(process.execPath, ['-e', REPAIR, library, path], (error) => {
      if (error === null) return resolve('repaired');
      // The code is a string if the process could not be started.
      const isAbort = error.code !== UNHANDLED_REJECTION_EXIT && typeof error.code !== 'string';
      resolve(isAbort && !EXTERNAL_SIGNALS.includes(error.signal) ? 'aborted' : 'failed');
    });
  });
}

/** Repairs a copy of each table on its own, and moves every table that aborts the repair to `lost/`. */
async function setAsideUnreadable(path: string): Promise<void> {
  await mkdir(join(path, LEVELDB_LOST_DIRECTORY), { recursive: true });
  const alone = join(path, LEVELDB_LOST_DIRECTORY, 'alone');
  // Remove the folder in case an interrupted earlier run has left it.
  await rm(alone, { recursive: true, force: true });
  for (const name of await readdir(path)) {
    if (!name.endsWith('.ldb')) continue;
    await mkdir(alone);
    await copyFile(join(path, name), join(alone, name));
    const outcome = await tryRepair(alone);
    await rm(alone, { recursive: true });
    if (outcome === 'aborted')
      await rename(join(path, name), join(path, LEVELDB_LOST_DIRECTORY, name));
  }
}
