/** C14: a cluster under more calls than it can answer keeps serving, and recovers at once. */
import { describe, expect, test } from 'vitest';
import {
  get,
  LoadedCluster,
  localGet,
  put,
  TIMEOUT_MS,
  type Call,
  type PeakReport,
  type Setting,
} from './open-loop.ts';
import { sampled } from '../../support/size.ts';

/** 8 Mbit/s carry 100 values a second, and a get has the answers of four voters. */
const NARROW: Setting = { valueBytes: 10_000, bytesPerMs: 1_000 };
const BUSY: Setting = { valueBytes: 200, work: { frameMs: 2, byteMs: 0.016 } };
const TICK_MS = 25;

/** A setting, its call, the calls in flight that fill it, and the capacity of that closed loop. */
type Load = readonly [name: string, Setting, Call, inFlight: number, perSecond: number];

async function expectToServeThroughPeak(...[, setting, call, inFlight, perSecond]: Load) {
  const report = await (await LoadedCluster.start(setting)).peak(call, inFlight, perSecond);
  expectToHaveServed(report, perSecond);
  expect(report.unknown).toBeLessThan(0.05);
}

function expectToHaveServed(report: PeakReport, perSecond: number) {
  expect(report.capacity).toBeGreaterThan(0.9 * perSecond);
  expect(report.share).toBeGreaterThan(0.8);
  expect(report.bytes).toBeLessThan(1.2);
  expect(report.frames).toBeLessThan(2);
  expect(report.recoveryMs).toBeLessThan(TIMEOUT_MS);
  expect(report.longestMs).toBeLessThanOrEqual(TIMEOUT_MS + 2 * TICK_MS);
  expect(report.elections).toBe(0);
}

describe('C14: at twice the capacity, most of the capacity serves calls that succeed', () => {
  test.each<Load>([['gets over a narrow link', NARROW, get, 4, 24]])(
    '%s',
    expectToServeThroughPeak,
  );

  test.each(
    sampled<Load>(3, [
      ['large puts', { ...NARROW, valueBytes: 300_000 }, put(300_000), 1, 3.3],
      ['large gets', { ...NARROW, valueBytes: 100_000 }, get, 1, 2.4],
      ['local reads', NARROW, localGet, 8, 98],
      ['gets of plain Raft', { ...NARROW, protocol: 'raft' }, get, 8, 98],
      ['puts over a long link', { ...NARROW, distanceMs: 100 }, put(10_000), 40, 98],
      ['32 clients on one link', { ...NARROW, clients: 32 }, get, 4, 24],
      ['small puts at busy nodes', BUSY, put(200), 64, 250],
    ]),
  )('%s', { tags: 'long' }, expectToServeThroughPeak);

  // Each client's puts fit into a small window, so all are sent, and every failure has an unknown outcome.
  // But the batches grow with the load, so few fail.
  test('16 clients that put at busy nodes', { tags: 'long' }, async () => {
    const cluster = await LoadedCluster.start({ ...BUSY, clients: 16 });
    expectToHaveServed(await cluster.peak(put(200), 64, 25), 25);
    const failed = cluster.ended.filter(({ error }) => error !== null);
    expect(failed.length / cluster.ended.length).toBeLessThan(0.02);
  });
});

test(
  'the report shows a collapse: one call of each client takes longer than the timeout',
  { tags: 'long' },
  async () => {
    const cluster = await LoadedCluster.start({ ...NARROW, bytesPerMs: 200, clients: 48 });
    expect((await cluster.peak(get, 2, 5, 24_000)).share).toBeLessThan(0.2);
  },
);

describe('C14: a burst succeeds', { tags: 'long' }, () => {
  test('1,000 gets after a small one, which stay out of the log', async () => {
    const cluster = await LoadedCluster.start({ ...NARROW, bytesPerMs: 2_500 });
    await cluster.until(cluster.client.get('ready'));
    const { entries } = cluster;
    expect(await cluster.failuresOf(get, 1_000)).toEqual([]);
    expect(cluster.entries).toBe(entries);
  });

  test('1,000 gets of a process that has not written yet, and so orders them in the log (C6)', async () => {
    const cluster = await LoadedCluster.start({ ...NARROW, bytesPerMs: 2_500, clients: 2 }, 1);
    cluster.clients = cluster.clients.slice(1);
    expect(await cluster.failuresOf(get, 1_000)).toEqual([]);
  });

  test('30,000 small puts over a long link', async () => {
    const cluster = await LoadedCluster.start({ valueBytes: 1, distanceMs: 100 });
    expect(await cluster.failuresOf(put(10), 30_000)).toEqual([]);
  });

  test('C5: 1,500 gets of plain Raft, whose first round of polls times out', async () => {
    const cluster = await LoadedCluster.start({ valueBytes: 1, protocol: 'raft', distanceMs: 300 });
    expect(await cluster.failuresOf(get, 1_500, 10_000)).toEqual([]);
    const { entries } = cluster;
    await cluster.until(cluster.client.get('ready'));
    expect(cluster.entries).toBe(entries);
  });

  test('the largest values over a slow link', async () => {
    const cluster = await LoadedCluster.start({ valueBytes: 1, bytesPerMs: 1_000 });
    expect(await cluster.failuresOf(put(1_048_576), 5)).toEqual([]);
    expect(await cluster.failuresOf(get, 5)).toEqual([]);
  });
});

test('C14: calls that wait through an election succeed', { tags: 'long' }, async () => {
  const cluster = await LoadedCluster.start({ valueBytes: 1_000, bytesPerMs: 2_000 });
  const { timed } = cluster;
  await cluster.offer(put(1_000), 200, 500);
  timed.kill(timed.leader as never);
  await cluster.offer(put(1_000), 200, 3_000);
  await timed.run(TIMEOUT_MS);
  expect(timed.elections).toBe(1);
  expect(cluster.ended.filter(({ error }) => error === null)).toHaveLength(700);
});

test(
  'C14: the throughput returns after the route has become longer',
  { tags: 'long' },
  async () => {
    const cluster = await LoadedCluster.start({ valueBytes: 10_000 });
    await cluster.closedLoop(get, 64, 100);
    cluster.limit({ distanceMs: 150 });
    const { perSecond } = await cluster.closedLoop(get, 64, 5_000);
    expect(perSecond).toBeGreaterThan((0.9 * 64) / 0.3);
  },
);

test('C14: puts that fit into the window take one round trip over a long distance', async () => {
  const cluster = await LoadedCluster.start({ valueBytes: 200 });
  cluster.timed.delay = () => 100;
  await cluster.closedLoop(put(200), 1, 1_000);
  const { perSecond } = await cluster.closedLoop(put(200), 256, 1_200);
  expect(perSecond).toBeGreaterThan((0.9 * 256) / 0.4);
});

test('C4: each node gets one copy of a large put over a slow link', { tags: 'long' }, async () => {
  const cluster = await LoadedCluster.start({ valueBytes: 1, bytesPerMs: 500 });
  for (let i = 0; i < 4; i++) await cluster.until(put(1_000_000)(cluster.client, 'k', 30_000));
  expect(cluster.traffic.bytes).toBeLessThan(4 * 4.5 * 1_000_000);
});
