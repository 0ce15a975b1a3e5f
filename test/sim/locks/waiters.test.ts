/** C15: how clients wait for a lock, and give up. */
import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';
import { clientError } from '../../../src/client/error-messages.ts';
import type { TangaroaError } from '../../../src/client/errors.ts';
import { HOP_MS } from '../timed-cluster.ts';
import { KEY, LONG, startLockCluster, ttlMs } from './lock-cluster.ts';

test('C15: a second lock of one client waits, but only for the same key', async () => {
  const { a, until } = await startLockCluster();
  const [first] = await until(Promise.all([a.lock(KEY), a.lock(`${KEY}/2`)]));
  await expect(until(a.lock(KEY, { timeoutMs: 300 }))).rejects.toMatchObject({
    code: 'locked',
    call: `lock "${KEY}"`,
  });
  const [second] = await until(Promise.all([a.lock(KEY), first.release()]), 1_000);
  expect(second.token).toBeGreaterThan(first.token);
});

test('C15: 20 contenders lose no update, and their tokens rise', LONG, async () => {
  const { others, until, b } = await startLockCluster({ clients: 20 });
  const tokens: bigint[] = [];
  const contenders = others.map(async (client) => {
    await using lock = await client.lock(KEY);
    tokens.push(lock.token);
    const count = Number((await client.get('count')).text());
    await client.put('count', String(count + 1));
  });
  await until(Promise.all(contenders), 20_000);
  expect((await until(b.get('count'))).text()).toBe('20');
  expect(tokens.filter((token, at) => token <= (tokens[at - 1] ?? 0n))).toEqual([]);
});

test('a key that holds data is refused, also if it gets that during the wait', LONG, async () => {
  const { sim, a, b, until } = await startLockCluster();
  await until(b.lock(KEY));
  const waiting = Promise.allSettled([a.lock(KEY)]);
  await sim.run(200);
  await until(b.put(KEY, 'data'));
  expect(await until(waiting, 1_000)).toMatchObject([{ reason: { code: 'wrong-type' } }]);
  await expect(until(a.tryLock(KEY))).rejects.toMatchObject({ code: 'wrong-type' });
  expect((await until(a.get(KEY))).text()).toBe('data');
});

test('a wait that runs out of time fails with `locked`, also during an attempt', LONG, async () => {
  const { sim, a, until, sleep } = await startLockCluster();
  sim.delay = () => 10;
  const codes = new Set<string>();
  const contend = async (_: unknown, at: number): Promise<void> => {
    await sleep(7 * at);
    await a.lock(KEY, { timeoutMs: 1_000 }).then(
      (lock) => lock.release(),
      ({ code }: TangaroaError) => codes.add(code),
    );
  };
  await until(Promise.all(Array.from({ length: 60 }, contend)));
  expect([...codes]).toEqual(['locked']);
});

test.each([undefined, 60_000])('an abort leaves nothing: timeoutMs %s', LONG, async (timeoutMs) => {
  const { sim, a, b, process, until, sleep, countKeys } = await startLockCluster();
  const outcomes = new Set<string>();
  for (let afterMs = 0; afterMs < 180; afterMs += afterMs < 20 || afterMs > 95 ? 1 : 15) {
    const first = await until(b.lock(KEY));
    const stop = new AbortController();
    const waiting = a.lock(KEY, { signal: stop.signal, timeoutMs }).then(
      (lock) => lock.release().then(() => 'acquired'),
      ({ code, outcome }: TangaroaError) => `${code} ${outcome}`,
    );
    const freed = sleep(30).then(() => first.release());
    const aborted = sleep(afterMs).then(() => stop.abort());
    outcomes.add((await until(Promise.all([waiting, freed, aborted])))[0]);
    await sim.run(100);
    expect(await countKeys()).toBe(0);
    expect(getEventListeners(stop.signal, 'abort')).toEqual([]);
  }
  expect([...outcomes].sort()).toEqual(['aborted not-applied', 'aborted unknown', 'acquired']);
  await a.close();
  expect(process.timers.size).toBe(0);
});

test('C15: a waiter outlasts an outage, in which the holder loses the lock', LONG, async () => {
  const { sim, a, b, until } = await startLockCluster();
  const first = await until(b.lock(KEY, { ttlMs }));
  const waiting = a.lock(KEY);
  await sim.run(500);
  const down = sim.world.nodeIds.slice(0, 2);
  for (const id of down) sim.kill(id);
  await sim.run(70_000);
  expect(first.signal.reason).toMatchObject({ code: 'lock-lost' });
  for (const id of down) sim.world.node(id).start();
  expect((await until(waiting)).token).toBeGreaterThan(first.token);
});

test('a waiter gives up if each answer takes a third of the TTL', LONG, async () => {
  const { sim, a, b, process, until, countKeys } = await startLockCluster();
  const first = await until(b.lock(KEY));
  const waiting = Promise.allSettled([a.lock(KEY, { ttlMs: 5_000 })]);
  await sim.run(500);
  sim.delay = ({ from, to }) => (from === process.id || to === process.id ? 900 : HOP_MS);
  const [[result]] = await until(Promise.all([waiting, first.release()]), 45_000);
  expect(result).toMatchObject({
    reason: { code: 'lock-lost', message: expect.stringContaining('raise ttlMs') as string },
  });
  expect(await countKeys()).toBe(0);
});

test('a waiter pauses after a call that fails at once', LONG, async () => {
  const { sim, a, b, until } = await startLockCluster();
  const first = await until(b.lock(KEY));
  const waiting = a.lock(KEY);
  await sim.run(200);
  const working = { watch: a.watch.bind(a), transaction: a.transaction.bind(a) };
  let calls = 0;
  const full = (): never => {
    if (++calls > 100) throw new Error('the waiter spins');
    throw clientError('overloaded', 'full', { retryable: true });
  };
  Object.assign(a, { watch: full, transaction: async () => full() });
  await until(first.release());
  await sim.run(1_000);
  Object.assign(a, working);
  await until(waiting, 1_000);
  expect(calls).toBeGreaterThan(1);
});
