/**
 * C4, C11: a client gets past a faulty leader even on a slow path, which a rule against overload could take for a queue.
 *
 * @module-tag long
 */
import { describe, expect, test } from 'vitest';
import type { FrameDelay, FrameHop } from '../timed-cluster.ts';
import { LoadedCluster, put } from './open-loop.ts';

const LOST_MS = 1e6;
/** Queries are smaller than this, so a leader that drops puts still answers them. */
const QUERY_BYTES_MAX = 300;

/** The further delay of a frame. */
type Fault = (hop: FrameHop, leader: string) => number;

const isPut = ({ kind, bytes }: FrameHop): boolean => kind === 'request' && bytes > QUERY_BYTES_MAX;

/** The leader still orders forwarded requests, and so stays. */
const ignoresClient: Fault = (hop, leader) => (hop.to === leader && isPut(hop) ? LOST_MS : 0);
const isSilent: Fault = ({ from, to }, leader) => (from === leader || to === leader ? LOST_MS : 0);

function delaysPuts(ms: number): Fault {
  return (hop, leader) => (hop.to === leader && (isPut(hop) || hop.kind === 'forward') ? ms : 0);
}

function addDelay({ timed }: LoadedCluster, further: FrameDelay): void {
  const { delay } = timed;
  timed.delay = (hop) => delay(hop) + further(hop);
}

async function start(distanceMs = 0, valueBytes = 5_000): Promise<LoadedCluster> {
  const cluster = await LoadedCluster.start({ valueBytes: 1, distanceMs });
  for (let i = 0; i < 5; i++) await cluster.failuresOf(put(valueBytes), 1);
  return cluster;
}

/** The round trip rises permanently, although no link is full. */
async function startWithRise(riseMs: number): Promise<LoadedCluster> {
  const cluster = await start();
  cluster.limit({ distanceMs: riseMs / 2 });
  await cluster.offer(put(5_000), 4, 4_000, 30_000);
  return cluster;
}

/** Offers puts under a faulty leader, and expects that none fails. */
async function putUnder(
  cluster: LoadedCluster,
  fault: Fault,
  { valueBytes = 5_000, perSecond = 4, ms = 12_000, timeoutMs = 30_000 } = {},
) {
  const { timed, ended } = cluster;
  const leader = timed.leader!;
  addDelay(cluster, (hop) => fault(hop, leader));
  ended.length = 0;
  await cluster.offer(put(valueBytes), perSecond, ms, timeoutMs);
  await timed.run(31_000, () => cluster.client.pending === 0);
  expect(ended.flatMap(({ error }) => error?.message ?? [])).toEqual([]);
  const { latenciesMs } = cluster;
  return { medianMs: latenciesMs[ended.length >> 1], longestMs: latenciesMs.at(-1) };
}

test('C11: a busy client that the leader ignores keeps up', async () => {
  const load = { valueBytes: 3_000, perSecond: 50, ms: 5_000 };
  const { medianMs } = await putUnder(await start(25, 3_000), ignoresClient, load);
  expect(medianMs).toBeLessThan(1_000);
});

test('C4: a leader that keeps a queue on the downlink cannot shut a client out', async () => {
  const fault: Fault = (hop, leader) =>
    ignoresClient(hop, leader) + (hop.kind === 'reply' ? 500 : 0);
  expect((await putUnder(await start(), fault)).longestMs).toBeLessThan(10_000);
});

test('C4: late status reports that name that leader cost a put at most one more timeout', async () => {
  const fault: Fault = (hop, leader) =>
    ignoresClient(hop, leader) + (hop.kind === 'reply' ? 2_100 : 0);
  const load = { valueBytes: 600, ms: 25_000 };
  expect((await putUnder(await start(0, 600), fault, load)).longestMs).toBeLessThan(8_000);
});

describe('after the round trip has risen', () => {
  test.each([
    ['ignores the client', 300, ignoresClient, 10_000],
    ['ignores the client', 1_000, ignoresClient, 10_000],
    ['censors', 1_000, delaysPuts(LOST_MS), 10_000],
    ['is silent', 1_000, isSilent, 8_000],
  ])('C4: puts get past a leader that %s (%i ms)', async (_, riseMs, fault, boundMs) => {
    expect((await putUnder(await startWithRise(riseMs), fault)).longestMs).toBeLessThan(boundMs);
  });

  test('C11, S5: the voters get enough copies to replace a slow leader', async () => {
    const cluster = await startWithRise(300);
    expect((await putUnder(cluster, delaysPuts(600))).longestMs).toBeLessThan(10_000);
    expect(cluster.timed.elections).toBeGreaterThan(0);
  });
});

test('C11: a pause of the path does not hide a slow leader', async () => {
  const cluster = await start(0, 200);
  const { timed } = cluster;
  cluster.pause(600);
  await cluster.failuresOf(put(200), 1);
  const { leader, nowMs } = timed;
  addDelay(cluster, (hop) => delaysPuts(230)(hop, leader!));
  const write = async (): Promise<void> => {
    while (timed.elections === 0) await cluster.begin(put(200), 30_000);
  };
  await cluster.until(write());
  expect(timed.nowMs - nowMs).toBeLessThan(3_000);
});

test.each([
  ['is silent', isSilent, 2_400],
  ['censors', delaysPuts(LOST_MS), 3_200],
])(
  'C4: a distant client turns to the other voters in time if the leader %s',
  async (_, fault, boundMs) => {
    const load = { perSecond: 1, ms: 1_100 };
    expect((await putUnder(await start(300), fault, load)).longestMs).toBeLessThan(boundMs);
  },
);
