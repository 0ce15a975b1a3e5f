/** Counts what a put costs the nodes in messages: alone, and among those of many clients (N1, N3, C4, C7, C10). */
import { expect, test } from 'vitest';
import { Random } from '../../src/base/random.ts';
import { openClientInSimulator } from '../../scripts/sim/simulator/clients/library.ts';
import { NO_NETWORK_FAULTS } from '../../scripts/sim/simulator/network.ts';
import { NO_PLAN_OVERRIDES } from '../../scripts/sim/simulator/plan.ts';
import { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { randomSimPlan } from '../../scripts/sim/simulator/random-plan.ts';
import { sampled } from '../support/size.ts';

/** A put that waits for the first election is slow, and its client then broadcasts for a while (C11). */
const ELECTED_MS = 1_000;
/** By then, all clients are linked, and know who leads. */
const SETTLED_MS = ELECTED_MS + 500;

/** Clients of a cluster without faults, each with one put at a time. Returns the cost of a put. */
async function costOf(seed: number, clients: number, seconds: number) {
  const drawn = randomSimPlan(seed, { ...NO_PLAN_OVERRIDES, nodes: 4, traitors: 0 });
  const quick = {
    syncMsMax: 1,
    skewMs: 0,
    driftPpm: 0,
    network: NO_NETWORK_FAULTS,
    batchesWait: true,
    repliesEarly: true,
    slowDisks: false,
    // A node's own client costs three frames more, because the voters report to that node at once (N3).
    areBesideNodes: false,
  };
  const none = { programs: 0, faultyClients: 0, etcd: null, changes: null, snapshots: null };
  const world = new SimCluster(
    { ...drawn, ...quick, ...none, clients },
    new Random(seed),
    NODE_RUNTIME,
  );
  for (const node of world.nodes) node.start();
  await NODE_RUNTIME.settled();
  await world.run(ELECTED_MS);
  expect(world.elections.size).toBe(1);
  const libraries = world.genesis.configuration.clients
    .slice(0, clients)
    .map(({ id }) => openClientInSimulator(id, world));
  let puts = 0;
  let isOver = false;
  const live = async (client: (typeof libraries)[number], name: number): Promise<void> => {
    while (!isOver) {
      await client.put(`key ${name}`, 'value');
      puts++;
    }
  };
  const lives = libraries.map(live);
  const counted = () => {
    const all = world.nodes.flatMap((node) => node.poll() ?? []);
    const sum = (name: 'framesIn' | 'requests' | 'reads' | 'replies') =>
      all.reduce((total, { counters }) => total + counters[name], 0);
    const entries = all[0]?.applied.index ?? 0;
    return {
      puts,
      entries,
      frames: sum('framesIn'),
      requests: sum('requests'),
      reads: sum('reads'),
      replies: sum('replies'),
    };
  };
  await world.run(SETTLED_MS);
  const before = counted();
  await world.run(SETTLED_MS + 1_000 * seconds);
  const after = counted();
  isOver = true;
  await world.run(SETTLED_MS + 1_000 * seconds + 500);
  await Promise.all(lives);
  const made = after.puts - before.puts;
  const each = (name: keyof typeof after): number => (after[name] - before[name]) / made;
  return {
    puts: made,
    frames: each('frames'),
    requests: each('requests'),
    reads: each('reads'),
    replies: each('replies'),
    putsOfEntry: 1 / each('entries'),
  };
}

async function expectCheapSinglePut(seed: number): Promise<void> {
  const { puts, frames, requests, reads, replies } = await costOf(seed, 1, 0.4);
  // One put is under way at each end of the counted time.
  const error = 1.01 / puts;
  expect(error).toBeLessThan(0.05);
  expect(frames).toBeLessThanOrEqual(17);
  expect(Math.abs(requests - 1)).toBeLessThan(error);
  expect(reads).toBeLessThan(0.05);
  expect(Math.abs(replies / 4 - 1)).toBeLessThan(error);
}

test('N3, C7: a single put costs at most 17 frames, and every voter replies early', () =>
  expectCheapSinglePut(1));

test.for(sampled(1, [2, 3, 4, 5, 6, 7, 8, 9, 10]))(
  'N3, C7: a single put costs the same with seed %i',
  { tags: 'long' },
  expectCheapSinglePut,
);

test.for(sampled(1, [1, 2, 3]))(
  'N1, C4, C10: 64 clients share entries, and f+1 nodes reply to each (seed %i)',
  { tags: 'long' },
  async (seed) => {
    const { requests, reads, replies, putsOfEntry } = await costOf(seed, 64, 0.3);
    expect(putsOfEntry).toBeGreaterThanOrEqual(25);
    expect(requests).toBeLessThanOrEqual(1.1);
    expect(reads).toBeLessThanOrEqual(0.1);
    expect(replies).toBeLessThanOrEqual(2.2);
  },
);
