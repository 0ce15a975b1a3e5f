/** What ordinary programs do. Each kind prepares its data, and returns the call that the program repeats. */
import { utf8 } from '../../../src/base/bytes.ts';
import type { TangaroaClient } from '../../../src/client/client.ts';
import { toProtoInt64 } from '../../../src/etcd/api/messages/numbers.ts';
import type { SimCluster } from '../../../scripts/sim/simulator/cluster.ts';
import { openSimGateway } from '../../../scripts/sim/simulator/etcd/servers.ts';

export interface ProgramDeps {
  readonly world: SimCluster;
  readonly client: TangaroaClient;
  /** The idle client of another program, beside the nodes. */
  readonly other: TangaroaClient;
  readonly timeoutMs: number;
}

export interface Load {
  readonly call: () => Promise<unknown>;
  /** What the other program does at the interval of a slice. */
  readonly otherCall?: () => Promise<unknown>;
  /** The changes that were acknowledged before this time, and that the program has not seen. */
  readonly missedBefore?: (ms: number) => number;
}

const WATCHES = 1_000;
const CHANGES_PER_SLICE = 2;

function puts(valueBytes: number, receipt: boolean) {
  return ({ client, timeoutMs }: ProgramDeps): Promise<Load> => {
    const call = () => client.put('own', new Uint8Array(valueBytes), { timeoutMs, receipt });
    return Promise.resolve({ call });
  };
}

function gets(valueBytes: number) {
  return async ({ client, other, timeoutMs }: ProgramDeps): Promise<Load> => {
    await other.put('value', new Uint8Array(valueBytes));
    return { call: () => client.get('value', { timeoutMs }) };
  };
}

async function scans({ client, other, timeoutMs }: ProgramDeps): Promise<Load> {
  await Promise.all(
    Array.from({ length: 100 }, (_, at) => other.put(`item/${at}`, 'x'.repeat(99))),
  );
  return { call: () => client.scanPage({ prefix: 'item/' }, { timeoutMs }) };
}

async function watches(deps: ProgramDeps): Promise<Load> {
  const { world, client, other } = deps;
  const seen = new Set<string>();
  const acknowledgedMs = new Map<string, number>();
  const watch = async (key: string, begun: () => void): Promise<void> => {
    for await (const answer of client.watch(key)) {
      seen.add(answer.text() ?? '');
      begun();
    }
  };
  const keys = Array.from({ length: WATCHES }, (_, at) => `key/${at}`);
  await Promise.all(keys.map((key) => new Promise<void>((begun) => void watch(key, begun))));
  let changes = 0;
  const change = async (): Promise<void> => {
    const value = `${changes}`;
    await other.put(keys[changes++ % WATCHES]!, value);
    acknowledgedMs.set(value, world.scheduler.nowMs);
  };
  return {
    ...(await puts(100, false)(deps)),
    // One by one, so that each change has its own entry and notification.
    otherCall: async () => {
      for (let i = 0; i < CHANGES_PER_SLICE; i++) await change();
    },
    missedBefore: (ms) =>
      [...acknowledgedMs].filter(([value, atMs]) => atMs < ms && !seen.has(value)).length,
  };
}

/** The program embeds a gateway. It holds a lock, renews its lease, and checks that it is still the holder. */
async function lock({ world, client, timeoutMs }: ProgramDeps): Promise<Load> {
  const gateway = openSimGateway('gateway', world, null, client);
  const ID = toProtoInt64(1n);
  await gateway.call('Lease.leaseGrant', { ID, TTL: 10 });
  const { key } = await gateway.call('Lock.lock', { name: utf8('lock'), lease: ID });
  const deadline = () => new Promise<void>((end) => world.scheduler.after(timeoutMs, end));
  const renew = async (): Promise<void> => {
    let ttl = 0;
    const stream = gateway.stream('Lease.leaseKeepAlive', { ID }, ({ TTL }) => {
      ttl = TTL.toNumber();
      return Promise.resolve();
    });
    await Promise.race([stream.ended, deadline()]);
    stream.end();
    if (ttl <= 0) throw new Error('the lease was not renewed');
  };
  const check = async (): Promise<void> => {
    const { kvs } = await gateway.call('KV.range', { key }, deadline());
    if (kvs.length === 0) throw new Error('the lock was lost');
  };
  let calls = 0;
  return { call: () => (calls++ % 3 === 0 ? renew() : check()) };
}

interface CallKind {
  readonly prepare: (deps: ProgramDeps) => Promise<Load>;
  /** The program calls in every so many slices. */
  readonly everySlices: number;
  /** What the program sends for a call, without copies and queries for the leader. */
  readonly bytes: number;
}

export const CALLS = {
  puts: { prepare: puts(100, false), everySlices: 1, bytes: 275 },
  'puts with receipts': { prepare: puts(100, true), everySlices: 1, bytes: 320 },
  'small gets': { prepare: gets(100), everySlices: 1, bytes: 650 },
  'large gets': { prepare: gets(200_000), everySlices: 1, bytes: 650 },
  scans: { prepare: scans, everySlices: 1, bytes: 700 },
  'watches and puts': { prepare: watches, everySlices: 1, bytes: 8_000 },
  'a lease with a lock': { prepare: lock, everySlices: 5, bytes: 1_250 },
  'rare large puts': { prepare: puts(100_000, false), everySlices: 80, bytes: 100_200 },
} satisfies Record<string, CallKind>;
