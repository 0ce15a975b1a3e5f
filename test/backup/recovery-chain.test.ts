/** B4: tests which chain a restore chooses from the remaining logs. */
import { describe, expect, test } from 'vitest';
import { chooseRecoveryChain, type RecoveryChain } from '../../src/backup/recovery-chain.ts';
import { describeOmittedEntries, describePossibleLoss } from '../../src/backup/lost-writes.ts';
import { requireWithinEpochs } from '../../src/backup/former-keys.ts';
import { verifyStoredEpochs } from '../../src/backup/proven-snapshot.ts';
import { findMissingVoters } from '../../src/backup/recovery.ts';
import {
  readStoppedNodeLog,
  type StoppedNodeLogCopy,
  type StoppedNodeLog,
} from '../../src/backup/offline-log.ts';
import {
  electionBaseOf,
  type CommitCertificate,
  type EpochProof,
} from '../../src/consensus/model/certificate.ts';
import { positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import type { Epoch, Hash, LogIndex, NodeId } from '../../src/consensus/model/ids.ts';
import type { StoreRecord } from '../../src/consensus/model/record.ts';
import { readLogValue } from '../../src/storage/log-database.ts';
import { encodeLogRecord, entryKey, LOG_METADATA_RECORD } from '../../src/storage/log-records.ts';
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
    expect(describeOmittedEntries(choice)).toEqual([
      expect.stringContaining('entries from 8 on are left out'),
    ]);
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

/** The proof of epoch 1, if a change follows the entry `index`. */
function proofAfter(index: number): EpochProof {
  const entry = entryOn(itemAt(CHAIN, index - 2), signedChange(index));
  return { entry, headers: [], certificate: certificateOf(cluster, 'commit', [entry]) };
}

function logEndedBy(node: number, proof: EpochProof, ...records: readonly StoreRecord[]) {
  const entries = [...CHAIN.slice(0, proof.entry.header.index - 2), proof.entry];
  return stoppedLogOf(node, entries, { type: 'epoch', proof }, ...records);
}

test('E5: a different end of an epoch is named as the fork, even below the beginning of the chosen log', async () => {
  const fields = { epoch: 0 as Epoch, snapshot: 'ab'.repeat(32) as Hash, keepsFrom: 1 as LogIndex };
  const base = itemAt(CHAIN, 4);
  const checkpoints = cluster.quorum.map((node) =>
    cluster.signer(node).sign({ kind: 'checkpoint', ...fields, ...positionOf(base) }),
  );
  const record = { header: base.header, checkpoints };
  const early = proofAfter(3);
  await expect(
    choose(
      await logEndedBy(2, proofAfter(7), { type: 'base', record }),
      await logEndedBy(3, early),
    ),
  ).rejects.toThrow(`does not follow entry 4, ${early.entry.hash}`);
});

test('the signed time is that of the highest certificate on the chain', async () => {
  const signedOf = async (...records: readonly StoreRecord[]) =>
    (await choose(await stoppedLogOf(2, CHAIN, ...records))).signed;
  const [committed, prepared] = [itemAt(CHAIN, 1), itemAt(CHAIN, 3)];
  expect(await signedOf()).toEqual(cluster.genesis.header);
  expect(await signedOf(committedRecord([committed]))).toEqual(committed.header);
  expect(await signedOf(committedRecord([committed]), preparedRecord([prepared]))).toEqual(
    prepared.header,
  );
});

describe('B2: uncommitted entries, if their epoch is known to have ended with entry 6', () => {
  const proof = proofAfter(5);
  const known = [
    { path: 'epochs.json', epochs: verifyStoredEpochs('', [proof], verificationContext) },
  ];
  const restoreFrom = async (...copies: readonly StoppedNodeLogCopy[]): Promise<number> => {
    const { prefixes, last } = await choose(...copies);
    requireWithinEpochs(prefixes, known);
    return last.header.index;
  };
  const below = CHAIN.slice(0, 4);

  test('are refused after that end, by index or by time', async () => {
    const timestamp = proof.entry.header.timestamp + 1;
    const redated = entryOn(itemAt(CHAIN, 2), batchOf(requestOf(cluster)), { timestamp });
    for (const entries of [CHAIN, CHAIN.slice(0, 5), [...CHAIN.slice(0, 3), redated]])
      await expect(restoreFrom(await stoppedLogOf(2, entries))).rejects.toThrow(
        'this epoch had already ended, with entry 6',
      );
  });

  test('are kept up to that end, and so is an entry that opens a term above it', async () => {
    const base = electionBaseOf(certificateOf(cluster, 'prepare', [proof.entry]));
    const opening = termEntryOn(cluster, proof.entry, 2, base);
    expect(await restoreFrom(await stoppedLogOf(2, below))).toBe(5);
    expect(await restoreFrom(await stoppedLogOf(2, [...below, proof.entry, opening]))).toBe(7);
  });

  const cut = async (...copies: readonly StoppedNodeLogCopy[]) => {
    const logs = await Promise.all(
      copies.map((copy) => readStoppedNodeLog(copy, copies, verificationContext)),
    );
    const choice = await chooseRecoveryChain(logs, verificationContext, Date.now(), [proof]);
    requireWithinEpochs(choice.prefixes, known);
    return choice;
  };
  const late = { timestamp: proof.entry.header.timestamp + 1 };

  test('B4: are left out from the first one that passes that end, even if it is prepared', async () => {
    const redated = entryOn(itemAt(CHAIN, 2), batchOf(requestOf(cluster)), late);
    for (const [entries, last] of [
      [CHAIN, 5],
      [[...CHAIN.slice(0, 3), redated], 4],
    ] as const)
      for (const records of [[], [preparedRecord(entries.slice(-1))]]) {
        const choice = await cut(await stoppedLogOf(2, entries, ...records));
        expect(choice.last.header.index).toBe(last);
        expect(describeOmittedEntries(choice)).toEqual([
          expect.stringContaining(
            `from ${last + 1} on are left out: their epoch had already ended`,
          ),
        ]);
      }
  });

  test('B4: do not make a chain outrank one that keeps more', async () => {
    const stale: Entry[] = CHAIN.slice(0, 2);
    while (stale.length < 6)
      stale.push(entryOn(itemAt(stale, -1), batchOf(requestOf(cluster)), late));
    const choice = await cut(await stoppedLogOf(2, stale), await stoppedLogOf(3, below));
    expect(choice.last.hash).toBe(itemAt(below, -1).hash);
  });

  test('B4: stay if they lead to that end, and are a fork if they are committed after it', async () => {
    expect((await cut(await stoppedLogOf(2, [...below, proof.entry]))).last.hash).toBe(
      proof.entry.hash,
    );
    const committed = await stoppedLogOf(2, CHAIN, committedRecord(CHAIN.slice(-1)));
    await expect(cut(committed)).rejects.toMatchObject({ code: 'forked' });
  });

  test('of a node that was cut off do not prevent a restore from the others', async () => {
    const cutOff = await stoppedLogOf(2, CHAIN);
    expect(await restoreFrom(cutOff, await logEndedBy(3, proof))).toBe(6);
  });
});

describe('G5: a log that has lost the proof of its epoch', () => {
  const proof = proofAfter(7);
  const opening = entryOn(
    proof.entry,
    { kind: 'term', bundle: bundleOf(cluster, 1) },
    { epoch: 1 },
  );

  /** With `isWriteLost`, the first record is as it was before the write of the proof. */
  async function withoutProof(isWriteLost = false): Promise<StoppedNodeLogCopy> {
    const copy = await logEndedBy(2, proof, { type: 'entry', entry: opening });
    const batch = copy.database.batch();
    batch.del(encodeLogRecord({ type: 'epoch', proof }, cluster.context.digest)[0]);
    const { database: earlier } = await stoppedLogOf(2, []);
    const { key } = LOG_METADATA_RECORD;
    if (isWriteLost) batch.put(key, (await readLogValue(earlier, key))!);
    await batch.write({ sync: false });
    return { ...copy, damage: isWriteLost ? 'a sector is lost' : null };
  }

  test.each([false, true])('is refused as damaged (with its first record: %s)', async (isLost) => {
    await expect(choose(await withoutProof(isLost))).rejects.toThrow('proof of epoch 1 is missing');
  });

  test("gets it from its own epochs.json, or from another node's", async () => {
    const other = { ...(await stoppedLogOf(3, [])), proofs: [proof] };
    for (const copies of [
      [{ ...(await withoutProof(true)), proofs: [proof] }],
      [await withoutProof(), other],
    ])
      expect((await choose(...copies)).epochs.configuration.epoch).toBe(1);
  });
});

test('a write may be lost unless f+1 current voters have complete logs', () => {
  const { members } = cluster.configuration;
  const logOf = (at: number, isComplete = true, keyOf = at) => {
    const { id } = itemAt(members, at);
    return { node: id, owner: { id, publicKey: itemAt(members, keyOf).publicKey }, isComplete };
  };
  const lossWith = (...logs: readonly ReturnType<typeof logOf>[]) =>
    describePossibleLoss([cluster.configuration], logs);
  const { id } = itemAt(members, 1);
  expect(lossWith(logOf(0), logOf(1))).toBeNull();
  expect(lossWith(logOf(0), logOf(1, false), logOf(2))).toBeNull();
  expect(lossWith(logOf(0), logOf(1, false))).toContain(`the log of ${id} may be incomplete`);
  for (const second of [logOf(0), logOf(1, true, 2)])
    expect(lossWith(logOf(0), second)).toContain(`no current log of ${id}, `);
});
