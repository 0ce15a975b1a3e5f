/** Keeps the content of certificates and keys that came through pipes, because nodes and gateways reload these files. */
import { readFile, stat } from 'node:fs/promises';
import { resolve } from 'node:path';
import { nullIfMissing } from '../../platform/exists.ts';
import { EMPTY_PIPE_REASON, isPipe, readPipe } from '../../platform/pipe.ts';

/** By absolute path. */
export type PipedFiles = ReadonlyMap<string, Uint8Array>;

const contents = new Map<string, Uint8Array>();

/** Reads a file each time, but a pipe only once, and at most `bytesMax` of it. The pipe may then be deleted. */
export async function readFileOrPipe(given: string, bytesMax: number): Promise<Uint8Array> {
  const path = resolve(given);
  const kept = contents.get(path);
  if (kept !== undefined && (await stat(path).catch(nullIfMissing))?.isFile() !== true) return kept;
  if (!(await isPipe(path))) return await readFile(path);
  const content = await readPipe(path, bytesMax);
  if (content.length === 0) throw new Error(`it ${EMPTY_PIPE_REASON}`);
  contents.set(path, content);
  return content;
}

/** What this thread has read, for another one. */
export function pipedFiles(): PipedFiles {
  return contents;
}

export function adoptPipedFiles(files: PipedFiles): void {
  for (const [path, content] of files) contents.set(path, content);
}
