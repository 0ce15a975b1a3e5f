/** W23, W24: what a server sends to a cluster that is slower than its programs. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { limits } from '../../../src/base/limits.ts';
import { ActiveCalls } from '../../../src/etcd/api/active-calls.ts';
import { LeaseExpirer } from '../../../src/etcd/api/lease/expirer.ts';
import type { ClusterClient } from '../../../src/etcd/api/ports.ts';
import { REAL_SERVER_CLOCK, sleepOnClock } from '../../../src/etcd/api/state/clock.ts';
import { CommandProposer } from '../../../src/etcd/api/state/proposer.ts';
import {
  decodeEtcdCommand,
  encodeEtcdCommand,
  type UnsplitEtcdCommand,
} from '../../../src/etcd/machine/command.ts';
import { put, txn } from '../../../scripts/lib/fixtures/etcd-machine.ts';
import { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';
import { EtcdServicesFixture, nextTurn, TestCaller, turnsUntil, upTo } from './services-fixture.ts';

const WINDOW_BYTES = 8_192;
const BULK = { key: Buffer.from('bulk'), value: Buffer.alloc(1_000) };
/** One and a half windows. */
const BULK_OUTSTANDING = 12;

/** A cluster that executes nothing while it is paused. As the real client does, it keeps the order of commands. */
class PausedCluster implements ClusterClient {
  readonly windowBytes = WINDOW_BYTES;
  readonly read: ClusterClient['read'];
  /** The types of the commands that it was given. */
  readonly sent: string[] = [];
  readonly #inner: ClusterClient;
  #resumed = Promise.resolve();
  resume: () => void = () => undefined;

  constructor({ client }: MemoryNode) {
    this.#inner = client;
    this.read = (query) => client.read(query);
  }

  pause(): void {
    this.sent.length = 0;
    this.#resumed = new Promise((resolve) => (this.resume = resolve));
  }

  async propose(command: Uint8Array): ReturnType<ClusterClient['propose']> {
    const decoded = decodeEtcdCommand(command, 3);
    this.sent.push(decoded.ok ? decoded.value.type : '');
    await this.#resumed;
    return this.#inner.propose(command);
  }
}

async function open() {
  const node = await MemoryNode.open();
  const cluster = new PausedCluster(node);
  return Object.assign(new EtcdServicesFixture(node, cluster), { cluster });
}

test('W23: a renewal passes the writes that wait', async () => {
  using server = await open();
  const { cluster } = server;
  await server.grantAll([1]);
  cluster.pause();
  const writes = Promise.all(upTo(200).map(() => server.call('put', BULK)));
  server.stream('leaseKeepAlive', () => undefined)({ ID: 1 });
  await turnsUntil(() => cluster.sent.includes('renew'));
  expect(cluster.sent.indexOf('renew')).toBe(BULK_OUTSTANDING);
  cluster.resume();
  await writes;
});

test('W23: a renewal waits behind few commands that may delete many keys', async () => {
  using server = await open();
  const { cluster } = server;
  cluster.pause();
  const range = { key: Buffer.from('a'), range_end: Buffer.from('b') };
  const deletions = Promise.all(upTo(100).map(() => server.call('deleteRange', range)));
  server.stream('leaseKeepAlive', () => undefined)({ ID: 1 });
  await turnsUntil(() => cluster.sent.includes('renew'));
  expect(cluster.sent.indexOf('renew')).toBe(32);
  cluster.resume();
  await deletions;
});

/**
 * Proposes a command `count` times at once, in simulated time. The cluster needs `workMs` for each, one after the other,
 * and its answer takes `distanceMs`. It always gives its real answer to the first one.
 */
async function burst(
  command: UnsplitEtcdCommand,
  { count, workMs, distanceMs }: Readonly<Record<'count' | 'workMs' | 'distanceMs', number>>,
): Promise<{ readonly answered: number; readonly mostOutstanding: number }> {
  const node = await MemoryNode.open();
  const answer = node.client.propose(encodeEtcdCommand(command));
  await Promise.allSettled([answer]);
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  let [freeAtMs, outstanding, mostOutstanding, answered] = [0, 0, 0, 0];
  const propose: ClusterClient['propose'] = async () => {
    mostOutstanding = Math.max(mostOutstanding, ++outstanding);
    freeAtMs = Math.max(freeAtMs, performance.now()) + workMs;
    await sleepOnClock(REAL_SERVER_CLOCK, freeAtMs + distanceMs - performance.now());
    outstanding--;
    answered++;
    return answer;
  };
  const proposer = new CommandProposer({ propose, windowBytes: 65_536 }, node.openState());
  void Promise.allSettled(upTo(count).map(() => proposer.execute(command, new TestCaller())));
  await vi.advanceTimersByTimeAsync(5_000);
  return { answered, mostOutstanding };
}

const RANGE_DELETION = {
  type: 'delete-some',
  keys: { isRange: true, start: Buffer.from('a'), end: Buffer.from('b') },
} as const;

test.for([
  ['deletions of ranges', RANGE_DELETION],
  ['revocations of expired leases', { type: 'end', lease: 1n, renewed: null }],
] as const)('W23: a distant cluster answers a burst of quick %s in time', async ([, command]) => {
  const counts = await burst(command, { count: 1_200, workMs: 0, distanceMs: 200 });
  expect(counts).toEqual({ answered: 1_200, mostOutstanding: 256 });
});

test('W23: the number of slow deletions that are outstanding does not grow', async () => {
  const counts = await burst(RANGE_DELETION, { count: 200, workMs: 20, distanceMs: 0 });
  expect(counts).toEqual({ answered: 200, mostOutstanding: 32 });
});

test('W23: a flood of renewals delays neither a write nor the renewal of another stream for long', async () => {
  using server = await open();
  const { cluster } = server;
  await server.grantAll([1]);
  cluster.pause();
  let answers = 0;
  for (let streams = 0; streams < 8; streams++) {
    const send = server.stream('leaseKeepAlive', () => answers++);
    for (let at = 0; at < 250; at++) send({ ID: 1 });
  }
  await turnsUntil(() => cluster.sent.length >= 512);
  let answersBefore = Infinity;
  server.stream('leaseKeepAlive', () => (answersBefore = answers))({ ID: 1 });
  const write = server.call('put', BULK);
  await nextTurn();
  expect(cluster.sent.indexOf('transaction')).toBe(512);
  cluster.resume();
  await write;
  await turnsUntil(() => answers === 2_000);
  expect(answersBefore).toBeLessThan(1_024);
});

test('W23: the renewals of a stream run concurrently for a program with a certificate, and are checked', async () => {
  using server = await open();
  const program = (role: string): TestCaller =>
    Object.assign(new TestCaller(), { role, reached: { host: '', port: 1, isSecure: true } });
  await server.call('leaseGrant', { ID: 1, TTL: 60 }, program('writer:a/'));
  server.cluster.pause();
  const send = server.stream('leaseKeepAlive', () => undefined, program('writer:a/'));
  for (let at = 0; at < 100; at++) send({ ID: 1 });
  await turnsUntil(() => server.cluster.sent.length === 100);
  const ended = new Promise((resolve) => {
    server.stream('leaseKeepAlive', resolve, program('writer:b/'), resolve)({ ID: 1 });
  });
  expect(await ended).toMatchObject({ message: 'etcdserver: permission denied' });
  expect(server.cluster.sent).toHaveLength(100);
  server.cluster.resume();
});

test('W23: a renewal is accepted when other calls have reached the limit', () => {
  const calls = new ActiveCalls();
  const enter = (call: string): void =>
    calls.enter({ connection: {}, stop: () => undefined, end: () => undefined }, { call });
  for (let at = 0; at < limits.apiCallsMax; at++) enter('put');
  expect(() => enter('put')).toThrow('too many requests');
  expect(() => enter('leaseKeepAlive')).not.toThrow();
});

test.for([
  { leases: 600, keys: 1, atOnce: 128 },
  { leases: 50, keys: 128, atOnce: 16 },
])(
  'W23: $leases leases of $keys keys expire $atOnce at a time',
  async ({ leases, keys, atOnce }) => {
    const node = await MemoryNode.open();
    const state = node.openState();
    const proposer = new CommandProposer(node.client, state);
    const ids = upTo(leases).map(BigInt);
    await Promise.all(ids.map((lease) => proposer.execute({ type: 'grant', lease, ttl: 2 })));
    await Promise.all(
      ids.map((lease) =>
        proposer.execute(txn(upTo(keys).map((at) => put(`${lease}/${at}`, '', lease)))),
      ),
    );
    let [outstanding, most] = [0, 0];
    const execute: CommandProposer['execute'] = (command) => {
      most = Math.max(most, ++outstanding);
      return proposer.execute(command).finally(() => outstanding--);
    };
    let nowMs = 0;
    const deps = {
      own: 'n1',
      ownRole: () => 'writer',
      time: { ...REAL_SERVER_CLOCK, now: () => nowMs },
      log: () => undefined,
    };
    const expirer = new LeaseExpirer({ state, cluster: { execute }, ...deps });
    for (let polls = 0; polls < 9; polls++, nowMs += 1_000) await expirer.poll();
    await expirer.idle();
    expect([most, (await expirer.all('known')).leases]).toEqual([atOnce, []]);
  },
);

test("W23: the server's own commands and queries wait behind no call", async () => {
  using server = await open();
  const { node, cluster, inner } = server;
  const ask = node.ask.bind(node);
  node.ask = (query) => (query.type === 'range' ? new Promise(() => undefined) : ask(query));
  const list = { type: 'range', keys: { isRange: true, start: BULK.key, end: null } } as const;
  const page = { at: null, limit: 1, withValues: false, isCounting: false, resume: null };
  const caller = new TestCaller();
  for (let at = 0; at < 20; at++)
    inner.state.ask({ ...list, ...page }, 'known', caller).catch(() => undefined);
  await inner.state.ask({ type: 'leases', from: 0n }, 'known');
  await inner.state.ask({ type: 'history', from: { revision: 1, place: 0 } }, 'known');
  caller.leave();
  const proposer = new CommandProposer(cluster, inner.state);
  cluster.pause();
  const write = txn([put('bulk', 'x'.repeat(1_000))]);
  const writes = upTo(200).map(() => proposer.execute(write, new TestCaller()));
  const sweep = proposer.execute({ type: 'sweep', from: 0 });
  expect(cluster.sent.indexOf('sweep')).toBe(BULK_OUTSTANDING);
  cluster.resume();
  await Promise.all([...writes, sweep]);
});

test('W24: the command of a caller that has left is not sent, and does not count as a write', async () => {
  using server = await open();
  const { cluster } = server;
  cluster.pause();
  const callers = upTo(200).map(() => new TestCaller());
  const calls = Promise.allSettled(callers.map((caller) => server.call('put', BULK, caller)));
  for (const caller of callers) caller.leave();
  cluster.resume();
  await calls;
  expect(cluster.sent).toHaveLength(BULK_OUTSTANDING);
  expect(callers.map(({ writes }) => writes)).toEqual(
    callers.map((_, at) => Number(at < BULK_OUTSTANDING)),
  );
});

test('W24: a call that has written goes on after its caller has left', async () => {
  using server = await open();
  const { cluster } = server;
  await server.putAll(upTo(1_100).map((at) => `a${at}`));
  cluster.pause();
  const caller = new TestCaller();
  const range = { key: Buffer.from('a'), range_end: Buffer.from('b') };
  const deletion = server.call('deleteRange', range, caller);
  const writes = upTo(200).map(() => server.call('put', BULK));
  caller.leave();
  cluster.resume();
  await Promise.all([deletion, ...writes]);
  expect(cluster.sent.filter((type) => type === 'delete-some')).toHaveLength(2);
});
