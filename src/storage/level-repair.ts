/**
 * Runs LevelDB's repair in a process of its own, because the repair aborts at a table in which it can read no key. If a
 * table has a single record, as after a short run of a node, one flipped bit is enough for that.
 */
import { execFile } from 'node:child_process';
import { copyFile, mkdir, readdir, rename, rm } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import type { ClassicLevel } from 'classic-level';

/**
 * The script of the repair process. It exits when the node ends and so closes its input. LevelDB's repair takes no
 * lock, so it must not overlap with the repair of the next start.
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

/** Tables in which nothing can be read are moved to `lost/`. */
export async function repairDatabase(path: string, Level: typeof ClassicLevel): Promise<void> {
  const outcome = await tryRepair(path);
  if (outcome === 'repaired') return;
  if (outcome === 'aborted') await setAsideUnreadable(path);
  // If the disk has failed, this throws the error with its code.
  await Level.repair(path);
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

/** Repairs each table alone, and moves those away that abort the repair. */
async function setAsideUnreadable(path: string): Promise<void> {
  await mkdir(join(path, LEVELDB_LOST_DIRECTORY), { recursive: true });
  const alone = join(path, LEVELDB_LOST_DIRECTORY, 'alone');
  // A node that was stopped during this may have left the folder.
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
