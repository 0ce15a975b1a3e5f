/** The directory of one node, with a log that a test writes entry by entry, and may then tamper with. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { onTestFinished } from 'vitest';
import { readStateRecords } from '../../../src/backup/replay-chain.ts';
import { utf8 } from '../../../src/base/bytes.ts';
import { DEFAULT_PARAMETERS } from '../../../src/consensus/model/configuration.ts';
import { positionOf, type Entry } from '../../../src/consensus/model/entry.ts';
import {
  ZERO_HASH,
  type Hash,
  type LogIndex,
  type NodeId,
} from '../../../src/consensus/model/ids.ts';
import type { CompactionRecord } from '../../../src/consensus/model/record.ts';
import type { ClientRequest } from '../../../src/consensus/model/request.ts';
import { encodeCommand, type KeyValueCommand } from '../../../src/key-value/command.ts';
import { openExecutor } from '../../../src/machine/executor.ts';
import { nativeDigest as digest } from '../../../src/platform/native-crypto.ts';
import { toEntryToExecute } from '../../../src/replica/machine-entry.ts';
import { SnapshotPartWriter } from '../../../src/replica/snapshots/parts.ts';
import { createNodeStateMachine } from '../../../src/server/machine/hosted-machine.ts';
import { generateCluster, writeClusterFiles } from '../../../src/storage/cluster-files.ts';
import { openDataDirectory } from '../../../src/storage/data-directory.ts';
import { writeEpochsFile } from '../../../src/storage/epochs-file.ts';
import { openNodeLog } from '../../../src/storage/level-log.ts';
import type { ServiceName } from '../../../src/wire/service.ts';
import { History } from '../../age/history.ts';
import { run } from '../../cli/fake-world.ts';

/** The time of the genesis. Entry n follows it by n - 1 seconds. */
export const GENESIS_MS = Date.parse('2026-01-01T00:00:00Z');

export const put = (key: string, value: string, more = {}): KeyValueCommand => ({
  type: 'put',
  key: utf8(key),
  value: utf8(value),
  ...more,
});

/** Its clients are admin, alpha, beta and reader. Entry 2 opens the first term. */
export async function writtenLog(service: ServiceName = 'key-value') {
  const root = mkdtempSync(join(tmpdir(), 'tangaroa-history-'));
  const [cluster, node] = [join(root, 'c'), join(root, 'c', 'n1')];
  const roles = { admin: 'admin', alpha: 'writer', beta: 'writer', reader: 'reader' } as const;
  const made = generateCluster(
    {
      protocol: 'tangaroa',
      name: 'past',
      service,
      parameters: DEFAULT_PARAMETERS,
      voters: [{ id: 'n1' as NodeId, address: '127.0.0.1:7101' }],
      clients: Object.entries(roles).map(([name, role]) => ({ name, role })),
    },
    GENESIS_MS,
  );
  if (!made.ok) throw new Error(made.reason);
  const { genesis } = made.cluster;
  mkdirSync(cluster);
  await writeClusterFiles(cluster, made.cluster);
  const signer = new History(made.cluster);
  const data = await openDataDirectory(node);
  onTestFinished(async () => {
    await data.close();
    rmSync(root, { recursive: true });
  });
  const parts = await data.openParts();
  const applied = { index: 0, hash: ZERO_HASH };
  const { store } = await openNodeLog(data, { machine: { applied }, context: signer.context });
  const machine = createNodeStateMachine(undefined, genesis.document, { log: () => undefined });
  const executor = await openExecutor({
    database: data.state,
    digest,
    machine,
    queryLimit: undefined,
  });
  const entries = new Map<number, Entry>();
  const execute = (entry: Entry) => {
    entries.set(entry.header.index, entry);
    const { epoch } = entry.header;
    const configuration = epoch === 0 ? genesis.configuration : signer.configurationOf(epoch);
    return executor.apply(toEntryToExecute(entry, configuration));
  };
  /** Stores and executes what `signer` has made. */
  async function save(isCertified = true): Promise<void> {
    const records = signer.records.splice(0).filter(({ type }) => isCertified || type === 'entry');
    await store.write(records);
    for (const record of records) if (record.type === 'entry') await execute(record.entry);
    if (signer.proofs.length === 0) return;
    await store.write(signer.proofs.map((proof) => ({ type: 'epoch', proof })));
    await writeEpochsFile(cluster, signer.proofs);
  }
  const request = (client: string, ...commands: readonly (KeyValueCommand | Uint8Array)[]) =>
    signer.request(
      signer.client(client),
      commands.map((each) => (each instanceof Uint8Array ? each : encodeCommand(each))),
      true,
    );
  const order = (requests: readonly ClientRequest[], isCertified = true) => {
    signer.commit({ kind: 'batch', requests });
    return save(isCertified);
  };
  /** Takes a snapshot. Returns a base record that names it. */
  async function signSnapshot(): Promise<CompactionRecord> {
    const { header } = signer.last;
    const writer = new SnapshotPartWriter(parts, digest);
    for await (const records of readStateRecords(data.state)) await writer.add(records);
    const built = await writer.end({ header, stateDigest: executor.stateDigest as Hash });
    const checkpoints = signer.signedByQuorum({
      kind: 'checkpoint',
      epoch: header.epoch,
      ...positionOf(signer.last),
      snapshot: built.snapshot,
      keepsFrom: 1 as LogIndex,
    });
    return { header, checkpoints };
  }
  /** Also commits the checkpoint entry. */
  async function snapshot(): Promise<CompactionRecord> {
    const { header, checkpoints } = await signSnapshot();
    const { index } = signer.commit({ kind: 'checkpoint', checkpoints }).header;
    await save();
    return { header, checkpoints, commit: { index, certificate: signer.certificate } };
  }
  const cli = (...args: readonly string[]) =>
    run(args, { cwd: root, env: { TANGAROA_CLUSTER: cluster } });
  /** The rows of all keys without their times, and the line with the span. */
  async function rows(...flags: readonly string[]) {
    const { code, out, err } = await cli('history', '--prefix', '', ...flags);
    const lines = out.split('\n').slice(0, -1);
    return { code, err, rows: lines.map((line) => line.replace(/^\S+ {2}/u, '')) };
  }
  await execute(genesis.entry);
  signer.paceMs = 1_000;
  signer.elect();
  await save();
  const write = (client: string, ...commands: readonly (KeyValueCommand | Uint8Array)[]) =>
    order([request(client, ...commands)]);
  const files = { root, cluster, node, data, store, parts, entries };
  return { ...files, signer, save, request, order, write, signSnapshot, snapshot, cli, rows };
}

export type WrittenLog = Awaited<ReturnType<typeof writtenLog>>;
