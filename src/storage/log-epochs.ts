/** The epochs in a log (G5), and what they prove about the log's owner (G4). */
import { equalBytes } from '../base/bytes.ts';
import { memberOf } from '../consensus/model/configuration.ts';
import { configurationOfEntry, type Entry } from '../consensus/model/entry.ts';
import type { Epoch, PublicKey } from '../consensus/model/ids.ts';
import { EpochHistory } from '../crypto/epochs.ts';
import type { WireContext } from '../wire/context.ts';
import { decodeEpochRecord } from '../wire/record.ts';
import { scanLogRange, type LogDatabase } from './log-database.ts';
import { DamageError, undecodableRecordError } from './log-errors.ts';
import { EPOCH_KEY_RANGE, logIndexOfKey, type LogOwnerIdentity } from './log-records.ts';

/**
 * G5: reads the proofs of all epochs from the log. They must reach at least the epoch `newest`. @throws DamageError if
 * a proof is lost
 */
export async function readEpochsFromLog(
  database: LogDatabase,
  { genesis, context }: { readonly genesis: Entry; readonly context: WireContext },
  newest = 0 as Epoch,
): Promise<EpochHistory> {
  const epochs = new EpochHistory(genesis);
  for await (const [key, value] of scanLogRange(database, EPOCH_KEY_RANGE)) {
    const decoded = decodeEpochRecord(value, context);
    const name = `the proof of epoch ${logIndexOfKey(key)}`;
    if (!decoded.ok) throw undecodableRecordError(name, decoded);
    if (configurationOfEntry(decoded.value.entry).epoch !== epochs.configuration.epoch + 1)
      throw new DamageError(name, 'does not follow the one before');
    epochs.add(decoded.value);
  }
  if (epochs.configuration.epoch < newest)
    throw new DamageError(`the proof of epoch ${epochs.configuration.epoch + 1}`, 'is missing');
  return epochs;
}

/**
 * D1: releases before 0.9.0 could record a key as the owner after the node had replaced it. Returns the true owner of
 * such a log, or null if the log does not prove that it is one of `keys`.
 *
 * The log's own `epochs` must list the recorded key, and later one of `keys`. That alone proves too little, because the
 * log of a replaced node lists the key of its replacement, too. But peers send a replaced key nothing of the new epoch
 * (L1). So the new key must be in force by `activeIn`, the last epoch whose entries or snapshot the log has stored.
 */
export function findSuccessorOfOwner(
  { id, publicKey: recorded }: LogOwnerIdentity,
  keys: readonly PublicKey[],
  { epochs, activeIn }: { readonly epochs: EpochHistory; readonly activeIn: number },
): LogOwnerIdentity | null {
  let wasListed = false;
  let successor: LogOwnerIdentity | null = null;
  for (let epoch = 0; epoch <= Math.min(activeIn, epochs.configuration.epoch); epoch++) {
    const publicKey = memberOf(epochs.configurationOf(epoch as Epoch), id)?.publicKey;
    if (publicKey === undefined) continue;
    if (wasListed && keys.some((key) => equalBytes(key, publicKey))) successor = { id, publicKey };
    wasListed ||= equalBytes(publicKey, recorded);
  }
  return successor;
}
