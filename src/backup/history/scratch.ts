/** B7: the temporary directory of a replay. A node may run beside it, so it must fill neither its disk nor its memory. */
import { access, constants, mkdir, rm, stat, statfs } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { sleep } from '../../platform/clock.ts';
import {
  freeBytes,
  removeStaleTemporaries,
  temporaryFileName,
} from '../../platform/make-directory.ts';
import { SNAPSHOTS_DIRECTORY } from '../../storage/data-directory.ts';
import { DiskError, rethrowAt } from '../../storage/disk-error.ts';
import { directorySize, formatMebibytes, spaceToRewrite } from '../../storage/disk-use.ts';
import {
  DEFAULT_HISTORY_LIMITS,
  HISTORY_SHARE_OF_FREE_SPACE,
} from '../../storage/kept-snapshots.ts';

/** The type of tmpfs in statfs(2). */
const MEMORY_FILE_SYSTEM = 0x01_02_19_94;
const WATCH_EVERY_MS = 100;

export class ScratchDirectory implements AsyncDisposable {
  readonly path: string;
  /** The free space that must remain: half of what there was at first, and enough for LevelDB's own files. */
  readonly #floorBytes: number;

  private constructor(path: string, free: number) {
    this.path = path;
    this.#floorBytes = Math.max(free / 2, spaceToRewrite(0));
  }

  /**
   * Takes the first of `parents` with ample space, or else the emptiest. `node` is the directory to be read.
   *
   * @throws DiskError
   */
  static async create(node: string, parents: readonly string[]): Promise<ScratchDirectory> {
    let stored = 0;
    for (const name of ['log', SNAPSHOTS_DIRECTORY])
      stored += await directorySize(join(node, name));
    // K10: with less, the node would drop the history that is being read.
    const kept = Math.min(stored, DEFAULT_HISTORY_LIMITS.bytes);
    const ampleBytes = 2 * spaceToRewrite(stored) + kept / HISTORY_SHARE_OF_FREE_SPACE;
    const name = temporaryFileName('copies');
    const places = [];
    for (const parent of parents) {
      const place = await inspect(parent).catch(() => null);
      if (place === null) continue;
      const path = join(parent, `history.${name}`);
      // What a killed command has left may belong to another user.
      await removeStaleTemporaries(path).catch(() => undefined);
      places.push({ ...place, path, free: await freeBytes(parent) });
    }
    const ample = places.filter(({ free }) => free >= ampleBytes);
    const chosen =
      ample.find(({ isInMemory }) => !isInMemory) ??
      ample[0] ??
      places.sort((a, b) => b.free - a.free)[0];
    if (chosen === undefined) {
      const reason = 'is not writable, and no other directory for temporary files is: set TMPDIR';
      throw new DiskError('data-missing', parents[0] ?? node, reason);
    }
    const scratch = new ScratchDirectory(chosen.path, chosen.free);
    await scratch.require(0);
    await mkdir(chosen.path, { mode: 0o700 }).catch(rethrowAt(chosen.path));
    return scratch;
  }

  async fits(bytes: number): Promise<boolean> {
    return (await freeBytes(dirname(this.path))) - bytes >= this.#floorBytes;
  }

  /** @throws DiskError `disk-full` unless this many more bytes may be written */
  async require(bytes: number): Promise<void> {
    if (await this.fits(bytes)) return;
    const reason = `has too little free space for the temporary files of this command, which leaves ${formatMebibytes(this.#floorBytes)} to other programs. Set TMPDIR to a directory on a larger disk`;
    throw new DiskError('disk-full', dirname(this.path), reason);
  }

  /**
   * Waits for `work`, and checks the free space meanwhile. Hard links keep the tables that the node deletes, so even a
   * command that writes nothing takes ever more space. @throws as `require` does
   */
  async watch(work: Promise<void>): Promise<void> {
    const isDone = work.then(() => true);
    while (!(await Promise.race([isDone, sleep(WATCH_EVERY_MS, false, { ref: false })])))
      await this.require(0);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return rm(this.path, { recursive: true, force: true, maxRetries: 3 });
  }
}

/** Null unless this user can create files in the directory. */
async function inspect(parent: string): Promise<{ readonly isInMemory: boolean } | null> {
  await access(parent, constants.W_OK | constants.X_OK);
  if (!(await stat(parent)).isDirectory()) return null;
  return { isInMemory: (await statfs(parent)).type === MEMORY_FILE_SYSTEM };
}
