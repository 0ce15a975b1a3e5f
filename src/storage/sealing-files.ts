/**
 * The sealing keys in the folder `sealing` of a cluster's folder (`wire/sealing-file.ts`). Each key has a file of its own,
 * which is named by the key and never rewritten. So copying one such folder over another merges them.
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
  supersedingKeys,
  floorToSeconds,
  type SealingKeys,
} from '../wire/sealing-file.ts';
import { GENESIS_FILE_NAME } from './data-directory.ts';
import {
  KEY_FILE_SUFFIX,
  KeyFileError,
  filterKeyFiles,
  checkKeyFilePermissions,
  unreadableKeyError,
} from './key-files.ts';

const DIRECTORY = 'sealing';
/** Enough for about 600 keys. Release 0.3.0 stored several keys in one file. */
const FILE_BYTES_MAX = 65_536;
/** How much of a prefix a file's name shows. File systems allow 255 bytes. */
const NAME_CHARACTERS_MAX = 100;
/** How long a process uses its cached keys before it checks for newer ones. */
const RELOAD_MS = 1_000;
/** The shorter interval while a file is unusable, because the file may be in the middle of a copy. */
const UNUSABLE_MS = 50;

export interface SealingFile extends SealingKeys {
  readonly path: string;
}

interface UnusableFile {
  readonly error: KeyFileError;
  /** Undefined unless the file's checksums confirm it. */
  readonly prefix?: string | undefined;
}

/** Null after a file system error. */
function attempt<T>(read: () => T): T | null {
  try {
    return read();
  } catch (error) {
    if (errorCodes(error).length === 0) throw error;
    return null;
  }
}

/**
 * The sealing key folders for `location`, which is a directory or its genesis document. New keys go to the first
 * folder. A node's data directory also uses the keys of the enclosing cluster folder, where `init` and `dev` create
 * nodes.
 */
function foldersOf(location: string): readonly [string, ...string[]] {
  const isFile = attempt(() => statSync(location).isFile()) === true;
  const directory = resolve(isFile ? dirname(location) : location);
  const parent = dirname(directory);
  const [own, other] = [directory, parent].map((each) =>
    attempt(() => readFileSync(join(each, GENESIS_FILE_NAME))),
  );
  const isInside = own && other && own.equals(other);
  return [join(directory, DIRECTORY), ...(isInside ? [join(parent, DIRECTORY)] : [])];
}

function readSealingFile(path: string): SealingFile | UnusableFile {
  let file: number | undefined;
  let prefix: string | undefined;
  try {
    // Without O_NONBLOCK, opening a named pipe would wait for a writer.
    file = openSync(path, constants.O_RDONLY | (constants.O_NONBLOCK ?? 0));
    const stats = fstatSync(file);
    if (!stats.isFile() || stats.size > FILE_BYTES_MAX)
      throw new KeyFileError('key-corrupted', path, 'is not a file of sealing keys');
    const decoded = decodeText(readFileSync(file));
    const parsed = decoded.ok ? parseSealingFile(decoded.text, nativeDigest) : decoded;
    prefix = parsed.ok ? parsed.sealing.prefix : undefined;
    checkKeyFilePermissions(path, stats);
    if (parsed.ok) return { path, ...parsed.sealing };
    const advice = 'Copy it again from another machine, or from your copy offline';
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

function readFolder(folder: string): readonly (SealingFile | UnusableFile)[] {
  let names: readonly string[];
  try {
    names = readdirSync(folder);
  } catch (error) {
    // A dangling link may point to a volume that is not mounted, so it does not show that there are no keys.
    const isAbsent =
      ['ENOENT', 'ENOTDIR'].includes(errorCode(error)) && attempt(() => lstatSync(folder)) === null;
    return isAbsent ? [] : [{ error: unreadable(folder, error) }];
  }
  return filterKeyFiles(names).map((name) => readSealingFile(join(folder, name)));
}

/** The sealing keys for a cluster's folder, its genesis document, or a node's data directory. @throws KeyFileError */
export function readSealingFiles(location: string): readonly SealingFile[] {
  return foldersOf(location)
    .flatMap(readFolder)
    .map((file) => {
      if ('error' in file) throw file.error;
      return file;
    });
}

/**
 * For example `acme-eu_20260301T090000Z_22a8a9f2.key`. Programs of release 0.3.0 seal with the last key in the order of
 * names, so the time comes before the id.
 */
function fileNameOf({ prefix, keys }: SealingKeys): string {
  const slug = prefix.replaceAll(/[^\w.]+/gu, '-').slice(0, NAME_CHARACTERS_MAX);
  const name = slug.replaceAll(/^[-.]+|-+$/gu, '') || 'all';
  const latest = new Date(Math.max(...keys.map(({ fromMs }) => fromMs)));
  const time = latest.toISOString().replaceAll(/[-:]|\.\d+/gu, '');
  return `${name}_${time}_${keys.at(-1)?.id}${KEY_FILE_SUFFIX}`;
}

/**
 * Creates a sealing key that supersedes the known keys of its prefix from `fromMs` on. Its file is placed beside that
 * of the newest key. If that file is a symbolic link, for example to a volume with backups, the new one is a link, too.
 *
 * @throws KeyFileError, and errors of the file system
 */
export async function createSealingFile(
  location: string,
  prefix: string,
  fromMs: number = Date.now(),
): Promise<SealingFile> {
  const known = readSealingFiles(location).filter((file) => file.prefix === prefix);
  const key = makeSealingKey(secureRandomBytes(32), floorToSeconds(fromMs), nativeDigest);
  const sealing = { prefix, keys: supersedingKeys(key, known) };
  const last = sortSealingKeys(known).at(-1);
  const newest = known.find(({ keys }) => last !== undefined && keys.includes(last))?.path;
  const folder = newest === undefined ? foldersOf(location)[0] : dirname(newest);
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
export async function copySealingFiles(location: string, directory: string): Promise<void> {
  const folder = join(directory, DIRECTORY);
  for (const file of readSealingFiles(location)) {
    await mkdir(folder, { recursive: true, mode: 0o700 });
    // Files of release 0.3.0 in two folders may have the same name.
    const same = join(folder, basename(file.path));
    await copyFile(file.path, existsSync(same) ? join(folder, fileNameOf(file)) : same);
  }
}

/**
 * A sealer with the keys of `readSealingFiles`. It finds keys that are added while the process runs, and never forgets one:
 * otherwise a process whose file was deleted would begin to write plain values.
 *
 * @throws KeyFileError
 */
export function openSealer(location: string): Sealer {
  const folders = foldersOf(location);
  const known = new Map(readSealingFiles(location).map((file) => [contentOf(file), file]));
  let states: readonly SealingKeyFileState[] = [...known.values()];
  let nextMs = performance.now() + RELOAD_MS;
  const currentStates = (): readonly SealingKeyFileState[] => {
    if (performance.now() < nextMs) return states;
    const files = folders.flatMap(readFolder);
    for (const file of files) if ('keys' in file) known.set(contentOf(file), file);
    const unusable = files.flatMap((file) => ('error' in file ? [stateOf(file, known)] : []));
    nextMs = performance.now() + (unusable.length > 0 ? UNUSABLE_MS : RELOAD_MS);
    const now = [...known.values(), ...unusable];
    if (now.map(contentOf).join() !== states.map(contentOf).join()) states = now;
    return states;
  };
  return new Sealer(currentStates, { randomBytes: secureRandomBytes, wallMs: () => Date.now() });
}

/** Equal for files with the same keys or the same fault. */
function contentOf({ prefix, keys, fault }: SealingKeyFileState): string {
  return JSON.stringify([prefix, fault, keys.map(({ id, fromMs }) => [id, fromMs])]);
}

/** A file with an unknown prefix could apply to any key, so it blocks all writes. */
function stateOf(
  { error, prefix }: UnusableFile,
  known: Map<string, SealingFile>,
): SealingKeyFileState {
  const before = [...known.values()].findLast(({ path }) => path === error.path);
  return { prefix: prefix ?? before?.prefix ?? '', keys: [], fault: error.message };
}
