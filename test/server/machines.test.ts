/**
 * Tests users' state machines on real nodes, in memory and with data directories.
 *
 * @module-tag long
 */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { fromUtf8 } from '../../src/base/bytes.ts';
import type { TangaroaClient } from '../../src/client/client.ts';
import {
  Rejected,
  startTestCluster,
  type Context,
  type Machine,
  type Progress,
  type RawMachine,
  type RunningNode,
  type TestCluster,
} from '../../src/library/index.ts';
import { filterTestClusterLog } from '../../src/library/test-cluster.ts';

const text = (bytes: Uint8Array | null): string => (bytes === null ? '' : `${fromUtf8(bytes)}`);

/** A long limit, because many tests run on this computer at once. */
const PATIENT = { timeoutMs: 120_000 };

/** A counter for each name. Some commands make it break the rules for machines. */
const counter: Machine = {
  name: 'counter-1',
  async apply(command, { state, now, client }) {
    switch (text(command)) {
      case 'clock':
        return String(Date.now());
      case 'date':
        return new Date().toISOString();
      case 'parse':
        return new Date(now).toISOString();
      case 'chance':
        try {
          return String(Math.random());
        } catch {
          return 'caught';
        }
      case 'later':
        await Promise.resolve();
        return String(performance.now());
      case 'hidden':
        return process.hrtime.bigint().toString();
      case 'full':
        throw new Rejected('full', `no room for ${client.role}`);
      case 'bug':
        throw new Error('a bug');
      case 'forgets':
        void Promise.reject(new Error('a bug'));
    }
    const count = Number(text(state.get(command))) + 1;
    state.put(command, String(count));
    return String(count);
  },
  query: async (query, state) => {
    if (text(query) === 'write') (state as Context['state']).put(query, '1');
    const counts: string[] = [];
    for await (const [key, value] of state.scan(query)) counts.push(`${text(key)}=${text(value)}`);
    return counts.join();
  },
};

describe('a machine on four nodes in memory', () => {
  let cluster: TestCluster;
  let client: TangaroaClient;
  const lines: string[] = [];
  beforeAll(async () => {
    cluster = await startTestCluster(
      { machine: counter },
      { log: (level, code, line) => lines.push(`${level} ${code}: ${line}`) },
    );
    client = cluster.client();
  });
  afterAll(() => cluster.stop());

  test('executes each command once, and answers queries by one node or by all', async () => {
    const counts = await Promise.all(
      Array.from({ length: 100 }, () => client.propose('visits', PATIENT)),
    );
    expect(counts.every(({ verified }) => verified)).toBe(true);
    expect(new Set(counts.map(({ result }) => text(result))).size).toBe(100);
    expect(text((await client.read('')).result)).toBe('visits=100');
    const local = await client.read('', { consistency: 'local', node: 'node2' });
    expect(local).toMatchObject({ verified: false, node: 'node2' });
    const reader = cluster.client('reader');
    expect(text((await reader.read('visits')).result)).toBe('visits=100');
    await expect(reader.propose('visits')).rejects.toMatchObject({ code: 'forbidden' });
  });

  test('rejects with its own code, logs a failure on every node, and continues', async () => {
    await expect(client.propose('full')).rejects.toMatchObject({
      code: 'rejected',
      outcome: 'not-applied',
      rejection: { code: 'full', text: 'no room for writer' },
      message: expect.stringContaining('full: no room for writer') as string,
    });
    await expect(client.propose('bug')).rejects.toMatchObject({ code: 'command-failed' });
    expect(lines).toContain('warn command-failed: counter-1: a bug');
    await expect(client.read('write')).rejects.toThrow("the state machine's query tried to write");
    expect(lines).toContain('warn command-failed: counter-1: a query only reads: write in apply');
    expect(text((await client.propose('more')).result)).toBe('1');
  });

  test.each([
    ['clock', 'Date.now()'],
    ['date', 'new Date()'],
    ['chance', 'Math.random()'],
    ['later', 'performance.now()'],
    ['hidden', 'two different results'],
  ])('A4: finds %s', async (command, call) => {
    const failure = client.propose(command);
    await expect(failure).rejects.toMatchObject({ rejection: { code: 'not-deterministic' } });
    await expect(failure).rejects.toThrow(call);
  });

  test('A2: continues after an error in a promise that it did not await, and every node logs it', async () => {
    expect(text((await client.propose('forgets')).result)).toBe('1');
    await expect
      .poll(() => lines.join('\n'))
      .toMatch(/warn unawaited-error: counter-1: .*: a bug/u);
  });

  test('returns an error to clients that expect another state machine', async () => {
    await expect(client.put('a', '1')).rejects.toThrow('does not support this command');
    await expect(client.get('a', { consistency: 'local' })).rejects.toThrow(
      'does not support this query',
    );
  });
});

test('the key-value service runs if no machine is given', async () => {
  await using cluster = await startTestCluster({ nodes: 1 });
  const client = cluster.client();
  await client.increment('n');
  expect((await client.get('n')).value).toBe(1n);
  await expect(client.propose('n')).rejects.toThrow('does not support this command');
  await expect(client.read('n')).rejects.toThrow('does not support this command');
});

test('a raw machine gets commands and returns results unchanged, and has its own budgets', async () => {
  const raw: RawMachine = {
    raw: true,
    name: 'echo',
    apply: (command, { written, index }) =>
      Uint8Array.of(7, command.length, written, index > 0 ? 1 : 0),
    query: (query) => Uint8Array.of(7, ...query),
  };
  await using cluster = await startTestCluster({ machine: raw, nodes: 1 });
  const client = cluster.client();
  expect((await client.propose('ab')).result).toEqual(Uint8Array.of(3, 0, 1));
  const { result } = await client.read('a', { consistency: 'local' });
  expect(result).toEqual(Uint8Array.of(8, 97));
});

test('a test log shows an error of a machine once, not for each node', () => {
  const lines: string[] = [];
  let nowMs = 0;
  const log = filterTestClusterLog(
    (_level, _code, line) => lines.push(line),
    () => nowMs,
  );
  for (let node = 0; node < 4; node++, nowMs += 10) {
    log('info', 'peer-up', 'linked');
    log('warn', 'command-failed', 'a bug');
    log('warn', 'command-failed', 'another bug');
  }
  nowMs += 2_000;
  log('warn', 'command-failed', 'a bug');
  log('error', 'halted', 'the end');
  expect(lines).toEqual(['a bug', 'another bug', 'a bug', 'the end']);
});

describe('a program and the node that it runs', () => {
  test('reads its own state, and is notified of its progress', async () => {
    await using cluster = await startTestCluster({ machine: counter });
    const [node] = cluster.nodes as [RunningNode];
    const told: Progress[] = [];
    const stop = node.watch((progress) => told.push(progress));
    const { index } = await cluster.client().propose('visits', PATIENT);
    await expect.poll(() => node.progress.applied).toBeGreaterThanOrEqual(Number(index));
    expect(text((await node.read('')).result)).toBe('visits=1');
    expect(await node.read('')).toMatchObject({ verified: false, node: node.id });
    const { leader, term } = node.progress;
    expect(cluster.nodes.map(({ id }) => id)).toContain(leader);
    await expect.poll(() => told.at(-1)).toMatchObject({ leader, term });
    stop();
    const heard = told.length;
    const later = await cluster.client().propose('visits', PATIENT);
    await expect.poll(() => node.progress.applied).toBeGreaterThanOrEqual(Number(later.index));
    expect(told).toHaveLength(heard);
  });

  test('moves the time of the log, and restarts a node with its former data', async () => {
    const clock: Machine = { name: 'clock-1', apply: (_, { now }) => String(now) };
    await using cluster = await startTestCluster({ machine: clock });
    const client = cluster.client();
    const time = async (): Promise<number> =>
      Number(text((await client.propose('', PATIENT)).result));
    const before = await time();
    cluster.advance(3_600_000);
    expect(await time()).toBeGreaterThanOrEqual(before + 3_600_000);
    const { applied } = (cluster.nodes[0] as RunningNode).progress;
    const again = await cluster.restart('node1');
    expect(again.progress.applied).toBeGreaterThanOrEqual(applied);
    expect(await time()).toBeGreaterThanOrEqual(before + 3_600_000);
    await expect(cluster.restart('node9')).rejects.toThrow("there is no node named 'node9'");
    expect(() => cluster.advance(-1)).toThrow('a non-negative number of milliseconds');
  });
});

test('A4: the run that counts sees the original Date, which a package may have saved', async () => {
  const saved = Date;
  const look = (input: Uint8Array): string =>
    text(input) === 'clock'
      ? `${+new Date()}`
      : `${Date === saved} ${new Date(0).constructor === saved}`;
  const machine: Machine = {
    name: 'dates-1',
    apply: (command, { state }) => state.put('seen', look(command)),
    query: async (query, state) =>
      `${text(await Promise.resolve(state.get('seen')))} ${look(query)}`,
  };
  await using cluster = await startTestCluster({ nodes: 1, machine });
  const client = cluster.client();
  await client.propose('x', PATIENT);
  const local = { consistency: 'local', node: 'node1', ...PATIENT } as const;
  for (const options of [PATIENT, local]) {
    expect(text((await client.read('x', options)).result)).toBe('true true true true');
    await expect(client.read('clock', options)).rejects.toThrow('new Date()');
  }
});
