/**
 * W6: real expirers run on a virtual clock, against a table of leases. The table has no client, so `test/sim/leases`
 * tests what an empty command does to reads (C6).
 */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import { etcdError } from '../../../src/etcd/api/errors.ts';
import { LeaseExpirer, type LeaseExpirerDeps } from '../../../src/etcd/api/lease/expirer.ts';
import { RENEWAL_WAIT_MS, SPARE_MS } from '../../../src/etcd/api/lease/renewal-batcher.ts';
import { CALL_TIMEOUT_MS } from '../../../src/etcd/api/state/clock.ts';
import { VirtualTimeScheduler } from '../../../scripts/sim/simulator/scheduler.ts';
import { sized } from '../../support/size.ts';

interface Outage {
  readonly atMs: number;
  readonly forMs: number;
  readonly everyMs?: number;
  /** A call that has met the outage arrives up to this long after its end. */
  readonly retryMs: number;
  readonly stopsReads: boolean;
}

interface Situation {
  readonly roundTripMs?: number;
  readonly writeMs?: number;
  /** The TTLs of leases that are renewed after each third of it. */
  readonly kept?: readonly number[];
  /** The TTLs of leases that are never renewed. */
  readonly left?: readonly number[];
  readonly outage?: Outage | null;
  /** From this time on, a program writes all the time. */
  readonly writerAtMs?: number | undefined;
  /** Whether each renewal that may wait for others does so for the longest time. */
  readonly isBusy?: boolean;
  readonly servers?: number;
  readonly seed?: number;
  /** Answers the empty commands in place of the cluster. */
  readonly onEmpty?: () => Promise<never>;
}

interface Lease {
  readonly lease: bigint;
  readonly ttl: number;
  readonly isKept: boolean;
  readonly hasEnded: false;
  renewed: number;
  renewedMs: number;
  endedMs: number;
}

class LeaseTable {
  readonly clock = new VirtualTimeScheduler();
  readonly leases: Lease[];
  readonly expirers: LeaseExpirer[];
  emptyCommands = 0;
  readonly #situation: Situation;
  readonly #random: Random;
  readonly #progress = { applied: 1, leader: 'n0', term: 1, statesInstalled: 0 };

  constructor(situation: Situation) {
    const { kept = [], left = [], servers = 4, seed = 1, writerAtMs } = situation;
    this.#situation = situation;
    this.#random = new Random(seed);
    this.leases = [...kept, ...left].map((ttl, at) => ({
      lease: BigInt(at + 1),
      ttl,
      isKept: at < kept.length,
      hasEnded: false,
      renewed: 0,
      renewedMs: 0,
      endedMs: Infinity,
    }));
    this.expirers = Array.from({ length: servers }, (_, at) => this.#openExpirer(`n${at}`));
    for (const expirer of this.expirers)
      this.clock.after(this.#random.below(1_000), () => void expirer.run());
    for (const lease of this.leases)
      this.clock.after(this.#random.between(1_000, 2_000), () => void this.#hold(lease));
    const write = (): void => {
      this.#write(() => undefined).catch(() => undefined);
      this.clock.after(400, write);
    };
    if (writerAtMs !== undefined) this.clock.after(writerAtMs, write);
  }

  async runUntil(untilMs: number): Promise<this> {
    while (this.clock.nowMs < untilMs) {
      this.clock.step();
      await new Promise((resolve) => process.nextTick(resolve));
    }
    return this;
  }

  /** How long after its TTL each lease ended that was not renewed; Infinity while it lives. */
  get lateMs(): number[] {
    return this.leases.filter(({ isKept }) => !isKept).map(lateMsOf);
  }

  /** The TTLs of the leases that ended although their holders kept renewing. */
  get lost(): number[] {
    return this.leases.flatMap((one) => (one.isKept && one.endedMs < Infinity ? [one.ttl] : []));
  }

  #openExpirer(own: string): LeaseExpirer {
    const { roundTripMs = 2, outage, onEmpty } = this.#situation;
    const list = (): object => {
      const alive = this.leases.filter((one) => one.renewed > 0 && one.endedMs === Infinity);
      return { revision: 1, next: null, leases: alive.map((one) => ({ ...one })) };
    };
    const ask = async (_: unknown, freshness: string): Promise<object> =>
      freshness === 'known' ? list() : this.#call(roundTripMs, outage?.stopsReads === true, list);
    const execute = (command: Lease, _: unknown, timeoutMs?: number): Promise<object> => {
      if (command.renewed === 0) this.emptyCommands++;
      if (command.renewed === 0 && onEmpty !== undefined) return onEmpty();
      return this.#write(() => ({ revision: 1, steps: this.#end(command) }), timeoutMs);
    };
    const time = {
      now: () => this.clock.nowMs,
      after: (ms: number, act: () => void) => this.clock.timer(ms, act),
      random: () => this.#random.below(1e6) / 1e6,
    };
    const state = { ask, progress: this.#progress };
    const deps = { state, cluster: { execute }, time, own, ownRole: () => 'writer' };
    return new LeaseExpirer({ ...deps, log: () => undefined } as unknown as LeaseExpirerDeps);
  }

  #end({ lease, renewed }: Lease): number[] {
    const found = this.leases[Number(lease) - 1]!;
    if (found.renewed !== renewed || found.endedMs < Infinity) return [];
    found.endedMs = this.clock.nowMs;
    return [1, 0];
  }

  async #hold(lease: Lease): Promise<void> {
    const sleep = (ms: number): Promise<void> => new Promise((end) => this.clock.after(ms, end));
    const renew = (): void => {
      if (lease.endedMs < Infinity) return;
      [lease.renewed, lease.renewedMs] = [this.#progress.applied, this.clock.nowMs];
    };
    let endMs = -Infinity;
    do {
      const next = sleep((lease.ttl * 1_000) / 3);
      if (this.#situation.isBusy === true && endMs - this.clock.nowMs >= SPARE_MS)
        await sleep(RENEWAL_WAIT_MS);
      const sentMs = this.clock.nowMs;
      await this.#write(renew).then(
        () => {
          endMs = sentMs + lease.ttl * 1_000;
          return next;
        },
        () => sleep(500),
      );
    } while (lease.isKept && lease.endedMs === Infinity);
  }

  #write<T>(act: () => T, timeoutMs?: number): Promise<T> {
    const { roundTripMs = 2, writeMs = 2.5 * roundTripMs } = this.#situation;
    const apply = (): T => {
      this.#progress.applied++;
      return act();
    };
    return this.#call(writeMs, true, apply, timeoutMs);
  }

  /** A call that times out still takes effect later. */
  #call<T>(
    ms: number,
    meetsOutage: boolean,
    act: () => T,
    timeoutMs = CALL_TIMEOUT_MS,
  ): Promise<T> {
    const { clock } = this;
    const outage = meetsOutage ? this.#situation.outage : null;
    return new Promise((resolve, reject) => {
      const stop = clock.timer(timeoutMs, () => reject(etcdError('timed-out')));
      const arrive = (): void => {
        if (outage && clock.nowMs >= outage.atMs) {
          const waitMs =
            outage.forMs - ((clock.nowMs - outage.atMs) % (outage.everyMs ?? Infinity));
          if (waitMs > 0)
            return clock.after(waitMs + this.#random.below(outage.retryMs + 1), arrive);
        }
        const result = act();
        clock.after(ms / 2, () => {
          stop();
          resolve(result);
        });
      };
      clock.after(ms / 2, arrive);
    });
  }
}

function lateMsOf({ endedMs, renewedMs, ttl }: Lease): number {
  return endedMs - renewedMs - ttl * 1_000;
}

/** The bound of docs/etcd.md. An outage lasts until the calls that it has delayed arrive. */
function lateMsMax({ roundTripMs = 2, outage }: Situation): number {
  return 3_000 + 10 * roundTripMs + (outage ? outage.forMs + outage.retryMs + 12_000 : 0);
}

const outages = fc
  .record({
    atMs: fc.integer({ min: 3_000, max: 20_000 }),
    forMs: fc.oneof(fc.integer({ min: 500, max: 6_000 }), fc.integer({ min: 500, max: 40_000 })),
    retryMs: fc.constantFrom(200, 1_000, 5_000),
    stopsReads: fc.boolean(),
  })
  .map((outage) => ({ ...outage, retryMs: Math.min(outage.retryMs, outage.forMs) }));

const situations = fc.record({
  seed: fc.nat(),
  roundTripMs: fc.integer({ min: 0, max: 300 }),
  kept: fc.array(fc.constantFrom(2, 3, 4, 5, 7, 10, 15, 30, 60), { maxLength: 3 }),
  left: fc.array(fc.integer({ min: 2, max: 60 }), { minLength: 1, maxLength: 2 }),
  outage: fc.option(outages, { freq: 4 }),
  writerAtMs: fc.constantFrom(0, undefined),
  isBusy: fc.boolean(),
});

test('W6: at any distance and in any outage, a renewed lease lives, and another ends soon after its TTL', async () => {
  await fc.assert(
    fc.property(situations, async (situation) => {
      const table = await new LeaseTable(situation).runUntil(140_000);
      expect(Math.min(...table.leases.map(lateMsOf))).toBeGreaterThanOrEqual(0);
      expect(Math.max(...table.lateMs)).toBeLessThanOrEqual(lateMsMax(situation));
      // The limit of W6: a short outage can go unnoticed, and end a short lease.
      const isShort = (situation.outage?.forMs ?? Infinity) < 5_000;
      expect(table.lost.filter((ttl) => ttl >= 10 || !isShort)).toEqual([]);
    }),
    { numRuns: sized(200, 5_000) },
  );
});

test.for([
  { seed: 451, roundTripMs: 16, atMs: 15_551, forMs: 5_465, retryMs: 5_000 },
  { seed: 1_331, roundTripMs: 59, atMs: 14_672, forMs: 4_114, retryMs: 4_114 },
  { seed: 1_483, roundTripMs: 286, atMs: 14_551, forMs: 4_985, retryMs: 4_985 },
])(
  'W6: a renewal that is repeated late saves its lease after a stall too short for the grace: %o',
  async ({ seed, roundTripMs, ...stall }) => {
    const outage = { ...stall, stopsReads: false };
    const situation = { seed, roundTripMs, kept: [10, 10, 10, 10], writerAtMs: 0, outage };
    expect((await new LeaseTable(situation).runUntil(40_000)).lost).toEqual([]);
  },
);

test('W6: at 150 ms, a lease of a day ends in time', async () => {
  const situation = { roundTripMs: 150, left: [86_400], servers: 1 };
  const [lateMs] = (await new LeaseTable(situation).runUntil(86_410_000)).lateMs;
  expect(lateMs).toBeGreaterThanOrEqual(0);
  expect(lateMs).toBeLessThanOrEqual(lateMsMax(situation));
});

test.for([4_000, 8_000, 20_000, 100_000])(
  'W6: after %i ms without a quorum, a lease has the time that it had before, and reports it',
  async (forMs) => {
    for (const atMs of [5_000, 20_000, 30_000]) {
      const outage = { atMs, forMs, retryMs: 0, stopsReads: true };
      const table = await new LeaseTable({ left: [30], outage }).runUntil(atMs);
      const [lease, expirer] = [table.leases[0]!, table.expirers[0]!];
      const hadMs = lease.renewedMs + 30_000 - atMs;
      const reported = expirer.remainingTtl(lease);
      await table.runUntil(atMs + forMs + 1_100);
      expect(expirer.remainingTtl(lease)).toBeGreaterThanOrEqual(reported - 2);
      await table.runUntil(atMs + forMs + 60_000);
      expect(lease.endedMs - atMs - forMs).toBeGreaterThanOrEqual(hadMs);
    }
  },
);

test('W6: leases that are renewed cost no command, and an expiry costs a few', async () => {
  const kept = await new LeaseTable({ kept: [10, 60] }).runUntil(200_000);
  expect([kept.lost, kept.emptyCommands]).toEqual([[], 0]);
  const left = await new LeaseTable({ left: [60] }).runUntil(200_000);
  expect(left.emptyCommands).toBeGreaterThan(0);
  expect(left.emptyCommands).toBeLessThan(15);
});

test.for<[string, Situation]>([
  ['every write takes 8 s', { writeMs: 8_000, writerAtMs: 0 }],
  [
    'writes stall for 4 s of every 6',
    { outage: { atMs: 3_000, forMs: 4_000, everyMs: 6_000, retryMs: 200, stopsReads: false } },
  ],
  ['empty commands are forbidden', { onEmpty: () => Promise.reject(etcdError('forbidden')) }],
  ['empty commands find no space', { onEmpty: () => Promise.reject(etcdError('no-space')) }],
  [
    'empty commands get no answer, but other writes begin',
    { onEmpty: () => new Promise(() => undefined), writerAtMs: 35_000 },
  ],
])('W6: a lease ends although %s', async ([, situation]) => {
  const [lateMs] = (await new LeaseTable({ ...situation, left: [30] }).runUntil(100_000)).lateMs;
  expect(lateMs).toBeGreaterThanOrEqual(0);
  expect(lateMs).toBeLessThan(30_000);
});

test.for(['busy', 'timed-out'] as const)(
  'W6: a renewed lease outlives a stall in which empty commands fail as %s',
  async (error) => {
    const outage = { atMs: 5_000, forMs: 60_000, retryMs: 1_000, stopsReads: false };
    const onEmpty = (): Promise<never> => Promise.reject(etcdError(error));
    const table = await new LeaseTable({ kept: [10], outage, onEmpty }).runUntil(30_000);
    // The count has stopped, so no `end` waits to overtake the renewal.
    expect(table.expirers[0]!.remainingTtl(table.leases[0]!)).toBeGreaterThan(0);
    expect((await table.runUntil(100_000)).lost).toEqual([]);
  },
);
