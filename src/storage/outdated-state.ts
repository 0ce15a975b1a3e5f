/**
 * D8: the files with which a node replaces a state that an earlier release has written.
 *
 *     state/GUARDED     a copy of LevelDB's `CURRENT`, which changes at each opening. So the two differ if a release
 *                       without D7 has opened the state last, also after a downgrade.
 *     state.old-4711/   the replaced state, which ends with entry 4711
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

/** Call this before the state is opened. */
export async function isStateFromEarlierRelease(directory: string): Promise<boolean> {
  // If `CURRENT` is missing or unreadable, opening the database will find that the state is new or damaged.
  const read = (name: string): Promise<string | null> =>
    readFile(join(directory, 'state', name), 'latin1').catch(() => null);
  const current = await read(LEVELDB_CURRENT_FILE);
  return current !== null && current !== (await read(GUARDED));
}

/** Call this after each opening of a state that is not outdated. */
export async function markStateCurrent(directory: string): Promise<void> {
  const state = join(directory, 'state');
  await replaceFile(join(state, GUARDED), await readFile(join(state, LEVELDB_CURRENT_FILE)));
}

/** Renames the closed state. One rename is atomic, so a crash leaves the state under one of its names. */
export async function archiveState(directory: string, applied: number): Promise<void> {
  const [state, old] = [join(directory, 'state'), join(directory, `state.old-${applied}`)];
  // An earlier attempt may have left a state with the same entries.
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
