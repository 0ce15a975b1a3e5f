/** Creates a directory and its content atomically. */
import { existsSync } from 'node:fs';
import { mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import process from 'node:process';
import { errorCode, PathError } from './error-code.ts';
import { syncDirectory } from './replace-file.ts';

/** Node's `recursive` option would report ENOENT on a read-only file system. */
export async function makeDirectories(path: string, mode = 0o777): Promise<void> {
  await mkdir(path, { mode }).catch(async (error: unknown) => {
    const exists = errorCode(error) === 'EEXIST' && (await stat(path)).isDirectory();
    if (exists) return;
    if (errorCode(error) !== 'ENOENT' || dirname(path) === path) throw error;
    await makeDirectories(dirname(path), mode);
    await mkdir(path, { mode });
  });
}

/** Temporary files are later deleted by name, so this name must not collide with a user's own files. */
export function temporaryName(kind: 'copies' | 'new'): string {
  return `tangaroa.${process.pid}.${kind}`;
}

/** In containers, successive commands often get the same process id. */
function isOtherLiveProcess(pid: number): boolean {
  if (pid === process.pid) return false;
  try {
    return process.kill(pid, 0);
  } catch (error) {
    return errorCode(error) !== 'ESRCH';
  }
}

/**
 * Removes the temporary files of killed processes, which may hold secret keys. Their names differ from `own` only in
 * the process id, as in `cluster.tangaroa.4711.new`.
 */
export async function removeStaleTemporaries(own: string): Promise<void> {
  const [before = '', after = ''] = basename(own).split(/\d+(?=\.[a-z]+$)/u);
  const folder = dirname(own);
  for (const name of existsSync(folder) ? await readdir(folder) : []) {
    const pid = name.slice(before.length, -after.length);
    const isMatch = name === before + pid + after && /^\d+$/u.test(pid);
    if (isMatch && !isOtherLiveProcess(Number(pid)))
      await rm(join(folder, name), { recursive: true, force: true });
  }
}

/**
 * Names that file systems, desktops and storage appliances create automatically, as `mkfs.ext4` does at the root of a
 * disk.
 */
const CREATED_BY_SYSTEMS: ReadonlySet<string> = new Set([
  'lost+found',
  '.snapshot',
  '@eaDir',
  '.DS_Store',
  'System Volume Information',
]);

/** Lists a directory without the names that systems create, so that the root of a new disk counts as empty. */
export async function listUserFiles(directory: string): Promise<readonly string[]> {
  return (await readdir(directory)).filter((name) => !CREATED_BY_SYSTEMS.has(name));
}

export class DirectoryNotEmptyError extends PathError<'data-exists'> {
  /** Programs that call `restore` may compare this name. */
  override readonly name = 'FilledError';
}

/**
 * `fill` writes the content to a staging directory, which is then moved into place, so that a failure leaves nothing
 * behind. An existing empty directory is kept, because it may be a mount or a shell's current directory. `last` is
 * moved last: if that file exists, the content is complete.
 *
 * @throws DirectoryNotEmptyError
 */
export async function createDirectoryAtomically(
  directory: string,
  last: string,
  fill: (staging: string) => Promise<void>,
): Promise<void> {
  const name = temporaryName('new');
  await removeStaleTemporaries(join(directory, name));
  const names = existsSync(directory) ? await listUserFiles(directory) : null;
  if (names !== null && names.length > 0)
    throw new DirectoryNotEmptyError(
      'data-exists',
      directory,
      'is not empty; nothing is overwritten',
    );
  const staging = names === null ? `${directory}.${name}` : join(directory, name);
  await removeStaleTemporaries(staging);
  try {
    await makeDirectories(staging);
    await fill(staging);
    if (names === null) await rename(staging, directory);
    else {
      const content = (await readdir(staging)).filter((each) => each !== last);
      for (const each of [...content, last])
        await rename(join(staging, each), join(directory, each));
    }
    // The new names must be durable before the directory counts as created.
    await syncDirectory(names === null ? dirname(directory) : directory);
  } finally {
    await rm(staging, { recursive: true, force: true });
  }
}
