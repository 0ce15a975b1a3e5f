/**
 * Predicts for `doctor` whether a node would start from its files. It opens copies of the log and the state, and
 * changes nothing.
 */
import { existsSync } from 'node:fs';
import { access, constants, copyFile, mkdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { copyDatabase } from '../../backup/stopped-node.ts';
import { errorText } from '../../base/text.ts';
import type { Configuration } from '../../consensus/model/configuration.ts';
import { PathError } from '../../platform/error-code.ts';
import { removeStaleTemporaries } from '../../platform/make-directory.ts';
import { checkDirectoryUnlocked } from '../../storage/leveldb/lock.ts';
import {
  isNewDataDirectory,
  readStateMachineName,
  STATE_MACHINE_NAME_FILE,
  openDataDirectory,
  customStateMachineName,
  SNAPSHOTS_DIRECTORY,
  type NodeKeysAndGenesis,
} from '../../storage/data-directory.ts';
import { WRITE_COUNTER_FILE } from '../../storage/write-counter.ts';
import { DamagedDatabaseError, toDiskError, DiskError } from '../../storage/disk-error.ts';
import { LogError, LostEntriesError } from '../../storage/log-errors.ts';
import { recoverLogAtStart } from '../catch-up/catch-up.ts';
import { createNodeStateMachine } from '../machine/hosted-machine.ts';
import { requireVersionInForce } from '../machine/needed-versions.ts';
import { toStartupFailure } from '../node-failure.ts';
import { openNodeFiles } from './node-files.ts';

export type StartupDryRunResult =
  /** The node would start. `timeMs` is the timestamp of the last committed entry, and `configuration` the newest one. */
  | { readonly type: 'opens'; readonly timeMs: number; readonly configuration: Configuration }
  | { readonly type: 'runs' }
  /** The files have damage that the node repairs when it starts, alone or with the help of peers (D6). */
  | { readonly type: 'repairs'; readonly reason: string }
  /** Only a program that embeds the custom state machine `name` can start the node. */
  | { readonly type: 'needs-machine'; readonly name: string; readonly timeMs: number }
  | { readonly type: 'refuses'; readonly reason: string };

/**
 * The files that a starting node must be able to write. Their permissions are checked on the originals, because the
 * copies belong to the user who runs `doctor`.
 */
const WRITABLE_PATHS = [
  'log',
  'log/LOCK',
  'state',
  'state/LOCK',
  SNAPSHOTS_DIRECTORY,
  WRITE_COUNTER_FILE,
];

async function checkWritable(path: string): Promise<void> {
  if (!existsSync(path)) return;
  await access(path, constants.R_OK | constants.W_OK).catch((error: unknown) => {
    throw toDiskError(path, error);
  });
}

export async function dryRunStartup(
  path: string,
  identity: NodeKeysAndGenesis,
): Promise<StartupDryRunResult> {
  // The copies are on the same file system, so that LevelDB tables can be hard-linked instead of copied.
  const copy = join(path, `doctor.${process.pid}.copies`);
  try {
    await checkDirectoryUnlocked(path);
    for (const name of WRITABLE_PATHS) await checkWritable(join(path, name));
    await removeStaleTemporaries(copy);
    await mkdir(copy, { mode: 0o700 });
    for (const part of ['log', 'state'])
      if (existsSync(join(path, part))) await copyDatabase(join(path, part), join(copy, part));
    for (const file of [WRITE_COUNTER_FILE, STATE_MACHINE_NAME_FILE])
      if (existsSync(join(path, file))) await copyFile(join(path, file), join(copy, file));
    return await openCopy(copy, identity);
  } catch (error) {
    const failure = toStartupFailure(copy, error);
    if (failure instanceof DiskError && failure.code === 'data-locked') return { type: 'runs' };
    if (!(failure instanceof PathError || failure instanceof LogError)) throw failure;
    const reason = errorText(failure).replaceAll(copy, path);
    return { type: failure instanceof DamagedDatabaseError ? 'repairs' : 'refuses', reason };
  } finally {
    await rm(copy, { recursive: true, force: true });
  }
}

async function openCopy(copy: string, identity: NodeKeysAndGenesis): Promise<StartupDryRunResult> {
  const { service = 'key-value' } = identity.genesis.document;
  // The name of the node's custom state machine, if it has one. A node that has never run is not bound to a state
  // machine yet.
  const isNew = isNewDataDirectory(copy);
  const own = isNew
    ? undefined
    : customStateMachineName(service, await readStateMachineName(copy, service));
  await using data = await openDataDirectory(copy, own, identity);
  const log = (): void => undefined;
  const machine = createNodeStateMachine(undefined, identity.genesis.document, { log });
  const files = await openNodeFiles(data, machine, { log });
  if (!isNew && own === undefined) requireVersionInForce(machine, files.knownEpochs);
  let damage = data.damage.log ?? data.damage.state;
  let timeMs = 0;
  try {
    const { recent } = await recoverLogAtStart(
      files,
      data.damage.log,
      (reason) => (damage = reason),
    );
    timeMs = recent.at(-1)?.header.timestamp ?? 0;
  } catch (error) {
    // In plain Raft, lost entries prevent the start, because a follower has no message with which to request them.
    const isRaft = identity.genesis.document.protocol === 'raft';
    if (!(error instanceof LostEntriesError) || isRaft) throw error;
    damage = `${error.record} is lost; the node requests it from its peers, unless its snapshot replaces it`;
  }
  if (damage !== null) return { type: 'repairs', reason: damage };
  return own === undefined
    ? { type: 'opens', timeMs, configuration: files.knownEpochs.configuration }
    : { type: 'needs-machine', name: own, timeMs };
}
