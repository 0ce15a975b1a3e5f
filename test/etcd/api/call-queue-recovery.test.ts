/** W24: the queue recovers from a pause under any load that it served before, in simulated time. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { Random } from '../../../src/base/random.ts';
import { CallQueue } from '../../../src/etcd/api/state/call-queue.ts';
import { REAL_SERVER_CLOCK } from '../../../src/etcd/api/state/clock.ts';

/** A server that runs `slots` calls at a time. Each takes up to `serviceMs`. */
class PausableServer {
  nowMs = 0;
  pausedUntilMs = 0;
  readonly #timers = new Map<number, (() => void)[]>();
  readonly #random = new Random(1);
  readonly #queue: CallQueue;
  readonly #serviceMs: number;

  constructor(slots: number, serviceMs: number) {
    const every = (ms: number, callback: () => void): (() => void) => {
      let isStopped = false;
      const tick = (): void => {
        callback();
        if (!isStopped) this.after(ms, tick);
      };
      this.after(ms, tick);
      return () => void (isStopped = true);
    };
    this.#queue = new CallQueue(() => slots, {
      ...REAL_SERVER_CLOCK,
      now: () => this.nowMs,
      every,
    });
    this.#serviceMs = serviceMs;
  }

  after(ms: number, callback: () => void): void {
    const atMs = this.nowMs + Math.max(1, Math.ceil(ms));
    this.#timers.set(atMs, [...(this.#timers.get(atMs) ?? []), callback]);
  }

  async run(ms: number): Promise<void> {
    for (const endMs = this.nowMs + ms; this.nowMs < endMs; this.nowMs++)
      for (const callback of this.#timers.get(this.nowMs) ?? []) await Promise.resolve(callback());
  }

  call(
    connection: object | undefined,
    deadlineMs: number,
    onEnd: (isAnswered: boolean) => void,
  ): void {
    const caller = { connection, isOver: false };
    const end = (isAnswered: boolean): void => {
      if (!caller.isOver) this.after(1, () => onEnd(isAnswered));
      caller.isOver = true;
    };
    const work = (): void => {
      const workMs = this.#random.between(Math.ceil(0.8 * this.#serviceMs), this.#serviceMs);
      this.after(Math.max(0, this.pausedUntilMs - this.nowMs) + workMs, () => {
        this.#queue.leave(caller);
        end(true);
      });
    };
    if (deadlineMs < Infinity) this.after(deadlineMs, () => end(false));
    Promise.resolve(this.#queue.enter(caller)).then(work, () => end(false));
  }
}

const program = fc.record({
  workers: fc.integer({ min: 1, max: 100 }),
  connections: fc.constantFrom(1, 1, 3, 100),
  /** The deadline, in percent of the longest latency before the pause. */
  deadlinePercent: fc.integer({ min: 110, max: 1_000 }),
});
const load = fc.record({
  programs: fc.array(program, { minLength: 1, maxLength: 3 }),
  slots: fc.constantFrom(2, 8, 32),
  serviceMs: fc.integer({ min: 10, max: 100 }),
  pauseMs: fc.integer({ min: 100, max: 5_000 }),
});

test('W24: a load that had no failure before a pause has none a few deadlines after it', async () => {
  await fc.assert(
    fc.property(load, async ({ programs, slots, serviceMs, pauseMs }) => {
      const server = new PausableServer(slots, serviceMs);
      let failures = 0;
      const running = programs.map(({ workers, connections, deadlinePercent }) => {
        const own = { deadlinePercent, deadlineMs: Infinity, longestMs: 0 };
        const pool = Array.from({ length: connections }, () => ({}));
        const work = (worker: number, sinceMs = server.nowMs): void =>
          server.call(pool[worker % connections], own.deadlineMs, (isAnswered) => {
            own.longestMs = Math.max(own.longestMs, server.nowMs - sinceMs);
            if (!isAnswered) failures++;
            work(worker);
          });
        for (let worker = 0; worker < workers; worker++) server.after(1, () => work(worker));
        return own;
      });
      await server.run(serviceMs * (5 + 1_000 / slots));
      // A call may also wait for the work of callers that have left.
      for (const own of running)
        own.deadlineMs = serviceMs + (own.longestMs * own.deadlinePercent) / 100;
      const deadlineMs = Math.max(250, ...running.map((own) => own.deadlineMs));
      fc.pre(deadlineMs < 7_000);
      await server.run(2 * deadlineMs);
      fc.pre(failures === 0);
      server.pausedUntilMs = server.nowMs + pauseMs;
      await server.run(pauseMs + 4 * deadlineMs);
      failures = 0;
      await server.run(3 * deadlineMs);
      expect(failures).toBe(0);
    }),
    { numRuns: 20 },
  );
});

test.for([
  [1.25, 97],
  [1.5, 97],
  [2, 97],
  [3, 98],
] as const)(
  'W24: at %d times the capacity, %i percent of it are answered in time',
  async ([factor, percent]) => {
    const server = new PausableServer(9, 100);
    let answered = 0;
    for (let atMs = 0; atMs < 25_000; atMs += 10 / factor)
      server.after(atMs, () =>
        server.call(undefined, 1_000, (isAnswered) => (answered += Number(isAnswered))),
      );
    await server.run(5_000);
    answered = 0;
    await server.run(20_000);
    expect(answered / 20).toBeGreaterThanOrEqual(percent);
  },
);

test('W24: a program that gives up during its work keeps no other from recovering', async () => {
  const server = new PausableServer(8, 100);
  let failures = 0;
  const work = (isAnswered = true): void => {
    failures += Number(!isAnswered);
    server.call(undefined, 1_000, work);
  };
  for (let worker = 0; worker < 50; worker++) server.after(11 * worker, work);
  for (let atMs = 5_000; atMs < 20_000; atMs += 500)
    server.after(atMs, () => server.call({}, 85, () => undefined));
  server.pausedUntilMs = 2_000;
  await server.run(10_000);
  expect(failures).toBeGreaterThan(0);
  failures = 0;
  await server.run(10_000);
  expect(failures).toBe(0);
});
