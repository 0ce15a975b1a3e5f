/** Makes logs with a chain, certificates, records, and other entries beside the chain. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { MemoryLevel } from 'memory-level';
import { afterEach, beforeEach } from 'vitest';
import type {
  AcceptedPositionRecord,
  RecoveredState,
  StoreRecord,
  TermRecord,
} from '../../src/consensus/model/record.ts';
import { chainHasher, positionOf, type Entry } from '../../src/consensus/model/entry.ts';
import { ZERO_HASH, type Epoch, type LogIndex, type Term } from '../../src/consensus/model/ids.ts';
import { toHex } from '../../src/base/bytes.ts';
import { nativeDigest } from '../../src/platform/native-crypto.ts';
import { portableEd25519 } from '../../src/crypto/ed25519.ts';
import type { LoadedLog } from '../../src/replica/ports.ts';
import type { Position } from '../../src/consensus/model/position.ts';
import { openLevelLog } from '../../src/storage/level-log.ts';
import type { LevelLogOptions } from '../../src/storage/voter-state.ts';
import type { LogDatabase } from '../../src/storage/log-database.ts';
import { makeGenesis } from '../../src/wire/genesis.ts';
import {
  batchOf,
  certificateOf,
  chainOf,
  entryOn,
  fakeEd25519,
  makeTestCluster,
  requestOf,
  testSecretKey,
} from '../../scripts/lib/fixtures/crypto.ts';

/** The keys are real, because tests open the nodes' directories. */
const { publicKey: publicKeyOf } = portableEd25519;
const keys = makeTestCluster(4, { ed25519: { ...fakeEd25519, publicKey: publicKeyOf } });
export const genesis = makeGenesis(
  {
    protocol: 'tangaroa',
    name: 'store-test',
    nonce: 'ab'.repeat(32),
    createdMs: 1_000,
    voters: keys.configuration.members.map(({ id, publicKey, address }) => ({
      id,
      publicKey: toHex(publicKey),
      address,
    })),
    clients: [],
    parameters: keys.configuration.parameters,
  },
  nativeDigest,
);
/** A cluster with a real genesis entry, and signers whose signatures these tests do not check. */
export const cluster = {
  ...keys,
  genesis: genesis.entry,
  clusterId: genesis.clusterId,
  context: {
    clusterId: genesis.clusterId,
    digest: nativeDigest,
    naming: chainHasher(nativeDigest),
  },
};
export const NOTHING_APPLIED = { index: 0, hash: ZERO_HASH };

const [owner] = keys.configuration.members;
if (owner === undefined) throw new Error('a cluster has members');
export const LOG_OPTIONS: LevelLogOptions = {
  genesis: cluster.genesis,
  damage: null,
  applied: NOTHING_APPLIED,
  context: cluster.context,
  owner,
  mark: { writes: 0, advance: () => undefined },
};

/** The content of the node's data directory. */
export const DIRECTORY_CONTENT = { genesis, name: owner.id, secretKey: testSecretKey(0) };

/** Gives each test of a file its own directory, which is deleted after the test. */
export function useTempDirectory(enter: (directory: string) => void): void {
  let directory: string;
  beforeEach(() => enter((directory = mkdtempSync(join(tmpdir(), 'tangaroa-test-')))));
  afterEach(() => rmSync(directory, { recursive: true }));
}

/** The genesis, the term entry, then batches: indexes 1 to 2 + `batches`. */
export function chain(batches: number): readonly Entry[] {
  return [cluster.genesis, ...chainOf(cluster, batches)];
}

export const memory = (): MemoryLevel<Uint8Array, Uint8Array> =>
  new MemoryLevel({ keyEncoding: 'view', valueEncoding: 'view', storeEncoding: 'view' });

export const classicLevel = (path: string): ClassicLevel<Uint8Array, Uint8Array> =>
  new ClassicLevel(path, { keyEncoding: 'view', valueEncoding: 'view' });

export type Database = MemoryLevel<Uint8Array, Uint8Array> | ClassicLevel<Uint8Array, Uint8Array>;

/** A log with the data from which a node would start. */
export interface WholeLog extends LoadedLog {
  readonly recovered: RecoveredState;
}

export async function openWhole(
  database: LogDatabase,
  options: LevelLogOptions,
): Promise<WholeLog> {
  const log = await openLevelLog(database, options);
  const { applied, damage } = options;
  return { ...log, recovered: await log.recover(applied as Position, damage) };
}

export function open(
  database: Database,
  applied: { readonly index: number; readonly hash: string } = NOTHING_APPLIED,
): Promise<WholeLog> {
  return openWhole(database, { ...LOG_OPTIONS, applied });
}

export function entryRecords(entries: readonly Entry[]): readonly StoreRecord[] {
  return entries.map((entry) => ({ type: 'entry', entry }));
}

export function commitRecord(entries: readonly Entry[]): StoreRecord {
  return { type: 'commit', certificate: certificateOf(cluster, 'commit', entries) };
}

export function preparedRecord(entries: readonly Entry[]): StoreRecord {
  return { type: 'prepared', certificate: certificateOf(cluster, 'prepare', entries) };
}

export function termRecord(term: number): { readonly type: 'term'; readonly record: TermRecord } {
  const record: TermRecord = {
    epoch: 0 as Epoch,
    term: term as Term,
    proof: { type: 'genesis' },
    lock: cluster.keyring.epochStart,
  };
  return { type: 'term', record };
}

export function acceptedRecord(entry: Entry): {
  readonly type: 'accepted';
  readonly record: AcceptedPositionRecord;
} {
  const record: AcceptedPositionRecord = {
    epoch: 0 as Epoch,
    term: 1 as Term,
    position: positionOf(entry),
    highestAbandonedIndex: 0 as LogIndex,
  };
  return { type: 'accepted', record };
}

/** Another child of `parent`, which forks the chain. */
export function forkOn(parent: Entry, first: bigint): Entry {
  return entryOn(parent, batchOf(requestOf(cluster, { first, from: 1 })), { term: 1 });
}
