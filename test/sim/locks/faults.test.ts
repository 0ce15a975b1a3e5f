/**
 * C15: locks under dying and faulty leaders, lost answers, and processes that share a client key.
 *
 * @module-tag long
 */
import { describe, expect, test, vi } from 'vitest';
import { clientError } from '../../../src/client/error-messages.ts';
import type { NodeId } from '../../../src/consensus/model/ids.ts';
import { QuorumTime } from '../../../src/replica/quorum-time.ts';
import { HOP_MS, requestDelay } from '../timed-cluster.ts';
import { KEY, startLockCluster, ttlMs } from './lock-cluster.ts';

describe.each(['tangaroa', 'raft'] as const)('%s', (protocol) => {
  test.each([0, 2, 4, 6])('the leader dies %i ms into each step', async (afterMs) => {
    const { sim, a, b, until, sleep, passes } = await startLockCluster({ protocol });
    const killLeader = async (): Promise<void> => {
      await sleep(afterMs);
      const leader = sim.leader as NodeId;
      sim.kill(leader);
      await sleep(4_000);
      sim.world.node(leader).start();
      await sleep(1_000);
    };
    const startMs = sim.nowMs;
    const [lock] = await until(Promise.all([a.lock(KEY, { ttlMs: 42_000 }), killLeader()]));
    const send = a.transaction.bind(a);
    const killedInRenewal = new Promise((resolve) => {
      a.transaction = (...args) => {
        a.transaction = send;
        resolve(killLeader());
        return send(...args);
      };
    });
    await until(killedInRenewal);
    expect([await passes(lock), lock.signal.aborted]).toEqual([true, false]);
    const [next] = await until(Promise.all([b.lock(KEY), lock.release(), killLeader()]));
    expect(next.token).toBeGreaterThan(lock.token);
    expect(sim.nowMs - startMs).toBeLessThan(30_000);
    expect(sim.elections).toBeGreaterThanOrEqual(3);
  });
});

describe.each(['applied', 'late', 'lost'] as const)('a write ends unknown, and is %s', (fate) => {
  test.each(['acquisition', 'renewal', 'release'] as const)('%s', async (step) => {
    const { sim, a, b, until, sleep, passes, countKeys } = await startLockCluster();
    const send = a.transaction.bind(a);
    let hasFailed = false;
    const failNext = (): void => {
      a.transaction = async (...args) => {
        a.transaction = send;
        if (fate === 'applied') await send(...args);
        // C6 lets no abandoned write follow a later one. Renewals and releases are safe even then.
        if (fate === 'late')
          void sleep(step === 'acquisition' ? 0 : 1_500).then(() => send(...args));
        await sleep(1);
        hasFailed = true;
        throw clientError('timeout', 'no answer', { outcome: 'unknown', retryable: true });
      };
    };
    const first = await until(b.lock(KEY));
    const waiting = a.lock(KEY, { ttlMs });
    await sim.run(200);
    if (step === 'acquisition') failNext();
    const [lock] = await until(Promise.all([waiting, first.release()]), 1_000);
    if (step === 'renewal') failNext();
    await sim.run(ttlMs);
    expect([await passes(lock), lock.signal.aborted]).toEqual([true, false]);
    if (step === 'release') failNext();
    const [next] = await until(Promise.all([b.lock(KEY), lock.release()]), 1_000);
    await sim.run(2_000);
    expect([await passes(lock), await passes(next), hasFailed]).toEqual([false, true, true]);
    await until(next.release());
    expect(await countKeys()).toBe(0);
  });
});

test.each(['request', 'reply'])('C15: an acquisition whose %s is late is undone', async (kind) => {
  const { sim, a, process, until, countKeys } = await startLockCluster();
  const endMs = sim.nowMs + 2_000;
  sim.delay = (hop) =>
    [hop.from, hop.to].includes(process.id) && hop.kind === kind
      ? Math.max(HOP_MS, endMs - hop.sentMs)
      : HOP_MS;
  const failed = until(a.tryLock(KEY, { timeoutMs: 500 }));
  await expect(failed).rejects.toMatchObject({ outcome: 'unknown' });
  await sim.run(4_000);
  expect(await countKeys()).toBe(0);
});

test('C15: a lock that has expired before its answer arrives is not returned', async () => {
  const { a, b, until, sleep, passes } = await startLockCluster();
  const send = a.transaction.bind(a);
  a.transaction = async (...args) => {
    a.transaction = send;
    const answer = await send(...args);
    await sleep(2 * ttlMs);
    return answer;
  };
  const next = sleep(100).then(() => b.lock(KEY));
  expect(await until(a.tryLock(KEY, { ttlMs }))).toBeNull();
  expect(await passes(await next)).toBe(true);
});

test('by default, a holder keeps its lock although each write is delayed by 7 s', async () => {
  const { sim, a, process, until, passes } = await startLockCluster();
  sim.delay = requestDelay(sim.world.nodeIds, ({ from }) => (from === process.id ? 7_000 : 0));
  const lock = await until(a.lock(KEY));
  await sim.run(70_000);
  expect([await passes(lock), lock.signal.aborted]).toEqual([true, false]);
});

describe("a leader that shifts the log's time (N2)", () => {
  /** The leader dates the acquisition as early as voters accept, less `marginMs`, and later entries as late. */
  async function shiftTime(ttl: number | undefined, marginMs = 100) {
    // A traitor does not adopt the quorum's time, and the other clocks are right.
    vi.spyOn(QuorumTime.prototype, 'correct').mockImplementation((now) => now);
    const cluster = await startLockCluster();
    const { sim, a, b, until } = cluster;
    const { clockDriftMs, requestTimeoutMs } = sim.world.genesis.configuration.parameters;
    const { clock } = sim.world.node(sim.leader as NodeId);
    const behindMs = clockDriftMs + requestTimeoutMs - marginMs;
    clock.skewMs = -behindMs;
    await sim.run(behindMs + 1_000);
    const acquiredMs = sim.world.wallMs();
    const lock = await until(a.lock(KEY, { ttlMs: ttl }));
    const { expiresAtMs = 0 } = await until(b.get(KEY));
    clock.skewMs = clockDriftMs - marginMs;
    return { ...cluster, lock, earlyMs: acquiredMs + (ttl ?? 60_000) - expiresAtMs, acquiredMs };
  }

  test('loses its term if it goes further than the other tests do', async () => {
    const { sim, earlyMs } = await shiftTime(undefined, -200);
    expect([sim.elections, earlyMs < 100]).toEqual([1, true]);
  });

  test('does not end a default lock whose holder renews it', async () => {
    const { sim, b, until, lock, passes } = await shiftTime(undefined);
    for (let second = 0; second < 70; second++) {
      expect(await until(b.tryLock(KEY))).toBeNull();
      await sim.run(1_000);
    }
    expect([await passes(lock), lock.signal.aborted, sim.elections]).toEqual([true, false, 0]);
  });

  test.each([
    [undefined, true],
    [45_000, true],
    [30_000, false],
  ])('ends a lock with ttlMs %s 21 s early; its signal aborts first: %s', async (ttl, isFirst) => {
    const { sim, b, until, sleep, lock, cutOff, passes, acquiredMs } = await shiftTime(ttl);
    const { signal } = lock;
    cutOff();
    const takeOver = async () => {
      for (; ; await sleep(100)) {
        const next = await b.tryLock(KEY);
        if (next !== null) return { next, wasAborted: signal.aborted, atMs: sim.world.wallMs() };
      }
    };
    const { next, wasAborted, atMs } = await until(takeOver());
    expect(Math.round((acquiredMs + (ttl ?? 60_000) - atMs) / 1_000)).toBe(21);
    expect([wasAborted, sim.elections]).toEqual([isFirst, 0]);
    expect([await passes(lock), await passes(next)]).toEqual([false, true]);
    expect(next.token).toBeGreaterThan(lock.token);
  });
});
