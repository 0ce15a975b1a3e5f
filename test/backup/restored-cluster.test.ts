/** B3: tests the directories of a restored cluster before its first start. */
import path from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { toHex, utf8 } from '../../src/base/bytes.ts';
import { writeRestoredCluster } from '../../src/backup/restored-cluster.ts';
import type { RestoreInput } from '../../src/backup/restore-input.ts';
import { DEFAULT_PARAMETERS } from '../../src/consensus/model/configuration.ts';
import { configurationOfEntry } from '../../src/consensus/model/entry.ts';
import { hashHeader } from '../../src/consensus/model/header.ts';
import { ZERO_HASH, type Hash, type LogIndex, type NodeId } from '../../src/consensus/model/ids.ts';
import { EpochHistory } from '../../src/crypto/epochs.ts';
import {
  expiryIndexKey,
  isMachineDataKey,
  toItemDbKey,
  sessionDbKey,
} from '../../src/machine/layout.ts';
import { nativeDigest as digest, bestNativeEd25519 } from '../../src/platform/native-crypto.ts';
import { CheckpointTracker } from '../../src/replica/snapshots/checkpoints.ts';
import { SnapshotRecordReader, type StateRecord } from '../../src/replica/snapshots/parts.ts';
import {
  generateCluster,
  writeClusterFiles,
  type GeneratedCluster,
} from '../../src/storage/cluster-files.ts';
import { openDataDirectory, readGenesis } from '../../src/storage/data-directory.ts';
import { readEpochsFile } from '../../src/storage/epochs-file.ts';
import { openLevelLog } from '../../src/storage/level-log.ts';
import { entryHasherOf } from '../../src/wire/protocol.ts';
import { decodeManifest, type SnapshotManifest } from '../../src/wire/snapshot.ts';
import { useTempDirectory } from '../storage/fixtures.ts';

const K = 5_120;
const LAST_MS = Date.now() + 3_600_000;

let directory: string;
let cluster: GeneratedCluster;

useTempDirectory((fresh) => (directory = fresh));
beforeEach(async () => {
  const planned = generateCluster(
    {
      protocol: 'tangaroa',
      name: 'new',
      parameters: DEFAULT_PARAMETERS,
      voters: [1, 2, 3, 4].map((at) => ({ id: `n${at}` as NodeId, address: `127.0.0.1:${at}` })),
      clients: [{ name: 'admin', role: 'admin' }],
    },
    1_000,
  );
  if (!planned.ok) throw new Error(planned.reason);
  ({ cluster } = planned);
  await writeClusterFiles(directory, cluster);
  const [admin] = cluster.genesis.configuration.clients;
  const [{ secretKey } = { secretKey: new Uint8Array() }] = cluster.clients;
  const administrator = { id: admin?.id as never, secretKey };
  await writeRestoredCluster(directory, cluster, origin(), { administrator });
});

const RECORDS: readonly StateRecord[] = [
  [sessionDbKey('ab'.repeat(32)), utf8('a session')],
  [toItemDbKey(utf8('fruit')), utf8('ripe')],
  [toItemDbKey(utf8('greeting')), utf8('kia ora')],
  // X2: the expiry record of the key `fruit`.
  [expiryIndexKey(LAST_MS + 5, utf8('fruit')), new Uint8Array()],
];

const shown = (record: StateRecord): string => record.map(toHex).join(' ');

/** The end of another cluster's log. */
function origin(): RestoreInput {
  const header = {
    ...cluster.genesis.entry.header,
    index: K as LogIndex,
    epoch: 3 as never,
    term: 41 as never,
    timestamp: LAST_MS,
  };
  return {
    genesis: cluster.genesis,
    configuration: cluster.genesis.configuration,
    machine: 'key-value',
    last: { header, hash: hashHeader(header, digest) },
    stateDigest: 'cd'.repeat(32) as Hash,
    bytes: 100,
    async *records() {
      for (const record of RECORDS) yield await Promise.resolve([record]);
    },
  };
}

/** Opens a node's directory as a starting node does. */
async function open(id: string) {
  const data = await openDataDirectory(path.join(directory, id));
  const { genesis, self, keys, mark } = data;
  const { clusterId, document, entry } = genesis;
  const log = await openLevelLog(data.log, {
    genesis: entry,
    damage: null,
    applied: { index: 0, hash: '0'.repeat(64) },
    context: { clusterId, digest, naming: entryHasherOf(document.protocol, digest) },
    owner: { id: self, publicKey: keys.present.publicKey },
    mark,
  });
  const parts = await data.openParts();
  const snapshot = log.store.base?.checkpoints[0]?.statement.snapshot as Hash;
  const manifest = decodeManifest((await parts.read(snapshot)) as Uint8Array);
  if (!manifest.ok) throw new Error(manifest.reason);
  return { data, log, parts, manifest: manifest.value, [Symbol.asyncDispose]: data.close };
}

test("B3: each node's log continues above the last entry, in epoch 1, with its timestamp", async () => {
  for (const { member } of cluster.nodes) {
    await using found = await open(member.id);
    const { epochs, store, recover } = found.log;
    const recovered = await recover({ index: 0 as LogIndex, hash: ZERO_HASH }, null);
    expect(epochs.configuration).toEqual({ ...cluster.genesis.configuration, epoch: 1 });
    expect(recovered.committed.index).toBe(K + 1);
    expect(store.base?.header).toMatchObject({ index: K + 1, parent: origin().last.hash });
    // The old log is an hour ahead of the clock.
    expect(store.base?.header.timestamp).toBeLessThanOrEqual(Date.now());
  }
});

test('B3: anybody with the genesis document can follow to epoch 1, and use the state with its Checkpoints', async () => {
  const genesis = await readGenesis(path.join(directory, 'genesis.json'));
  const ed25519 = bestNativeEd25519();
  const epochs = new EpochHistory(genesis.entry);
  const { clusterId } = genesis;
  // Reading the file checks its proofs.
  for (const proof of await readEpochsFile(directory, genesis))
    expect(epochs.follow(proof, { clusterId, digest }, { ed25519 }).ok).toBe(true);
  expect(configurationOfEntry(epochs.current).epoch).toBe(1);
  await using found = await open('n2');
  const checkpoints = new CheckpointTracker({ epochs, clusterId, digest, ed25519 });
  for (const each of found.log.store.base?.checkpoints ?? []) checkpoints.add(each);
  expect(checkpoints.stable.map(({ index }) => index)).toEqual([K + 1]);
});

test('B3: all nodes have the old state, without its sessions', async () => {
  const found: SnapshotManifest[] = [];
  for (const { member } of cluster.nodes) {
    await using node = await open(member.id);
    found.push(node.manifest);
    const reader = new SnapshotRecordReader();
    const records: string[] = [];
    for (const part of node.manifest.parts)
      records.push(...reader.take((await node.parts.read(part)) as Uint8Array).map(shown));
    expect(records).toEqual(RECORDS.filter(([key]) => isMachineDataKey(key)).map(shown));
  }
  expect(new Set(found.map((manifest) => JSON.stringify(manifest))).size).toBe(1);
});
