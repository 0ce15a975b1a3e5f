/**
 * D8: detects and archives a state that an earlier release has written, so that the node can rebuild it.
 *
 *     state/GUARDED     a copy of LevelDB's file `CURRENT`, which changes at each opening. If the two differ, the
 *                       state was last opened by a release without the LevelDB workaround (D7), as after a downgrade.
 *     state.old-4711/   the archived state, which ends with entry 4711
 */
import { readdir, readFile, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { replaceFile, syncDirectory } from '../platform/replace-file.ts';
import { LEVELDB_CURRENT_FILE } from './databases.ts';

const GUARDED = 'GUARDED';
const OLD_STATE = /^state\.old-(\d{1,16})$/u;

export interface ArchivedState {
  readonly name: string;
  /** The last entry that the state contains. */
  readonly applied: number;
}

/** Whether a release without D7 was the last to open the state. Call this before the state is opened. */
export async function isStateFromEarlierRelease(directory: string): Promise<boolean> {
  // If `CURRENT` is missing or unreadable, opening the database will find that the state is new or damaged.
  const read = (name: string): Promise<string | null> =>
    readFile(join(directory, 'state', name), 'latin1').catch(() => null);
  const current = await read(LEVELDB_CURRENT_FILE);
  return current !== null && current !== (await read(GUARDED));
}

/**
 * Records that this release was the last to open the state. Call this after each opening of a state that is not
 * outdated.
 */
export async function stampStateWithRelease(directory: string): Promise<void> {
  const state = join(directory, 'state');
  await replaceFile(join(state, GUARDED), await readFile(join(state, LEVELDB_CURRENT_FILE)));
}

/**
 * Renames the state, which must be closed, to `state.old-<applied>`. The rename is atomic, so a crash cannot lose the
 * state.
 */
export async function archiveState(directory: string, applied: number): Promise<void> {
  const [state, old] = [join(directory, 'state'), join(directory, `state.old-${applied}`)];
  // An earlier attempt may have left an archive of the same name. It covers the same entries, so it can be replaced.
  await rm(old, { recursive: true, force: true });
  await rename(state, old);
  await syncDirectory(directory);
}

export async function listArchivedStates(directory: string): Promise<readonly ArchivedState[]> {
  return (await readdir(directory)).flatMap((name) => {
    const [, applied] = OLD_STATE.exec(name) ?? [];
    return applied === undefined ? [] : [{ name, applied: Number(applied) }];
  });
}
