/** From the times of operations to the verdict on progress, on an idle machine and on one that stalls. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, test } from 'vitest';
import { attackDurationMs, timeLimitsOf } from '../../../scripts/attack/lab/targets.ts';
import { measureService } from '../../../scripts/attack/load/service.ts';
import { netClock, StallMonitor } from '../../../scripts/attack/load/stalls.ts';
import { makeAttackResult } from '../reports.ts';
import { LEADER_ATTACK, load, makeRound } from '../rounds.ts';
import { until } from '../../support/wait.ts';

const PHASES = {
  before: { fromMs: 0, toMs: 2_000 },
  during: { fromMs: 2_000, toMs: 12_000 },
  after: { fromMs: 12_000, toMs: 14_000 },
};

/** The latency of an operation, by when and by whom it is sent. */
type Latency = (sentMs: number, client: string, loop: number) => number;

function judge(
  latency: Latency,
  stall: readonly [fromMs: number, toMs: number, share: number] = [0, 1, 0],
) {
  const clients = ['load1', 'load2'].map((name) => ({
    name,
    inFlight: 2,
    done: [0, 1].flatMap((loop) => {
      const done = [];
      for (let atMs = 0; atMs < PHASES.after.toMs;) {
        const tookMs = latency(atMs, name, loop);
        done.push({ atMs: (atMs += tookMs), tookMs, isWrite: true, loop });
      }
      return done;
    }),
  }));
  const [fromMs, toMs, share] = stall;
  const samples = [
    { atMs: fromMs, stalledMs: 0 },
    { atMs: toMs, stalledMs: share * (toMs - fromMs) },
  ];
  const service = measureService(
    clients,
    [{ fromMs: 3_000, toMs: 3_100 }],
    PHASES,
    samples,
    makeRound().limits,
  );
  const round = makeRound({ load: { ...load(), service } });
  const { verdict, reasons } = makeAttackResult(LEADER_ATTACK, [round], {
    options: { protocol: 'raft' },
  });
  return `${verdict}: ${reasons.join('; ')}`;
}

const pause =
  (ms: number): Latency =>
  (sentMs) =>
    sentMs === 3_000 ? ms : 20;
const slow =
  (ms: number, untilMs = 12_000, usualMs = 20): Latency =>
  (sentMs) =>
    sentMs >= 2_000 && sentMs < untilMs ? ms : usualMs;

test.for<[string, Latency, RegExp, Parameters<typeof judge>[1]?]>([
  ['a steady service', () => 20, /^held/u],
  ['a change of leader', pause(2_400), /^held/u],
  ['an outage', pause(2_420), /^fell: nothing was acknowledged for 2420 ms; the limit is 2400 ms/u],
  ['an outage without end', pause(99_000), /^fell: nothing was acknowledged for 11000 ms/u],
  [
    'an outage while the machine is paused',
    pause(3_000),
    /^failed: not judged: nothing was .* stalled for 2000 ms/u,
    [3_500, 5_500, 1],
  ],
  [
    'an outage, and a pause of the machine at another time',
    pause(3_000),
    /^fell/u,
    [8_000, 11_000, 1],
  ],
  ['an outage that is much longer than the pause', pause(8_000), /^fell/u, [3_500, 5_500, 1]],
  [
    'one request of any client that waits',
    (sentMs, client, loop) =>
      client === 'load2' && loop === 1 ? pause(4_020)(sentMs, client, loop) : 20,
    /^fell: the client load2 waited for 4020 ms; the limit is 4000 ms$/u,
  ],
  ['a leader within the limit', slow(120), /^held/u],
  ['a slow leader', slow(200), /^fell: writes took 200 ms on average for 7 s/u],
  ['a slow leader that is replaced', slow(1_000, 4_000), /^held/u],
  [
    'a leader that delays everything for 4 s',
    slow(1_000, 6_000),
    /^fell: every write took more than 390 ms for 4020 ms/u,
  ],
  [
    'slow writes while processes wait for cores',
    slow(200),
    /^failed: not judged: writes took 200/u,
    [2_000, 12_000, 0.7],
  ],
  [
    'slow writes on a slow machine',
    slow(350, 12_000, 100),
    /^failed: .* 100 ms before the attack/u,
  ],
  ['a much slower leader on a slow machine', slow(900, 12_000, 100), /^fell: writes took 900/u],
  ['writes that only ever wait for cores', () => 200, /^held/u, [0, 14_000, 0.7]],
  ['writes that are always slow', () => 200, /^failed: not judged/u],
])('%s', ([, latency, expected, stall]) => {
  expect(judge(latency, stall)).toMatch(expected);
});

test.for([
  ['leader', 4, 1, 2_400, 9_000],
  ['leader', 4, 3, 2_400, 9_000],
  ['leader', 3, 1, 2_400, 9_000],
  ['leader', 7, 2, 7_200, 16_000],
  ['follower', 7, 2, 2_400, 9_000],
  ['outsider', 4, 1, 2_400, 6_000],
] as const)(
  'the limits for a %s, %i nodes and %i rogues',
  ([by, nodes, rogues, outageMs, leastMs]) => {
    const limits = timeLimitsOf({ attack: { by }, protocol: 'tangaroa', nodes, rogues }, 800);
    expect([limits.outageMs, attackDurationMs(1, limits)]).toEqual([outageMs, leastMs]);
    expect(attackDurationMs(60, limits)).toBe(60_000);
  },
);

test('the stalls before the attack explain no election', () => {
  const samples = [
    { atMs: 1_000, stalledMs: 0 },
    { atMs: 5_000, stalledMs: 2_000 },
  ];
  const clients = [{ name: 'load1', inFlight: 1, done: [] }];
  expect(measureService(clients, [], PHASES, samples, makeRound().limits).stalledMs).toBe(1_500);
});

test('the monitor notices that its process did not run', async () => {
  const directory = mkdtempSync(path.join(tmpdir(), 'tangaroa-stalls-'));
  const monitor = new StallMonitor();
  const running = monitor.run(path.join(directory, 'probe'));
  await until(() => monitor.samples.length > 0);
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 500);
  await until(() => monitor.samples.length > 1);
  monitor.end();
  await running;
  rmSync(directory, { recursive: true });
  const { atMs } = monitor.samples[1]!;
  expect(atMs - netClock(monitor.samples)(atMs)).toBeGreaterThan(300);
});
