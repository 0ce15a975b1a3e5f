/** Counts the work that must not grow with the age of a cluster. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { findErasedKeyOwner } from '../../src/client/admin/erased-keys.ts';
import { formatEpochs, parseEpochs } from '../../src/client/epochs.ts';
import type { EpochProof } from '../../src/consensus/model/certificate.ts';
import { DEFAULT_PARAMETERS } from '../../src/consensus/model/configuration.ts';
import { configurationOfEntry } from '../../src/consensus/model/entry.ts';
import type { Epoch, LogIndex, NodeId } from '../../src/consensus/model/ids.ts';
import { EpochHistory } from '../../src/crypto/epochs.ts';
import { bestNativeEd25519, nativeDigest as digest } from '../../src/platform/native-crypto.ts';
import { answerStatusQuery, type LocalNodeStatus } from '../../src/replica/clients/status.ts';
import { generateCluster, type GeneratedCluster } from '../../src/storage/cluster-files.ts';
import { EPOCHS_FILE, EpochsFileWriter } from '../../src/storage/epochs-file.ts';
import { parseStatusReport } from '../../src/wire/report.ts';
import { History } from './history.ts';

const NODE = 'node1' as NodeId;
const { cluster } = generateCluster(
  {
    protocol: 'tangaroa',
    name: 'old',
    parameters: DEFAULT_PARAMETERS,
    voters: [{ id: NODE, address: '127.0.0.1:7101' }],
    clients: [{ name: 'admin', role: 'admin' }],
  },
  0,
) as { cluster: GeneratedCluster };
const { genesis } = cluster;

/** The only node has had 20 keys. */
const history = new History(cluster);
for (let round = 0; round < 20; round++) {
  history.change({
    target: [NODE],
    members: [{ ...history.member(NODE), nextKey: history.newKey() }],
  });
  history.completeChange();
}
const { proofs } = history;

/** Copies of the proofs, and the epochs of those whose entry was read since. */
function watched(all: readonly EpochProof[]): {
  readonly copies: readonly EpochProof[];
  readonly read: Set<number>;
} {
  const read = new Set<number>();
  const copies = all.map((proof, at) => ({
    ...proof,
    get entry() {
      read.add(at + 1);
      return proof.entry;
    },
  }));
  return { copies, read };
}

test('G5: a change, and each lookup of a node or client, read no earlier epochs', () => {
  const { copies, read } = watched(proofs);
  const epochs = new EpochHistory(genesis.entry);
  for (const proof of copies.slice(0, -1)) epochs.add(proof);
  read.clear();
  epochs.add(copies.at(-1)!);
  const { id } = history.client('admin');
  const { publicKey, address } = history.member(NODE);
  expect([
    epochs.keySince(NODE),
    epochs.addressOf(NODE),
    epochs.isLatestKey(NODE, publicKey),
    epochs.isListedSince(NODE, 0 as Epoch),
    epochs.replacementOf(NODE),
    epochs.nameOf(id),
    epochs.whyRemoved('client', id),
    epochs.keyChanges.size,
  ]).toEqual([40, address, true, true, null, 'admin', null, 0]);
  expect([...read].sort((a, b) => a - b)).toEqual([39, 40]);
  expect(epochs.endAbove(proofs[30]!.entry.header.index)).toBe(copies[30]);
  expect(epochs.endAbove((history.last.header.index + 1) as LogIndex)).toBeNull();
  expect(read.size).toBeLessThan(15);
});

test('L1: a wrong signature is checked against few keys, and cancelled rotations never displace the present one', () => {
  const cancelled = new History(cluster);
  const present = cancelled.member(NODE);
  const epochs = new EpochHistory(genesis.entry);
  for (let round = 0; round < 20; round++) {
    cancelled.change({ target: [NODE], members: [{ ...present, nextKey: cancelled.newKey() }] });
    cancelled.change({ target: null, members: [present] });
  }
  for (const proof of cancelled.proofs) epochs.add(proof);
  expect(epochs.keysOf('peer', NODE)).toHaveLength(limits.linkKeysMax);
  expect(epochs.keysOf('peer', NODE)[0]).toEqual(present.publicKey);
});

test('G5: a client that many configurations list is in memory once', () => {
  const parsed = parseEpochs(formatEpochs(proofs), genesis, {
    digest,
    ed25519: bestNativeEd25519(),
  });
  const clients = parsed.ok
    ? parsed.epochs.flatMap(({ entry }) => configurationOfEntry(entry).clients)
    : [];
  expect([clients.length, new Set(clients).size]).toEqual([40, 1]);
});

test('G8: only the new keys of a change are looked up in earlier epochs', () => {
  let reads = 0;
  const oldest = {
    ...genesis.configuration,
    get members() {
      reads++;
      return genesis.configuration.members;
    },
  };
  const { configuration } = history;
  const clients = [...configuration.clients, history.newClient('new')];
  expect(
    findErasedKeyOwner({ ...configuration, clients }, [oldest, configuration], true),
  ).toBeNull();
  expect(reads).toBe(1);
});

test('a node encodes each proof once for its file, and epochs that begin together share a write', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'tangaroa-epochs-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const stored = (): string => readFileSync(join(directory, EPOCHS_FILE), 'utf8');
  // Enough for several chunks.
  const long = new History(cluster);
  long.change({
    clients: [
      long.client('admin'),
      ...Array.from({ length: 1_000 }, (_, at) => long.newClient(`c${1_000 + at}`)),
    ],
  });
  while (long.proofs.length < 40) long.change({});
  const many = long.proofs;
  const { copies, read } = watched(many);
  const writer = new EpochsFileWriter(directory, 0);
  const first = writer.save(copies.slice(0, 1));
  void writer.save(copies.slice(0, -1));
  await first;
  expect(stored()).toBe(formatEpochs(many.slice(0, -1)));
  read.clear();
  await writer.save(copies);
  expect([...read]).toEqual([many.length]);
  expect(stored()).toBe(formatEpochs(many));
});

test('V4: a report lists the newest evidence, and fits into an answer', () => {
  history.equivocate(NODE, 1);
  const { body } = history.records.findLast((record) => record.type === 'evidence')!;
  const evidence = Array.from({ length: 10_000 }, (_, at) => ({
    ...body,
    epoch: (at * 7) % 10_000,
  }));
  const answer = answerStatusQuery(
    { core: { evidence } } as unknown as LocalNodeStatus,
    history.context,
  );
  expect(answer.length).toBeLessThan(limits.answerBytesMax / 2);
  const listed = parseStatusReport(JSON.parse(Buffer.from(answer).toString())).core.evidence;
  expect([listed.length, listed.at(-1)?.epoch]).toEqual([limits.evidencePerReportMax, 9_999]);
});
