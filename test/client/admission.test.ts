/** C14: what a program sees of the window, and what faulty nodes can do to it. `test/sim/overload` has the loads. */
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { AdmissionWindow, type WaitingCall } from '../../src/client/admission.ts';
import type { TangaroaError } from '../../src/client/errors.ts';
import { clusterWithSession, type FakeCluster } from './fake-cluster.ts';

const LARGE = new Uint8Array(100_000);
const LOCAL = { consistency: 'local' } as const;

function windowAt() {
  const time = { nowMs: 0 };
  const window = new AdmissionWindow({ monotonicMs: () => time.nowMs });
  const call = (bytes: number, waitedMs = 0, timeoutMs = 3_000): WaitingCall => ({
    type: 'put',
    bytes: new Uint8Array(bytes),
    caller: { timeoutMs, deadlineMs: time.nowMs + timeoutMs - waitedMs },
  });
  /** Lets time pass in a program that does not block its event loop. */
  const pass = (ms: number): void => {
    for (const endMs = time.nowMs + ms; time.nowMs < endMs;)
      window.tick((time.nowMs = Math.min(endMs, time.nowMs + 25)));
  };
  /** Fills the window with calls of 1,000 bytes, and has them answered. Returns their number. */
  const roundTrip = (tookMs: number): number => {
    const one = call(1_000, 0, 30_000);
    const batches = [];
    while (window.hasRoom) batches.push(window.onSend([one]));
    pass(tookMs);
    for (const batch of batches.reverse()) window.onAnswer(batch, []);
    return batches.length;
  };
  return { time, window, call, pass, roundTrip };
}

/** Makes a node's links receive bytes without end, which never complete a frame. */
function trickle(cluster: FakeCluster, ...numbers: readonly number[]): void {
  for (const number of numbers)
    cluster.node(number).traffic = () => ({
      bufferedBytes: 0,
      receivedBytes: 100 * cluster.clock.monotonicMs(),
    });
}

describe('C14: the window', () => {
  test('skips calls with too little time left, and tries those with a chance if it is idle', () => {
    const { time, window, call } = windowAt();
    for (let i = 0; i < 2; i++) {
      const batch = window.onSend([call(10)]);
      time.nowMs += 200;
      window.onAnswer(batch, []);
    }
    const [hopeless, older, newer] = [call(9, 2_900), call(10, 2_780), call(11, 2_750)];
    const timely = call(12, 2_500);
    expect([...window.admit([older, newer, timely])]).toEqual([timely]);
    expect([...window.admit([hopeless, older, newer])]).toEqual([older, newer]);
    expect([...window.admit([hopeless])]).toEqual([hopeless]);
    window.onSend([timely]);
    expect([...window.admit([older, newer])]).toEqual([]);
    expect([...window.admit([older, newer], { calls: 2, bytes: 21 })]).toEqual([older, newer]);
  });

  test.each(['stall', 'pause'])('skips no call because one %s has delayed answers', (cause) => {
    const { time, window, call, pass, roundTrip } = windowAt();
    roundTrip(10);
    const batches = [10, 20_000].map((bytes) => window.onSend([call(bytes)]));
    if (cause === 'stall') pass(2_000);
    else time.nowMs += 2_000;
    for (const batch of batches) window.onAnswer(batch, []);
    const waiting = [call(10, 1_900), call(11)];
    expect([...window.admit(waiting)]).toEqual(waiting);
  });

  test('admits a call of any size when idle, whatever the latencies were', async () => {
    const latencies = fc.array(fc.integer({ min: 0, max: 60_000 }), { maxLength: 6 });
    await fc.assert(
      fc.property(latencies, fc.integer({ min: 1, max: 1_000_000 }), (tookMs, bytes) => {
        const { window, call, roundTrip } = windowAt();
        for (const ms of tookMs) roundTrip(ms);
        expect([...window.admit([call(bytes, 2_999)])]).toHaveLength(1);
      }),
      { numRuns: 30 },
    );
  });

  test('keeps the room of an abandoned batch for a bounded time', () => {
    const { time, window, call } = windowAt();
    let isLost = false;
    const batch = window.onSend([call(100_000, 0, 30_000)]);
    time.nowMs = 30_000;
    window.abandon(batch, () => (isLost = true));
    window.tick((time.nowMs = 33_999));
    expect([window.hasRoom, isLost]).toEqual([false, false]);
    window.tick((time.nowMs = 34_000));
    expect([window.hasRoom, isLost]).toEqual([true, true]);
  });

  test('shrinks below 8 KiB only for commands that take so long that they miss their deadlines', () => {
    const callsAfter = (tookMs: (calls: number) => number): number => {
      const { window, call, pass } = windowAt();
      let calls: readonly WaitingCall[] = [];
      for (let round = 0; round < 6; round++) {
        calls = [...window.admit(Array.from({ length: 1_000 }, () => call(32)))];
        const batch = window.onSend(calls);
        pass(tookMs(calls.length));
        window.onAnswer(batch, []);
      }
      return calls.length;
    };
    expect(callsAfter(() => 2_500)).toBe(1_000);
    expect(callsAfter((calls) => 100 * calls)).toBeLessThanOrEqual(30);
  });

  test('keeps the queue short after a call has expired in it, until the overload is over', () => {
    const { time, window, call, roundTrip } = windowAt();
    const { caller } = call(10);
    expect([window.onExpiry(caller), window.refuses(60_000, 3_000)]).toEqual([false, false]);
    roundTrip(3_000);
    expect(window.onExpiry(caller)).toBe(true);
    expect([window.refuses(4_095, 3_000), window.refuses(4_096, 30_000)]).toEqual([false, false]);
    for (const pauseMs of [0, 3_000, 3_000, 3_001]) {
      time.nowMs += pauseMs;
      expect(window.refuses(4_096, 3_000)).toBe(pauseMs <= 3_000);
    }
  });

  test('stays large after a stall', () => {
    const { roundTrip } = windowAt();
    roundTrip(10);
    expect(roundTrip(20_000)).toBeGreaterThan(500);
    expect(roundTrip(10)).toBeGreaterThan(500);
  });
});

describe('C14: a client', () => {
  test.each([
    ['put', 'timeout'],
    ['get', 'timeout'],
    ['local get', 'timeout'],
    ['get at a named node', 'unreachable'],
  ])('says that a %s was never sent because calls came too fast', async (kind, code) => {
    const { cluster, client } = await clusterWithSession();
    cluster.plan = (frame) => [1 + frame.length / 500];
    await cluster.until(client.put('large', LARGE));
    const timeoutMs = 1_000;
    const call = (): Promise<unknown> => {
      if (kind === 'put') return client.put('large', LARGE, { timeoutMs });
      if (kind === 'get') return client.get('large', { timeoutMs });
      return client.get('large', {
        timeoutMs,
        ...LOCAL,
        node: kind === 'local get' ? undefined : 'n1',
      });
    };
    await cluster.until(call());
    const ordered = cluster.machine.bundles.length;
    const ends = await cluster.until(
      Promise.allSettled(Array.from({ length: kind === 'put' ? 400 : 2_000 }, call)),
    );
    const errors = ends.flatMap((end) =>
      end.status === 'rejected' ? [end.reason as TangaroaError] : [],
    );
    const unsent = errors.filter(({ message }) =>
      message.includes('came faster than they were answered'),
    );
    expect(ends[0]?.status).toBe('fulfilled');
    expect(unsent.length).toBeGreaterThan(0.9 * errors.length);
    for (const error of unsent)
      expect(error).toMatchObject({ code, outcome: 'not-applied', retryable: true });
    if (kind !== 'put') expect(cluster.machine.bundles).toHaveLength(ordered);
  });

  test('sends puts with equal timeouts in their order, whichever it skips', async () => {
    const { cluster, client, clock } = await clusterWithSession(undefined, { timeoutMs: 1_000 });
    cluster.plan = (frame) => [20 + frame.length / 50];
    const puts = [];
    for (let i = 0; i < 200; i++) {
      puts.push(client.put('k', new Uint8Array(2_000).fill(i)).catch(() => null));
      await clock.advance(5);
    }
    await cluster.until(Promise.all(puts));
    const sent = cluster.leader.requests
      .toSorted((a, b) => Number(a.statement.first - b.statement.first))
      .flatMap(({ commands }) => commands.map((bytes) => bytes[1_000]!));
    const numbers = [...new Set(sent)];
    expect(numbers).toEqual(numbers.toSorted((a, b) => a - b));
    expect(numbers.length).toBeLessThan(numbers.at(-1)!);
  });

  test('blames a stalled cluster, not the program, for calls that waited', async () => {
    const { cluster, client } = await clusterWithSession();
    await cluster.clock.advance(10);
    cluster.leader.stalls = true;
    const puts = [1, 2].map(() =>
      client.put('k', LARGE, { timeoutMs: 1_000 }).catch((error: unknown) => error),
    );
    const [sent, waiting] = await cluster.until(Promise.all(puts));
    expect(sent).toMatchObject({ code: 'timeout', outcome: 'unknown' });
    expect(waiting).toMatchObject({ code: 'timeout', outcome: 'not-applied' });
    expect(String(waiting)).toContain('too few nodes answered');
  });

  test('sends nothing behind an abandoned request until that is answered', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    cluster.leader.stalls = true;
    await cluster.failureOf(client.put('k', LARGE, { timeoutMs: 1_000 }));
    cluster.forgetRequests();
    const next = client.put('k', 'small');
    await clock.advance(300);
    expect(cluster.asked).toEqual([0, 0, 0, 0]);
    cluster.leader.stalls = false;
    cluster.goOn();
    await cluster.until(next, 50);
  });

  test('reads while writes fill their window, and while many watches wait', async () => {
    const { cluster, client } = await clusterWithSession();
    const watches = Array.from({ length: 100 }, (_, i) => client.watch(`w${i}`));
    await cluster.until(Promise.all(watches.map((watch) => watch.next())));
    for (const watch of watches) watch.next().catch(() => undefined);
    cluster.leader.stalls = true;
    for (let i = 0; i < 10; i++) client.put('k', LARGE).catch(() => undefined);
    await cluster.until(Promise.all([client.get('a'), client.get('a', LOCAL)]), 50);
    await client.close();
  });

  test('C4: gets past a censoring leader within a short timeout', async () => {
    const { cluster, client } = await clusterWithSession(undefined, { timeoutMs: 1_000 });
    const order = cluster.order.bind(cluster);
    cluster.order = (request) => {
      if (cluster.node(2).requests.some(({ digest }) => digest === request.digest)) order(request);
    };
    await expect(cluster.until(client.put('k', new Uint8Array(400_000)))).resolves.toBeDefined();
  });

  test('writes as soon as the nodes are back, although it has abandoned a large request', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    for (const node of cluster.nodes) node.stop();
    await cluster.failureOf(client.put('k', LARGE, { timeoutMs: 4_000 }));
    for (const node of cluster.nodes) node.start();
    await clock.advance(1_500);
    await expect(cluster.until(client.put('k', '1'), 50)).resolves.toBeDefined();
  });

  test.each([
    ['rounds of gets whose latency is over half of their timeout', 150, 500, 30, 6],
    ['a burst of gets over a long distance', 100, 1_000, 1_000, 1],
  ])('serves %s', async (_, delayMs, timeoutMs, count, rounds) => {
    const { cluster, client } = await clusterWithSession();
    cluster.plan = () => [delayMs];
    await cluster.until(client.put('a', '1'));
    for (let round = 0; round < rounds; round++) {
      const gets = Array.from({ length: count }, () => client.get('a', { timeoutMs }));
      expect(await cluster.until(Promise.all(gets))).toHaveLength(count);
    }
  });

  test('keeps its window after one impatient call', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    const { windowBytes } = client;
    cluster.plan = () => [100];
    await cluster.failureOf(client.put('a', '1', { timeoutMs: 100 }));
    await clock.advance(5_000);
    expect(client.windowBytes).toBe(windowBytes);
  });

  test('keeps its window after a small call that got no answer', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    const { windowBytes } = client;
    cluster.leader.stalls = true;
    await cluster.failureOf(client.put('a', '1', { timeoutMs: 1_000 }));
    await clock.advance(5_000);
    expect(client.windowBytes).toBe(windowBytes);
  });

  test('keeps its window while the cluster is down', async () => {
    const { cluster, client } = await clusterWithSession();
    const { windowBytes } = client;
    for (const number of [3, 4]) cluster.node(number).stop();
    cluster.leader.stalls = true;
    for (let i = 0; i < 5; i++)
      await cluster.failureOf(client.put('k', LARGE, { timeoutMs: 2_000 }));
    expect(client.windowBytes).toBe(windowBytes);
  });

  test('takes a large burst again once its queue has emptied', async () => {
    const { cluster, client } = await clusterWithSession(undefined, { timeoutMs: 1_000 });
    const first = client.put('k', LARGE);
    const behind = Promise.allSettled([client.put('k', LARGE), client.put('k', LARGE)]);
    cluster.plan = () => [200];
    await cluster.until(first);
    cluster.leader.stalls = true;
    cluster.plan = () => [1];
    expect((await cluster.until(behind)).at(-1)).toMatchObject({
      reason: { message: expect.stringContaining('came faster') as string },
    });
    cluster.leader.stalls = false;
    cluster.goOn();
    const burst = Array.from({ length: 4_100 }, () => client.put('k', '1'));
    expect(await cluster.until(Promise.all(burst))).toHaveLength(4_100);
  });

  test('sends the calls that have waited through a long election', async () => {
    const { cluster, client, clock } = await clusterWithSession(undefined, { timeoutMs: 3_000 });
    cluster.plan = () => [50];
    const puts = [];
    for (let atMs = 0; atMs < 4_000; atMs += 20) {
      cluster.leader.stalls = atMs >= 600 && atMs < 3_000;
      if (atMs === 3_000) cluster.goOn();
      for (let i = 0; i < 4; i++) puts.push(client.put('k', new Uint8Array(1_000)));
      await clock.advance(20);
    }
    expect(await cluster.until(Promise.all(puts))).toHaveLength(800);
  });

  test('C5: leaves the log enough time for a get that two voters ignore', async () => {
    const { cluster, client } = await clusterWithSession(undefined, { timeoutMs: 1_000 });
    cluster.plan = () => [100];
    cluster.mute(3, 4);
    expect((await cluster.until(client.get('a'))).text()).toBe('1');
  });

  test('C4: repeats a large request within two seconds, although the leader trickles bytes', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    trickle(cluster, 1);
    cluster.mute(1);
    cluster.leader.stalls = true;
    client.put('k', new Uint8Array(1_000_000)).catch(() => undefined);
    await clock.advance(2_000);
    expect(Math.min(...cluster.asked.slice(1))).toBeGreaterThan(0);
    await client.close();
  });
});

describe('C5: while bytes of large frames arrive', () => {
  test('a local read is not repeated during the first half of its time, and then it is', async () => {
    const { cluster, client, clock } = await clusterWithSession();
    const node = cluster.node(2);
    await clock.advance(100);
    trickle(cluster, 2);
    cluster.plan = () => [1];
    cluster.mute(2);
    const before = node.reads.length;
    client.get('a', { ...LOCAL, node: 'n2', timeoutMs: 10_000 }).catch(() => undefined);
    await clock.advance(4_900);
    expect(node.reads.length - before).toBe(1);
    await clock.advance(200);
    expect(node.reads.length - before).toBe(2);
    await client.close();
  });

  test.each([
    [[1], 'goes through the log'],
    [[1, 2], 'keeps waiting'],
  ])('from the voters %j, an unanswered poll %s', async (numbers, what) => {
    const { cluster, client, clock } = await clusterWithSession();
    trickle(cluster, ...numbers);
    cluster.mute(1, 2, 3, 4);
    client.get('a').catch(() => undefined);
    // A silent poll is repeated first, and ordered after half of the caller's time.
    await clock.advance(15_500);
    expect(Math.max(...cluster.asked) === 0).toBe(what === 'keeps waiting');
    await client.close();
  });
});
