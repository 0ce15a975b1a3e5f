/** B4, B5: tests the log of a stopped node with one record that is damaged, lost or unproven. */
import { expect, test } from 'vitest';
import { certificateOf, chainOf, itemAt, bundleOf } from '../../scripts/lib/fixtures/crypto.ts';
import { proveNextEpoch } from '../../scripts/lib/fixtures/epochs.ts';
import { limits } from '../../src/base/limits.ts';
import { auditLog } from '../../src/backup/audit-log.ts';
import {
  readLogEntries,
  readStoppedNodeLog,
  type StoppedNodeLogCopy,
} from '../../src/backup/offline-log.ts';
import { decodeSignedManifest } from '../../src/backup/proven-snapshot.ts';
import { chooseRecoveryChain } from '../../src/backup/recovery-chain.ts';
import { positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import {
  ZERO_HASH,
  type Epoch,
  type LogIndex,
  type NodeId,
} from '../../src/consensus/model/ids.ts';
import type { CheckpointStatement } from '../../src/consensus/model/statement.ts';
import { EpochHistory } from '../../src/crypto/epochs.ts';
import { DamageError, LostEntriesError } from '../../src/storage/log-errors.ts';
import {
  commitCertKey,
  entryKey,
  LOG_METADATA_RECORD,
  TERM_RECORD,
} from '../../src/storage/log-records.ts';
import { encodeManifest } from '../../src/wire/snapshot.ts';
import { termRecord } from '../storage/fixtures.ts';
import {
  CHAIN,
  cluster,
  committedRecord,
  conflictingEntry,
  stoppedLogOf,
  verificationContext,
} from './stopped-logs.ts';

const at = (index: number): Entry => itemAt(CHAIN, index - 2);
const COMMITTED = committedRecord([at(7)]);
const MANIFEST = encodeManifest({
  header: at(5).header,
  stateDigest: ZERO_HASH,
  bytes: 0,
  parts: [],
});
const NEXT_EPOCH = proveNextEpoch(
  new EpochHistory(cluster.genesis),
  {},
  { ...cluster, secretOf: (id: NodeId) => cluster.secretKeys.get(id)! },
);

const readForAudit = (copy: StoppedNodeLogCopy) =>
  readStoppedNodeLog(copy, null, verificationContext);
const readForRestore = (copy: StoppedNodeLogCopy) =>
  readStoppedNodeLog(copy, [copy], verificationContext);
const audit = async (copy: StoppedNodeLogCopy) =>
  auditLog(await readForAudit(copy), verificationContext, () => undefined);

/** A log that begins above entry 3, and names the snapshot at entry 5. Each argument changes one voter's Checkpoint. */
function truncatedLog(
  ...changes: readonly Partial<CheckpointStatement>[]
): Promise<StoppedNodeLogCopy> {
  const snapshot = cluster.context.digest(MANIFEST);
  const fields = { epoch: 0 as Epoch, ...positionOf(at(5)), snapshot, keepsFrom: 1 as LogIndex };
  const checkpoints = cluster.quorum.map((id, i) =>
    cluster.signer(id).sign({ kind: 'checkpoint', ...fields, ...changes[i] }),
  );
  return stoppedLogOf(2, CHAIN, COMMITTED, {
    type: 'base',
    record: { header: at(3).header, checkpoints },
  });
}

function damage({ database }: StoppedNodeLogCopy, key: Uint8Array): Promise<void> {
  const batch = database.batch();
  batch.put(key, Uint8Array.of(1));
  return batch.write({ sync: false });
}

async function lose(copy: StoppedNodeLogCopy, key: Uint8Array): Promise<StoppedNodeLogCopy> {
  const batch = copy.database.batch();
  batch.del(key);
  await batch.write({ sync: false });
  return copy;
}

test("K6: a log is readable if a later epoch's voters signed its snapshot", async () => {
  const later = { epoch: 1 as Epoch };
  const copy = await truncatedLog(later, later, later);
  await expect(readForAudit(copy)).rejects.toThrow('ends before epoch 1');
  const proven = { ...copy, proofs: [NEXT_EPOCH] };
  for (const log of [
    await readForAudit(proven),
    await readStoppedNodeLog(copy, [proven], verificationContext),
  ])
    expect([log.epochs.configuration.epoch, log.snapshot?.index]).toEqual([0, 5]);
});

test('G5: the proof of that epoch needs a quorum', async () => {
  const { certificate } = NEXT_EPOCH;
  const proof = {
    ...NEXT_EPOCH,
    certificate: { ...certificate, responses: certificate.responses.slice(1) },
  };
  const copy = { ...(await truncatedLog()), proofs: [proof] };
  await expect(readForAudit(copy)).rejects.toMatchObject({ code: 'not-proven' });
});

test.each(['hash', 'snapshot'])('an audit finds a Checkpoint with another %s', async (field) => {
  await expect(audit(await truncatedLog({}, {}, { [field]: ZERO_HASH }))).rejects.toThrow(
    'signs a different state',
  );
});

test('an audit finds an entry for whose index a quorum has signed another', async () => {
  // Opening the log checks only its recent entries.
  const chain = chainOf(cluster, limits.recentHeaders + 5);
  const copy = await stoppedLogOf(
    2,
    chain,
    committedRecord([conflictingEntry(4)]),
    committedRecord(chain.slice(-1)),
  );
  await expect(audit(copy)).rejects.toThrow('differs from the one that a quorum signed');
});

test('a damaged promise fails an audit, and is a warning in a restore', async () => {
  const copy = await stoppedLogOf(2, CHAIN);
  await damage(copy, TERM_RECORD.key);
  await expect(readForAudit(copy)).rejects.toThrow(DamageError);
  expect((await readForRestore(copy)).warnings.join()).toContain('the term record cannot be read');
});

test('a damaged commit certificate fails an audit, and a restore uses the others', async () => {
  const copy = await stoppedLogOf(2, CHAIN, COMMITTED);
  await damage(copy, commitCertKey(4 as LogIndex));
  await expect(readForAudit(copy)).rejects.toThrow('certificate of entry 4 cannot be read');
  expect([...(await readForRestore(copy)).certified.keys()]).toEqual([7]);
});

test('a database without its first record is no log', async () => {
  const copy = await lose(await stoppedLogOf(2, CHAIN), LOG_METADATA_RECORD.key);
  await expect(readForRestore(copy)).rejects.toThrow('contains no node log');
});

test('a committed entry that no log has is an error, unless the snapshot replaces it', async () => {
  const copy = await lose(await truncatedLog(), entryKey(positionOf(at(4))));
  await expect(readForAudit(copy)).rejects.toThrow(LostEntriesError);
  await expect(readForRestore(copy)).rejects.toThrow('has lost entry 4, which was committed');
  const { base } = await readForRestore({
    ...copy,
    parts: { read: () => Promise.resolve(MANIFEST) },
  });
  expect(base?.header.index).toBe(5);
});

test('a restore takes a lost first entry from the genesis', async () => {
  const copy = await lose(
    await stoppedLogOf(2, CHAIN, COMMITTED),
    entryKey(positionOf(cluster.genesis)),
  );
  expect((await readForRestore(copy)).recovered.committed.index).toBe(7);
});

test('a valid election is not reported as forged', async () => {
  const proof = { type: 'bundle', bundle: bundleOf(cluster, 1) } as const;
  const copy = await stoppedLogOf(2, CHAIN, {
    type: 'term',
    record: { ...termRecord(1).record, proof },
  });
  expect(await readForAudit(copy)).toMatchObject({
    recovered: { term: { proof } },
    forgedElection: null,
  });
});

test('a restore refuses a prepare certificate without a quorum', async () => {
  const valid = certificateOf(cluster, 'prepare', [at(7)]);
  const certificate = { ...valid, responses: valid.responses.slice(1) };
  const log = await readForRestore(await stoppedLogOf(2, CHAIN, { type: 'prepared', certificate }));
  await expect(chooseRecoveryChain([log], verificationContext)).rejects.toThrow(
    'a certificate for entry 7 is invalid',
  );
});

test('B2: a manifest must be readable, and of the signed entry', () => {
  expect(decodeSignedManifest(MANIFEST, positionOf(at(5))).ok).toBe(true);
  expect(decodeSignedManifest(MANIFEST, positionOf(conflictingEntry(5))).ok).toBe(false);
  expect(decodeSignedManifest(MANIFEST.subarray(1), positionOf(at(5))).ok).toBe(false);
});

test('a restore does not take a certificate for another entry as a lost entry', async () => {
  const copy = await stoppedLogOf(2, CHAIN, committedRecord([conflictingEntry(4)]), COMMITTED);
  await expect(readForRestore(copy)).rejects.toThrow('certificate 4 is for a different entry');
});

test('K4: leftover entries below the beginning of a log are not read', async () => {
  const log = await readForAudit(await truncatedLog());
  const readFrom = (index: number) =>
    readLogEntries(log, index as LogIndex, positionOf(at(7)), cluster.context);
  expect([(await readFrom(3)).length, (await readFrom(4)).length]).toEqual([0, 4]);
});
