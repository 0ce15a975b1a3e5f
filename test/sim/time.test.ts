/**
 * Nodes and clients idle, and then work across the moments at which milliseconds overflow 31 and 32 bits, and after five
 * years. All checkers run.
 */
import { expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { Random } from '../../src/base/random.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import { DEFAULT_PARAMETERS } from '../../src/consensus/model/configuration.ts';
import { openClientInSimulator } from '../../scripts/sim/simulator/clients/library.ts';
import { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import type { SimEtcdServer } from '../../scripts/sim/simulator/etcd/server.ts';
import { openSimGateway } from '../../scripts/sim/simulator/etcd/servers.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { faultlessPlan, FREQUENT_SNAPSHOTS, leaderOf } from './faultless-cluster.ts';

const [MINUTE_MS, HOUR_MS, DAY_MS] = [60_000, 3_600_000, 86_400_000];
const MOMENTS_MS = [2 ** 31, 2 ** 32, 5 * 365 * DAY_MS];
const CALL = { timeoutMs: 2 ** 33 };
const ETCD = {
  servers: [],
  gateways: 1,
  programs: 0,
  thinkMsMax: 0,
  hasLargeValues: false,
  attacks: [],
  liesAlone: false,
  seals: false,
};

interface Pace {
  readonly parameters: typeof DEFAULT_PARAMETERS;
  /** The longest time that passes at once while the cluster idles, and while somebody waits for it. */
  readonly idleMs: number;
  readonly busyMs: number;
}

/** A core's clock stands still during a suspension (S1), but all other clocks and the log's time go on. */
const SUSPENDED: Pace = { parameters: DEFAULT_PARAMETERS, idleMs: Infinity, busyMs: 0 };
/** With the slowest heartbeat, a core takes a quarter of an hour for no pause, and so counts all of the time. */
const RUNNING: Pace = {
  parameters: {
    ...DEFAULT_PARAMETERS,
    heartbeatIntervalMs: HOUR_MS / 2,
    electionTimeoutMs: HOUR_MS,
    requestTimeoutMs: HOUR_MS,
  },
  idleMs: 14 * MINUTE_MS,
  busyMs: MINUTE_MS,
};

class AgingCluster {
  readonly world: SimCluster;
  readonly client: TangaroaClient;
  readonly etcd: SimEtcdServer;
  readonly #pace: Pace;

  constructor(pace: Pace) {
    const load = { parameters: pace.parameters, partMsMax: 1 };
    const plan = {
      ...faultlessPlan(),
      stormMs: 0,
      programs: 1,
      load,
      etcd: ETCD,
      snapshots: FREQUENT_SNAPSHOTS,
    };
    const world = new SimCluster(plan, new Random(1), NODE_RUNTIME);
    for (const node of world.nodes) node.start();
    const { clients } = world.genesis.configuration;
    this.world = world;
    this.client = openClientInSimulator(
      clients.find(({ id }) => world.kindOf(id) === 'program')!.id,
      world,
    );
    this.etcd = openSimGateway('gateway-1', world, null);
    this.#pace = pace;
  }

  /** Skips some time, and then runs long enough for all frames to arrive. */
  async #step(skippedMs: number): Promise<void> {
    const { scheduler } = this.world;
    scheduler.skip(skippedMs);
    scheduler.after(20, () => undefined);
    await this.world.run(scheduler.nowMs + 20);
  }

  async idleUntil(atMs: number): Promise<void> {
    const { scheduler } = this.world;
    while (scheduler.nowMs < atMs)
      await this.#step(Math.min(this.#pace.idleMs, atMs - scheduler.nowMs));
  }

  /** Lets a last checkpoint entry commit. */
  async settle(): Promise<void> {
    let steps = 0;
    await this.until(() => ++steps > 100);
  }

  async until(isDone: () => boolean): Promise<void> {
    for (let steps = 0; !isDone(); steps++) {
      if (steps === 2_000) throw new Error('the cluster makes no progress');
      await this.#step(steps < 10 ? 0 : this.#pace.busyMs);
    }
  }

  async result<T>(call: Promise<T>): Promise<T> {
    let isDone = false;
    void Promise.allSettled([call]).then(() => (isDone = true));
    await this.until(() => isDone);
    return call;
  }

  async keys(prefix: string): Promise<readonly string[]> {
    const { items } = await this.result(this.client.scanPage({ prefix }, CALL));
    return items.map(({ key }) => Buffer.from(key).toString());
  }

  /** Grants a lease with one key, and returns a function that says whether the key still exists. */
  async lease(seconds: number): Promise<() => Promise<boolean>> {
    const { ID } = await this.result(this.etcd.call('Lease.leaseGrant', { TTL: seconds }));
    const key = utf8(`lease ${JSON.stringify(ID)}`);
    await this.result(this.etcd.call('KV.put', { key, lease: ID }));
    return async () => (await this.result(this.etcd.call('KV.range', { key }))).kvs.length > 0;
  }

  /** Each node's term and commit index. */
  get progress(): readonly (readonly number[])[] {
    return this.world.nodes.map(({ status }) => [status.term, status.committed.index]);
  }
}

async function live(pace: Pace, moments: readonly number[]): Promise<void> {
  const cluster = new AgingCluster(pace);
  const { world, client } = cluster;
  const put = (key: string, ttlMs: number) =>
    cluster.result(client.put(key, '', { ...CALL, ttlMs }));
  let count = (await cluster.result(client.increment('count', 1n, CALL))).value;
  const watch = client.watch('count', CALL);
  await cluster.result(watch.next());
  const longLease = await cluster.lease((6 * 365 * DAY_MS) / 1_000);
  for (const [at, momentMs] of moments.entries()) await put(`ttl/${at}`, momentMs + DAY_MS);

  for (const [at, momentMs] of moments.entries()) {
    const changed = watch.next();
    await cluster.settle();
    const idle = cluster.progress;
    await cluster.idleUntil(momentMs - 100);
    expect(cluster.progress, 'an idle cluster keeps its leader, and writes nothing').toEqual(idle);

    const { logFrom } = leaderOf(world);
    for (let writes = 0; writes < 12; writes++)
      expect((await cluster.result(client.increment('count', 1n, CALL))).value).toBe(++count);
    expect(world.scheduler.nowMs).toBeGreaterThan(momentMs);
    expect((await cluster.result(changed)).value).toMatchObject({
      value: expect.any(BigInt) as bigint,
    });
    await cluster.until(() => leaderOf(world).logFrom > logFrom);
    const alive = moments.map((_, each) => `ttl/${each}`).slice(at);
    expect(await cluster.keys('ttl/')).toEqual(alive);

    const shortLease = await cluster.lease(3);
    expect(await shortLease()).toBe(true);
    for (let waits = 0; await shortLease(); waits++) {
      expect(waits).toBeLessThan(10);
      await cluster.settle();
    }
    expect(await longLease()).toBe(true);

    const leader = leaderOf(world);
    leader.crash(world.random);
    expect((await cluster.result(client.increment('count', 1n, CALL))).value).toBe(++count);
    leader.start();
    await cluster.until(() => new Set(cluster.progress.map(String)).size === 1);

    await cluster.idleUntil(momentMs + 2 * DAY_MS);
    expect(await cluster.keys('ttl/')).toEqual(alive.slice(1));
    for (let seen: unknown = null; seen !== count;)
      seen = ((await cluster.result(watch.next())).value as { value: unknown }).value;
  }
  world.checkers.finished();
}

test('a suspended cluster works after 25 days, 50 days and five years', { tags: 'long' }, () =>
  live(SUSPENDED, MOMENTS_MS),
);

// Five years would take 190,000 heartbeats.
test('a running cluster works after 25 and 50 days', { tags: 'long' }, () =>
  live(RUNNING, MOMENTS_MS.slice(0, 2)),
);
