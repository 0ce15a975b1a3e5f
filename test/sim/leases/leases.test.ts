/**
 * W6: leases on simulated nodes, whose etcd servers have real clients.
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { fromUtf8, utf8 } from '../../../src/base/bytes.ts';
import { DEFAULT_PARAMETERS } from '../../../src/consensus/model/configuration.ts';
import { toProtoInt64 } from '../../../src/etcd/api/messages/numbers.ts';
import { encodeEtcdCommand, type LeaseGrantCommand } from '../../../src/etcd/machine/command.ts';
import type { ConfigurationChanger } from '../../../scripts/sim/simulator/changes/next-change.ts';
import { openClientInSimulator } from '../../../scripts/sim/simulator/clients/library.ts';
import { SimNodeEtcdServer } from '../../../scripts/sim/simulator/etcd/servers.ts';
import { GATEWAY, LeaseCluster, NODES } from './lease-cluster.ts';

const LOST_MS = 1e8;

/** Waits for the end of lease 1, which has `ttl` seconds left. Returns how late it ended. */
async function lateMsOf(cluster: LeaseCluster, ttl: number): Promise<number> {
  const grantedMs = cluster.timed.nowMs;
  await cluster.run(20_000, () => cluster.has(1));
  await cluster.run(ttl * 1_000 + 120_000, () => !cluster.has(1));
  const lateMs = cluster.timed.nowMs - grantedMs - ttl * 1_000;
  expect(lateMs).toBeGreaterThanOrEqual(0);
  return lateMs;
}

async function reconfigure(cluster: LeaseCluster, change: ConfigurationChanger): Promise<void> {
  const { clients, history } = cluster.timed.world;
  clients.administrator?.conclude(change);
  await cluster.run(3_000);
  expect(history.configuration.epoch).toBe(1);
}

/** Grants leases as an administrator, who may choose their prefix. */
function grantAll(cluster: LeaseCluster, grants: readonly Omit<LeaseGrantCommand, 'type'>[]) {
  const { world } = cluster.timed;
  const admin = world.genesis.configuration.clients.findLast(({ role }) => role === 'admin')!;
  const client = openClientInSimulator(admin.id, world);
  const commands = grants.map((grant) => encodeEtcdCommand({ type: 'grant', ...grant }));
  return cluster.finish(Promise.all(commands.map((command) => client.propose(command))));
}

test.for([
  { servers: NODES, lateMsMax: 3_000 },
  { servers: [GATEWAY], lateMsMax: 5_000 },
])('W6: at 150 ms, $servers end a lease of a minute in time', async ({ servers, lateMsMax }) => {
  const cluster = await new LeaseCluster(150).open(servers);
  await cluster.finish(cluster.grant(servers[0]!, 1, 60));
  expect(await lateMsOf(cluster, 60)).toBeLessThan(lateMsMax + 10 * 150);
});

test.for([
  { stalled: ['n3', 'n4'], forMs: 16_000 },
  { stalled: ['n1', 'n4'], forMs: 16_000 },
  { stalled: ['n3', 'n4'], forMs: 80_000 },
])(
  'W6, C6: while the disks of $stalled stall for $forMs ms, reads succeed, and renewed leases live',
  async ({ stalled, forMs }) => {
    const cluster = await new LeaseCluster().open([...NODES, GATEWAY]);
    const ttls = [5, 10, 30];
    for (const ttl of ttls) await cluster.finish(cluster.grant('n2', ttl, ttl));
    for (const ttl of ttls) void cluster.keep('n2', ttl, ttl);
    await cluster.run(2_000);
    cluster.stallDisks(stalled, forMs);
    // The renewals time out, so the reads of n2 need the log.
    const reads = cluster.watchReads(['n1', 'n3', GATEWAY]);
    await cluster.run(forMs - 1_000);
    expect([...reads]).toEqual([1]);
    await cluster.run(25_000);
    expect(ttls.filter((ttl) => cluster.has(ttl))).toEqual(ttls);
  },
);

/** Leaves a lease of 10 s in an idle cluster, and slows all syncs. */
async function withSlowSyncs(
  syncMs: number,
  parameters = DEFAULT_PARAMETERS,
): Promise<LeaseCluster> {
  const cluster = await new LeaseCluster(2, parameters).open();
  await cluster.finish(cluster.grant('n2', 1, 10));
  await cluster.run(1_000);
  cluster.syncMs = () => syncMs;
  return cluster;
}

// C5: such syncs cause elections, during which any write holds up the linearizable reads of all servers.
test.for([800, 1_500, 2_000, 2_500])(
  'W6, C6: with syncs of %i ms, a lease ends, the revision stays, and reads need no log afterwards',
  async (syncMs) => {
    const cluster = await withSlowSyncs(syncMs);
    const reads = cluster.watchReads(NODES, { serializable: true });
    const lateMs = await lateMsOf(cluster, 10 - 1);
    expect(lateMs).toBeLessThan(45_000);
    await cluster.run(20_000);
    expect([...reads]).toEqual([1]);
    // A limit: with the slowest syncs, a poll of the leases times out in the log. The next read must settle it there.
    if (syncMs === 2_500)
      for (const name of NODES) await cluster.finish(cluster.revisionAt(name).catch(() => 0));
    const sinceMs = cluster.timed.nowMs;
    for (const name of NODES) expect(await cluster.finish(cluster.revisionAt(name))).toBe(1);
    expect(cluster.timed.nowMs - sinceMs).toBeLessThan(syncMs);
  },
);

test.for([800, 1_500])(
  'W6, C6: with syncs of %i ms and timeouts that suit them, no linearizable read fails while a lease ends',
  async (syncMs) => {
    const timeouts = { electionTimeoutMs: 8_000, requestTimeoutMs: 12_000 };
    const cluster = await withSlowSyncs(syncMs, { ...DEFAULT_PARAMETERS, ...timeouts });
    const reads = cluster.watchReads(NODES);
    expect(await lateMsOf(cluster, 10 - 1)).toBeLessThan(30_000);
    await cluster.run(10_000);
    expect([...reads]).toEqual([1]);
  },
);

test('W6: after a lost quorum, a lease has the time that it had before', async () => {
  const cluster = await new LeaseCluster().open();
  await cluster.finish(cluster.grant('n1', 1, 30));
  await cluster.run(10_000);
  const { world } = cluster.timed;
  for (const id of NODES.slice(1)) cluster.timed.kill(id);
  await cluster.run(20_000);
  for (const id of NODES.slice(1)) world.node(id).start();
  const livedMs = await cluster.run(60_000, () => !cluster.has(1));
  expect(livedMs).toBeGreaterThan(20_000);
  expect(livedMs).toBeLessThan(35_000);
});

test('W6, Q2: a lease ends in time although the quota is full', async () => {
  const cluster = await new LeaseCluster().open();
  const put = (): Promise<unknown> => {
    const request = { key: utf8('a/key'), value: new Uint8Array(1_000), lease: toProtoInt64(1n) };
    return cluster.finish(cluster.at('n2').call('KV.put', request));
  };
  await cluster.finish(cluster.grant('n2', 1, 30));
  const grantedMs = cluster.timed.nowMs;
  await put();
  await reconfigure(cluster, () => ({ limits: [{ prefix: '', bytes: 1 }] }));
  // Q3: the quota applies once an entry has counted the used space.
  await put().catch(() => undefined);
  await expect(put()).rejects.toThrow('database space exceeded');
  await cluster.run(60_000, () => !cluster.has(1));
  expect(Math.floor((cluster.timed.nowMs - grantedMs) / 1_000)).toBeOneOf([30, 31, 32]);
});

test('W6, P4: a gateway with a prefix ends its own leases after a stall, and leaves the others', async () => {
  const cluster = await new LeaseCluster().open([GATEWAY]);
  await reconfigure(cluster, ({ clients }) => ({
    clients: clients.map((each) =>
      each.name === GATEWAY ? { ...each, role: 'writer:a/,reader:b/' } : each,
    ),
  }));
  await grantAll(cluster, [
    { lease: 1n, ttl: 2, prefix: 'b/' },
    { lease: 2n, ttl: 2 },
    { lease: 3n, ttl: 10, prefix: 'a/' },
  ]);
  await cluster.run(2_000);
  const reads = cluster.watchReads([GATEWAY]);
  cluster.stallDisks(['n3', 'n4'], 70_000);
  await cluster.run(69_000);
  expect([...reads]).toEqual([1]);
  expect(await cluster.run(60_000, () => !cluster.has(3))).toBeLessThan(25_000);
  expect([cluster.has(1), cluster.has(2)]).toEqual([true, true]);
});

test.for(['n1', GATEWAY])('W6: %s ends 20,000 leases soon after their TTL', async (server) => {
  const [count, ttl] = [20_000, 10];
  const cluster = await new LeaseCluster().open([server]);
  await grantAll(
    cluster,
    Array.from({ length: count }, (_, at) => ({ lease: BigInt(at + 1), ttl })),
  );
  const sample = Array.from({ length: 200 }, (_, at) => 100 * (at + 1));
  const alive = (): number => sample.filter((lease) => cluster.has(lease)).length;
  await cluster.run(ttl * 1_000 - 1_000);
  expect(alive()).toBe(sample.length);
  await cluster.run(10_000);
  expect(alive()).toBe(0);
  expect(await cluster.finish(cluster.revisionAt(server))).toBe(1);
});

test.for([1_000, 30_000])(
  'W6: a gateway that is cut off while it ends leases does not repeat a put %i ms after its timeout',
  async (laterMs) => {
    const cluster = await new LeaseCluster(20).open([GATEWAY]);
    const { timed } = cluster;
    const key = utf8('a/key');
    const leases = Array.from({ length: 100 }, (_, at) => at + 1);
    await cluster.finish(Promise.all(leases.map((lease) => cluster.grant(GATEWAY, lease, 2))));
    await cluster.run(3_000);
    let [isCut, pending, failure] = [false, 0, ''];
    const putUntilCut = (): void => {
      if (isCut) return;
      pending++;
      void cluster
        .at(GATEWAY)
        .call('KV.put', { key, value: utf8('old') })
        .catch((error: Error) => (failure = error.message))
        .finally(() => pending--);
      timed.world.scheduler.after(5, putUntilCut);
    };
    putUntilCut();
    // The first request that is larger than a few puts also has a round of ends. It is the first to be lost.
    const { id } = timed.world.genesis.configuration.clients.find(({ name }) => name === GATEWAY)!;
    timed.delay = ({ from, to, bytes }) => {
      isCut ||= from === id && bytes > 800;
      return isCut && (from === id || to === id) ? LOST_MS : 10;
    };
    await cluster.run(30_000, () => isCut && pending === 0);
    expect(failure).toContain('timed out');

    const other = new SimNodeEtcdServer(NODES[1]!, timed.world, null).endpoint!;
    await cluster.finish(other.call('KV.put', { key, value: utf8('new') }));
    await cluster.run(laterMs);
    timed.delay = () => 10;
    await cluster.run(45_000);
    const { kvs } = await cluster.finish(other.call('KV.range', { key }));
    expect(fromUtf8(kvs[0]!.value)).toBe('new');
    expect(leases.filter((lease) => cluster.has(lease))).toEqual([]);
  },
);

test.for([
  { servers: NODES, ends: true },
  { servers: ['n3', 'n4'], ends: true },
  { servers: ['n1'], ends: false },
])(
  'W27: the votes of $servers end an abandoned lease in time: $ends',
  async ({ servers, ends }) => {
    const cluster = await new LeaseCluster(2, DEFAULT_PARAMETERS, NODES).open(servers);
    await cluster.run(10_000);
    await grantAll(cluster, [{ lease: 1n, ttl: 10 }]);
    const lateMs = await lateMsOf(cluster, 10);
    expect(cluster.has(1)).toBe(!ends);
    if (ends) expect(lateMs).toBeLessThan(5_100);
  },
);

test('W27: voters end no lease that is renewed, although the quorum is lost for longer than its TTL', async () => {
  const cluster = await new LeaseCluster(2, DEFAULT_PARAMETERS, NODES).open([...NODES, GATEWAY]);
  await cluster.finish(cluster.grant(GATEWAY, 1, 10));
  void cluster.keep(GATEWAY, 1, 10);
  await cluster.run(20_000);
  cluster.stallDisks(['n3', 'n4'], 30_000);
  await cluster.run(60_000);
  expect(cluster.has(1)).toBe(true);
});
