/**
 * B3: creates the directories of a new cluster that continues an old log. Each directory looks as if its node had
 * compacted its log up to the founding entry, and had lost its state (K4). So the node starts by restoring the
 * snapshot.
 */
import { copyFile, link, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { equalBytes } from '../base/bytes.ts';
import { ZERO_HASH } from '../consensus/model/ids.ts';
import { STATE_KEY } from '../etcd/machine/records.ts';
import { restoredState } from '../etcd/machine/restored.ts';
import { isData, itemKey } from '../machine/layout.ts';
import { nativeDigest as digest } from '../platform/native-crypto.ts';
import { syncDirectory } from '../platform/replace-file.ts';
import { PartWriter, type StateRecord } from '../replica/snapshots/parts.ts';
import type { NewCluster } from '../storage/cluster-files.ts';
import { openDataDirectory, ownMachine, SNAPSHOTS } from '../storage/data-directory.ts';
import { writeEpochs } from '../storage/epochs-file.ts';
import { openLog } from '../storage/level-log.ts';
import { PartFiles } from '../storage/part-files.ts';
import { contextOf } from '../wire/context.ts';
import type { ServiceName } from '../wire/service.ts';
import { certify, consentTo, foundingEntry, foundingTime, signedReason } from './founding.ts';
import type { Administrator, Founding } from './founding.ts';
import type { Origin } from './origin.ts';

export interface FoundOptions {
  readonly administrator: Administrator;
  /** Called with the size of the state that was copied so far, and an estimate of the total. */
  readonly onProgress?: ((bytes: number, total: number) => void) | undefined;
}

/** Restores a cluster when the keys of all its nodes are available. `writeCluster` must have written `directory`. */
export async function foundCluster(
  directory: string,
  { genesis, nodes }: NewCluster,
  origin: Origin,
  { administrator, onProgress }: FoundOptions,
): Promise<void> {
  const { last } = origin;
  const timestamp = foundingTime(last, Date.now(), genesis);
  const entry = foundingEntry(genesis, last, timestamp, signedReason(genesis, administrator));
  const homes = nodes.map(({ member }) => join(directory, member.id));
  const [first = directory, ...others] = homes;
  const founding = await writeState(first, { genesis, entry }, origin, { onProgress });
  for (const home of others) await shareParts(join(first, SNAPSHOTS), join(home, SNAPSHOTS));
  const consents = nodes.map(({ member, secretKey }) => consentTo(founding, member.id, secretKey));
  const certified = certify(founding, consents);
  for (const home of homes) await beginLog(home, certified, origin);
  await writeEpochs(directory, [certified.proof]);
}

/**
 * Writes the snapshot at the founding entry into a node's directory. W16: `laterMs` is how long the old cluster may
 * have kept running after the timestamp of that entry.
 */
export async function writeState(
  home: string,
  { genesis, entry }: Omit<Founding, 'snapshot'>,
  origin: Origin,
  { onProgress, laterMs = 0 }: Pick<FoundOptions, 'onProgress'> & { readonly laterMs?: number },
): Promise<Founding> {
  const { header } = entry;
  const writer = new PartWriter(await PartFiles.open(join(home, SNAPSHOTS)), digest);
  const elapsedMs = Math.max(0, header.timestamp - origin.last.header.timestamp) + laterMs;
  for await (const records of restoredItems(origin, genesis.document.service, elapsedMs)) {
    await writer.add(records);
    onProgress?.(writer.bytes, origin.bytes);
  }
  const { snapshot } = await writer.end({ header, stateDigest: origin.stateDigest });
  return { genesis, entry, snapshot };
}

/** Parts never change, so the nodes can share the files until their directories are moved to their machines. */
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
export async function beginLog(
  home: string,
  { proof, base }: ReturnType<typeof certify>,
  origin: Pick<Origin, 'genesis' | 'machine'>,
): Promise<void> {
  await writeEpochs(home, [proof]);
  const machine = ownMachine(origin.genesis.document.service, origin.machine);
  await using data = await openDataDirectory(home, machine);
  const context = contextOf(data.genesis, digest);
  const { store } = await openLog(data, { machine: NOTHING_APPLIED, context });
  await store.cut(base, [proof]);
}

type Portions = AsyncGenerator<readonly StateRecord[], void, undefined>;

/** B3: the records with which a new cluster begins. `elapsedMs` is the time since the last entry of the old cluster. */
export function restoredItems(
  origin: Pick<Origin, 'records'>,
  service: ServiceName | undefined,
  elapsedMs: number,
): Portions {
  const items = itemsOf(origin);
  return service === 'etcd' ? withNewRevision(items, elapsedMs) : items;
}

/** C2: drops the sessions, because clients have other ids in the new cluster. Expiry times stay in force (X2). */
async function* itemsOf(origin: Pick<Origin, 'records'>): Portions {
  for await (const records of origin.records()) yield records.filter(([key]) => isData(key));
}

/** W16: raises the revision of an etcd state. */
async function* withNewRevision(items: Portions, elapsedMs: number): Portions {
  const at = itemKey(STATE_KEY);
  let isFound = false;
  for await (const records of items)
    yield records.map(([key, record]) => {
      if (!equalBytes(key, at)) return [key, record];
      isFound = true;
      return [key, restoredState(record, elapsedMs)];
    });
  // The state record sorts before all others, so it is missing only if nothing was ever written.
  if (!isFound) yield [[at, restoredState(null, elapsedMs)]];
}
