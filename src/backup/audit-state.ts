/**
 * B5: checks the state of a stopped node. It must equal the result of replaying the log on the newest snapshot that
 * voters have signed.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { compareBytes, equalBytes, toHex } from '../base/bytes.ts';
import type { LogIndex } from '../consensus/model/ids.ts';
import { APPLIED, APPLIED_KEY } from '../machine/layout.ts';
import type { StateRecord } from '../replica/snapshots/parts.ts';
import { errorCodes } from '../platform/error-code.ts';
import { SNAPSHOTS } from '../storage/data-directory.ts';
import { openPart } from '../storage/databases.ts';
import { decodeManifest } from '../wire/snapshot.ts';
import { partReader } from './backup-directory.ts';
import { BackupError } from './backup-error.ts';
import { entryAt } from './choose-chain.ts';
import type { Choice } from './choose-chain.ts';
import { recordsIn } from './origin.ts';
import { recordsOf, stateOfChain } from './state-of-chain.ts';
import type { StateOfChainDeps } from './state-of-chain.ts';
import type { StoppedLog } from './stopped-log.ts';
import { copyDatabase } from './stopped-node.ts';
import type { StoppedNode } from './stopped-node.ts';

const AGAIN =
  'Nothing is lost, since the log makes the state again: delete this directory, and only this, and start the node';

/** Checks all parts of the snapshot that the log refers to. @throws BackupError `unreadable` */
export async function auditSnapshot(
  { path, parts: files }: StoppedNode,
  { snapshot }: StoppedLog,
): Promise<void> {
  if (snapshot === null) return;
  const advice = `Delete the directory ${SNAPSHOTS}, and only this, and start the node: it makes the state again, or gets it from its peers`;
  const read = partReader(path, files, advice);
  const manifest = decodeManifest(await read(snapshot.snapshot));
  if (!manifest.ok) throw new BackupError('unreadable', path, manifest.reason);
  for await (const _ of recordsIn(manifest.value, read));
}

/**
 * Returns the index at which the state was verified. Returns null if the node has no state, or one that it will replace
 * at its next start. Works on a copy of the state in `scratch`.
 *
 * @throws BackupError `unreadable`
 */
export async function auditState(
  choice: Choice,
  workshop: string,
  { genesis, judge, machine, parts, onProgress }: Omit<StateOfChainDeps, 'database'>,
): Promise<LogIndex | null> {
  const { log } = choice;
  const path = join(log.path, 'state');
  if (!existsSync(path)) return null;
  await copyDatabase(path, join(workshop, 'own/state'));
  const part = await openPart(join(workshop, 'own'), 'state');
  try {
    await using own = part.database;
    if (part.damage !== null) throw wrong(path, 'is damaged');
    const record = own.getSync(APPLIED_KEY);
    if (record === undefined) return null;
    const applied = APPLIED.decode(APPLIED_KEY, record);
    if (applied.index < (log.snapshot?.index ?? 1)) return null;
    const last = await entryAt(choice, applied.index as LogIndex, judge);
    if (last?.hash !== applied.hash)
      throw wrong(path, `was made from another entry ${applied.index} than the one in the log`);
    const { database } = await openPart(join(workshop, 'made'), 'state');
    const deps = { genesis, judge, machine, parts, database, onProgress };
    await using made = await stateOfChain({ ...choice, last }, [log], deps);
    const key = await firstDifference(recordsOf(own), recordsOf(database));
    if (key !== null)
      throw wrong(
        path,
        `differs from the state that the log makes, from the record ${toHex(key)} on`,
      );
    if (made.stateDigest !== applied.digest)
      throw wrong(path, 'has the records that the log makes, but another digest');
    return last.header.index;
  } catch (error) {
    throw errorCodes(error).includes('LEVEL_CORRUPTION') ? wrong(path, 'is damaged') : error;
  }
}

type Records = AsyncIterable<readonly StateRecord[]>;

async function* oneByOne(records: Records): AsyncGenerator<StateRecord, undefined, undefined> {
  for await (const some of records) yield* some;
}

async function firstDifference(one: Records, other: Records): Promise<Uint8Array | null> {
  const others = oneByOne(other);
  for await (const [key, value] of oneByOne(one)) {
    const { value: next = [key, null] as const } = await others.next();
    if (!equalBytes(key, next[0])) return compareBytes(key, next[0]) < 0 ? key : next[0];
    if (next[1] === null || !equalBytes(value, next[1])) return key;
  }
  return (await others.next()).value?.[0] ?? null;
}

function wrong(path: string, reason: string): BackupError {
  return new BackupError('unreadable', path, `${reason}. ${AGAIN}`);
}
