/**
 * C14: below the capacity, the window fails no call. C5: a healthy cluster keeps reads out of the log.
 *
 * @module-tag long
 */
import * as fc from 'fast-check';
import { describe, expect, test, vi } from 'vitest';
import { AdmissionWindow } from '../../../src/client/admission.ts';
import type { ClientId } from '../../../src/consensus/model/ids.ts';
import { openClientInSimulator } from '../../../scripts/sim/simulator/clients/library.ts';
import { get, LoadedCluster, mix, put } from './open-loop.ts';
import {
  drawOrdinaryLoad,
  runWideOpen,
  runWithWindow,
  type OrdinaryLoad,
} from './ordinary-load.ts';
import { sized } from '../../support/size.ts';

const NEVER = { ms: 0, everyMs: 1 };
const PLAIN: OrdinaryLoad = {
  kind: 'get',
  roundTripMs: 300,
  bytesPerMs: 12_500,
  valueBytes: 10,
  bursts: 5,
  callsPerBurst: 60,
  periodMs: 1_000,
  timeoutMs: 500,
  largeBytes: 0,
  stall: NEVER,
  pause: NEVER,
};

/** Fails if the window alone makes calls fail. Returns whether all calls have succeeded. */
async function judge(load: OrdinaryLoad): Promise<boolean> {
  const { failures, reasons, entries } = await runWithWindow(load);
  if (failures.length > 0 && (await runWideOpen(load)).failures.length === 0)
    throw new Error(
      `the window fails ${failures.length} calls of ${JSON.stringify(load)}, first ${failures[0]}`,
    );
  if (load.kind === 'get') expect(entries).toBeLessThanOrEqual(reasons.length);
  return failures.length === 0;
}

describe('C14: a load that succeeds with the window wide open succeeds with the window', () => {
  test('drawn loads', { timeout: 1_200_000 }, async () => {
    const numRuns = sized(10, 60);
    let succeeded = 0;
    const seeds = fc.noBias(fc.nat());
    const property = fc.property(fc.noShrink(seeds), async (seed) => {
      if (await judge(drawOrdinaryLoad(seed))) succeeded++;
    });
    // The examples once failed: behind a stall, in a cold start, behind a large get, and as local reads.
    await fc.assert(property, { numRuns, examples: [[30], [34], [51], [5_050]] });
    // Some drawn loads exceed the capacity, and their share varies more in a small sample.
    expect(succeeded).toBeGreaterThan(sized(0.5, 0.8) * numRuns);
  });

  test.each([
    ['a cold start in which stalls delay every window', 165_225_292],
    ['a cold start with 2,000 gets', 900_076],
    ['local reads that return to a node during a stall', 900_116],
  ])('%s', async (_, seed) => {
    expect(await judge(drawOrdinaryLoad(seed))).toBe(true);
  });

  test('distant local reads with a timeout below two round trips', async () => {
    const bursts = { bursts: 28, callsPerBurst: 44, periodMs: 437, valueBytes: 1_000 };
    const load = { ...PLAIN, ...bursts, kind: 'local get', roundTripMs: 542 } as const;
    expect(await judge({ ...load, timeoutMs: 855 })).toBe(true);
  });

  test('the check reports a window that is too small', async () => {
    vi.spyOn(AdmissionWindow.prototype, 'hasRoom', 'get').mockImplementation(function (
      this: AdmissionWindow,
    ) {
      return this.size === 0;
    });
    await expect(judge({ ...PLAIN, callsPerBurst: 1, periodMs: 100, bursts: 15 })).rejects.toThrow(
      'the window fails',
    );
  });

  test.each<[string, Partial<OrdinaryLoad>]>([
    ['a burst of small gets', { bursts: 1, callsPerBurst: 1_000 }],
    [
      'a burst of large puts',
      { kind: 'put', bursts: 1, valueBytes: 40_000, roundTripMs: 1_000, timeoutMs: 1_400 },
    ],
    [
      'gets after a large one',
      { largeBytes: 500_000, bursts: 6, bytesPerMs: 3_000, periodMs: 2_000 },
    ],
    ['gets right after a large one', { largeBytes: 500_000, bursts: 6 }],
    [
      'steady gets near their timeout',
      { callsPerBurst: 1, periodMs: 10, bursts: 300, timeoutMs: 450 },
    ],
    [
      'puts near their timeout',
      { kind: 'put', valueBytes: 1_000, roundTripMs: 820, timeoutMs: 1_000 },
    ],
    [
      'gets through stalls',
      { periodMs: 200, bursts: 25, timeoutMs: 1_200, stall: { ms: 600, everyMs: 2_000 } },
    ],
    [
      'puts of a busy program',
      {
        kind: 'put',
        roundTripMs: 2,
        valueBytes: 2_000,
        periodMs: 450,
        bursts: 20,
        timeoutMs: 3_000,
        pause: { ms: 895, everyMs: 900 },
      },
    ],
  ])('%s', async (_, load) => {
    const { failures, reasons } = await runWithWindow({ ...PLAIN, ...load });
    expect([failures.length, reasons.length], failures[0] ?? reasons[0]).toEqual([0, 0]);
  });
});

describe('C5: gets with short timeouts succeed', () => {
  async function failuresOfGets(cluster: LoadedCluster, timeoutMs: number, call = get) {
    await cluster.offer(call, 10, 1_000, timeoutMs);
    await cluster.timed.run(2 * timeoutMs);
    return cluster.ended.flatMap(({ error }) => error?.message ?? []);
  }

  function moveTwoFollowers({ timed }: LoadedCluster, roundTripMs: number): void {
    const { world, leader } = timed;
    const distant = new Set<string>(world.nodeIds.filter((id) => id !== leader).slice(1));
    timed.delay = ({ from, to }) => (distant.has(from) === distant.has(to) ? 1 : roundTripMs / 2);
  }

  test('while the leader of plain Raft hangs', async () => {
    const cluster = await LoadedCluster.start({ valueBytes: 1, protocol: 'raft' });
    const { leader } = cluster.timed;
    cluster.timed.delay = ({ from, to }) => (from === leader || to === leader ? 60_000 : 1);
    expect(await failuresOfGets(cluster, 500)).toEqual([]);
  });

  test('C7: while the answers of two voters are lost', async () => {
    const cluster = await LoadedCluster.start({ valueBytes: 1 });
    const { world, leader, clientIds } = cluster.timed;
    const silent = new Set<string>(world.nodeIds.filter((id) => id !== leader).slice(1));
    cluster.timed.delay = ({ from, to }) => (silent.has(from) && to === clientIds[0] ? 60_000 : 1);
    expect(await failuresOfGets(cluster, 400)).toEqual([]);
  });

  test.each([
    [150, 200],
    [150, 250],
    [300, 400],
  ])('after two voters have moved %i ms away, within %i ms', async (roundTripMs, timeoutMs) => {
    const cluster = await LoadedCluster.start({ valueBytes: 1 });
    moveTwoFollowers(cluster, roundTripMs);
    expect(await failuresOfGets(cluster, timeoutMs)).toEqual([]);
  });

  test.each([
    ['alone', 150, 220, get],
    ['between puts', 300, 500, mix(put(1), get)],
  ])('if a quorum needs a distant voter, %s', async (_, roundTripMs, timeoutMs, call) => {
    const cluster = await LoadedCluster.start({ valueBytes: 1 });
    const { world, clientIds } = cluster.timed;
    await cluster.client.close();
    moveTwoFollowers(cluster, roundTripMs);
    cluster.clients = [openClientInSimulator(clientIds[0] as ClientId, world)];
    await cluster.until(cluster.client.put('ready', 'yes'));
    await cluster.timed.run(1_000);
    expect(await failuresOfGets(cluster, timeoutMs, call)).toEqual([]);
  });

  test('with one log entry at most, if voters were slow only while the client connected', async () => {
    const cluster = await LoadedCluster.start({ valueBytes: 1 });
    const { world, clientIds } = cluster.timed;
    await cluster.client.close();
    moveTwoFollowers(cluster, 150);
    cluster.clients = [openClientInSimulator(clientIds[0] as ClientId, world)];
    await cluster.until(cluster.client.put('ready', 'yes'));
    await cluster.timed.run(1_000);
    moveTwoFollowers(cluster, 2);
    const before = cluster.entries;
    expect(await failuresOfGets(cluster, 220)).toEqual([]);
    expect(cluster.entries - before).toBeLessThanOrEqual(1);
  });
});

test('C14: a burst of gets in the log does not take one round trip for each request', async () => {
  const cluster = await LoadedCluster.start({ valueBytes: 1 });
  const { world, leader, clientIds } = cluster.timed;
  const silent = new Set<string>(world.nodeIds.filter((id) => id !== leader).slice(1));
  cluster.timed.delay = ({ from, to }) => (silent.has(from) && to === clientIds[0] ? 60_000 : 15);
  expect(await cluster.failuresOf(get, 600, 2_000)).toEqual([]);
  expect(Math.max(...cluster.ended.map((call) => call.endedMs - call.beganMs))).toBeLessThan(1_000);
});

describe('C14: calls succeed after a change of the network', () => {
  test('rounds of puts whose answers have become slow, but come in time', async () => {
    const cluster = await LoadedCluster.start({ valueBytes: 1 });
    cluster.limit({ distanceMs: 1_200 });
    for (let round = 0; round < 5; round++)
      expect(await cluster.failuresOf(put(2_000), 30, 3_000)).toEqual([]);
  });

  test('small gets, a while after large ones have filled the link', async () => {
    const cluster = await LoadedCluster.start({
      valueBytes: 100_000,
      distanceMs: 150,
      bytesPerMs: 1_000,
    });
    await cluster.failuresOf(get, 10);
    await cluster.timed.run(2_000);
    expect(await cluster.failuresOf((client, _, ms) => get(client, 'ready', ms), 60, 500)).toEqual(
      [],
    );
  });
});
