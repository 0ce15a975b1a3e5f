/** A6: a query that does not end is canceled, and holds nothing afterwards. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import { limits } from '../../src/base/limits.ts';
import type { Machine } from '../../src/machine/api.ts';
import { readErrorCode } from '../../src/machine/error-result.ts';
import { openExecutor } from '../../src/machine/executor.ts';
import { encodeCustomMachineCommand } from '../../src/machine/custom-encoding.ts';
import { toRawMachine } from '../../src/machine/custom-adapter.ts';
import { QueryTimeout, type QueryTimeLimit } from '../../src/machine/query-limit.ts';
import { CrossThreadStateReader } from '../../src/machine/state-reader.ts';
import {
  ALICE,
  applyNext,
  memoryDatabase,
  request,
  sha256,
} from '../../scripts/lib/fixtures/machine.ts';

const NEVER = new Promise<never>(() => undefined);
const QUERY = encodeCustomMachineCommand('query', utf8(''));
const READER = { id: ALICE, role: 'reader' };

const stuckInScan: NonNullable<Machine['query']> = async (_, state) => {
  for await (const _row of state.scan('')) await NEVER;
};

/** A state with one record, and a clock that the test advances. */
async function setUp(query: NonNullable<Machine['query']> = stuckInScan) {
  const timers = new Map<() => void, number>();
  const onTimeout = vi.fn<() => void>();
  const limit: QueryTimeLimit = {
    every: (intervalMs, callback) => {
      timers.set(callback, intervalMs);
      return () => timers.delete(callback);
    },
    onTimeout,
  };
  const advance = async (ms: number): Promise<void> => {
    await nextTurn();
    for (const [callback, intervalMs] of timers)
      for (let at = intervalMs; at <= ms && timers.has(callback); at += intervalMs) callback();
    await nextTurn();
  };
  const database = memoryDatabase();
  const own: Machine = { name: 'test', apply: (_, { state }) => state.put('a', '1'), query };
  const raw = toRawMachine(own, () => undefined, limit);
  const machine = await openExecutor({ database, digest: sha256, machine: raw, queryLimit: limit });
  await applyNext(
    machine,
    request({ first: 1n, raw: [encodeCustomMachineCommand('command', utf8(''))] }),
  );
  const [attached, detached] = [
    vi.spyOn(database, 'attachResource'),
    vi.spyOn(database, 'detachResource'),
  ];
  /** Open snapshots and iterators. */
  const resources = (): number => attached.mock.calls.length - detached.mock.calls.length;
  const order = async () =>
    (await applyNext(machine, request({ first: 2n, raw: [QUERY] })))[0]?.results?.[0];
  return { database, machine, limit, timers, onTimeout, advance, resources, order };
}

test('A6: a query is canceled at the limit, and its snapshot and scans are closed', async () => {
  const { machine, advance, resources, onTimeout } = await setUp();
  const answer = machine.query(QUERY, READER);
  await advance(limits.queryMsMax * 0.9);
  expect(resources()).toBe(2);
  await advance(limits.queryMsMax * 0.1);
  expect(readErrorCode((await answer).result)).toBe('query-timeout');
  expect([resources(), onTimeout.mock.calls.length]).toEqual([0, 1]);
  await machine.close();
});

test('A6: a query in the log is reported at the limit, but its result does not depend on its duration', async () => {
  let finish = (): void => undefined;
  const { order, advance, onTimeout, timers } = await setUp(
    () => new Promise((resolve) => (finish = () => resolve('1'))),
  );
  const result = order();
  await advance(10 * limits.queryMsMax);
  finish();
  expect((await result)?.at(-1)).toBe(utf8('1')[0]);
  expect([onTimeout.mock.calls.length, timers.size]).toEqual([1, 0]);
});

test('A6: the reader of the etcd thread has the same limit', async () => {
  const { database, limit, advance, resources } = await setUp();
  const answer = new CrossThreadStateReader(database, READER, limit).ask(() => NEVER, 1);
  await Promise.all([
    expect(answer).rejects.toBeInstanceOf(QueryTimeout),
    advance(limits.queryMsMax),
  ]);
  expect(resources()).toBe(0);
});
