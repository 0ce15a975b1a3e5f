/** B5: tests that an audit checks everything in a log, including the parts that a starting node and `restore` trust. */
import { expect, test } from 'vitest';
import { auditLog, type LogAuditResult } from '../../src/backup/audit-log.ts';
import { readStoppedNodeLog } from '../../src/backup/offline-log.ts';
import { electionBaseOf } from '../../src/consensus/model/certificate.ts';
import type { Entry } from '../../src/consensus/model/entry.ts';
import type { StoreRecord } from '../../src/consensus/model/record.ts';
import {
  certificateOf,
  itemAt,
  termEntryOn,
  testSecretKey,
} from '../../scripts/lib/fixtures/crypto.ts';
import { termRecord } from '../storage/fixtures.ts';
import { makeEvidence, signerOf } from '../support/valid-evidence.ts';
import {
  CHAIN,
  cluster,
  committedRecord,
  verificationContext,
  stoppedLogOf,
  conflictingEntry,
} from './stopped-logs.ts';

async function audit(
  entries: readonly Entry[],
  ...records: readonly StoreRecord[]
): Promise<LogAuditResult> {
  const log = await readStoppedNodeLog(
    await stoppedLogOf(2, entries, ...records),
    null,
    verificationContext,
  );
  return auditLog(log, verificationContext, () => undefined);
}

test('an audit counts what it has checked', async () => {
  const records = [
    termRecord(1),
    committedRecord(CHAIN.slice(0, 2)),
    committedRecord(CHAIN.slice(1, 3)),
  ];
  expect(await audit(CHAIN, ...records)).toEqual({
    from: 2,
    to: itemAt(CHAIN, -1).header.index,
    requests: CHAIN.length - 1,
    certificates: 2,
  });
});

test('an audit finds a request that no client has signed, even if a later election covers it', async () => {
  const forged = conflictingEntry(5, testSecretKey(77));
  const base = electionBaseOf(certificateOf(cluster, 'prepare', [forged]));
  const opening = termEntryOn(cluster, forged, 2, base);
  const chain = [...CHAIN.slice(0, 3), forged, opening];
  await expect(audit(chain)).rejects.toMatchObject({
    code: 'not-proven',
    message: expect.stringContaining('node2: entry 5 is invalid: ') as string,
  });
});

test('an audit finds an old certificate without valid signatures', async () => {
  const [first, second] = [committedRecord(CHAIN.slice(0, 1)), committedRecord(CHAIN.slice(2, 3))];
  if (first.type !== 'commit') throw new Error('a certificate');
  const { certificate } = first;
  const responses = certificate.responses.map((each) => ({
    ...each,
    signature: itemAt(certificate.responses, 0).signature,
  }));
  const forged = { type: 'commit', certificate: { ...certificate, responses } } as const;
  await expect(audit(CHAIN, forged, second)).rejects.toMatchObject({
    code: 'not-proven',
    message: expect.stringContaining('the commit certificate of entry 2 is invalid: ') as string,
  });
});

test('an audit finds evidence that proves nothing', async () => {
  const { clusterId } = verificationContext.context;
  const culprit = itemAt(cluster.nodes, 3);
  const thief = signerOf(
    { self: culprit, secretKey: testSecretKey(77), clusterId },
    verificationContext.ed25519,
  );
  const body = makeEvidence(culprit, thief);
  await expect(audit(CHAIN, { type: 'evidence', body })).rejects.toMatchObject({
    message: expect.stringContaining(`the evidence against ${culprit} is invalid`) as string,
  });
});
