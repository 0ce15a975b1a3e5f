/** Logs of stopped nodes in memory, with the content that a test chooses. */
import type { StoppedNodeLogCopy } from '../../src/backup/offline-log.ts';
import type { BackupVerifyContext } from '../../src/backup/proven-snapshot.ts';
import type { Entry, EntryContent } from '../../src/consensus/model/entry.ts';
import type { Epoch } from '../../src/consensus/model/ids.ts';
import type { StoreRecord } from '../../src/consensus/model/record.ts';
import { makeClientSigner } from '../../src/crypto/sign.ts';
import { openLevelLog } from '../../src/storage/level-log.ts';
import { configurationDigest } from '../../src/wire/change.ts';
import {
  batchOf,
  certificateOf,
  chainOf,
  entryOn,
  fakeEd25519,
  itemAt,
  makeTestCluster,
  requestOf,
  type TestCluster,
} from '../../scripts/lib/fixtures/crypto.ts';
import { memoryDatabase } from '../../scripts/lib/fixtures/machine.ts';
import { entryRecords, NOTHING_APPLIED } from '../storage/fixtures.ts';

export const cluster: TestCluster = makeTestCluster(4, { administrators: 1 });
const { genesis, context } = cluster;
export const verificationContext: BackupVerifyContext = { genesis, context, ed25519: fakeEd25519 };
/** The entries 2 to 7, of term 1. */
export const CHAIN: readonly Entry[] = chainOf(cluster, 5);

/** The log of node `at`, with `entries` above the genesis. */
export async function stoppedLogOf(
  at: number,
  entries: readonly Entry[],
  ...records: readonly StoreRecord[]
): Promise<StoppedNodeLogCopy> {
  const database = memoryDatabase();
  await database.open();
  const { store } = await openLevelLog(database, {
    genesis,
    damage: null,
    context,
    applied: NOTHING_APPLIED,
    owner: itemAt(cluster.configuration.members, at),
    mark: { writes: 0, advance: () => undefined },
  });
  await store.write([...entryRecords(entries), ...records]);
  return { path: `node${at}`, database, damage: null, proofs: [] };
}

/** Entry `index` of term 1, with another request than the one on the chain. */
export function conflictingEntry(index: number, secretKey?: Uint8Array): Entry {
  const request = requestOf(cluster, {
    from: 1,
    first: BigInt(index),
    ...(secretKey === undefined ? {} : { secretKey }),
  });
  return entryOn(itemAt(CHAIN, index - 3), batchOf(request));
}

/** A valid change that ends epoch 0, and allows more clock drift. */
export function signedChange(
  moreDriftMs: number,
): Extract<EntryContent, { kind: 'configuration' }> {
  const present = cluster.configuration;
  const clockDriftMs = present.parameters.clockDriftMs + moreDriftMs;
  const configuration = {
    ...present,
    epoch: 1 as Epoch,
    parameters: { ...present.parameters, clockDriftMs },
  };
  const digest = configurationDigest(configuration, context.digest);
  const { id: client, secretKey } = itemAt(cluster.clients, -1);
  const sign = makeClientSigner({ self: client, secretKey, ...context }, cluster);
  const signatures = [{ client, signature: sign({ kind: 'change', configurationDigest: digest }) }];
  return { kind: 'configuration', configuration, reason: { type: 'signed', digest, signatures } };
}

export const preparedRecord = (entries: readonly Entry[]): StoreRecord => ({
  type: 'prepared',
  certificate: certificateOf(cluster, 'prepare', entries),
});
export const committedRecord = (entries: readonly Entry[]): StoreRecord => ({
  type: 'commit',
  certificate: certificateOf(cluster, 'commit', entries),
});
