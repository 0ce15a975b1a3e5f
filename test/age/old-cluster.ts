/**
 * Writes the directories of a cluster as years of use leave them. Of the distant past, a node keeps the proofs of
 * epochs, the evidence and a snapshot. Of the recent past, it keeps every entry with its certificate.
 */
import { cpSync, mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { readStateRecords } from '../../src/backup/replay-chain.ts';
import { utf8 } from '../../src/base/bytes.ts';
import { limits } from '../../src/base/limits.ts';
import { ByteWriter } from '../../src/base/writer.ts';
import {
  DEFAULT_PARAMETERS,
  type ClientRecord,
  type Member,
} from '../../src/consensus/model/configuration.ts';
import { positionOf } from '../../src/consensus/model/entry.ts';
import { ZERO_HASH, type Hash, type LogIndex, type NodeId } from '../../src/consensus/model/ids.ts';
import type { CompactionRecord, StoreRecord } from '../../src/consensus/model/record.ts';
import { encodeEtcdCommand, type EtcdCommand } from '../../src/etcd/machine/command.ts';
import { etcdMachine } from '../../src/etcd/machine/machine.ts';
import { REVISION_COUNTERS_KEY } from '../../src/etcd/machine/records.ts';
import { bumpRestoredRevision } from '../../src/etcd/machine/restored.ts';
import { encodeCommand } from '../../src/key-value/command.ts';
import { keyValueMachine } from '../../src/key-value/machine.ts';
import { encodeCustomMachineCommand } from '../../src/machine/custom-encoding.ts';
import { readErrorCode } from '../../src/machine/error-result.ts';
import { openExecutor } from '../../src/machine/executor.ts';
import {
  APPLIED_POSITION_KEY,
  APPLIED_POSITION_LAYOUT,
  toItemDbKey,
} from '../../src/machine/layout.ts';
import { findFreePorts } from '../../src/network/free-ports.ts';
import { nativeDigest as digest, secureRandomBytes } from '../../src/platform/native-crypto.ts';
import { toEntryToExecute } from '../../src/replica/machine-entry.ts';
import { SnapshotPartWriter } from '../../src/replica/snapshots/parts.ts';
import {
  generateCluster,
  writeClusterFiles,
  type GeneratedCluster,
} from '../../src/storage/cluster-files.ts';
import {
  createDataDirectory,
  openDataDirectory,
  SNAPSHOTS_DIRECTORY,
  type DataDirectory,
} from '../../src/storage/data-directory.ts';
import { EPOCHS_FILE, writeEpochsFile } from '../../src/storage/epochs-file.ts';
import { openNodeLog } from '../../src/storage/level-log.ts';
import { flushMemtable } from '../../src/storage/restore-state.ts';
import { withAutoCompaction } from '../../src/storage/state-database.ts';
import { formatSealingFile, makeSealingKey } from '../../src/wire/sealing-file.ts';
import { NEWEST_FORMAT_VERSION, type ServiceName } from '../../src/wire/service.ts';
import { History } from './history.ts';

/** Everything that grows with time or use. Indexes, terms and revisions pass 2^32 at every age. */
export interface Age {
  /** Rounds of changes in the distant past. Each has five epochs, and leaves a former client, node key and member. */
  readonly rounds: number;
  /** Former members against which the nodes hold all the evidence that they keep. */
  readonly convictions: number;
  /** Clients that stay, besides those of the genesis. */
  readonly clients: number;
  /** Client processes. Each has written one key; with etcd, it has granted a lease for that key. */
  readonly sessions: number;
  readonly sealingKeys: number;
  /** Rounds of changes, further elections, and slow writes that are still in the log. */
  readonly recentRounds: number;
  readonly recentTerms: number;
  readonly recentWrites: number;
  /** Further bytes in all recent writes together. */
  readonly recentPaddingBytes?: number;
}

export interface OldCluster {
  readonly voters: readonly NodeId[];
  readonly epoch: number;
  readonly index: number;
}

export const SEALED_PREFIX = 'secret/';
const FIVE_YEARS_MS = 5 * 365 * 86_400_000;
const RECENT_PACE_MS = 2_000;
const REQUESTS_PER_ENTRY = 256;

/** Creates the cluster in `directory`, with four nodes, or with one for etcd. Its clients are those of `init`. */
export async function writeOldCluster(
  directory: string,
  service: ServiceName,
  age: Age,
): Promise<OldCluster> {
  const size = service === 'etcd' ? 1 : 4;
  const addresses = (await findFreePorts('127.0.0.1', size + 1)).map((port) => `127.0.0.1:${port}`);
  const cluster = await found(directory, service, addresses.slice(0, size));
  const history = new History(cluster);
  const evidence = playDistantPast(history, age, addresses);
  const passed = [...history.proofs];

  // Only the first node executes the entries. The others get copies of its state.
  const first = await openDataDirectory(join(directory, 'node1'));
  const executor = await openState(first, history);
  const execute = async (): Promise<readonly StoreRecord[]> => {
    const records = history.records.splice(0);
    for (const record of records) {
      if (record.type !== 'entry') continue;
      const { entry } = record;
      const outcomes = await executor.apply(
        toEntryToExecute(entry, history.configurationOf(entry.header.epoch)),
      );
      const [error] = outcomes.flatMap(({ results }) =>
        results!.flatMap((result) => readErrorCode(result) ?? []),
      );
      if (error !== undefined)
        throw new Error(`a command of entry ${entry.header.index} fails with ${error}`);
    }
    return records;
  };
  for (const _ of playSessions(history, service, age)) await execute();
  const base = await takeSnapshot(first, history, executor.stateDigest as Hash);
  for (let round = 0; round < age.recentRounds; round++)
    playChanges(history, addresses, () => history.elect());

  const nodes = [first, ...(await createOtherNodes(directory, cluster, history))];
  const options = { machine: { applied: { index: 0, hash: ZERO_HASH } }, context: history.context };
  const stores = await Promise.all(
    nodes.map(async (data) => (await openNodeLog(data, options)).store),
  );
  const write = (records: readonly StoreRecord[]) =>
    Promise.all(stores.map((store) => store.write(records)));
  await Promise.all(stores.map((store) => store.compact(base, passed)));
  await write(evidence);
  for (const _ of playRecentWrites(history, service, age)) await write(await execute());
  await write(history.promises);
  await flushMemtable(first.state);
  await executor.close();
  for (const data of nodes) await data.close();

  await writeEpochsFile(directory, history.proofs);
  for (const { path } of nodes) cpSync(join(directory, EPOCHS_FILE), join(path, EPOCHS_FILE));
  for (const { path } of nodes.slice(1))
    for (const name of ['state', SNAPSHOTS_DIRECTORY]) {
      rmSync(join(path, name), { recursive: true, force: true });
      cpSync(join(first.path, name), join(path, name), { recursive: true });
    }
  writeSealingKeys(directory, age.sealingKeys);
  const { voters, epoch } = history.configuration;
  return { voters, epoch, index: history.last.header.index };
}

async function found(
  directory: string,
  service: ServiceName,
  addresses: readonly string[],
): Promise<GeneratedCluster> {
  const made = generateCluster(
    {
      protocol: 'tangaroa',
      name: 'old',
      service,
      parameters: DEFAULT_PARAMETERS,
      voters: addresses.map((address, at) => ({ id: `node${at + 1}` as NodeId, address })),
      clients: (['admin', 'reader', 'writer'] as const).map((role) => ({ name: role, role })),
    },
    Date.now() - FIVE_YEARS_MS,
  );
  if (!made.ok) throw new Error(made.reason);
  mkdirSync(directory);
  // The other nodes get their directories when their last keys are known.
  await writeClusterFiles(directory, { ...made.cluster, nodes: made.cluster.nodes.slice(0, 1) });
  return made.cluster;
}

/** Returns the evidence. It takes four of the five years, so that the recent past ends before today. */
function playDistantPast(
  history: History,
  age: Age,
  addresses: readonly string[],
): readonly StoreRecord[] {
  history.paceMs = Math.floor((0.8 * FIVE_YEARS_MS) / (5 * age.rounds + 1));
  for (let round = 0; round < age.rounds; round++) {
    if (round < age.convictions)
      history.equivocate(history.configuration.voters.at(-1)!, limits.evidencePerCulpritMax);
    playChanges(history, addresses, () => history.skip(2));
  }
  history.skip(2 ** 32);
  const staying = Array.from({ length: age.clients }, (_, at) => history.newClient(`app-${at}`));
  history.change({ clients: sortByName([...history.configuration.clients, ...staying]) });
  history.paceMs = RECENT_PACE_MS;
  return history.records.splice(0).filter(({ type }) => type === 'evidence');
}

/** Replaces a client, the key of the third node, and the fourth node. `begin` runs at the start of each epoch. */
function playChanges(history: History, addresses: readonly string[], begin: () => void): void {
  const { epoch, clients, voters } = history.configuration;
  const others = clients.filter(({ name }) => !name.startsWith('guest-'));
  begin();
  history.change({ clients: sortByName([...others, history.newClient(`guest-${epoch}`)]) });
  if (voters.length === 1) return;
  const changeVoters = (target: readonly NodeId[], members: readonly Member[]): void => {
    begin();
    history.change({ target, members });
    begin();
    history.completeChange();
  };
  const { members } = history.configuration;
  changeVoters(voters, members.with(2, { ...members[2]!, nextKey: history.newKey() }));
  const id = `node4-${String(epoch).padStart(6, '0')}` as NodeId;
  const address = addresses.slice(3).find((each) => each !== members[3]!.address)!;
  const added = { id, address, publicKey: history.newKey(), nextKey: null };
  changeVoters(voters.with(3, id), [...history.configuration.members, added]);
}

function sortByName(clients: readonly ClientRecord[]): readonly ClientRecord[] {
  return clients.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Opens a state that is empty after the last entry. */
async function openState({ state, genesis }: DataDirectory, history: History) {
  const isEtcd = genesis.document.service === 'etcd';
  const applied = { ...positionOf(history.last), digest: ZERO_HASH };
  const batch = state.batch();
  batch.put(APPLIED_POSITION_KEY, APPLIED_POSITION_LAYOUT.encode(new ByteWriter(), applied));
  if (isEtcd) batch.put(toItemDbKey(REVISION_COUNTERS_KEY), bumpRestoredRevision(null, 2 ** 23));
  await batch.write();
  const machine = isEtcd ? etcdMachine(NEWEST_FORMAT_VERSION.etcd) : keyValueMachine();
  return openExecutor({
    database: withAutoCompaction(state, () => performance.now()),
    digest,
    machine,
    queryLimit: undefined,
  });
}

function etcdCommand(command: EtcdCommand): Uint8Array {
  return encodeCustomMachineCommand('command', encodeEtcdCommand(command));
}

function putCommand(service: ServiceName, name: string, text: string, lease = 0n): Uint8Array {
  const [key, value] = [utf8(name), utf8(text)];
  if (service !== 'etcd') return encodeCommand({ type: 'put', key, value });
  const put = { type: 'put', key, value, lease } as const;
  return etcdCommand({ type: 'transaction', compares: [], then: [put], else: [] });
}

/** Yields after each entry. Every second session is of `writer`, so that this client passes its bound (C2). */
function* playSessions(history: History, service: ServiceName, age: Age): Generator<void> {
  const writers = history.configuration.clients.filter(({ role }) => role === 'writer');
  const writer = history.client('writer');
  history.elect();
  const requests = [];
  for (let at = 1; at <= age.sessions; at++) {
    const lease = BigInt(at);
    const grants = service === 'etcd' ? [etcdCommand({ type: 'grant', lease, ttl: 86_400 })] : [];
    const client = at % 2 === 0 ? writer : writers[(at >> 1) % writers.length]!;
    requests.push(
      history.request(
        client,
        [...grants, putCommand(service, `session/${at}`, `${at}`, lease)],
        true,
      ),
    );
    if (requests.length < REQUESTS_PER_ENTRY && at < age.sessions) continue;
    history.commit({ kind: 'batch', requests: requests.splice(0) });
    yield;
  }
}

/** K3: stores a snapshot, and commits its checkpoint entry. Returns the record with which the logs begin. */
async function takeSnapshot(
  data: DataDirectory,
  history: History,
  stateDigest: Hash,
): Promise<CompactionRecord> {
  const { header } = history.last;
  const writer = new SnapshotPartWriter(await data.openParts(), digest);
  for await (const records of readStateRecords(data.state)) await writer.add(records);
  const { snapshot } = await writer.end({ header, stateDigest });
  const checkpoints = history.signedByQuorum({
    kind: 'checkpoint',
    epoch: header.epoch,
    ...positionOf(history.last),
    snapshot,
    keepsFrom: (header.index + 1) as LogIndex,
  });
  const { index } = history.commit({ kind: 'checkpoint', checkpoints }).header;
  return { header, checkpoints, commit: { index, certificate: history.certificate } };
}

async function createOtherNodes(
  directory: string,
  { genesis }: GeneratedCluster,
  history: History,
): Promise<readonly DataDirectory[]> {
  const nodes = [];
  for (const { id, publicKey } of history.configuration.members.slice(1)) {
    const path = join(directory, id);
    await createDataDirectory(path, { genesis, name: id, secretKey: history.secretOf(publicKey) });
    await writeEpochsFile(path, history.proofs);
    nodes.push(await openDataDirectory(path));
  }
  return nodes;
}

/** Yields whenever the records should be stored. The key `last` ends with the number of writes. */
function* playRecentWrites(history: History, service: ServiceName, age: Age): Generator<void> {
  const writer = history.client('writer');
  const bytes = Math.ceil((age.recentPaddingBytes ?? 0) / age.recentWrites);
  const padding = bytes === 0 ? [] : [putCommand(service, 'last', 'x'.repeat(bytes))];
  history.elect();
  for (let at = 1, terms = 0; at <= age.recentWrites; at++) {
    for (; terms < (age.recentTerms * at) / age.recentWrites; terms++) history.elect();
    history.commit({
      kind: 'batch',
      requests: [
        history.request(writer, [...padding, putCommand(service, 'last', `${at}`)], at === 1),
      ],
    });
    if (at % 1_000 === 0 || at === age.recentWrites) yield;
  }
}

function writeSealingKeys(directory: string, count: number): void {
  const folder = join(directory, 'sealing');
  mkdirSync(folder, { mode: 0o700 });
  for (let left = count; left > 0; left--) {
    const key = makeSealingKey(
      secureRandomBytes(32),
      Date.now() - (FIVE_YEARS_MS * left) / count,
      digest,
    );
    const text = formatSealingFile({ prefix: SEALED_PREFIX, keys: [key] }, digest);
    writeFileSync(join(folder, `${key.id}.key`), text, { mode: 0o600 });
  }
}
