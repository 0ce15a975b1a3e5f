/** B5: tests that an audit checks everything in a log, including the parts that a starting node and `restore` trust. */
import { expect, test } from 'vitest';
import { auditLog, type LogAuditResult } from '../../src/backup/audit-log.ts';
import { FORGED_REQUESTS_LISTED_MAX, ForgeryError } from '../../src/backup/forgeries.ts';
import { readStoppedNodeLog } from '../../src/backup/offline-log.ts';
import { electionBaseOf } from '../../src/consensus/model/certificate.ts';
import { positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import { ZERO_HASH, type ClientId, type LogIndex } from '../../src/consensus/model/ids.ts';
import type { StoreRecord } from '../../src/consensus/model/record.ts';
import {
  batchOf,
  bundleOf,
  certificateOf,
  entryOn,
  itemAt,
  requestOf,
  responseOf,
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
  signedChange,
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

async function forgeriesIn(...log: Parameters<typeof audit>): Promise<ForgeryError> {
  const error = await audit(...log).catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(ForgeryError);
  return error as ForgeryError;
}

const FORGED = requestOf(cluster, { from: 1, secretKey: testSecretKey(77) });
const LAST = itemAt(CHAIN, -1);

test('an audit lists every forged request, and names the leader only of a committed one', async () => {
  const client = 'ab'.repeat(32) as ClientId;
  const opening = termEntryOn(
    cluster,
    LAST,
    2,
    electionBaseOf(certificateOf(cluster, 'prepare', [LAST])),
  );
  const first = entryOn(
    opening,
    batchOf(FORGED, requestOf(cluster), requestOf(cluster, { client })),
  );
  const entries = [...CHAIN, opening, first, entryOn(first, batchOf(FORGED))];
  expect((await forgeriesIn(entries, committedRecord([first]))).requests).toEqual([
    { index: 9, client: 'bob', leader: 'n01' },
    { index: 9, client, leader: 'n01' },
    { index: 10, client: 'bob', leader: null },
  ]);
});

test('an audit only counts the forged requests beyond its limit', async () => {
  const requests = Array.from({ length: FORGED_REQUESTS_LISTED_MAX / 10 }, () => FORGED);
  const entries = [...CHAIN];
  for (let i = 0; i < 11; i++)
    entries.push(entryOn(itemAt(entries, -1), { kind: 'batch', requests }));
  const found = await forgeriesIn(entries);
  expect([found.requests.length, found.requestCount]).toEqual([
    FORGED_REQUESTS_LISTED_MAX,
    11 * requests.length,
  ]);
});

test('an audit finds a forged election in the term record or in the halt', async () => {
  const voter = itemAt(cluster.nodes, 3);
  const proof = { type: 'bundle', bundle: bundleOf(cluster, 9, undefined, [voter]) } as const;
  const message = cluster
    .signer(voter)
    .signBody({ kind: 'proof', body: { term: proof, commit: null } });
  const records: readonly StoreRecord[] = [
    { type: 'term', record: { ...termRecord(9).record, proof } },
    { type: 'halt', code: 'forked', text: 'Forked.', proof: [message] },
  ];
  for (const record of records)
    expect((await forgeriesIn(CHAIN, record)).message).toContain(
      'a forged election for term 9. Forged requests in entries 2 to 7: 0.',
    );
});

test('G10: a proposal that rests on planted evidence does not condemn the node, unless it is committed', async () => {
  const culprit = itemAt(cluster.nodes, 3);
  const signer = cluster.signer(culprit);
  const valid = makeEvidence(culprit, signer);
  const ready = signer.sign({
    kind: 'ready',
    epoch: cluster.epoch,
    committed: LAST.header.index,
    linked: true,
    timeMs: 0,
  });
  const reason = { type: 'convicted', ready, evidence: { ...valid, second: valid.first } } as const;
  const entry = entryOn(LAST, { ...signedChange(1), reason });
  expect((await forgeriesIn([...CHAIN, entry])).message).toContain('entry 8 convicts a voter');
  const next = entryOn(entry, batchOf(requestOf(cluster)));
  await expect(audit([...CHAIN, entry, next], committedRecord([next]))).rejects.toThrow(
    'This node is faulty',
  );
});

test("K6: a snapshot's certificate may be of a later epoch than the log has reached", async () => {
  const end = entryOn(LAST, signedChange(1));
  const proof = { entry: end, headers: [], certificate: certificateOf(cluster, 'commit', [end]) };
  const anchor = entryOn(end, batchOf(requestOf(cluster)), { epoch: 1, term: 2 });
  const position = positionOf(anchor);
  const responses = cluster.quorum.map((id) => responseOf(cluster, id, 2, position, position, 1));
  const certificate = { ...certificateOf(cluster, 'commit', [anchor]), responses };
  const base = itemAt(CHAIN, 2);
  const snapshot = { ...positionOf(base), snapshot: ZERO_HASH, keepsFrom: 1 as LogIndex };
  const checkpoints = cluster.quorum.map((id) =>
    cluster.signer(id).sign({ kind: 'checkpoint', epoch: cluster.epoch, ...snapshot }),
  );
  const record = {
    header: base.header,
    checkpoints,
    commit: { index: LAST.header.index, certificate },
  };
  const copy = await stoppedLogOf(2, CHAIN, { type: 'base', record });
  const auditWith = async (proofs: typeof copy.proofs): Promise<LogAuditResult> => {
    const log = await readStoppedNodeLog({ ...copy, proofs }, null, verificationContext);
    return auditLog(log, verificationContext, () => undefined);
  };
  expect(await auditWith([proof])).toMatchObject({ from: 5, to: 7 });
  await expect(auditWith([])).rejects.toThrow('epochs.json: is missing, or ends before epoch 1');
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
