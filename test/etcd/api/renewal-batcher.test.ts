/** W6: which renewals wait for others. */
import { expect, test } from 'vitest';
import {
  RENEWAL_WAIT_MS,
  RenewalBatcher,
  SPARE_MS,
} from '../../../src/etcd/api/lease/renewal-batcher.ts';
import type { ServerClock } from '../../../src/etcd/api/state/clock.ts';
import { VirtualTimeScheduler } from '../../../scripts/sim/simulator/scheduler.ts';

interface Holders {
  readonly count: number;
  readonly ttlMs?: number;
  readonly everyMs?: number;
  /** How many leases each renews in series. */
  readonly leases?: number;
  readonly redials?: boolean;
}

/** Runs groups of holders for 20 s. Returns the renewals of each group. */
async function renewalsOf(...groups: Holders[]) {
  const clock = new VirtualTimeScheduler();
  const time = {
    now: () => clock.nowMs,
    after: (ms: number, act: () => void) => clock.timer(ms, act),
  };
  const batcher = new RenewalBatcher(time as ServerClock);
  const sleep = (ms: number) => new Promise<void>((end) => clock.after(ms, end));
  const found = groups.map(({ count, ttlMs = 10_000, everyMs = 3_300, leases = 1, redials }) => {
    const renewals: { atMs: number; waitedMs: number; leftMs: number }[] = [];
    const hold = async (at: number) => {
      await sleep(1 + Math.floor((at * everyMs) / count));
      for (let connection = {}, endMs = Infinity; ; await sleep(everyMs))
        for (let lease = 0n; lease < leases; lease++) {
          if (redials === true) connection = {};
          const askedMs = clock.nowMs;
          await batcher.turn(connection, lease);
          const atMs = clock.nowMs;
          renewals.push({ atMs, waitedMs: atMs - askedMs, leftMs: endMs - atMs });
          batcher.onRenewed(connection, lease, (endMs = atMs + ttlMs));
        }
    };
    for (let at = 0; at < count; at++) void hold(at);
    return renewals;
  });
  while (clock.nowMs < 20_000) {
    clock.step();
    await new Promise((resolve) => process.nextTick(resolve));
  }
  return found;
}

const longestWait = (renewals: { waitedMs: number }[] = []) =>
  Math.max(...renewals.map(({ waitedMs }) => waitedMs));

test('W6: many holders share entries, and keep enough time for a failover', async () => {
  const [all = []] = await renewalsOf({ count: 200 });
  const later = all.filter(({ atMs }) => atMs > 5_000);
  expect(new Set(later.map(({ atMs }) => atMs)).size).toBeLessThan(later.length / 20);
  expect(longestWait(all)).toBe(RENEWAL_WAIT_MS);
  expect(Math.min(...all.map(({ leftMs }) => leftMs))).toBeGreaterThan(SPARE_MS - RENEWAL_WAIT_MS);
});

test.for<Holders>([{ count: 1 }, { count: 3, everyMs: 1_100 }, { count: 30 }])(
  'W6: few renewals never wait, also beside a long series: %o',
  async (few) => {
    const [renewals] = await renewalsOf(few, { count: 1, leases: 500 });
    expect(longestWait(renewals)).toBe(0);
  },
);

test.for<Holders>([
  { count: 1, ttlMs: 9_000 },
  { count: 1, ttlMs: 30_000, everyMs: 900 },
  { count: 1, leases: 2 },
  { count: 1, redials: true },
])('W6: on a busy server, these holders do not wait: %o', async (urgent) => {
  const [others, renewals] = await renewalsOf({ count: 200 }, urgent);
  expect([longestWait(others), longestWait(renewals)]).toEqual([RENEWAL_WAIT_MS, 0]);
});
