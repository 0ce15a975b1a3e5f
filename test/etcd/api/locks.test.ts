/** W25: locks under retries and cancellations, and the server's copy of their queues. */
import * as fc from 'fast-check';
import { expect, onTestFinished, test, vi } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { CALL_CANCELLED, etcdError } from '../../../src/etcd/api/errors.ts';
import {
  CALL_TIMEOUT_MS,
  raceWithTimeout,
  REAL_SERVER_CLOCK,
} from '../../../src/etcd/api/state/clock.ts';
import { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';
import { EtcdServicesFixture, nextTurn, TestCaller, turnsUntil, upTo } from './services-fixture.ts';

const name = Buffer.from('l');
const keyOf = (lease: number): Buffer => Buffer.from(`l/${lease}`);

/** A call of `Lock`. Its outcome is 'waits', 'holds' or the text of its error. */
function lock(server: EtcdServicesFixture, lease: number) {
  const call = { caller: new TestCaller(), outcome: 'waits' };
  server.call('lock', { name, lease }, call.caller).then(
    () => (call.outcome = 'holds'),
    (error: Error) => (call.outcome = error.message),
  );
  return call;
}

async function turns(count = 20): Promise<void> {
  for (let turn = 0; turn < count; turn++) await nextTurn();
}

/** The keys in the queue, oldest first. */
async function queueAt({ node }: EtcdServicesFixture): Promise<readonly string[]> {
  const keys = { isRange: true, start: Buffer.from('l/'), end: Buffer.from('l0') } as const;
  const page = { at: null, limit: 100, withValues: false, isCounting: false, resume: null };
  const answer = await node.ask({ type: 'range', keys, ...page });
  const writes = answer.type === 'range' ? answer.writes : [];
  return writes
    .toSorted((a, b) => a.created - b.created)
    .map(({ key }) => Buffer.from(key).toString());
}

/** Lease 1 holds the lock, and lease 2 waits. */
async function contended() {
  const server = await EtcdServicesFixture.open();
  await server.grantAll([1, 2]);
  await server.call('lock', { name, lease: 1 });
  const waiter = lock(server, 2);
  await turns();
  return Object.assign(server, { waiter });
}

test('W25: a retry keeps the position of a call that ends after it has begun', async () => {
  using server = await contended();
  await server.grantAll([3]);
  lock(server, 3);
  const retry = lock(server, 2);
  await turns();
  server.waiter.caller.leave();
  await turns();
  expect([retry.outcome, await queueAt(server)]).toEqual(['waits', ['l/1', 'l/2', 'l/3']]);
  retry.caller.leave();
  await turns();
  expect(await queueAt(server)).toEqual(['l/1', 'l/3']);
});

test('W25: a retry at another server keeps the key when the first call ends', async () => {
  using server = await contended();
  using other = new EtcdServicesFixture(server.node);
  const retry = lock(other, 2);
  await turns();
  server.waiter.caller.leave();
  await turns();
  expect([retry.outcome, await queueAt(server)]).toEqual(['waits', ['l/1', 'l/2']]);
  await server.call('unlock', { key: keyOf(1) });
  await turnsUntil(() => retry.outcome === 'holds');
});

test('W25: a waiter learns at once that its lease has ended', async () => {
  using server = await contended();
  await server.call('leaseRevoke', { ID: 2 });
  await turns();
  expect(server.waiter.outcome).toBe('etcdserver: the lease expired while waiting');
});

test('W25: a waiter whose key somebody deletes gets an error', async () => {
  using server = await contended();
  await server.call('deleteRange', { key: keyOf(2) });
  await turns();
  expect(server.waiter.outcome).toBe('etcdserver: the lease expired while waiting');
  expect(await queueAt(server)).toEqual(['l/1']);
});

test('W25: a waiter whose key is deleted gets the status of etcd, which clients do not retry', async () => {
  using server = await contended();
  await server.grantAll([3]);
  const failure = server.call('lock', { name, lease: 3 }).catch((error: unknown) => error);
  await turns();
  await server.call('deleteRange', { key: keyOf(3) });
  expect(await failure).toMatchObject({ status: 'UNKNOWN' });
});

test('W25: a holder keeps the lock if a further call with its lease fails', async () => {
  using server = await contended();
  const again = lock(server, 1);
  while (again.caller.writes < 2) await Promise.resolve();
  again.caller.leave();
  await turnsUntil(() => again.outcome !== 'waits');
  expect([again.outcome, await queueAt(server)]).toEqual([CALL_CANCELLED.message, ['l/1', 'l/2']]);
});

test.for([0, 1])(
  'W25: an abandoned key goes although it is first, with lease %i',
  async (lease) => {
    using server = await EtcdServicesFixture.open();
    await server.grantAll([1]);
    const gone = lock(server, lease);
    while (gone.caller.writes === 0) await Promise.resolve();
    gone.caller.leave();
    await turnsUntil(() => gone.outcome !== 'waits');
    expect(await queueAt(server)).toEqual([]);
  },
);

/** Another server, whose commands reach the cluster only after `resume` once it is paused. */
function slowServer({ node }: EtcdServicesFixture) {
  let resumed = Promise.resolve();
  const link = {
    commands: 0,
    resume: (): void => undefined,
    pause: (): void => void (resumed = new Promise((resolve) => (link.resume = resolve))),
  };
  // As in the real client, a command that has timed out may still be executed.
  const propose: typeof node.client.propose = (command, options) => {
    link.commands++;
    const answer = resumed.then(() => node.client.propose(command));
    const timeoutMs = options?.timeoutMs ?? 0;
    return raceWithTimeout(REAL_SERVER_CLOCK, timeoutMs, answer, () => etcdError('timed-out'));
  };
  return Object.assign(new EtcdServicesFixture(node, { ...node.client, propose }), { link });
}

/** The leases up to `staying` are queued at the server. Further ones have cancelled at `slow`, which is paused. */
async function cancelBehind(
  server: EtcdServicesFixture,
  slow: ReturnType<typeof slowServer>,
  { staying, cancelling }: Readonly<Record<'staying' | 'cancelling', number>>,
): Promise<() => Promise<void>> {
  await server.grantAll(upTo(staying + cancelling));
  for (const lease of upTo(staying)) lock(server, lease);
  await turns();
  const calls = upTo(cancelling).map((at) => lock(slow, staying + at));
  await turns(100);
  slow.link.pause();
  slow.link.commands = 0;
  for (const { caller } of calls) caller.leave();
  await turns();
  return () => {
    slow.link.resume();
    return turnsUntil(() => calls.every(({ outcome }) => outcome !== 'waits'));
  };
}

test('W25: a late removal spares the key of a waiter whose retry has got the lock', async () => {
  using server = await EtcdServicesFixture.open();
  using slow = slowServer(server);
  const finishRemovals = await cancelBehind(server, slow, { staying: 1, cancelling: 1 });
  await server.call('unlock', { key: keyOf(1) });
  await server.call('lock', { name, lease: 2 });
  await finishRemovals();
  expect(await queueAt(server)).toEqual(['l/2']);
});

test.for([
  { cancelling: 64, unlocked: 2, left: 'l/1' },
  { cancelling: 1, unlocked: 1, left: 'l/2' },
  { cancelling: 64, unlocked: 1, left: 'l/2' },
])(
  'W25: $cancelling waiters that cancel leave the queue, although key $unlocked goes meanwhile',
  async ({ cancelling, unlocked, left }) => {
    using server = await EtcdServicesFixture.open();
    using slow = slowServer(server);
    const finishRemovals = await cancelBehind(server, slow, { staying: 2, cancelling });
    await server.call('unlock', { key: keyOf(unlocked) });
    await finishRemovals();
    expect(await queueAt(server)).toEqual([left]);
    expect(slow.link.commands).toBe(cancelling);
  },
);

test('W25: a call that its retry has overtaken leaves their key alone', async () => {
  using server = await contended();
  using slow = slowServer(server);
  slow.link.pause();
  const late = lock(slow, 2);
  await turns();
  late.caller.leave();
  slow.link.resume();
  await turnsUntil(() => late.outcome !== 'waits');
  expect([server.waiter.outcome, await queueAt(server)]).toEqual(['waits', ['l/1', 'l/2']]);
});

test('W25: a key that is created after its call has timed out is removed', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  onTestFinished(() => void vi.useRealTimers());
  using server = await EtcdServicesFixture.open();
  using slow = slowServer(server);
  await server.grantAll([1]);
  slow.link.pause();
  const late = lock(slow, 1);
  await vi.advanceTimersByTimeAsync(CALL_TIMEOUT_MS);
  expect(late.outcome).toBe('etcdserver: request timed out');
  await vi.advanceTimersByTimeAsync(5 * CALL_TIMEOUT_MS);
  slow.link.resume();
  await turns();
  expect([slow.link.commands, await queueAt(server)]).toEqual([2, []]);
});

test('W25: a retry queues again if a call that it has overtaken removes their key', async () => {
  using server = await contended();
  const retry = lock(server, 2);
  await turns();
  const overtaken = lock(server, 2);
  await turns();
  overtaken.caller.leave();
  await turns();
  expect([retry.outcome, await queueAt(server)]).toEqual(['waits', ['l/1', 'l/2']]);
});

test('W25: a late removal spares a key that its creator has got meanwhile', async () => {
  using server = await contended();
  using slow = slowServer(server);
  const other = lock(slow, 2);
  await turns();
  slow.link.pause();
  other.caller.leave();
  await server.call('unlock', { key: keyOf(1) });
  await turnsUntil(() => server.waiter.outcome === 'holds');
  slow.link.resume();
  await turnsUntil(() => other.outcome !== 'waits');
  expect(await queueAt(server)).toEqual(['l/2']);
});

test('W25: waiters go on after the node has replaced its state', async () => {
  using server = await contended();
  server.node.set({ statesInstalled: 1 });
  await turns();
  expect(server.waiter.outcome).toBe('waits');
  await server.call('unlock', { key: keyOf(1) });
  await turnsUntil(() => server.waiter.outcome === 'holds');
});

test('W25: a copy of a queue is not trusted in a later epoch, because the role may have hidden writes', async () => {
  const node = await MemoryNode.open();
  const known = { sealed: [], epoch: 1 };
  const ask = node.ask.bind(node);
  node.ask = async (query) => {
    const answer = await ask(query);
    return answer.type === 'history' && known.epoch === 2 ? { ...answer, writes: [] } : answer;
  };
  using server = new EtcdServicesFixture(node, { ...node.client, known });
  await server.grantAll([1, 2]);
  await server.call('unlock', await server.call('lock', { name, lease: 1 }));
  await turns();
  known.epoch = 2;
  await server.putAll(['l/1']);
  await turns();
  known.epoch = 3;
  const second = lock(server, 2);
  await turns();
  expect(second.outcome).toBe('waits');
});

test('W25: a free lock is granted while watches get no events', async () => {
  using server = await EtcdServicesFixture.open();
  const { node } = server;
  const ask = node.ask.bind(node);
  node.ask = (query) => (query.type === 'history' ? new Promise(() => undefined) : ask(query));
  await server.grantAll([1, 2]);
  await server.call('unlock', await server.call('lock', { name, lease: 1 }));
  expect(await server.call('lock', { name, lease: 2 })).toHaveProperty('key');
});

test.for(['lagging watches', 'a new epoch'] as const)(
  'W25: waiters keep their positions if a new call cannot read the queue again, after %s',
  async (cause) => {
    const node = await MemoryNode.open();
    const known = { sealed: [], epoch: 1 };
    using server = new EtcdServicesFixture(node, { ...node.client, known });
    await server.grantAll([1, 2, 3]);
    await server.call('lock', { name, lease: 1 });
    const waiter = lock(server, 2);
    await turns();
    const ask = node.ask.bind(node);
    node.ask = () => Promise.reject(etcdError('timed-out'));
    if (cause === 'a new epoch') known.epoch++;
    await expect(server.call('lock', { name, lease: 3 })).rejects.toThrow('request timed out');
    node.ask = ask;
    await turns();
    expect([waiter.outcome, await queueAt(server)]).toEqual(['waits', ['l/1', 'l/2']]);
    await server.call('unlock', { key: keyOf(1) });
    await expect.poll(() => waiter.outcome, { timeout: 5_000 }).toBe('holds');
  },
);

test.for([2n ** 63n - 1n, -(2n ** 63n)])('no leader has the revision %s', async (rev) => {
  using server = await contended();
  const leader = { name, key: keyOf(1), rev: `${rev}`, lease: 1 };
  await server.call('resign', { leader });
  await expect(server.call('proclaim', { leader })).rejects.toThrow('election: not leader');
  expect(await queueAt(server)).toEqual(['l/1', 'l/2']);
});

test('a name that is too long for any key is refused', async () => {
  using server = await EtcdServicesFixture.open();
  const request = { name: Buffer.alloc(limits.keyBytesMax, 0xff), lease: 1 };
  const refusal = etcdError('too-large');
  for (const method of ['leader', 'campaign', 'lock'])
    await expect(server.call(method, request)).rejects.toEqual(refusal);
  const ended = new Promise((end) => server.stream('observe', end, undefined, end)(request));
  expect(await ended).toEqual(refusal);
  const longest = { name: request.name.subarray(1) };
  await expect(server.call('leader', longest)).rejects.toThrow('election: no leader');
});

const step = fc.record({
  action: fc.constantFrom('retry', 'retry', 'unlock'),
  lease: fc.integer({ min: 1, max: 3 }),
  ticks: fc.nat({ max: 120 }),
});

test('W25: in any schedule of retries, a holder has the oldest key, and nobody is told that a living lease expired', async () => {
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 25, size: 'max' }), async (steps) => {
      using server = await EtcdServicesFixture.open();
      await server.grantAll(upTo(3));
      const calls = new Map<number, ReturnType<typeof lock>>();
      const unlock = async (lease: number): Promise<void> => {
        expect((await queueAt(server))[0]).toBe(`l/${lease}`);
        calls.delete(lease);
        await server.call('unlock', { key: keyOf(lease) });
      };
      for (const { action, lease, ticks } of steps) {
        const last = calls.get(lease);
        expect(last?.outcome ?? 'waits').toMatch(/waits|holds/u);
        if (last?.outcome !== 'holds') {
          last?.caller.leave();
          calls.set(lease, lock(server, lease));
        } else if (action === 'unlock') await unlock(lease);
        for (let tick = 0; tick < ticks; tick++) await (tick === 100 ? turns(3) : null);
      }
      while (calls.size > 0) {
        await turnsUntil(() => [...calls.values()].some(({ outcome }) => outcome !== 'waits'));
        for (const [lease, { outcome }] of calls) {
          expect(outcome).toMatch(/waits|holds/u);
          if (outcome === 'holds') await unlock(lease);
        }
      }
      expect(await queueAt(server)).toEqual([]);
    }),
    { numRuns: 40 },
  );
});
