/**
 * Tests the loops with clients that answer on command. It checks counts, never times.
 *
 * @module-tag long
 */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { FIGURE_KINDS } from '../../bench/figures/figures.ts';
import { runClosedLoop } from '../../bench/load/closed.ts';
import { mergeWindows } from '../../bench/load/measurement.ts';
import { measureWorkload } from '../../bench/load/run.ts';
import { runOpenLoop } from '../../bench/load/open.ts';
import { makeOperationSource, writeEveryKey } from '../../bench/load/sources.ts';
import { MeasurementWindow } from '../../bench/load/window.ts';
import { closedLoopWorkload, DEFAULT_KEY_COUNT } from '../../bench/workloads.ts';
import { until } from '../support/wait.ts';

function clientOf(put: () => Promise<unknown>) {
  const none = () => Promise.resolve(null);
  return { put, putWithReceipt: put, get: none, getOrdered: none, getLocal: none };
}

async function openFor(ms: number, window: MeasurementWindow): Promise<void> {
  window.begin();
  await sleep(ms);
  window.end();
}

test('an open loop goes on without answers, and counts the latency of all operations that were due', async () => {
  const held: (() => void)[] = [];
  let isAnswering = false;
  const client = clientOf(
    () => new Promise<void>((resolve) => (isAnswering ? resolve() : held.push(resolve))),
  );
  const window = new MeasurementWindow();
  window.begin();
  const source = makeOperationSource(closedLoopWorkload('put', 1, 8));
  const looping = runOpenLoop({ perSecond: 2_000, clients: [client], source }, window);
  await until(() => held.length >= 100);
  held[0]?.();
  await nextTurn();
  window.end();
  // The system answers only after the end.
  isAnswering = true;
  held.forEach((answer) => answer());
  const open = await looping;
  expect(open?.due).toBeGreaterThanOrEqual(100);
  expect(open?.unanswered).toBe((open?.due ?? 0) - 1);
  const { operations, latency } = mergeWindows([window.result()]);
  expect(operations).toBe(1);
  // The latencies of all due operations count from when they were due, so early ones have waited longer than late ones.
  const { p50 = 0, max = 0, curve = [] } = latency ?? {};
  expect(p50).toBeGreaterThan(curve[0] ?? Infinity);
  expect(max).toBeGreaterThan(p50);
});

test('an open loop that never sends some operations gives no latency', async () => {
  const window = new MeasurementWindow();
  const source = makeOperationSource(closedLoopWorkload('put', 1, 8));
  const load = { perSecond: 1e9, clients: [clientOf(() => Promise.resolve())], source };
  await Promise.all([openFor(20, window), runOpenLoop(load, window)]);
  const { latency, failed } = mergeWindows([window.result()]);
  expect(latency).toBeNull();
  expect(failed).toBeGreaterThan(1_000_000);
});

test('an open loop shows the collapse of a system that answers everything, but too late', async () => {
  const window = new MeasurementWindow();
  const source = makeOperationSource(closedLoopWorkload('put', 1, 8));
  const load = { perSecond: 1_000, clients: [clientOf(() => sleep(20))], source, timeoutMs: 10 };
  const [, open] = await Promise.all([openFor(60, window), runOpenLoop(load, window)]);
  const round = mergeWindows([{ ...window.result(undefined, true), open }]);
  expect(round.failed).toBeGreaterThanOrEqual(open?.due ?? Infinity);
  expect(FIGURE_KINDS.find(({ key }) => key === 'perSecond')?.of(round)).toBe(0);
});

test('a window gets its share of the counters, and lists a node that does not answer', async () => {
  let puts = 0;
  const client = clientOf(() => sleep(1).then(() => puts++));
  const node = () => ({
    leader: 'a',
    term: 1,
    backoff: 0,
    applied: puts,
    counters: { syncs: 2 * puts },
  });
  const driver = { clients: [client], nodes: ['a', 'b'], counts: async () => ({ a: node() }) };
  const task = {
    workload: closedLoopWorkload('put', 1, 8),
    seconds: 0.05,
    processes: [],
    idle: [],
  };
  const { operations, processes } = await measureWorkload(driver, task);
  expect(operations).toBeLessThan(puts);
  expect(processes[0]?.counters?.['syncs']).toBeCloseTo(2 * operations);
  expect(processes[1]).toMatchObject({ name: 'b', counters: null });
});

test('the window of an open loop begins only when its clients are open', async () => {
  const put = vi.fn<() => Promise<void>>(() => Promise.resolve());
  const driver = {
    clients: [],
    counts: async () => ({}),
    openLoopClients: () => sleep(200, [clientOf(put)]),
  };
  const loop = { type: 'open', perSecond: 1_000 } as const;
  const workload = { ...closedLoopWorkload('put', 1, 8), loop };
  await measureWorkload(driver, { workload, seconds: 0.02, processes: [], idle: [] });
  expect(put).toHaveBeenCalled();
});

test('the latency of failed operations counts, too', async () => {
  const client = clientOf(() => Promise.reject(new Error('no answer in time')));
  const window = new MeasurementWindow();
  const record = vi.spyOn(window, 'record');
  const source = makeOperationSource(closedLoopWorkload('put', 1, 8));
  const load = { perSecond: 2_000, clients: [client], source };
  const [open] = await Promise.all([runOpenLoop(load, window), openFor(20, window)]);
  expect(open?.due).toBeGreaterThan(0);
  expect(record).toHaveBeenCalledTimes(open?.due ?? 0);
});

test('a closed loop never has more operations in flight than configured', async () => {
  let [under, most] = [0, 0];
  const client = clientOf(async () => {
    most = Math.max(most, ++under);
    await sleep(1);
    under--;
  });
  const window = new MeasurementWindow();
  await Promise.all([
    openFor(50, window),
    runClosedLoop(
      [client, client],
      makeOperationSource(closedLoopWorkload('put', 1, 8)),
      7,
      window,
    ),
  ]);
  expect(most).toBe(7);
  expect(under).toBe(0);
});

test('a window in which every operation failed is no measurement', async () => {
  const client = clientOf(() => Promise.reject(new Error('no quorum')));
  const window = new MeasurementWindow();
  await Promise.all([
    openFor(20, window),
    runClosedLoop([client], makeOperationSource(closedLoopWorkload('put', 1, 8)), 1, window),
  ]);
  expect(() => window.result()).toThrow(/nothing was acknowledged.*no quorum/u);
});

test('a read fails if its answer differs from the written value', async () => {
  const client = clientOf(() => Promise.resolve());
  for (const operation of ['get', 'get-local'] as const) {
    const call = makeOperationSource(closedLoopWorkload(operation, 1, 200)).next();
    await expect(call?.({ ...client, get: async () => 199 })).rejects.toThrow(/not 200/u);
  }
});

test('writeEveryKey writes every key that a read may request', async () => {
  const written = new Set<string>();
  const client = { ...clientOf(() => Promise.resolve()), get: async (key: string) => size(key) };
  const size = (key: string) => (written.has(key) ? 16 : null);
  const put = async (key: string | Uint8Array) => void written.add(String(key));
  const keys = writeEveryKey(16);
  for (let call = keys.next(); call !== null; call = keys.next()) await call({ ...client, put });
  expect(written.size).toBe(DEFAULT_KEY_COUNT);
  const reads = makeOperationSource(closedLoopWorkload('get', 1, 16));
  for (let count = 0; count < 10_000; count++) await reads.next()?.(client);
});

test.for([undefined, 30, 100])('the mix has %s % reads; by default 95', async (readPercent) => {
  let [reads, writes] = [0, 0];
  const client = {
    put: async () => void writes++,
    putWithReceipt: () => Promise.resolve(null),
    get: async () => {
      reads++;
      return 16;
    },
    getOrdered: () => Promise.resolve(null),
    getLocal: () => Promise.resolve(null),
  };
  const mix = makeOperationSource({
    ...closedLoopWorkload('mixed', 1, 16),
    ...(readPercent && { readPercent }),
  });
  for (let count = 0; count < 20_000; count++) await mix.next()?.(client);
  expect(reads / (reads + writes)).toBeCloseTo((readPercent ?? 95) / 100, 1.7);
});

// With Zipf's law, the first of 100 keys gets 1 / (1 + 2^-0.99 + … + 100^-0.99) of the operations.
test.for([
  ['sequential', 0.01],
  ['uniform', 0.01],
  ['zipfian', 0.189],
] as const)(
  '%s: all keys are used, and the first has a share of %d',
  async ([distribution, share]) => {
    const keys: string[] = [];
    const client = {
      ...clientOf(() => Promise.resolve()),
      put: async (key: string | Uint8Array) => keys.push(String(key)),
    };
    const source = makeOperationSource({
      ...closedLoopWorkload('put', 1, 8),
      keys: 100,
      distribution,
    });
    for (let count = 0; count < 20_000; count++) await source.next()?.(client);
    expect(new Set(keys)).toEqual(new Set(Array.from({ length: 100 }, (_, at) => `bench/8/${at}`)));
    expect(keys.filter((key) => key === 'bench/8/0').length / keys.length).toBeCloseTo(share, 2);
  },
);
