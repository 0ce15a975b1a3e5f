/** Correct runs that the simulator must not fail. */
import { expect, test, vi } from 'vitest';
import { NODE_RUNTIME } from '../../scripts/sim/node-runtime.ts';
import { catchUpCheck } from '../../scripts/sim/simulator/catch-up-bound.ts';
import { openClientInSimulator } from '../../scripts/sim/simulator/clients/library.ts';
import { SimCluster } from '../../scripts/sim/simulator/cluster.ts';
import type { SimPlan } from '../../scripts/sim/simulator/plan.ts';
import { limits } from '../../src/base/limits.ts';
import { Random } from '../../src/base/random.ts';
import { EntryExecutor } from '../../src/machine/executor.ts';
import { faultlessPlan } from './faultless-cluster.ts';

async function start(plan: Partial<SimPlan> = {}) {
  const world = new SimCluster({ ...faultlessPlan(), ...plan }, new Random(1), NODE_RUNTIME);
  for (const node of world.nodes) node.start();
  const { id } = world.genesis.configuration.clients.find(({ role }) => role === 'writer')!;
  const client = openClientInSimulator(id, world);
  const run = (ms: number): Promise<void> => world.run(world.scheduler.nowMs + ms);
  const put = (value: string): Promise<void> => {
    client.put('key', value).catch(() => undefined);
    return run(100);
  };
  await run(500);
  return { world, put, run };
}

test('no checker sees what a crashed process goes on to execute', async () => {
  const { world, put } = await start({ nodes: 1 });
  const seen = { byProcess: 0, byChecker: 0 };
  world.checkers.add({ name: 'linearizable', executed: () => void seen.byChecker++ });
  const spy = vi.spyOn(EntryExecutor.prototype, 'apply');
  spy.mockImplementationOnce(function (this: EntryExecutor, entry, executed) {
    return this.apply(entry, (outcomes) => {
      world.nodes[0]!.crash(world.random);
      seen.byProcess++;
      executed?.(outcomes);
    });
  });
  await put('value');
  expect(seen).toEqual({ byProcess: 1, byChecker: 0 });
});

test(
  'a traitor floods with no more copies of a large entry than a frame holds',
  { tags: 'long' },
  async () => {
    const attacks = [{ name: 'leader-flood', trigger: { type: 'always' } }] as const;
    const { world, put } = await start({
      traitors: [{ node: 0, attacks, twin: false, rollsBack: false }],
    });
    const send = vi.spyOn(world.network, 'send');
    await put('v'.repeat(limits.frameBytesMax / 40));
    const largest = send.mock.calls.reduce((most, [, , frame]) => Math.max(most, frame.length), 0);
    expect(largest).toBeGreaterThan(limits.frameBytesMax / 2);
    expect(largest).toBeLessThanOrEqual(limits.frameBytesMax);
  },
);

test('the bound on catching up gives a node time for the parts that it has stored', async () => {
  const { world, put, run } = await start({ healedDelayMsMax: 20 });
  const [peer, slow] = [world.nodes[0]!, world.nodes[3]!];
  slow.crash(world.random);
  await put('missed');
  const check = catchUpCheck(world);
  await put('later');
  expect(check()).toBe(false);
  await run(12_000);
  expect(check).toThrow('n4 has not caught up');
  for (const { directory } of [peer, slow])
    vi.spyOn(directory.parts, 'fileCount', 'get').mockReturnValue(2_000);
  expect(check()).toBe(false);
});

test('F7: if writes outrun every download, the bound on catching up pauses the load, and begins once more', async () => {
  const { world, put, run } = await start({ healedDelayMsMax: 20, syncMsMax: 0 });
  const voters = world.nodes.slice(0, 3).map(({ directory }) => directory.parts);
  world.nodes[3]!.crash(world.random);
  await put('missed');
  const pause = vi.fn<() => void>();
  const check = catchUpCheck(world, { pause, isPausedEarly: false });
  await put('later');
  expect(check()).toBe(false);
  await run(12_000);
  // Three voters can send about 7,200 parts in this time.
  for (const parts of voters) parts.createdCount += 7_000;
  expect(check).toThrow('n4 has not caught up');
  expect(pause).not.toHaveBeenCalled();

  for (const parts of voters) parts.createdCount += 1_000;
  expect(check()).toBe(false);
  for (const parts of voters) parts.createdCount += 100_000;
  await run(12_000);
  expect(check).toThrow('n4 has not caught up');
  expect(pause).toHaveBeenCalledOnce();
});
