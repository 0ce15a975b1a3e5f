/**
 * B4, G5: the proofs of epochs that a damaged log has lost. Without them the log would seem to end with an earlier
 * epoch, and its later certificates would seem forged.
 */
import { certificateRankOf, type EpochProof } from '../consensus/model/certificate.ts';
import type { Epoch } from '../consensus/model/ids.ts';
import { readLogValue, scanLogRange, type LogDatabase } from '../storage/log-database.ts';
import { commitCertKeyRange, encodeLogRecord, entryKeyRange } from '../storage/log-records.ts';
import type { WireContext } from '../wire/context.ts';
import { decodeCommitRecord, decodeEntryHeader, decodeEpochRecord } from '../wire/record.ts';

/**
 * The newest epoch of a log's entries and commit certificates. The first record names that epoch, too, but it is
 * written together with the proof, and can be lost with it.
 */
export async function findNewestEpoch(database: LogDatabase, context: WireContext): Promise<Epoch> {
  let newest = 0;
  for await (const [, value] of scanLogRange(database, entryKeyRange(0))) {
    const decoded = decodeEntryHeader(value, context);
    if (decoded.ok) newest = Math.max(newest, decoded.value.header.epoch);
  }
  for await (const [, value] of scanLogRange(database, commitCertKeyRange(0))) {
    const decoded = decodeCommitRecord(value, context);
    if (decoded.ok) newest = Math.max(newest, certificateRankOf(decoded.value).epoch);
  }
  return newest as Epoch;
}

/** Copies the lost proofs up to the epoch `newest` into a log, from the first of the verified `lists` that is long enough. */
export async function copyLostProofs(
  database: LogDatabase,
  lists: readonly (readonly EpochProof[])[],
  newest: Epoch,
  context: WireContext,
): Promise<void> {
  const proofs = lists.find(({ length }) => length >= newest) ?? lists[0] ?? [];
  const batch = database.batch();
  for (const proof of proofs.slice(0, newest)) {
    const [key, value] = encodeLogRecord({ type: 'epoch', proof }, context.digest);
    const stored = await readLogValue(database, key);
    const isLost = stored === null || !decodeEpochRecord(stored, context).ok;
    if (isLost && value !== null) batch.put(key, value);
  }
  await batch.write({ sync: false });
}
