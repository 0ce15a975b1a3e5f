/**
 * Runs the real order of windows and the real statistics on simulated machines whose speed drifts.
 *
 * @module-tag long
 */
import { expect, test } from 'vitest';
import { parseSubject } from '../../bench/cluster/subjects.ts';
import type { BenchRunContext, BenchSubject } from '../../bench/contract.ts';
import { isSignificant } from '../../scripts/lib/figures/ratio.ts';
import { mergeWindows, type WindowMeasurement } from '../../bench/load/measurement.ts';
import { makeRows } from '../../bench/reports/plan.ts';
import { rowRatio } from '../../bench/reports/ratios.ts';
import { summarizeRounds } from '../../bench/run/result.ts';
import { runRounds } from '../../bench/run/rounds.ts';
import { formatRatio } from '../../scripts/lib/text/format.ts';
import { closedLoopWorkload, openLoopWorkload } from '../../bench/workloads.ts';
import { Random } from '../../src/base/random.ts';
import { measurement, resultOf, textOf } from './results.ts';

const SUBJECTS = { A: parseSubject('raft:3'), B: parseSubject('tangaroa:4') };
const PUTS = closedLoopWorkload('put', 1, 200);
const TEMPLATE = measurement(1);
const windowOf = (operations: number, seconds = 1): WindowMeasurement => ({
  ...TEMPLATE,
  operations,
  seconds,
  latenciesMs: [1],
});

/** `startCluster` returns the function that gives the new cluster's rate in its next window. */
async function run(
  startCluster: (name: string) => () => number,
  {
    rounds = 1,
    windows = 12,
    workload = PUTS,
    onMeasured = (): unknown => undefined,
    isLate = (): boolean => false,
    warmUp = (msLeft: number): boolean => msLeft > 0,
  } = {},
) {
  const running = new Set<object>();
  let runningMax = 0;
  const start = async (subject: BenchSubject) => {
    const rate = startCluster(subject === SUBJECTS.A ? 'A' : 'B');
    const load = {
      warmUp: async (_: unknown, __: number, msLeft: number) => warmUp(msLeft),
      setPaused: async (isPaused: boolean) => running[isPaused ? 'delete' : 'add'](load),
      measure: async (_: unknown, seconds: number) => {
        runningMax = Math.max(runningMax, running.size);
        return windowOf(rate() * seconds, seconds);
      },
    };
    running.add(load);
    return { load, cluster: { processes: () => [] }, stop: async () => running.delete(load) };
  };
  const rows = makeRows(Object.values(SUBJECTS), [workload]);
  const context = {
    stop: { aborted: false },
    isLate,
    onMeasured,
    msLeft: () => 17,
    log: () => undefined,
  } as unknown as BenchRunContext;
  const pace = { rounds, windows, seconds: 5, warmUpSeconds: 1 };
  const machine = { start, baseline: () => ({ syncsPerSecond: 1, hashMibPerSecond: 1 }) };
  const data = summarizeRounds(rows, await runRounds(rows, pace, context, machine as never));
  const [a, b] = data.rows;
  return { ...data, runningMax, ratio: a && b && rowRatio([a, b], 'perSecond') };
}

test.for([
  [{ rounds: 2, windows: 4 }, 'ABBAABBA' + 'BAABBAAB'],
  [{ rounds: 2, windows: 1 }, 'AB' + 'BA'],
  [{ workload: openLoopWorkload(5, 200) }, 'AB'],
] as const)(
  'case %#: one cluster runs at a time, in the planned order',
  async ([pace, expected]) => {
    let order = '';
    const { runningMax } = await run((name) => () => (order += name).length, pace);
    expect([order, runningMax]).toEqual([expected, 1]);
  },
);

test('a load is reported as soon as it is measured', async () => {
  let order = '';
  const onMeasured = () => (order += '.');
  await run((name) => () => (order += name).length, { rounds: 2, windows: 2, onMeasured });
  expect(order).toBe('ABBA.BAAB.');
});

test('a cluster that fails loses its round, and the other keeps all of its own', async () => {
  let turns = 0;
  const { rows, failures } = await run(
    (name) => () => {
      if (name === 'B' && ++turns === 3) throw new Error('node1 ended');
      return 100;
    },
    { rounds: 2 },
  );
  expect(failures).toMatchObject([{ round: 1, message: 'node1 ended' }]);
  expect(rows.map(({ rounds }) => rounds.map(({ round }) => round))).toEqual([[1, 2], [2]]);
});

test('the time limit ends a load after a whole block', async () => {
  let turns = 0;
  const { rows } = await run(() => () => ++turns, { isLate: () => turns >= 5 });
  expect([turns, rows.map(({ rounds }) => rounds[0]?.blocks?.length)]).toEqual([8, [2, 2]]);
});

test('a row that has not settled says so', async () => {
  const { rows, notes } = await run(() => () => 100, { warmUp: () => false });
  expect(rows.map(({ rounds }) => rounds[0]?.isWarm)).toEqual([false, false]);
  expect(notes.join()).toContain('began before the cost of an operation had settled');
});

test('a warm-up ends at the time limit, and its rows are left out', async () => {
  const limits: number[] = [];
  const warmUp = (msLeft: number) => limits.push(msLeft) === 0;
  const { rows } = await run(() => () => 100, { warmUp, isLate: () => limits.length > 0 });
  expect([limits, rows]).toEqual([[17, 17], []]);
});

/**
 * Of 200 runs, the share with a significant difference. The machine's speed wanders by 5 % a window, and each window
 * has 5 % of noise. Each start of a cluster is faster or slower by `startNoise`, and B is `factor` times as fast as A.
 */
async function shareOfSignificant(factor: number, rounds: number, startNoise: number) {
  const random = new Random(1);
  const noise = (size: number) =>
    Math.exp(
      size *
        Array.from({ length: 12 }, () => random.below(1_001) / 1_000 - 0.5).reduce((a, b) => a + b),
    );
  let count = 0;
  for (let at = 0; at < 200; at++) {
    let speed = 1_000;
    const startCluster = (name: string) => {
      const own = (name === 'B' ? factor : 1) * noise(startNoise);
      return () => own * (speed *= noise(0.05)) * noise(0.05);
    };
    if (isSignificant((await run(startCluster, { rounds })).ratio!)) count++;
  }
  return count / 200;
}

test.for([
  [1, 0],
  [5, 0.04],
] as const)(
  '%d rounds seldom tell equal subjects apart, and find a loss of 15 %',
  async ([rounds, startNoise]) => {
    const falseAlarms = await shareOfSignificant(1, rounds, startNoise);
    expect(falseAlarms).toBeGreaterThan(0.01);
    expect(falseAlarms).toBeLessThan(0.09);
    expect(await shareOfSignificant(0.85, rounds, startNoise)).toBeGreaterThan(0.9);
  },
);

test('one round mistakes a lucky start for a difference, so its report warns', async () => {
  expect(await shareOfSignificant(1, 1, 0.04)).toBeGreaterThan(0.2);
  const textAfter = async (rounds: number) =>
    textOf({ ...resultOf('overhead'), rows: (await run(() => () => 100, { rounds })).rows });
  expect(await textAfter(1)).toMatch(/this\sone\sstart/u);
  expect(await textAfter(2)).not.toMatch(/this\sone\sstart/u);
});

test('a ratio without an interval says so', async () => {
  const { ratio } = await run((name) => () => (name === 'A' ? 300 : 100), { windows: 1 });
  expect(formatRatio(ratio!)).toBe('0.33 (no interval)');
});

test('windows add up, and percentiles are those of all their operations', () => {
  const merged = mergeWindows([
    { ...windowOf(3), latenciesMs: [1, 1, 1] },
    { ...windowOf(1, 3), latenciesMs: [9] },
  ]);
  expect(merged).toMatchObject({ perSecond: 1, latency: { p50: 1, max: 9, samples: 4 } });
  expect(merged.processes[0]).toMatchObject({
    cpuUs: 2e6,
    peakBytes: 2 ** 27,
    counters: { syncs: 200 },
  });
});
