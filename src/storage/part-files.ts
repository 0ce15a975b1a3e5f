/** The parts of snapshots (K1) as files in `snapshots/`, named by their digests, so equal parts are stored once. */
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Hash } from '../consensus/model/ids.ts';
import type { SnapshotPartStore } from '../replica/snapshots/ports.ts';
import { errorCode } from '../platform/error-code.ts';
import { exists } from '../platform/exists.ts';
import { nativeDigest } from '../platform/native-crypto.ts';
import { syncDirectory } from '../platform/replace-file.ts';
import { toDiskError, readFileIfExists } from './disk-error.ts';

const NAME = /^[0-9a-f]{64}$/u;
const UNFINISHED = '.new';
/** How many parts each check reads. A node so verifies about a gigabyte in an hour, at no noticeable cost. */
const PARTS_PER_CHECK = 2;

export class FileSnapshotPartStore implements SnapshotPartStore {
  readonly #path: string;
  /** The parts that are known to be stored. The one that was verified longest ago comes first. */
  readonly #names: Set<string>;
  /**
   * The writes in progress. A second write of the same part joins the first, because a part may be built and downloaded
   * at the same time.
   */
  readonly #writing = new Map<Hash, Promise<void>>();
  /**
   * The deletions in progress. Writes wait for them, because a part may be needed again while its file is being
   * deleted.
   */
  #deleting: Promise<void> = Promise.resolve();
  #checking: Promise<void> = Promise.resolve();
  /** Whether a part was found damaged since all parts were last verified. */
  #hasSeenDamage = false;

  private constructor(path: string, names: Iterable<string>) {
    this.#path = path;
    this.#names = new Set(names);
  }

  static async open(path: string): Promise<FileSnapshotPartStore> {
    try {
      await createIfMissing(path);
      const names = await readdir(path);
      for (const name of names.filter((each) => each.endsWith(UNFINISHED)))
        await rm(join(path, name), { force: true });
      return await FileSnapshotPartStore.existing(path);
    } catch (error) {
      throw toDiskError(path, error);
    }
  }

  /** Opens the files for reading only, and changes nothing. */
  static async existing(path: string): Promise<FileSnapshotPartStore> {
    const names = (await exists(path)) ? await readdir(path) : [];
    return new FileSnapshotPartStore(
      path,
      names.filter((name) => NAME.test(name)),
    );
  }

  has(digest: Hash): boolean {
    return this.#names.has(digest);
  }

  async read(digest: Hash): Promise<Uint8Array | null> {
    if (!this.#names.has(digest)) return null;
    const bytes = await readFileIfExists(join(this.#path, digest));
    if (bytes !== null && nativeDigest(bytes) === digest) return bytes;
    // The part is missing or damaged. Forget it, so that it is downloaded or built again.
    this.#names.delete(digest);
    this.#hasSeenDamage ||= bytes !== null;
    return null;
  }

  check(): Promise<void> {
    const checked = this.#checking.then(() => this.#check());
    this.#checking = checked.catch(() => undefined);
    return checked;
  }

  async #check(): Promise<void> {
    // A part that is written while the directory is read may be missing from the list.
    const expected = [...this.#names];
    const listed = await readdir(this.#path).catch((error: unknown) => {
      if (errorCode(error) !== 'ENOENT') throw toDiskError(this.#path, error);
      return [];
    });
    const found = new Set(listed);
    for (const name of expected) if (!found.has(name)) this.#names.delete(name);
    await this.#verify([...this.#names].slice(0, PARTS_PER_CHECK));
    // What has damaged one part has probably damaged others.
    if (!this.#hasSeenDamage) return;
    await this.#verify([...this.#names]);
    this.#hasSeenDamage = false;
  }

  async #verify(names: readonly string[]): Promise<void> {
    for (const name of names) {
      // An unreadable part counts as lost, so that it is replaced.
      const isIntact = (await this.read(name as Hash).catch(() => null)) !== null;
      if (this.#names.delete(name) && isIntact) this.#names.add(name);
    }
  }

  write(digest: Hash, bytes: Uint8Array): Promise<void> {
    const underWay = this.#writing.get(digest);
    if (underWay !== undefined) return underWay;
    const written = this.#write(digest, bytes).finally(() => this.#writing.delete(digest));
    this.#writing.set(digest, written);
    return written;
  }

  async #write(digest: Hash, bytes: Uint8Array): Promise<void> {
    await this.#deleting;
    await createIfMissing(this.#path);
    const path = join(this.#path, digest);
    await writeFile(`${path}${UNFINISHED}`, bytes, { flush: true }).catch(
      async (error: unknown) => {
        // The log needs what is left of a full disk.
        await rm(`${path}${UNFINISHED}`, { force: true });
        throw error;
      },
    );
    await rename(`${path}${UNFINISHED}`, path);
    await syncDirectory(this.#path);
    this.#names.add(digest);
  }

  keep(digests: ReadonlySet<Hash>): Promise<void> {
    const others = [...this.#names].filter((name) => !digests.has(name as Hash));
    // The names are removed before the files are deleted, so that a part which is needed from now on is written again.
    for (const name of others) this.#names.delete(name);
    const deleted = this.#deleting.then(async () => {
      for (const name of others) await rm(join(this.#path, name), { force: true });
    });
    this.#deleting = deleted.catch(() => undefined);
    return deleted;
  }
}

/** A cleanup job may delete the whole directory, also while the node runs. */
async function createIfMissing(path: string): Promise<void> {
  if (await exists(path)) return;
  await mkdir(path, { mode: 0o700 }).catch((error: unknown) => {
    // Several parts are written at once.
    if (errorCode(error) !== 'EEXIST') throw error;
  });
}
