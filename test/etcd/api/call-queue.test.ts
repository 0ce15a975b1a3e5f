/** W24: the order in which waiting calls begin, in simulated time. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { CallQueue, type CallQueueTicket } from '../../../src/etcd/api/state/call-queue.ts';
import { REAL_SERVER_CLOCK } from '../../../src/etcd/api/state/clock.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const WORK_MS = 10;

interface Call extends CallQueueTicket {
  readonly connection?: object;
  /** The caller leaves after this long, and the queue does not know that in advance. */
  readonly patienceMs?: number;
}

/** A server that does one piece of work at a time, 100 a second. */
function server() {
  const queue = new CallQueue(() => 1, REAL_SERVER_CLOCK);
  const counts = { executed: 0, answered: 0 };
  /** Resolves with the latency, or null if the call failed. */
  const call = async ({ connection, patienceMs = Infinity, ...ticket }: Call = {}) => {
    const sinceMs = performance.now();
    const caller = {
      connection,
      get isOver() {
        return performance.now() - sinceMs > patienceMs;
      },
    };
    try {
      await queue.enter(caller, ticket);
    } catch {
      return null;
    }
    counts.executed++;
    await new Promise((resolve) => setTimeout(resolve, WORK_MS));
    queue.leave(caller);
    if (caller.isOver) return null;
    counts.answered++;
    return performance.now() - sinceMs;
  };
  /** Offers three times the capacity. */
  const overload = async (ms: number, next: () => Call): Promise<void> => {
    for (let atMs = 0; atMs < ms; atMs += WORK_MS) {
      for (let at = 0; at < 3; at++) void call(next());
      await vi.advanceTimersByTimeAsync(WORK_MS);
    }
  };
  return { call, overload, counts };
}

async function settled<T>(result: Promise<T>): Promise<T> {
  await vi.advanceTimersByTimeAsync(10_000);
  return result;
}

test('W24: while nobody gives up, calls go in the order of arrival, however long they wait', async () => {
  const { call } = server();
  const latencies = await settled(Promise.all(Array.from({ length: 500 }, () => call())));
  expect(latencies).toEqual(latencies.map((_, at) => (at + 1) * WORK_MS));
  expect(vi.getTimerCount()).toBe(0);
});

test('W24: a call that ends or times out while it waits is not executed', async () => {
  const { call, counts } = server();
  const calls = [call(), call({ patienceMs: 5 }), call({ untilMs: performance.now() + 5 }), call()];
  expect(await settled(Promise.all(calls))).toEqual([10, null, null, 20]);
  expect(counts.executed).toBe(2);
});

test('W24: connections take turns', async () => {
  const { call } = server();
  for (let at = 0; at < 500; at++) void call();
  expect(await settled(call({ connection: {} }))).toBe(3 * WORK_MS);
});

test.for([
  ['one connection', (): Call => ({ patienceMs: 1_000 })],
  ['a connection for each call', (): Call => ({ patienceMs: 1_000, connection: {} })],
] as const)(
  'W24: under overload from %s, nearly all work is answered in time',
  async ([, next]) => {
    const { call, overload, counts } = server();
    await overload(3_000, next);
    counts.answered = 0;
    await overload(5_000, next);
    expect(counts.answered).toBeGreaterThan(475);
    await vi.advanceTimersByTimeAsync(300);
    expect(await settled(call(next()))).toBeLessThan(100);
  },
);

test('W24: under overload, patient callers and calls that have begun are not starved', async () => {
  const { call, overload } = server();
  const impatient = (): Call => ({ patienceMs: 500 });
  await overload(2_000, impatient);
  const [patient, begun] = [call(), call({ hasBegun: true })];
  await overload(5_000, impatient);
  expect(await patient).toBeLessThan(1_500);
  expect(await begun).toBeLessThanOrEqual(2 * WORK_MS);
});

test('W24: without an overload, a caller that leaves during its work changes no order', async () => {
  const { call, overload } = server();
  await overload(1_000, () => ({ patienceMs: 500 }));
  await vi.advanceTimersByTimeAsync(5_000);
  const calls = [call(), call(), call({ patienceMs: 2.5 * WORK_MS }), call(), call()];
  await vi.advanceTimersByTimeAsync(100);
  expect(await Promise.all(calls)).toEqual([10, 20, null, 40, 50]);
});
