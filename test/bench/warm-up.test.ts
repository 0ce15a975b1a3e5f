/** @module-tag long */
import { expect, test, vi } from 'vitest';
import { LoadGenerator } from '../../bench/load/process.ts';
import {
  waitUntilSettled,
  warmUpRule,
  type CostSample,
  type WarmUpRule,
} from '../../bench/load/warm-up.ts';
import { closedLoopWorkload } from '../../bench/workloads.ts';
import { ProcessSupervisor } from '../../scripts/lib/processes/supervisor.ts';
import { Random } from '../../src/base/random.ts';

const SAMPLE_MS = 250;

/** Warms up a cluster whose operations take `costMs(n)` after the first `n`. */
async function warmUp(costMs: (operations: number) => number, rule = warmUpRule(1)) {
  let now: CostSample = { atMs: 0, operations: 0, cost: 0 };
  const sample = () => {
    const atMs = now.atMs + SAMPLE_MS;
    const operations = now.operations + SAMPLE_MS / costMs(now.operations);
    return Promise.resolve((now = { atMs, operations, cost: atMs }));
  };
  return { isWarm: await waitUntilSettled(sample, rule), ...now };
}

/** The cost as a multiple of the final one. Like that of a node with 64 clients, it falls over 10,000 operations. */
const slowFall = (operations: number) => 1 + 0.8 * Math.exp(-operations / 4_000);

/** Of 200 seeded series with 20 % of noise in each sample, the share that settle within 10 % of their final cost. */
async function shareOfWarm(perSecond: number, rule: WarmUpRule) {
  const random = new Random(1);
  const normal = () =>
    Array.from({ length: 12 }, () => random.below(1_001) / 1_000 - 0.5).reduce((a, b) => a + b);
  const costMs = (done: number) => (1_000 / perSecond) * slowFall(done) * Math.exp(0.2 * normal());
  let count = 0;
  for (let at = 0; at < 200; at++) {
    const { isWarm, operations } = await warmUp(costMs, rule);
    if (isWarm && slowFall(operations) < 1.1) count++;
  }
  return count / 200;
}

test.for([300, 800, 3_000])(
  'at %d operations a second, the rule sees a slow fall under 20 % of noise',
  async (perSecond) => {
    expect(await shareOfWarm(perSecond, warmUpRule(1))).toBeGreaterThan(0.95);
  },
);

test.for([300, 800, 3_000])(
  'at %d operations a second, intervals of 250 ms miss that fall',
  async (perSecond) => {
    const rule = { ...warmUpRule(1), endsInterval: (ms: number) => ms >= 250 };
    expect(await shareOfWarm(perSecond, rule)).toBeLessThan(0.05);
  },
);

test.for([
  ['10,000 operations', 1_000, 1, 10],
  ['4 s if clients batch', 50_000, 1, 4],
  ['40 s if the load is slow', 10, 1, 40],
  ['as long as --warm-up asks', 1_000, 60, 60],
] as const)('a steady cost takes %s', async ([, perSecond, warmUpSeconds, seconds]) => {
  const { isWarm, atMs } = await warmUp(() => 1_000 / perSecond, warmUpRule(warmUpSeconds));
  expect([isWarm, atMs]).toEqual([true, 1_000 * seconds + SAMPLE_MS]);
});

test('a warm-up that its limit or the end of the run ends says so', async () => {
  expect((await warmUp(slowFall)).isWarm).toBe(true);
  expect((await warmUp(slowFall, warmUpRule(0.1))).isWarm).toBe(false);
  expect(await warmUp(slowFall, warmUpRule(1, 5_000))).toMatchObject({
    isWarm: false,
    atMs: 5_000 + 2 * SAMPLE_MS,
  });
  expect((await warmUp((done) => 20 * 0.9998 ** done, warmUpRule(0.6))).isWarm).toBe(false);
});

test('a cluster that acknowledges nothing is not warm', async () => {
  expect((await warmUp(() => Infinity)).isWarm).toBe(false);
});

test.for([true, false])(
  'single puts do not warm up twice, and every row shares the verdict of its cluster: %s',
  async (isClusterWarm) => {
    const children = new ProcessSupervisor(new AbortController().signal);
    const load = new LoadGenerator({ processes: () => [] } as never, children, '/dev/null');
    await children.end();
    vi.spyOn(load, 'measure').mockResolvedValue({} as never);
    const task = vi.spyOn(load, 'do').mockResolvedValueOnce(isClusterWarm).mockResolvedValue(true);
    await load.prepare({ keys: 0, valueBytes: 200, warmUpSeconds: 1 });
    for (const [workload, warmUps] of [
      [closedLoopWorkload('put', 1, 200), 0],
      [closedLoopWorkload('put', 1, 4_096), 1],
      [closedLoopWorkload('put', 64, 200), 1],
      [closedLoopWorkload('get', 1, 200), 1],
    ] as const) {
      task.mockClear();
      expect(await load.warmUp(workload, 1)).toBe(isClusterWarm);
      expect(task).toHaveBeenCalledTimes(warmUps);
    }
  },
);
