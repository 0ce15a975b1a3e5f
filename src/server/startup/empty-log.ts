/**
 * A log is empty if it has no entry but the genesis. Its node has accepted nothing, so it cannot contradict itself
 * (D1), and may begin again with the same key.
 */
import { existsSync } from 'node:fs';
import { rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { openStoppedNode } from '../../backup/stopped-node.ts';
import { equalBytes } from '../../base/bytes.ts';
import { positionOf } from '../../consensus/model/entry.ts';
import { removeStaleTemporaries, temporaryFileName } from '../../platform/make-directory.ts';
import { syncDirectory } from '../../platform/replace-file.ts';
import {
  readKeysAndGenesis,
  REMOVAL_REASON_FILE,
  STATE_MACHINE_NAME_FILE,
} from '../../storage/data-directory.ts';
import { WRITE_COUNTER_FILE } from '../../storage/write-counter.ts';
import { scanLogRange } from '../../storage/log-database.ts';
import {
  entryKey,
  LOG_METADATA_RECORD,
  TERM_RECORD,
  VOTE_RECORD,
  VOTER_CHECKSUMS_RECORD,
  WRITE_COUNT_RECORD,
} from '../../storage/log-records.ts';
import { dryRunStartup } from './dry-run.ts';

/** The records that a node writes while it is alone. */
const RECORDS_OF_EMPTY_LOG: readonly Uint8Array[] = [
  LOG_METADATA_RECORD,
  TERM_RECORD,
  VOTE_RECORD,
  VOTER_CHECKSUMS_RECORD,
  WRITE_COUNT_RECORD,
].map(({ key }) => key);

const ALL_RECORDS = { gte: Uint8Array.of(0), lt: Uint8Array.of(0xff) };

/** A log that is missing or damaged does not count as empty. @throws DiskError `data-locked` if the node runs */
export async function hasEmptyLog(directory: string): Promise<boolean> {
  if (existsSync(join(directory, REMOVAL_REASON_FILE)) || !existsSync(join(directory, 'log')))
    return false;
  if (!(await holdsOnlyGenesis(directory))) return false;
  // A node creates its write counter before it promises anything. With the counter, a start notices lost writes.
  if (!existsSync(join(directory, WRITE_COUNTER_FILE))) return true;
  const { type } = await dryRunStartup(directory, await readKeysAndGenesis(directory));
  return type === 'opens' || type === 'needs-machine';
}

async function holdsOnlyGenesis(directory: string): Promise<boolean> {
  const copy = await scratchIn(directory);
  try {
    await using node = await openStoppedNode(directory, copy);
    const usual = [...RECORDS_OF_EMPTY_LOG, entryKey(positionOf(node.genesis.entry))];
    for await (const [key] of scanLogRange(node.database, ALL_RECORDS))
      if (!usual.some((each) => equalBytes(each, key))) return false;
    return node.damage === null;
  } finally {
    await rm(copy, { recursive: true, force: true });
  }
}

/** Deletes an empty log, and its other files. The log goes last, so that an interruption leaves it empty. */
export async function discardEmptyLog(directory: string): Promise<void> {
  for (const name of [WRITE_COUNTER_FILE, STATE_MACHINE_NAME_FILE, 'state'])
    await rm(join(directory, name), { recursive: true, force: true });
  await syncDirectory(directory);
  const discarded = await scratchIn(directory);
  await rename(join(directory, 'log'), discarded);
  await syncDirectory(directory);
  await rm(discarded, { recursive: true });
}

async function scratchIn(directory: string): Promise<string> {
  const scratch = join(directory, `log.${temporaryFileName('copies')}`);
  await removeStaleTemporaries(scratch);
  return scratch;
}
