/**
 * B3: creates the node directories of a new cluster that continues an old cluster's log. Each directory looks as if its
 * node had compacted its whole log and then lost its state (K4). So the node starts by restoring the snapshot.
 */
import { copyFile, link, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { equalBytes } from '../base/bytes.ts';
import { ZERO_HASH } from '../consensus/model/ids.ts';
import { REVISION_COUNTERS_KEY } from '../etcd/machine/records.ts';
import { bumpRestoredRevision } from '../etcd/machine/restored.ts';
import { isMachineDataKey, toItemDbKey } from '../machine/layout.ts';
import { nativeDigest as digest } from '../platform/native-crypto.ts';
import { syncDirectory } from '../platform/replace-file.ts';
import { SnapshotPartWriter, type StateRecord } from '../replica/snapshots/parts.ts';
import type { GeneratedCluster } from '../storage/cluster-files.ts';
import {
  openDataDirectory,
  customStateMachineName,
  SNAPSHOTS_DIRECTORY,
} from '../storage/data-directory.ts';
import { writeEpochsFile } from '../storage/epochs-file.ts';
import { openNodeLog } from '../storage/level-log.ts';
import { FileSnapshotPartStore } from '../storage/part-files.ts';
import { createWireContext } from '../wire/context.ts';
import type { ServiceName } from '../wire/service.ts';
import {
  certifyRestoreProposal,
  signRestoreProposal,
  buildRestoredClusterEntry,
  restoreEntryTimestamp,
  signRestoredConfiguration,
  type AdministratorKey,
  type RestoreProposal,
} from './restore-proposal.ts';
import type { RestoreInput } from './restore-input.ts';

export interface RestoredClusterOptions {
  readonly administrator: AdministratorKey;
  /** Called with the size of the state that was copied so far, and an estimate of the total. */
  readonly onProgress?: ((bytes: number, total: number) => void) | undefined;
}

/**
 * Restores a cluster when the keys of all its nodes are available. The new cluster's keys and genesis must already be
 * in `directory`.
 */
export async function writeRestoredCluster(
  directory: string,
  { genesis, nodes }: GeneratedCluster,
  origin: RestoreInput,
  { administrator, onProgress }: RestoredClusterOptions,
): Promise<void> {
  const { last } = origin;
  const timestamp = restoreEntryTimestamp(last, Date.now(), genesis);
  const entry = buildRestoredClusterEntry(
    genesis,
    last,
    timestamp,
    signRestoredConfiguration(genesis, administrator),
  );
  const homes = nodes.map(({ member }) => join(directory, member.id));
  const [first = directory, ...others] = homes;
  const founding = await writeRestoredState(first, { genesis, entry }, origin, { onProgress });
  for (const home of others)
    await shareParts(join(first, SNAPSHOTS_DIRECTORY), join(home, SNAPSHOTS_DIRECTORY));
  const signatures = nodes.map(({ member, secretKey }) =>
    signRestoreProposal(founding, member.id, secretKey),
  );
  const certified = certifyRestoreProposal(founding, signatures);
  for (const home of homes) await createRestoredLog(home, certified, origin);
  await writeEpochsFile(directory, [certified.proof]);
}

/**
 * Writes the snapshot with which a restored cluster begins into the node directory `home`, and deletes any other.
 * W16: `laterMs` is how long the old cluster may have kept running after the timestamp of `entry`.
 */
export async function writeRestoredState(
  home: string,
  { genesis, entry }: Omit<RestoreProposal, 'snapshot'>,
  origin: RestoreInput,
  {
    onProgress,
    laterMs = 0,
  }: Pick<RestoredClusterOptions, 'onProgress'> & { readonly laterMs?: number },
): Promise<RestoreProposal> {
  const { header } = entry;
  const store = await FileSnapshotPartStore.open(join(home, SNAPSHOTS_DIRECTORY));
  const writer = new SnapshotPartWriter(store, digest);
  const elapsedMs = Math.max(0, header.timestamp - origin.last.header.timestamp) + laterMs;
  for await (const records of restoredStateRecords(origin, genesis.document.service, elapsedMs)) {
    await writer.add(records);
    onProgress?.(writer.bytes, origin.bytes);
  }
  const { snapshot } = await writer.end({ header, stateDigest: origin.stateDigest });
  await store.keep(new Set(writer.parts));
  return { genesis, entry, snapshot };
}

/**
 * Hard-links the snapshot parts into another node's directory. Parts never change, so nodes on one computer can share
 * the files.
 */
async function shareParts(from: string, to: string): Promise<void> {
  await mkdir(to, { mode: 0o700 });
  for (const name of await readdir(from)) {
    const [part, copy] = [join(from, name), join(to, name)];
    // Not every file system supports hard links.
    await link(part, copy).catch(() => copyFile(part, copy));
  }
  await syncDirectory(to);
}

const NOTHING_APPLIED = { applied: { index: 0, hash: ZERO_HASH } };

/** Creates the log in a node's directory, which must already hold its key, the genesis document and the snapshot. */
export async function createRestoredLog(
  home: string,
  { proof, base }: ReturnType<typeof certifyRestoreProposal>,
  origin: Pick<RestoreInput, 'genesis' | 'machine'>,
): Promise<void> {
  await writeEpochsFile(home, [proof]);
  const machine = customStateMachineName(origin.genesis.document.service, origin.machine);
  await using data = await openDataDirectory(home, machine);
  const context = createWireContext(data.genesis, digest);
  const { store } = await openNodeLog(data, { machine: NOTHING_APPLIED, context });
  await store.compact(base, [proof]);
}

type RecordBatches = AsyncGenerator<readonly StateRecord[], void, undefined>;

/** B3: the records with which a new cluster begins. `elapsedMs` is the time since the last entry of the old cluster. */
export function restoredStateRecords(
  origin: Pick<RestoreInput, 'records'>,
  service: ServiceName | undefined,
  elapsedMs: number,
): RecordBatches {
  const items = itemsOf(origin);
  return service === 'etcd' ? withNewRevision(items, elapsedMs) : items;
}

/**
 * C2: yields the state's records without the client sessions, because clients have other ids in the new cluster. Expiry
 * times are kept (X2).
 */
async function* itemsOf(origin: Pick<RestoreInput, 'records'>): RecordBatches {
  for await (const records of origin.records())
    yield records.filter(([key]) => isMachineDataKey(key));
}

/** W16: raises etcd's revision above any revision that the old cluster can have issued. */
async function* withNewRevision(items: RecordBatches, elapsedMs: number): RecordBatches {
  const at = toItemDbKey(REVISION_COUNTERS_KEY);
  let isFound = false;
  for await (const records of items)
    yield records.map(([key, record]) => {
      if (!equalBytes(key, at)) return [key, record];
      isFound = true;
      return [key, bumpRestoredRevision(record, elapsedMs)];
    });
  // The record with etcd's revision sorts first, so it is missing only if the state is empty. Then it is created here.
  if (!isFound) yield [[at, bumpRestoredRevision(null, elapsedMs)]];
}
