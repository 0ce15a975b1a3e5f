/** Writes to a path that the user names, which may also be a link, a pipe or a device. */
import { fstatSync } from 'node:fs';
import { lstat, stat, writeFile } from 'node:fs/promises';
import { replaceFile } from '../../platform/replace-file.ts';
import { isSystemError } from '../cli-error.ts';
import type { OutputSink } from '../runtime.ts';

/** Only a regular file, or one that does not exist. Replacing a link or a device would destroy it. */
export async function isReplaceable(file: string): Promise<boolean> {
  try {
    return (await lstat(file)).isFile();
  } catch (error) {
    if (isSystemError(error, 'ENOENT')) return true;
    throw error;
  }
}

/** Whether `file` leads to this process's standard output, as `/dev/stdout` does. */
export async function isStandardOutput(file: string): Promise<boolean> {
  const found = await stat(file).catch(() => null);
  const { dev, ino } = fstatSync(1);
  return found?.dev === dev && found.ino === ino;
}

/**
 * Replaces a regular file atomically, so that nobody reads half of it. Other targets are written in place, as by a
 * shell's `>`.
 */
export async function writeNamedFile(file: string, text: string, out: OutputSink): Promise<void> {
  if (await isReplaceable(file)) return replaceFile(file, text);
  // Opening standard output again fails for a socket, and overwrites the other output in a file.
  return (await isStandardOutput(file)) ? out.write(text) : writeFile(file, text);
}
