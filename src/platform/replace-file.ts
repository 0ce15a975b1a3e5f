/**
 * Replaces files atomically, also if the process is killed or the power fails: the content is written to another file,
 * synced, and renamed, and then the directory is synced.
 */
import { link, open, readdir, rename, rm, writeFile, type FileHandle } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import process from 'node:process';
import { errorCode } from './error-code.ts';

/** After a crash, the file has either its old content or all of the new content. */
export function replaceFile(
  path: string,
  content: string | Uint8Array | readonly Uint8Array[],
  mode = 0o666,
): Promise<void> {
  return writeViaTemporary(path, content, mode, (temporary) => rename(temporary, path));
}

/**
 * Creates a file with exactly this mode. It never replaces a file or follows a symbolic link. @throws EEXIST if the
 * path exists
 */
export function createFile(path: string, text: string, mode: number): Promise<void> {
  return writeViaTemporary(path, text, mode, async (temporary, file) => {
    // The umask restricts the mode given to `open`, and the file system may change it, so it is set here.
    await file.chmod(mode);
    try {
      await link(temporary, path);
      await rm(temporary);
    } catch (error) {
      if (errorCode(error) === 'EEXIST') throw error;
      // Fall back for a file system without hard links: reserve the name, then rename over it.
      await (await open(path, 'wx', mode)).close();
      await rename(temporary, path);
    }
  });
}

async function writeViaTemporary(
  path: string,
  content: string | Uint8Array | readonly Uint8Array[],
  mode: number,
  name: (temporary: string, file: FileHandle) => Promise<void>,
): Promise<void> {
  const temporary = `${path}.${process.pid}${UNFINISHED}`;
  try {
    await rm(temporary, { force: true });
    await using file = await open(temporary, 'wx', mode);
    await writeFile(file, content);
    await file.sync();
    await name(temporary, file);
  } catch (error) {
    await rm(temporary, { force: true });
    throw error;
  }
  await syncDirectory(dirname(path));
}

const UNFINISHED = '.new';

/** Whether this is the name of a temporary file that was not yet renamed into place. */
export function isLeftoverTempFile(name: string): boolean {
  return /\.\d+\.new$/u.test(name);
}

/**
 * Removes the temporary files that a killed process has left. No other process may write to the directory meanwhile.
 */
export async function removeLeftoverTempFiles(directory: string): Promise<void> {
  for (const name of await readdir(directory))
    if (isLeftoverTempFile(name)) await rm(join(directory, name), { force: true });
}

/** A new file is only durable once its directory is synced. */
export async function syncDirectory(path: string): Promise<void> {
  // Windows cannot open directories, and its file system journals them.
  if (process.platform === 'win32') return;
  await using directory = await open(path, 'r');
  await directory.sync();
}
