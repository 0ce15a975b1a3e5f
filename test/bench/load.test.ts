/** Tests the loops with clients that answer on command. It checks counts, never times. */
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { runClosedLoop } from '../../bench/load/closed.ts';
import { runOpenLoop } from '../../bench/load/open.ts';
import { DEFAULT_KEY_COUNT, makeOperationSource, writeEveryKey } from '../../bench/load/sources.ts';
import { MeasurementWindow } from '../../bench/load/window.ts';

const driver = {
  clients: [],
  counts: () => Promise.resolve({}),
};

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
  const client = clientOf(() => new Promise<void>((resolve) => held.push(resolve)));
  const window = new MeasurementWindow(driver, []);
  window.begin();
  const source = makeOperationSource({ operation: 'put', valueBytes: 8 });
  const looping = runOpenLoop({ perSecond: 2_000, clients: [client], source }, window);
  while (held.length < 100) await sleep(1);
  held[0]?.();
  await nextTurn();
  window.end();
  // The system answers only after the end.
  held.forEach((answer) => answer());
  const open = await looping;
  expect(open?.due).toBeGreaterThanOrEqual(100);
  expect(open?.unanswered).toBe((open?.due ?? 0) - 1);
  const { operations, latency } = await window.result(open);
  expect(operations).toBe(1);
  // The latencies of all due operations count from when they were due, so early ones have waited longer than late ones.
  const { p50 = 0, max = 0, curve = [] } = latency ?? {};
  expect(p50).toBeGreaterThan(curve[0] ?? Infinity);
  expect(max).toBeGreaterThan(p50);
});

test('the latency of failed operations counts, too', async () => {
  const client = clientOf(() => Promise.reject(new Error('no answer in time')));
  const window = new MeasurementWindow(driver, []);
  const record = vi.spyOn(window, 'record');
  const source = makeOperationSource({ operation: 'put', valueBytes: 8 });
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
  const window = new MeasurementWindow(driver, []);
  await Promise.all([
    openFor(50, window),
    runClosedLoop(
      [client, client],
      makeOperationSource({ operation: 'put', valueBytes: 8 }),
      7,
      window,
    ),
  ]);
  expect(most).toBe(7);
  expect(under).toBe(0);
});

test('a window in which every operation failed is no measurement', async () => {
  const client = clientOf(() => Promise.reject(new Error('no quorum')));
  const window = new MeasurementWindow(driver, []);
  await Promise.all([
    openFor(20, window),
    runClosedLoop([client], makeOperationSource({ operation: 'put', valueBytes: 8 }), 1, window),
  ]);
  await expect(window.result()).rejects.toThrow(/nothing was acknowledged.*no quorum/u);
});

test('a read fails if its answer differs from the written value', async () => {
  const client = clientOf(() => Promise.resolve());
  for (const operation of ['get', 'get-local'] as const) {
    const call = makeOperationSource({ operation, valueBytes: 200 }).next();
    await expect(call?.({ ...client, get: async () => 199 })).rejects.toThrow(/not 200/u);
  }
});

test('writeEveryKey writes every key that a read may request', async () => {
  const written = new Set<string>();
  const client = { ...clientOf(() => Promise.resolve()), get: async (key: string) => size(key) };
  const size = (key: string) => (written.has(key) ? 16 : null);
  const put = async (key: string) => void written.add(key);
  const keys = writeEveryKey(16);
  for (let call = keys.next(); call !== null; call = keys.next()) await call({ ...client, put });
  expect(written.size).toBe(DEFAULT_KEY_COUNT);
  const reads = makeOperationSource({ operation: 'get', valueBytes: 16 });
  for (let count = 0; count < 10_000; count++) await reads.next()?.(client);
});

test('nineteen of twenty operations of the mix are reads', async () => {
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
  const mix = makeOperationSource({ operation: 'mixed', valueBytes: 16 });
  for (let count = 0; count < 20_000; count++) await mix.next()?.(client);
  expect(writes / (reads + writes)).toBeCloseTo(0.05, 2);
});
