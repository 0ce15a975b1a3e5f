/**
 * Tests that every acknowledged increment is applied exactly once, every other one at most once, and those reported as
 * `not-applied` never. The network loses, duplicates and reorders frames. Links break, nodes restart, leaders fail,
 * clients give up or restart with a clock that was set back, and other processes share their key.
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import { TangaroaError } from '../../../src/client/errors.ts';
import { FakeCluster } from '../fake-cluster.ts';

/** Makes a random step of a kind, with its weight and its parameters. */
function stepOf<Kind extends string, Needs extends object>(
  weight: number,
  kind: Kind,
  needs: { readonly [Name in keyof Needs]: fc.Arbitrary<Needs[Name]> },
) {
  const made = fc.record(needs) as fc.Arbitrary<Needs>;
  return { weight, arbitrary: made.map((each) => ({ do: kind, ...each })) };
}

const at = fc.nat(3);
const step = fc.oneof(
  stepOf(6, 'increment', { times: fc.integer({ min: 1, max: 90 }) }),
  stepOf(4, 'wait', { ms: fc.integer({ min: 1, max: 900 }) }),
  stepOf(2, 'start', { node: at }),
  stepOf(1, 'stop', { node: at }),
  stepOf(1, 'break', { node: at }),
  stepOf(1, 'elect', { node: at }),
  stepOf(1, 'again', { backMs: fc.nat(3_600_000) }),
  stepOf(1, 'join', {}),
);

/** The outcome of all increments so far. Each one has its own key, so the test can distinguish them. */
interface Ledger {
  readonly done: Set<string>;
  readonly never: Set<string>;
  readonly maybe: Set<string>;
}

async function run(
  seed: number,
  loss: number,
  steps: readonly (typeof step extends fc.Arbitrary<infer S> ? S : never)[],
) {
  const cluster = new FakeCluster();
  const { clock } = cluster;
  const random = new Random(seed);
  cluster.plan = () => {
    if (random.chance(loss, 100)) return [];
    const delay = (): number => random.between(1, random.chance(1, 20) ? 600 : 12);
    return random.chance(1, 10) ? [delay(), delay()] : [delay()];
  };
  const clients = [cluster.client()];
  let count = 0;
  const ledger: Ledger = { done: new Set(), never: new Set(), maybe: new Set() };
  const pending: Promise<void>[] = [];

  const increment = (timeoutMs: number): void => {
    const key = `k${count++}`;
    const client = random.pick(clients);
    const settle = async (): Promise<void> => {
      try {
        const { value } = await client.increment(key, 1n, { timeoutMs });
        expect(value).toBe(1n);
        ledger.done.add(key);
      } catch (error) {
        if (!(error instanceof TangaroaError)) throw error;
        expect(error.outcome).not.toBe('applied');
        expect(error.code).not.toMatch(/too-old|sequence-reused/u);
        (error.outcome === 'unknown' ? ledger.maybe : ledger.never).add(key);
      }
    };
    pending.push(settle());
  };

  for (const each of steps) {
    if (each.do === 'increment')
      for (let i = 0; i < each.times; i++) increment(random.chance(1, 4) ? 400 : 60_000);
    else if (each.do === 'wait') await clock.advance(each.ms);
    else if (each.do === 'stop') cluster.node(each.node + 1).stop();
    else if (each.do === 'start') cluster.node(each.node + 1).start();
    else if (each.do === 'break') cluster.node(each.node + 1).breakLinks();
    else if (each.do === 'elect') cluster.elect(cluster.node(each.node + 1));
    else if (each.do === 'join') clients.push(cluster.client());
    else {
      // Starts a new process with the same key. Requests of the old one may still be in flight.
      await clients.shift()?.close();
      clock.wallStartMs -= each.backMs;
      clients.push(cluster.client());
    }
  }
  for (const node of cluster.nodes) node.start();
  cluster.plan = () => [1];
  await clock.until(Promise.all(pending), 200_000);
  await Promise.all(clients.map((client) => client.close()));

  const applied = new Set<string>();
  for (const [hex, { value }] of cluster.machine.cells) {
    expect(value, 'nothing is applied twice').toBe(1n);
    applied.add(Buffer.from(hex, 'hex').toString());
  }
  for (const key of ledger.done) expect(applied.has(key), `${key} was acknowledged`).toBe(true);
  for (const key of ledger.never) expect(applied.has(key), `${key} was not applied`).toBe(false);
  for (const key of applied) expect(ledger.done.has(key) || ledger.maybe.has(key)).toBe(true);
  return { acknowledged: ledger.done.size, count };
}

test('C2, M3: exactly once, whatever the network does', async () => {
  let acknowledged = 0;
  await fc.assert(
    fc.property(
      fc.nat(),
      fc.constantFrom(0, 5, 20, 40),
      fc.array(step, { minLength: 1, maxLength: 25 }),
      async (seed, loss, steps) => {
        acknowledged += (await run(seed, loss, steps)).acknowledged;
      },
    ),
    { numRuns: 40 },
  );
  // Guards against runs that pass because they did nothing.
  expect(acknowledged).toBeGreaterThan(500);
});
