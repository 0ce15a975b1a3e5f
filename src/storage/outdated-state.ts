/**
 * D8: detects a state that an earlier release has written, and deletes states that the node no longer needs.
 *
 * `state/GUARDED` is a copy of LevelDB's file `CURRENT`, which changes at each opening. If the two differ, the state
 * was last opened by a release without the LevelDB workaround (D7), as after a downgrade.
 */
import { readdir, readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile } from '../platform/replace-file.ts';
import { DAMAGED_DIRECTORY, GUARDED_FILE, LEVELDB_CURRENT_FILE } from './leveldb/files.ts';

/** Whether a release without D7 was the last to open the state. Call this before the state is opened. */
export async function isStateFromEarlierRelease(directory: string): Promise<boolean> {
  // If `CURRENT` is missing or unreadable, opening the database will find that the state is new or damaged.
  const read = (name: string): Promise<string | null> =>
    readFile(join(directory, 'state', name), 'latin1').catch(() => null);
  const current = await read(LEVELDB_CURRENT_FILE);
  return current !== null && current !== (await read(GUARDED_FILE));
}

/**
 * Records that this release was the last to open the state in `path`. Call this after each opening of a state that is
 * not outdated.
 */
export async function stampStateWithRelease(path: string): Promise<void> {
  await replaceFile(join(path, GUARDED_FILE), await readFile(join(path, LEVELDB_CURRENT_FILE)));
}

/**
 * Deletes a damaged state (D6), and those that release 0.4.0 renamed to `state.old-N` before a rebuild. Call this once
 * the node's state has caught up with its log.
 */
export async function deleteFormerStates(directory: string): Promise<void> {
  const renamed = (await readdir(directory)).filter((name) => /^state\.old-\d+$/u.test(name));
  for (const name of [join('state', DAMAGED_DIRECTORY), ...renamed])
    await rm(join(directory, name), { recursive: true, force: true });
}
