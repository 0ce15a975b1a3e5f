/** B4: tests which chain a restore chooses from the remaining logs. */
import { expect, test } from 'vitest';
import { chooseRecoveryChain, type RecoveryChain } from '../../src/backup/recovery-chain.ts';
import { findMissingVoters } from '../../src/backup/recovery.ts';
import {
  readStoppedNodeLog,
  type StoppedNodeLogCopy,
  type StoppedNodeLog,
} from '../../src/backup/offline-log.ts';
import { electionBaseOf, type CommitCertificate } from '../../src/consensus/model/certificate.ts';
import { positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import type { Epoch, Hash, LogIndex, NodeId } from '../../src/consensus/model/ids.ts';
import type { StoreRecord } from '../../src/consensus/model/record.ts';
import { entryKey } from '../../src/storage/log-records.ts';
import {
  batchOf,
  bundleOf,
  certificateOf,
  entryOn,
  itemAt,
  requestOf,
  termEntryOn,
  testSecretKey,
} from '../../scripts/lib/fixtures/crypto.ts';
import { acceptedRecord, termRecord } from '../storage/fixtures.ts';
import {
  CHAIN,
  cluster,
  committedRecord,
  verificationContext,
  stoppedLogOf,
  conflictingEntry,
  preparedRecord,
  signedChange,
} from './stopped-logs.ts';

async function choose(...copies: readonly StoppedNodeLogCopy[]): Promise<RecoveryChain> {
  const logs: StoppedNodeLog[] = [];
  for (const copy of copies) logs.push(await readStoppedNodeLog(copy, copies, verificationContext));
  return chooseRecoveryChain(logs, verificationContext);
}

test('the longest of equal chains wins, with everything that is certified on it', async () => {
  const choice = await choose(
    await stoppedLogOf(2, CHAIN.slice(0, 4), committedRecord(CHAIN.slice(2, 3))),
    await stoppedLogOf(3, CHAIN),
  );
  expect(choice).toMatchObject({ last: { hash: itemAt(CHAIN, -1).hash }, certified: 4 });
  expect(choice.others.map(({ last }) => last.header.index)).toEqual([5]);
});

test('lost nodes can continue the old cluster if they are a quorum of the last configuration, or of the next one', () => {
  const same = ['n1', 'n2', 'n3', 'n4'];
  const lost = (next: readonly string[], ...given: readonly string[]) => {
    const possible = [same, next].map((voters) => ({ voters: voters as readonly NodeId[] }));
    return findMissingVoters(possible, given as readonly NodeId[]);
  };
  expect(lost(same, 'n1', 'n2')).toEqual({ missing: ['n3', 'n4'], isQuorumMissing: false });
  expect(lost(same, 'n1').isQuorumMissing).toBe(true);
  const next = ['n1', 'n5', 'n6', 'n7'];
  const missing = ['n5', 'n6', 'n7'];
  expect(lost(next, 'n1', 'n2', 'n3', 'n4')).toEqual({ missing, isQuorumMissing: true });
});

test('a later term wins over a longer chain', async () => {
  const certificate = certificateOf(cluster, 'prepare', CHAIN.slice(1, 2));
  const base = electionBaseOf(certificate);
  const opening = termEntryOn(cluster, itemAt(CHAIN, 1), 2, base);
  const choice = await choose(
    await stoppedLogOf(2, CHAIN),
    await stoppedLogOf(3, [...CHAIN.slice(0, 2), opening]),
  );
  expect(choice.last.hash).toBe(opening.hash);
});

test('within a term, the chain with the highest certificate wins over a longer one', async () => {
  const own = conflictingEntry(5);
  const choice = await choose(
    await stoppedLogOf(2, CHAIN),
    await stoppedLogOf(3, [...CHAIN.slice(0, 3), own], preparedRecord([own])),
  );
  expect(choice.last.hash).toBe(own.hash);
});

test('entries without the signatures of clients or of a quorum are left out', async () => {
  const forged = conflictingEntry(8, testSecretKey(77));
  const last = itemAt(CHAIN, -1);
  const bundle = bundleOf(cluster, 9, cluster.keyring.epochStart, cluster.nodes.slice(0, 1));
  const usurped = entryOn(last, { kind: 'term', bundle }, { term: 9 });
  for (const end of [forged, usurped]) {
    const choice = await choose(
      await stoppedLogOf(2, CHAIN.slice(0, 4)),
      await stoppedLogOf(3, [...CHAIN, end], termRecord(9)),
    );
    expect(choice.last.hash).toBe(last.hash);
  }
});

test('G2: neither a request nor a second change follows an uncertified change', async () => {
  const change = entryOn(itemAt(CHAIN, -1), signedChange(1));
  for (const content of [batchOf(requestOf(cluster)), signedChange(2)]) {
    const choice = await choose(
      await stoppedLogOf(3, [...CHAIN, change, entryOn(change, content)]),
    );
    expect(choice.last.hash).toBe(change.hash);
  }
});

test('two chains with signatures of quorums prove that too many nodes were faulty', async () => {
  const own = conflictingEntry(5);
  const certificate = certificateOf(cluster, 'prepare', [own]);
  const base = electionBaseOf(certificate);
  const opening = termEntryOn(cluster, own, 2, base);
  const choice = choose(
    await stoppedLogOf(2, CHAIN, committedRecord(CHAIN.slice(3))),
    await stoppedLogOf(3, [...CHAIN.slice(0, 3), own, opening]),
  );
  await expect(choice).rejects.toMatchObject({ code: 'forked' });
  const message = await choice.catch(String);
  for (const { hash } of [itemAt(CHAIN, 3), opening]) expect(message).toContain(hash);
});

function haltRecord(commit: CommitCertificate): StoreRecord {
  const body = { term: { type: 'genesis' }, commit } as const;
  const proof = [cluster.signer(itemAt(cluster.nodes, 3)).signBody({ kind: 'proof', body })];
  return { type: 'halt', code: 'forked', text: 'Forked.', proof };
}

test('E5: a certificate that only a halt has stored proves a fork, if a quorum signed it', async () => {
  const haltedAt = async (entry: Entry, signers: number) => {
    const { responses, ...rest } = certificateOf(cluster, 'commit', [entry]);
    const halt = haltRecord({ ...rest, responses: responses.slice(0, signers) });
    return choose(
      await stoppedLogOf(2, CHAIN),
      await stoppedLogOf(3, [...CHAIN.slice(0, 3), entry], halt),
    );
  };
  await expect(haltedAt(conflictingEntry(5), 3)).rejects.toMatchObject({ code: 'forked' });
  await expect(haltedAt(conflictingEntry(5), 2)).resolves.toMatchObject({ uncompared: [] });
  await expect(haltedAt(itemAt(CHAIN, 3), 3)).resolves.toMatchObject({ uncompared: [] });
});

test('E5: the certificate of a halt proves no fork against uncommitted entries of an earlier term', async () => {
  const base = electionBaseOf(certificateOf(cluster, 'prepare', CHAIN.slice(1, 2)));
  const opening = termEntryOn(cluster, itemAt(CHAIN, 1), 2, base);
  const halt = haltRecord(certificateOf(cluster, 'commit', [opening]));
  const choice = await choose(await stoppedLogOf(3, CHAIN, halt));
  expect(choice.last.hash).toBe(itemAt(CHAIN, -1).hash);
  const committed = await stoppedLogOf(3, CHAIN, committedRecord(CHAIN.slice(3)), halt);
  await expect(choose(committed)).rejects.toMatchObject({ code: 'forked' });
});

/** The log of a node that installed a snapshot from its peers. The snapshot ends with `named` as entry 4. */
async function cutLog(named: Entry): Promise<StoppedNodeLog> {
  const { header } = itemAt(CHAIN, 2);
  const checkpoints = cluster.nodes.slice(0, 2).map((node) =>
    cluster.signer(node).sign({
      kind: 'checkpoint',
      epoch: 0 as Epoch,
      ...positionOf(named),
      snapshot: 'ab'.repeat(32) as Hash,
      keepsFrom: 5 as LogIndex,
    }),
  );
  const copy = await stoppedLogOf(2, CHAIN, { type: 'base', record: { header, checkpoints } });
  const log = await readStoppedNodeLog(copy, null, verificationContext);
  // In a longer log, the known headers do not reach back to its beginning.
  return { ...log, recovered: { ...log.recovered, recent: log.recovered.recent.slice(-1) } };
}

test('K4: the chosen chain contains the entry above which a log begins, however long the log is', async () => {
  const choice = await chooseRecoveryChain([await cutLog(itemAt(CHAIN, 2))], verificationContext);
  expect(choice.last.hash).toBe(itemAt(CHAIN, -1).hash);
  await expect(cutLog(conflictingEntry(4))).rejects.toMatchObject({
    code: 'not-proven',
    path: 'node2',
  });
});

/** The log of a node that promised to hold the whole chain, and lost an entry. */
async function damaged(): Promise<StoppedNodeLogCopy> {
  const copy = await stoppedLogOf(3, CHAIN, termRecord(1), acceptedRecord(itemAt(CHAIN, -1)));
  const batch = copy.database.batch();
  batch.del(entryKey(positionOf(itemAt(CHAIN, 2))));
  await batch.write({ sync: false });
  return copy;
}

test('D6: an entry that one log has lost comes from another log, or the chain ends below it', async () => {
  const repaired = await choose(await stoppedLogOf(2, CHAIN.slice(0, 4)), await damaged());
  expect(repaired.last.hash).toBe(itemAt(CHAIN, -1).hash);
  expect(repaired.log.warnings).toEqual([]);
  const { last, log } = await choose(await damaged());
  expect(last.hash).toBe(itemAt(CHAIN, 1).hash);
  expect(log.warnings).toEqual(['its entry 4 is lost, and none of the given directories has it']);
});

test('two prepare certificates of one term for different chains prove a fork', async () => {
  const own = conflictingEntry(5);
  const choice = choose(
    await stoppedLogOf(2, CHAIN, preparedRecord(CHAIN.slice(-1))),
    await stoppedLogOf(3, [...CHAIN.slice(0, 3), own], preparedRecord([own])),
  );
  await expect(choice).rejects.toMatchObject({ code: 'forked' });
});

test('two logs that end an epoch with different entries prove a fork', async () => {
  const endedBy = (node: number): Promise<StoppedNodeLogCopy> => {
    const entry = entryOn(itemAt(CHAIN, -1), signedChange(node));
    const proof = { entry, headers: [], certificate: certificateOf(cluster, 'commit', [entry]) };
    return stoppedLogOf(node, [...CHAIN, entry], { type: 'epoch', proof });
  };
  await expect(choose(await endedBy(2), await endedBy(3))).rejects.toMatchObject({
    code: 'forked',
  });
});
