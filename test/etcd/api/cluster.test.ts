import { expect, test, vi } from 'vitest';
import { utf8 } from '../../../src/base/bytes.ts';
import { clientError } from '../../../src/client/error-messages.ts';
import type { ClusterClient } from '../../../src/etcd/api/ports.ts';
import { RequireLeaderGuard } from '../../../src/etcd/api/net/leader-guard.ts';
import { CommandProposer, PATIENT_TIMEOUT_MS } from '../../../src/etcd/api/state/proposer.ts';
import { CommitIndexReader } from '../../../src/etcd/api/state/commit-index.ts';
import { REAL_SERVER_CLOCK } from '../../../src/etcd/api/state/clock.ts';
import { MemoryNode } from '../../../scripts/lib/fixtures/etcd-memory-node.ts';
import { EtcdApiFixture } from './api-fixture.ts';

const GRANT = { type: 'grant', lease: 1n, ttl: 60 } as const;

/** The cluster's client, with some calls replaced. */
async function withClient(change: (client: ClusterClient) => Partial<ClusterClient>) {
  const node = await MemoryNode.open();
  const client = { ...node.client, ...change(node.client) };
  const state = node.openState(client);
  return { node, state, cluster: new CommandProposer(client, state) };
}

test('W11: reads that arrive while a query is in flight share the next one', async () => {
  const questions: ((index: bigint) => void)[] = [];
  const { state, node } = await withClient(() => ({
    read: () =>
      new Promise((resolve) => {
        const answer = { result: new Uint8Array(), verified: true, node: null };
        questions.push((index) => resolve({ ...answer, index }));
      }),
  }));
  const read: string[] = [];
  const begin = async (name: string): Promise<void> => {
    await state.ask({ type: 'state' }, 'newest');
    read.push(name);
  };
  const all = [begin('first'), begin('with it')];
  await vi.waitFor(() => expect(questions).toHaveLength(1));
  all.push(begin('second'), begin('third'));
  questions[0]?.(0n);
  await all[1];
  expect(read).toEqual(['first', 'with it']);
  // The next query is not sent yet, so it also serves a call that has arrived with the answer.
  all.push(begin('fourth'));
  await vi.waitFor(() => expect(questions).toHaveLength(2));
  // The entries committed meanwhile must be applied here, too.
  questions[1]?.(5n);
  await new Promise((resolve) => setImmediate(resolve));
  expect(read).toEqual(['first', 'with it']);
  node.set({ applied: 5 });
  await Promise.all(all);
  expect(read).toEqual(['first', 'with it', 'second', 'third', 'fourth']);
  expect(questions).toHaveLength(2);
});

test('W11: a read that shares the next query fails at its own deadline', async () => {
  vi.useFakeTimers();
  try {
    const { state } = await withClient(() => ({
      read: (_, { timeoutMs = 0 } = {}) =>
        new Promise((_resolve, reject) => {
          setTimeout(() => reject(clientError('timeout', 'no answer')), timeoutMs);
        }),
    }));
    let ended = 0;
    for (let read = 0; read < 2; read++)
      state.ask({ type: 'state' }, 'newest').catch(() => ended++);
    await vi.advanceTimersByTimeAsync(7_000);
    expect(ended).toBe(2);
  } finally {
    vi.useRealTimers();
  }
});

test('a command that was refused because the nodes were busy is sent again', async () => {
  let tries = 0;
  const { cluster } = await withClient(({ propose }) => ({
    propose: (command, options) => {
      tries++;
      if (tries === 1) throw clientError('overloaded', 'the nodes are busy', { retryable: true });
      if (tries === 2)
        throw clientError('command-failed', 'more operations than one request may run');
      return propose(command, options);
    },
  }));
  expect(await cluster.execute(GRANT)).toMatchObject({ revision: 1 });
  expect(tries).toBe(3);
});

test('a command that may have been executed is not sent again', async () => {
  let tries = 0;
  const { cluster } = await withClient(() => ({
    propose: () => {
      tries++;
      throw clientError('overloaded', 'the nodes had no room', {
        outcome: 'unknown',
        retryable: true,
      });
    },
  }));
  await expect(cluster.execute(GRANT)).rejects.toMatchObject({ outcome: 'unknown' });
  expect(tries).toBe(1);
});

test.for([
  { what: 'no other write fails', putMs: null, outcome: 'unknown', endsMs: Infinity },
  { what: 'a write is refused', putMs: 20_000, outcome: 'not-applied', endsMs: Infinity },
  { what: 'a write was abandoned before', putMs: -8_000, outcome: 'unknown', endsMs: Infinity },
  { what: 'a write is abandoned soon', putMs: -6_000, outcome: 'unknown', endsMs: 7_000 },
  { what: 'a write is abandoned later', putMs: 20_000, outcome: 'unknown', endsMs: 27_000 },
] as const)(
  'W6, W25: if $what, the end of a lease waits for $endsMs ms, and a lock for its minute',
  async ({ putMs, outcome, endsMs }) => {
    const { cluster } = await withClient(() => ({
      propose: (_, { timeoutMs, signal } = {}) =>
        new Promise((_resolve, reject) => {
          setTimeout(
            () =>
              reject(
                clientError('timeout', 'no answer', {
                  outcome: timeoutMs === 7_000 ? outcome : 'not-applied',
                }),
              ),
            timeoutMs,
          );
          signal?.addEventListener('abort', () => reject(clientError('aborted', 'given up')));
        }),
    }));
    vi.useFakeTimers();
    try {
      const zeroMs = performance.now() + 10_000;
      const ended = { put: Infinity, end: Infinity, lock: Infinity };
      const begin = (name: keyof typeof ended, atMs: number, timeoutMs?: number): void =>
        void setTimeout(() => {
          cluster
            .execute(GRANT, undefined, timeoutMs)
            .catch(() => (ended[name] = performance.now() - zeroMs));
        }, 10_000 + atMs);
      if (putMs !== null) begin('put', putMs);
      begin('end', 0, PATIENT_TIMEOUT_MS);
      begin('lock', 0, 60_000);
      await vi.advanceTimersByTimeAsync(3_600_000);
      // A timer without a delay takes a millisecond.
      expect(ended.end).toBeOneOf([endsMs, endsMs + 1]);
      expect(ended.lock).toBe(60_000);
    } finally {
      vi.useRealTimers();
    }
  },
);

test('W10: a write is answered before the local node has applied it, and a read waits for that', async () => {
  const { cluster, state, node } = await withClient((real) => ({
    propose: async (command) => ({ ...(await real.propose(command)), index: 9n }),
  }));
  expect(await cluster.execute(GRANT)).toMatchObject({ revision: 1 });
  let isRead = false;
  const reading = state.ask({ type: 'state' }, 'known').then(() => (isRead = true));
  node.set({ applied: 8 });
  await new Promise((resolve) => setTimeout(resolve, 10));
  expect(isRead).toBe(false);
  node.set({ applied: 9 });
  await reading;
});

test('etcd clients wait for a node that lags, but only for a limited time', async () => {
  const { state, node } = await withClient(() => ({}));
  const waiting = state.reach(3);
  const late = state.reach(4, 10);
  node.set({ applied: 3 });
  await waiting;
  await expect(late).rejects.toThrow('etcdserver: request timed out');
});

test('a call that no longer waits for the node leaves nothing behind', async () => {
  const { state, node } = await withClient(() => ({}));
  const awaited = vi.spyOn(node, 'await');
  await expect(state.reach(4, 10)).rejects.toThrow('etcdserver: request timed out');
  expect(awaited.mock.calls).toEqual([[true], [false]]);
});

test('a cluster that was silent long ago is assumed to have a leader until it is silent again', async () => {
  let nowMs = 0;
  const read = vi.fn<ClusterClient['read']>(() =>
    Promise.reject(clientError('timeout', 'no answer')),
  );
  const committed = new CommitIndexReader({ read }, { ...REAL_SERVER_CLOCK, now: () => nowMs });
  const look = async (): Promise<number> => {
    committed.probe(1_000);
    const { silentMs } = committed;
    await new Promise((resolve) => setImmediate(resolve));
    return silentMs;
  };
  for (nowMs = 1_000; nowMs < 7_000; nowMs += 1_000) await look();
  expect(await look()).toBe(6_000);
  nowMs += 3_600_000;
  expect(await look()).toBe(0);
  nowMs += 1_000;
  expect(await look()).toBe(1_000);
});

test('calls that need a leader end if the cluster is silent', async () => {
  vi.useFakeTimers();
  try {
    const committed = { silentMs: 0, probe: () => undefined };
    const guard = new RequireLeaderGuard(committed);
    const watching = guard.whileLeaderExists(new Promise(() => undefined));
    watching.catch(() => undefined);
    committed.silentMs = 4_000;
    await vi.advanceTimersByTimeAsync(1_000);
    guard.require();
    committed.silentMs = 6_000;
    await vi.advanceTimersByTimeAsync(1_000);
    await expect(watching).rejects.toThrow('etcdserver: no leader');
    expect(() => guard.require()).toThrow('etcdserver: no leader');
  } finally {
    vi.useRealTimers();
  }
});

test('a stream without a leader is refused, and does not affect other streams', async () => {
  vi.spyOn(CommitIndexReader.prototype, 'silentMs', 'get').mockReturnValue(6_000);
  await using stage = await EtcdApiFixture.open();
  const stream = stage.stream('Watch', { hasleader: 'true' });
  stream.send({ create_request: { key: 'a' } });
  const refused = { code: 14, details: 'etcdserver: no leader' };
  expect(await stream.next()).toEqual(refused);
  expect(await stage.call('Range', { key: 'a' }, { hasleader: 'true' })).toEqual(refused);
  expect(await stage.put('a', '1')).toMatchObject({ header: { revision: '2' } });
});

test('Q4: a plain value below a sealed prefix never leaves the server', async () => {
  const propose = vi.fn<ClusterClient['propose']>();
  const { cluster } = await withClient(() => ({ propose, known: { sealed: ['acme/'] } }));
  const then = [{ type: 'put', key: utf8('acme/a'), value: utf8('secret'), lease: 0n }] as const;
  const put = { type: 'transaction', compares: [], then, else: [] } as const;
  await expect(cluster.execute(put)).rejects.toThrow('accepts only sealed values');
  expect(propose).not.toHaveBeenCalled();
});
