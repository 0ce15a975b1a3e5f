/**
 * B5: checks the state of a stopped node. It must equal the result of replaying the log on the newest snapshot that
 * voters have signed.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { compareBytes, equalBytes, toHex } from '../base/bytes.ts';
import type { LogIndex } from '../consensus/model/ids.ts';
import { APPLIED_POSITION_LAYOUT, APPLIED_POSITION_KEY } from '../machine/layout.ts';
import type { StateRecord } from '../replica/snapshots/parts.ts';
import { errorCodes } from '../platform/error-code.ts';
import { SNAPSHOTS_DIRECTORY } from '../storage/data-directory.ts';
import { openNodeDatabase } from '../storage/databases.ts';
import { makeSnapshotPartReader } from './backup-directory.ts';
import { BackupError } from './backup-error.ts';
import { decodeSignedManifest } from './proven-snapshot.ts';
import { chainEntryAt, type RecoveryChain } from './recovery-chain.ts';
import { readSnapshotRecords } from './restore-input.ts';
import { readStateRecords, replayRecoveryChain, type ChainReplayDeps } from './replay-chain.ts';
import type { StoppedNodeLog } from './offline-log.ts';
import { copyDatabase, type StoppedNode } from './stopped-node.ts';

const REBUILD_ADVICE =
  'Nothing is lost, since the state is rebuilt from the log: delete only this directory, and start the node';

/** Checks all parts of the snapshot that the log refers to. @throws BackupError `unreadable` */
export async function auditSnapshot(
  { path, parts: files }: StoppedNode,
  { snapshot }: StoppedNodeLog,
): Promise<void> {
  if (snapshot === null) return;
  const advice = `Delete only the directory ${SNAPSHOTS_DIRECTORY}, and start the node: it rebuilds the state, or fetches it from its peers`;
  const read = makeSnapshotPartReader(path, files, advice);
  const manifest = decodeSignedManifest(await read(snapshot.snapshot), snapshot);
  if (!manifest.ok) throw new BackupError('unreadable', path, manifest.reason);
  for await (const _ of readSnapshotRecords(manifest.value, read));
}

/**
 * Verifies a copy of the node's state in `scratch`, and returns the log index of that state. Returns null if the node
 * has no state, or if the node will replace its state at the next start.
 * @throws BackupError `unreadable`
 */
export async function auditNodeState(
  choice: RecoveryChain,
  scratch: string,
  { genesis, verifier, machine, parts, onProgress }: Omit<ChainReplayDeps, 'database'>,
): Promise<LogIndex | null> {
  const { log } = choice;
  const path = join(log.path, 'state');
  if (!existsSync(path)) return null;
  await copyDatabase(path, join(scratch, 'own/state'));
  const part = await openNodeDatabase(join(scratch, 'own'), 'state');
  try {
    await using own = part.database;
    if (part.damage !== null) throw stateError(path, 'is damaged');
    const record = own.getSync(APPLIED_POSITION_KEY);
    if (record === undefined) return null;
    const applied = APPLIED_POSITION_LAYOUT.decode(APPLIED_POSITION_KEY, record);
    if (applied.index < (log.snapshot?.index ?? 1)) return null;
    const last = await chainEntryAt(choice, applied.index as LogIndex, verifier);
    if (last?.hash !== applied.hash)
      throw stateError(
        path,
        `was built from a different entry ${applied.index} than the one in the log`,
      );
    const { database } = await openNodeDatabase(join(scratch, 'made'), 'state');
    const deps = { genesis, verifier, machine, parts, database, onProgress };
    await using rebuilt = await replayRecoveryChain({ ...choice, last }, [log], deps);
    const key = await firstDifference(readStateRecords(own), readStateRecords(database));
    if (key !== null)
      throw stateError(
        path,
        `differs from the result of replaying the log, first at record ${toHex(key)}`,
      );
    if (rebuilt.stateDigest !== applied.digest)
      throw stateError(path, 'has the same records as a replay of the log, but a different digest');
    return last.header.index;
  } catch (error) {
    throw errorCodes(error).includes('LEVEL_CORRUPTION') ? stateError(path, 'is damaged') : error;
  }
}

type Records = AsyncIterable<readonly StateRecord[]>;

async function* flatten(records: Records): AsyncGenerator<StateRecord, undefined, undefined> {
  for await (const some of records) yield* some;
}

async function firstDifference(one: Records, other: Records): Promise<Uint8Array | null> {
  const others = flatten(other);
  for await (const [key, value] of flatten(one)) {
    const { value: next = [key, null] as const } = await others.next();
    if (!equalBytes(key, next[0])) return compareBytes(key, next[0]) < 0 ? key : next[0];
    if (next[1] === null || !equalBytes(value, next[1])) return key;
  }
  return (await others.next()).value?.[0] ?? null;
}

function stateError(path: string, reason: string): BackupError {
  return new BackupError('unreadable', path, `${reason}. ${REBUILD_ADVICE}`);
}
