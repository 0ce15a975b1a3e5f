/**
 * etcd's v3 API over gRPC, with every connection to the leader, like etcd's own benchmark with `--target-leader`. This
 * is the shortest path. It needs no Node library that would slow etcd down.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { loadRpcMethods } from '../../../src/etcd/api/messages/schema.ts';
import type { DriverClient, LoadDriver } from '../../contract.ts';
import { openGrpcChannel, type GrpcChannel } from './grpc.ts';
import { retryDuringStartup, STARTUP_POLL_MS, STARTUP_TIMEOUT_MS } from './startup.ts';

type Caller = Pick<GrpcChannel, 'call'>;

interface Endpoint {
  name: string;
  url: string;
}

/**
 * Counters of synced writes, and how many syncs each count stands for. A commit of the database (bbolt) syncs its data
 * first, and then the page that refers to them.
 */
const SYNCS_COUNTED = [
  ['etcd_disk_wal_fsync_duration_seconds_count', 1],
  ['etcd_disk_backend_commit_duration_seconds_count', 2],
] as const;

const METHODS = new Map(loadRpcMethods().map((one) => [`${one.service}.${one.call}`, one]));

/** Finds a method of etcd's API, such as `KV.put`. The caller decodes the response only if it needs it. */
export function findMethod(name: string) {
  const method = METHODS.get(name);
  if (method === undefined) throw new Error(`etcd has no call ${name}`);
  const { path, request, response } = method;
  const encode = (message: Readonly<Record<string, unknown>>) => request.encode(message).finish();
  return {
    path,
    encode,
    send: (channel: Caller, message: Readonly<Record<string, unknown>>) =>
      channel.call(path, [encode(message)]),
    read: (answer: Uint8Array): unknown => response.decode(answer),
  };
}

const PUT = findMethod('KV.put');
const RANGE = findMethod('KV.range');
const STATUS = findMethod('Maintenance.status');

/**
 * Connects to the first URL. Once that connection has ended, the next call dials the next URL, as etcd's clients do.
 */
async function openRedialing(urls: readonly string[]): Promise<Caller> {
  let attempts = 0;
  const dial = () => openGrpcChannel(urls[attempts++ % urls.length] ?? '');
  let channel = await dial();
  let dialing: Promise<unknown> | null = null;
  return {
    call(path, parts) {
      if (!channel.hasEnded) return channel.call(path, parts);
      dialing ??= dial()
        .then((next) => (channel = next))
        .finally(() => (dialing = null));
      return dialing.then(() => channel.call(path, parts));
    },
  };
}

function driverClient(channel: Caller): DriverClient {
  const range = async (key: string, serializable: boolean) => {
    const answer = await RANGE.send(channel, { key: Buffer.from(key), serializable });
    const { kvs } = RANGE.read(answer) as { kvs: { value: Uint8Array }[] };
    return kvs[0]?.value.length ?? null;
  };
  return {
    put: (key, value) => PUT.send(channel, { key: Buffer.from(key), value }),
    putWithReceipt: () => Promise.reject(new Error('etcd gives no receipts')),
    get: (key) => range(key, false),
    getOrdered: (key) => range(key, false),
    getLocal: (key) => range(key, true),
  };
}

/** `metrics` is the text of etcd's `/metrics`. */
export function parseEtcdSyncCount(metrics: string): number {
  return SYNCS_COUNTED.reduce((sum, [name, syncs]) => {
    const found = new RegExp(`^${name} (\\S+)$`, 'mu').exec(metrics);
    return sum + syncs * Number(found?.[1] ?? NaN);
  }, 0);
}

/** Reads how often etcd has synced. Tangaroa's etcd API has no such page. */
async function syncsOf(url: string): Promise<number> {
  const page = await fetch(`${url}/metrics`);
  return page.ok ? parseEtcdSyncCount(await page.text()) : NaN;
}

interface MemberStatus {
  endpoint: Endpoint;
  member: string;
  leader: string;
  term: number;
  applied: number;
}

async function statusOf(endpoint: Endpoint, channel: Caller): Promise<MemberStatus> {
  const answer = STATUS.read(await STATUS.send(channel, {}));
  const { header, leader, raftTerm, raftAppliedIndex } = answer as {
    header: { member_id: unknown };
    leader: unknown;
    raftTerm: unknown;
    raftAppliedIndex: unknown;
  };
  return {
    endpoint,
    member: String(header.member_id),
    leader: String(leader),
    term: Number(raftTerm),
    applied: Number(raftAppliedIndex),
  };
}

function leaderAmong(statuses: readonly MemberStatus[]): Endpoint | null {
  const leader = statuses.find(({ member, leader: named }) => named !== '0' && named === member);
  return leader?.endpoint ?? null;
}

export async function connect(
  { endpoints }: { endpoints: readonly Endpoint[] },
  clientCount: number,
): Promise<LoadDriver> {
  const statusChannels = await Promise.all(
    endpoints.map(async (endpoint) => ({
      endpoint,
      channel: await retryDuringStartup(() => openRedialing([endpoint.url])),
    })),
  );
  // Nodes that are down are left out.
  const statuses = async () => {
    const asked = statusChannels.map(({ endpoint, channel }) =>
      statusOf(endpoint, channel).catch(() => []),
    );
    return (await Promise.all(asked)).flat();
  };
  const leaderNow = async () => leaderAmong(await statuses());

  const untilMs = performance.now() + STARTUP_TIMEOUT_MS;
  let leader = await leaderNow();
  while (leader === null && performance.now() < untilMs) {
    await sleep(STARTUP_POLL_MS);
    leader = await leaderNow();
  }
  if (leader === null) throw new Error('etcd has no leader');
  const urls = [...new Set([leader, ...endpoints].map(({ url }) => url))];
  const channels = await Promise.all(
    Array.from({ length: clientCount }, () => openRedialing(urls)),
  );
  return {
    clients: channels.map(driverClient),
    nodeClients: statusChannels.map(({ channel }) => driverClient(channel)),
    counts: async () => {
      const all = await statuses();
      const leads = leaderAmong(all)?.name ?? null;
      const counts = all.map(async ({ endpoint, term, applied }) => {
        const counters = { syncs: await syncsOf(endpoint.url) };
        const one = { leader: leads, term, backoff: 0, applied, counters };
        return [endpoint.name, one] as const;
      });
      return Object.fromEntries(await Promise.all(counts));
    },
  };
}
