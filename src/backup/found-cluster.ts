/**
 * B3: creates the directories of a new cluster that continues an old log. Each directory looks as if its node had
 * deleted its log up to the founding entry, and had lost its state (K4). So the node starts as after such a loss.
 */
import { copyFile, link, mkdir, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { EpochProof } from '../consensus/model/certificate.ts';
import { ZERO_HASH } from '../consensus/model/ids.ts';
import type { BaseRecord } from '../consensus/model/record.ts';
import { nativeDigest as digest } from '../platform/native-crypto.ts';
import { syncDirectory } from '../platform/replace-file.ts';
import { PartWriter } from '../replica/snapshots/parts.ts';
import type { NewCluster } from '../storage/cluster-files.ts';
import { openDataDirectory, ownMachine, SNAPSHOTS } from '../storage/data-directory.ts';
import { writeEpochs } from '../storage/epochs-file.ts';
import { openLog } from '../storage/level-log.ts';
import { PartFiles } from '../storage/part-files.ts';
import { contextOf } from '../wire/context.ts';
import { foundingCheckpoints, foundingProof } from './founding.ts';
import type { Founders } from './founding.ts';
import type { Origin } from './origin.ts';
import { restoredItems } from './restored-items.ts';

export interface FoundOptions extends Pick<Founders, 'administrator'> {
  /** Called with the size of the state that was copied so far, and an estimate of the total. */
  readonly onProgress?: ((bytes: number, total: number) => void) | undefined;
}

/** `directory` is where `writeCluster` has put the cluster's files. */
export async function foundCluster(
  directory: string,
  { genesis, nodes }: NewCluster,
  origin: Origin,
  { administrator, onProgress }: FoundOptions,
): Promise<void> {
  const voters = new Map(nodes.map(({ member, secretKey }) => [member.id, secretKey]));
  const founders = { genesis, administrator, voters };
  const proof = foundingProof(origin.last, Date.now(), founders);
  const { header } = proof.entry;
  const homes = [...voters.keys()].map((id) => join(directory, id));
  const [first = directory, ...others] = homes;
  const writer = new PartWriter(await PartFiles.open(join(first, SNAPSHOTS)), digest);
  const elapsedMs = Math.max(0, header.timestamp - origin.last.header.timestamp);
  const { service } = genesis.document;
  for await (const records of restoredItems(origin, service, elapsedMs)) {
    await writer.add(records);
    onProgress?.(writer.bytes, origin.bytes);
  }
  const { snapshot } = await writer.end({ header, stateDigest: origin.stateDigest });
  for (const home of others) await shareParts(join(first, SNAPSHOTS), join(home, SNAPSHOTS));
  const checkpoints = foundingCheckpoints(proof, snapshot, founders);
  const machine = ownMachine(genesis.document.service, origin.machine);
  for (const home of homes) await beginLog(home, { header, checkpoints }, proof, machine);
  await writeEpochs(directory, [proof]);
}

/** Parts never change, so the nodes can share the files until their directories are moved to their machines. */
async function shareParts(from: string, to: string): Promise<void> {
  await mkdir(to, { mode: 0o700 });
  for (const name of await readdir(from)) {
    const [part, copy] = [join(from, name), join(to, name)];
    // Not every file system supports links.
    await link(part, copy).catch(() => copyFile(part, copy));
  }
  await syncDirectory(to);
}

const NOTHING_APPLIED = { applied: { index: 0, hash: ZERO_HASH } };

async function beginLog(
  home: string,
  base: BaseRecord,
  proof: EpochProof,
  machine: string | undefined,
): Promise<void> {
  await writeEpochs(home, [proof]);
  await using data = await openDataDirectory(home, machine);
  const context = contextOf(data.genesis, digest);
  const { store } = await openLog(data, { machine: NOTHING_APPLIED, context });
  await store.cut(base, [proof]);
}
