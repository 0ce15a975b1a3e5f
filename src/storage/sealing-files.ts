/**
 * Stores sealing keys in the subfolder `sealing` of a cluster's folder (`wire/sealing-file.ts` defines the format).
 * Each key has its own file, which is named after the key and never rewritten. So copying one such folder over another
 * merges their keys.
 */
import {
  closeSync,
  constants,
  existsSync,
  fstatSync,
  lstatSync,
  openSync,
  readdirSync,
  readFileSync,
  realpathSync,
  statSync,
} from 'node:fs';
import { copyFile, mkdir, symlink } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { maxOf } from '../base/collections.ts';
import { Sealer, type SealingKeyFileState } from '../client/sealing/sealer.ts';
import { errorCode, errorCodes } from '../platform/error-code.ts';
import { secureRandomBytes, nativeDigest } from '../platform/native-crypto.ts';
import { createFile, syncDirectory } from '../platform/replace-file.ts';
import { decodeText } from '../platform/text-file.ts';
import {
  formatSealingFile,
  makeSealingKey,
  sortSealingKeys,
  parseSealingFile,
  sealingKeysToAppend,
  floorToSeconds,
  type SealingKeyFile,
} from '../wire/sealing-file.ts';
import { GENESIS_FILE_NAME } from './epochs-file.ts';
import {
  KEY_FILE_SUFFIX,
  KeyFileError,
  SEALING_DIRECTORY,
  filterKeyFiles,
  checkKeyFilePermissions,
  unreadableKeyError,
} from './key-files.ts';

/**
 * The size limit of a file, enough for about 600 keys. It is this high because release 0.3.0 stored several keys in one
 * file.
 */
const FILE_BYTES_MAX = 65_536;
/** The most characters of the sealed prefix that go into a file name. File systems allow names of 255 bytes. */
const NAME_CHARACTERS_MAX = 100;
/** How long a process uses its cached keys before it checks for newer ones. */
export const SEALING_RELOAD_MS = 1_000;
/**
 * The reload interval while a file is unusable. It is short, because the file may only be in the middle of being
 * copied.
 */
const UNUSABLE_MS = 50;

export interface StoredSealingKeyFile extends SealingKeyFile {
  readonly path: string;
}

interface UnusableFile {
  readonly error: KeyFileError;
  /** The prefix that the file's keys seal; undefined unless the file's checksums confirm it. */
  readonly prefix?: string | undefined;
}

/** Returns the result of `read`, or null if it fails with a file system error. */
function attempt<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (errorCodes(error).length === 0) throw error;
    return null;
  }
}

/**
 * The folders that hold the sealing keys for `location`, which is a directory or its genesis document. New keys go to
 * the first folder. If the parent directory has the same genesis, its keys are used too, because `init` and `dev`
 * create the nodes' data directories inside the cluster's folder.
 */
export function sealingFoldersOf(location: string): readonly [string, ...string[]] {
  const isFile = attempt(() => statSync(location).isFile()) === true;
  const directory = resolve(isFile ? dirname(location) : location);
  const parent = dirname(directory);
  const [own, other] = [directory, parent].map((each) =>
    attempt(() => readFileSync(join(each, GENESIS_FILE_NAME))),
  );
  const isInside = own && other && own.equals(other);
  return [
    join(directory, SEALING_DIRECTORY),
    ...(isInside ? [join(parent, SEALING_DIRECTORY)] : []),
  ];
}

function readSealingFile(path: string): StoredSealingKeyFile | UnusableFile {
  let file: number | undefined;
  let prefix: string | undefined;
  try {
    // Without O_NONBLOCK, opening a named pipe would wait for a writer.
    file = openSync(path, constants.O_RDONLY | (constants.O_NONBLOCK ?? 0));
    const stats = fstatSync(file);
    if (!stats.isFile() || stats.size > FILE_BYTES_MAX)
      throw new KeyFileError('key-corrupted', path, 'is not a sealing key file');
    const decoded = decodeText(readFileSync(file));
    const parsed = decoded.ok ? parseSealingFile(decoded.text, nativeDigest) : decoded;
    prefix = parsed.ok ? parsed.sealing.prefix : undefined;
    checkKeyFilePermissions(path, stats);
    if (parsed.ok) return { path, ...parsed.sealing };
    const advice = 'Copy it again from another machine, or from your offline copy';
    throw new KeyFileError('key-corrupted', path, `${parsed.reason}. ${advice}`);
  } catch (error) {
    return { error: error instanceof KeyFileError ? error : unreadable(path, error), prefix };
  } finally {
    if (file !== undefined) closeSync(file);
  }
}

function unreadable(path: string, error: unknown): KeyFileError {
  if (errorCode(error) !== 'ENOENT') return unreadableKeyError(path, error);
  return new KeyFileError('key-missing', path, 'is a link whose target does not exist', error);
}

function readFolder(folder: string): readonly (StoredSealingKeyFile | UnusableFile)[] {
  let names: readonly string[];
  try {
    names = readdirSync(folder);
  } catch (error) {
    // A dangling symbolic link is an error and not an absent folder, because it may point to keys on a volume that is
    // not mounted.
    const isAbsent =
      ['ENOENT', 'ENOTDIR'].includes(errorCode(error)) && attempt(() => lstatSync(folder)) === null;
    return isAbsent ? [] : [{ error: unreadable(folder, error) }];
  }
  return filterKeyFiles(names).map((name) => readSealingFile(join(folder, name)));
}

/** The sealing keys for a cluster's folder, its genesis document, or a node's data directory. @throws KeyFileError */
export function readSealingKeyFiles(location: string): readonly StoredSealingKeyFile[] {
  return sealingFoldersOf(location)
    .flatMap(readFolder)
    .map((file) => {
      if ('error' in file) throw file.error;
      return file;
    });
}

/**
 * A file name such as `acme-eu_20260301T090000Z_22a8a9f2.key`. The time comes before the key id, because release 0.3.0
 * seals with the key whose file name sorts last.
 */
function fileNameOf({ prefix, keys }: SealingKeyFile): string {
  const slug = prefix.replaceAll(/[^\w.]+/gu, '-').slice(0, NAME_CHARACTERS_MAX);
  const name = slug.replaceAll(/^[-.]+|-+$/gu, '') || 'all';
  const latest = new Date(maxOf(keys.map(({ fromMs }) => fromMs)));
  const time = latest.toISOString().replaceAll(/[-:]|\.\d+/gu, '');
  return `${name}_${time}_${keys.at(-1)?.id}${KEY_FILE_SUFFIX}`;
}

/**
 * Creates a sealing key that supersedes the known keys for `prefix` from `fromMs` on. The new file is placed beside the
 * newest key's file. If that is a symbolic link, for example into a backed-up volume, the new file is stored beside the
 * link's target and linked in the same way.
 *
 * @throws KeyFileError, and errors of the file system
 */
export async function createSealingKeyFile(
  location: string,
  prefix: string,
  fromMs: number = Date.now(),
): Promise<StoredSealingKeyFile> {
  const known = readSealingKeyFiles(location).filter((file) => file.prefix === prefix);
  const key = makeSealingKey(secureRandomBytes(32), floorToSeconds(fromMs), nativeDigest);
  const sealing = { prefix, keys: sealingKeysToAppend(key, known) };
  const last = sortSealingKeys(known).at(-1);
  const newest = known.find(({ keys }) => last !== undefined && keys.includes(last))?.path;
  const folder = newest === undefined ? sealingFoldersOf(location)[0] : dirname(newest);
  await mkdir(folder, { recursive: true, mode: 0o700 });
  await syncDirectory(dirname(folder));
  const home = newest === undefined ? realpathSync(folder) : dirname(realpathSync(newest));
  const name = fileNameOf(sealing);
  const path = join(folder, name);
  await createFile(join(home, name), formatSealingFile(sealing, nativeDigest), 0o600);
  if (home !== realpathSync(folder)) {
    await symlink(join(home, name), path);
    await syncDirectory(folder);
  }
  return { path, ...sealing };
}

/** Copies the sealing keys for `location` into a new cluster's folder. @throws KeyFileError, errors of the file system */
export async function copySealingKeyFiles(location: string, directory: string): Promise<void> {
  const folder = join(directory, SEALING_DIRECTORY);
  for (const file of readSealingKeyFiles(location)) {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    // Use a new name if this one is taken: release 0.3.0 may have given files in two folders the same name.
    const same = join(folder, basename(file.path));
    await copyFile(file.path, existsSync(same) ? join(folder, fileNameOf(file)) : same);
  }
}

interface SealingFileChanges {
  /** Rises whenever the files may have changed. */
  readonly version: number;
}

/** Creates a Sealer with the keys of `watchSealingKeyFiles`. @throws KeyFileError */
export function openSealer(location: string, changes?: SealingFileChanges): Sealer {
  const deps = { randomBytes: secureRandomBytes, wallMs: () => Date.now() };
  return new Sealer(watchSealingKeyFiles(location, changes), deps);
}

/**
 * Returns a function for the keys that `readSealingKeyFiles` finds. It also picks up keys that are added while the
 * process runs. It never forgets a key, because deleting a key's file must not make the process write values unsealed.
 * With `changes`, it reads the files only after a change, or while one is unusable.
 *
 * @throws KeyFileError
 */
export function watchSealingKeyFiles(
  location: string,
  changes?: SealingFileChanges,
): () => readonly SealingKeyFileState[] {
  const folders = sealingFoldersOf(location);
  let version = changes?.version;
  const known = new Map(readSealingKeyFiles(location).map((file) => [contentOf(file), file]));
  let states: readonly SealingKeyFileState[] = [...known.values()];
  let nextMs = performance.now() + SEALING_RELOAD_MS;
  return () => {
    const latest = changes?.version;
    // An error such as EMFILE can end without a change.
    const isTimed = latest === undefined || states.some(({ fault }) => fault !== undefined);
    if (latest === version && !(isTimed && performance.now() >= nextMs)) return states;
    version = latest;
    const files = folders.flatMap(readFolder);
    for (const file of files) if ('keys' in file) known.set(contentOf(file), file);
    const unusable = files.flatMap((file) => ('error' in file ? [stateOf(file, known)] : []));
    nextMs = performance.now() + (unusable.length > 0 ? UNUSABLE_MS : SEALING_RELOAD_MS);
    const now = [...known.values(), ...unusable];
    if (now.map(contentOf).join() !== states.map(contentOf).join()) states = now;
    return states;
  };
}

/** A comparison string, which is equal for files that have the same keys or the same fault. */
function contentOf({ prefix, keys, fault }: SealingKeyFileState): string {
  return JSON.stringify([prefix, fault, keys.map(({ id, fromMs }) => [id, fromMs])]);
}

/**
 * The state of an unusable key file. If its prefix is unknown, it gets the empty prefix, and so blocks the writes of
 * all keys.
 */
function stateOf(
  { error, prefix }: UnusableFile,
  known: Map<string, StoredSealingKeyFile>,
): SealingKeyFileState {
  const before = [...known.values()].findLast(({ path }) => path === error.path);
  return { prefix: prefix ?? before?.prefix ?? '', keys: [], fault: error.message };
}
