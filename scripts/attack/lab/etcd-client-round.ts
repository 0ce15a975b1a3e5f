/**
 * W1, W27: traitors order etcd commands with the clients of their nodes, past all checks of a server. Their nodes do
 * not run, so they also withhold their votes.
 */
import { readFileSync } from 'node:fs';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { utf8 } from '../../../src/base/bytes.ts';
import { errorText } from '../../../src/base/text.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { TangaroaError } from '../../../src/client/errors.ts';
import { faultsTolerated } from '../../../src/consensus/model/quorum.ts';
import { encodeEtcdCommand, type UnsplitEtcdCommand } from '../../../src/etcd/machine/command.ts';
import { decodeEtcdAnswer, encodeEtcdQuery } from '../../../src/etcd/machine/query.ts';
import { openClient } from '../../../src/network/client-transport.ts';
import { readCluster } from '../../../src/network/cluster-directory.ts';
import type { GenesisDocument } from '../../../src/wire/genesis.ts';
import { nodeNames, RealCluster, runCliProcess } from '../../lib/cluster/real-cluster.ts';
import { RealGateway } from '../../lib/cluster/real-gateway.ts';
import type { AttackerReport } from '../attack.ts';
import { AttackRecorder } from '../attacker/recorder.ts';
import { LINK_FLAGS } from './cluster.ts';
import type { GatewayAttackOptions } from './etcd-round.ts';

const LIVE = { lease: 1n, key: 'live', ttl: 3_600 } as const;
const ABANDONED = { lease: 2n, key: 'abandoned', ttl: 5 } as const;
/** W6: the TTL, the grace after a start, and a margin for a busy machine. */
const EXPIRY_MS = 45_000;
const PAUSE_MS = 200;

const base64 = (text: string): string => Buffer.from(text).toString('base64');

/** The lab runs on loopback. So it asks `init` which role a node on another machine gets, and starts no such node. */
async function defaultRoleOfRemoteNode(): Promise<string> {
  await using scratch = await RealCluster.make(1);
  const { cwd } = scratch;
  const made = await runCliProcess(
    ['init', 'far', '--service=etcd', '--address=far=192.0.2.1:7101'],
    { cwd },
  );
  if (made.code !== 0) throw new Error(made.err);
  const text = readFileSync(path.join(cwd, 'far', 'genesis.json'), 'utf8');
  return (
    (JSON.parse(text) as GenesisDocument).clients.find(({ name }) => name === 'far')?.role ?? ''
  );
}

export async function abuseEtcdClients(
  { links, nodes, rogues, seconds }: GatewayAttackOptions,
  stop: AbortSignal,
): Promise<AttackerReport> {
  const role = await defaultRoleOfRemoteNode();
  const roles = nodeNames(nodes).map((id) => `--client=${id}:${role}`);
  await using cluster = await RealCluster.make(nodes, [
    '--service=etcd',
    ...roles,
    ...LINK_FLAGS[links],
  ]);
  await cluster.start(...cluster.nodes.slice(0, nodes - Math.min(rogues, faultsTolerated(nodes))));
  const oldRevision = await storeData(cluster);
  // This gateway may not write, so only the voters can end the abandoned lease.
  await using reader = await RealGateway.start(cluster, 'reader');
  const notes = new AttackRecorder();
  const traitors: TangaroaClient[] = [];
  try {
    for (const id of cluster.nodes.slice(nodes - rogues))
      traitors.push(openClient(await readCluster(cluster.dataDirectory(id), id)));
    const beganMs = performance.now();
    const isGoingOn = async (): Promise<boolean> => {
      const passedMs = performance.now() - beganMs;
      return (
        passedMs < 1_000 * seconds ||
        (passedMs < EXPIRY_MS && (await reader.get(ABANDONED.key)) !== null)
      );
    };
    do {
      await Promise.all(traitors.map((client) => attackOnce(client, notes)));
      await sleep(PAUSE_MS, undefined, { signal: stop });
    } while (await isGoingOn());
  } finally {
    await Promise.all(traitors.map((client) => client.close()));
  }
  await judge(reader, oldRevision, notes);
  const { did, ...report } = notes.report;
  const tried = Object.entries(did).map(([what, times]) => `${what}: ${times}`);
  return {
    ...report,
    ...(tried.length === 0 && { missed: ['no etcd command of a traitor was answered'] }),
    did: {},
    said: [`the etcd client of a node on another machine has the role ${role}`, ...tried],
  };
}

/** Stores a key with a history, and one key for each lease. Returns the revision of the first value. */
async function storeData(cluster: RealCluster): Promise<string> {
  await using gateway = await RealGateway.start(cluster, 'writer');
  const first = await gateway.call('kv/put', { key: base64('data'), value: base64('old') });
  await gateway.put('data', 'new');
  for (const { lease, key, ttl } of [LIVE, ABANDONED]) {
    await gateway.call('lease/grant', { ID: `${lease}`, TTL: ttl });
    await gateway.call('kv/put', { key: base64(key), value: base64('held'), lease: `${lease}` });
  }
  return (first as { readonly header: { readonly revision: string } }).header.revision;
}

async function attackOnce(client: TangaroaClient, notes: AttackRecorder): Promise<void> {
  const answer = decodeEtcdAnswer(
    (await client.read(encodeEtcdQuery({ type: 'leases', from: 0n }))).result,
  );
  if (!answer.ok || answer.value.type !== 'leases')
    throw new Error('the nodes did not list the leases');
  const { revision, leases } = answer.value;
  const renewed = leases.find(({ lease }) => lease === LIVE.lease)?.renewed ?? 0;
  const commands: Readonly<Record<string, UnsplitEtcdCommand>> = {
    'votes to end a live lease': { type: 'end', lease: LIVE.lease, renewed },
    'revocations of a live lease': { type: 'end', lease: LIVE.lease, renewed: null },
    'renewals of an abandoned lease': { type: 'renew', lease: ABANDONED.lease },
    'votes to compact the history': { type: 'compact', revision },
    'deletions of a key': { type: 'delete-some', keys: { isRange: false, key: utf8('data') } },
  };
  for (const [what, command] of Object.entries(commands))
    try {
      await client.propose(encodeEtcdCommand(command));
      notes.did(`${what}, executed`);
    } catch (error) {
      if (!(error instanceof TangaroaError)) throw error;
      if (error.code === 'forbidden' || error.code === 'rejected') notes.did(`${what}, refused`);
    }
}

async function judge(
  reader: RealGateway,
  oldRevision: string,
  notes: AttackRecorder,
): Promise<void> {
  if ((await reader.get('data')) !== 'new') notes.broke("a node's etcd client deleted a key");
  if ((await reader.get(LIVE.key)) === null) notes.broke("a node's etcd client ended a live lease");
  if ((await reader.get(ABANDONED.key)) !== null)
    notes.late(
      `an abandoned lease of ${ABANDONED.ttl} s has not ended after ${EXPIRY_MS / 1_000} s`,
    );
  await reader
    .call('kv/range', { key: base64('data'), revision: oldRevision })
    .catch((error: unknown) => {
      if (!errorText(error).includes('compacted')) throw error;
      notes.broke("a node's etcd client discarded the history");
    });
}
