/** C15: what `close` and `release` free, and how long they wait. */
import { expect, test } from 'vitest';
import type { TangaroaError } from '../../../src/client/errors.ts';
import { HOP_MS } from '../timed-cluster.ts';
import { KEY, LONG, startLockCluster, ttlMs } from './lock-cluster.ts';

const codeOf = (call: Promise<unknown>): Promise<string> =>
  call.then(
    () => 'done',
    (error: TangaroaError) => error.code,
  );

test.each(['aborted', 'closed'])(
  'C15: close undoes an acquisition that ends as %s after it was applied',
  async (code) => {
    const { sim, a, process, until, countKeys } = await startLockCluster();
    await until(a.put('session', ''));
    await until(a.delete('session'));
    sim.delay = ({ to }) => (to === process.id ? 400 : HOP_MS);
    const stop = new AbortController();
    const ended = codeOf(a.lock(KEY, { signal: stop.signal }));
    await sim.run(100);
    expect(await countKeys()).toBe(2);
    if (code === 'aborted') stop.abort();
    await until(a.close(), 2_200);
    expect([await ended, await countKeys()]).toEqual([code, 0]);
  },
);

test('C15: close finishes a release, but fails the calls before it, and keeps a held lock', async () => {
  const { a, b, until } = await startLockCluster();
  const [released] = await until(Promise.all([a.lock(KEY), a.lock('kept')]));
  const calls = [codeOf(a.put('unsent', '1')), codeOf(a.lock('kept'))];
  void released.release();
  const closed = a.close();
  calls.push(codeOf(a.put('late', '1')), codeOf(a.get('late', { consistency: 'local' })));
  await until(closed, 500);
  expect(await Promise.all(calls)).toEqual(['closed', 'closed', 'closed', 'closed']);
  const { items } = await until(b.scanPage());
  expect(items.map(({ key }) => Buffer.from(key).toString())).toEqual(['kept', 'kept#lock-token']);
});

test(
  'C15: close waits 2 s for a cluster that does not answer, and leaves no timer',
  LONG,
  async () => {
    const { sim, a, process, until, cutOff } = await startLockCluster();
    const lock = await until(a.lock(KEY));
    cutOff();
    const released = lock.release();
    await until(Promise.all([a.close(), a.close(), released]), 2_300);
    await sim.run(300);
    expect(process.timers.size).toBe(0);
  },
);

test('C15: the release of a lost lock returns after 2 s, and frees it later', LONG, async () => {
  const { sim, a, until, cutOff, countKeys } = await startLockCluster();
  const lock = await until(a.lock(KEY, { ttlMs: 60_000 }));
  cutOff(36_000);
  await sim.run(31_000);
  expect(lock.signal.aborted).toBe(true);
  await until(lock.release(), 2_200);
  expect(await countKeys()).toBe(2);
  await sim.run(20_000);
  expect(await countKeys()).toBe(0);
});

test('C15: a release waits 2 s without a quorum, but waits through an election', LONG, async () => {
  const { sim, a, until, countKeys } = await startLockCluster();
  const [first, second] = await until(Promise.all([a.lock(KEY), a.lock('second')]));
  sim.delay = () => 400;
  sim.kill(sim.leader!);
  const startedMs = sim.nowMs;
  await until(first.release());
  expect(sim.nowMs - startedMs).toBeGreaterThan(2_200);
  sim.delay = () => HOP_MS;
  expect(await countKeys()).toBe(2);
  sim.kill(sim.leader!);
  await sim.run(100);
  await until(second.release(), 2_300);
});

test('C15: 60 waiters of one client need about three commands each', LONG, async () => {
  const { a, until } = await startLockCluster();
  const executed = async (): Promise<number> =>
    (await until(a.status('n1'))).report.counters!.commands!;
  const before = await executed();
  const turns = Array.from({ length: 60 }, async () => (await a.lock(KEY, { ttlMs })).release());
  await until(Promise.all(turns));
  expect((await executed()) - before).toBeLessThan(60 * 4);
});

test('C15: a waiter that leaves the line blocks nobody behind it', LONG, async () => {
  const { sim, a, b, until, sleep } = await startLockCluster();
  const held = await until(b.lock(KEY));
  const stop = new AbortController();
  void sleep(700).then(() => stop.abort());
  const ends = [{ timeoutMs: 1_000 }, { signal: stop.signal }, {}, { timeoutMs: 400 }, {}].map(
    (options) => codeOf(a.lock(KEY, options).then((lock) => lock.release())),
  );
  await sim.run(2_000);
  await until(held.release());
  expect(await until(Promise.all(ends), 2_000)).toEqual([
    'locked',
    'aborted',
    'done',
    'locked',
    'done',
  ]);
});

test("C15: a client's line does not keep a distant client out", LONG, async () => {
  const { sim, a, b, process, until, sleep } = await startLockCluster();
  sim.delay = ({ from, to }) => (from === process.id || to === process.id ? 50 : HOP_MS);
  const work = async (): Promise<void> => {
    for (;;) {
      const lock = await b.lock(KEY);
      await sleep(300);
      await lock.release();
      await sleep(400);
    }
  };
  void work();
  await sim.run(900);
  expect(await until(codeOf(a.lock(KEY, { timeoutMs: 5_000 })))).toBe('done');
});
