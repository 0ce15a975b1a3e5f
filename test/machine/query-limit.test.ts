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
import { ALICE, applyNext, memoryDatabase, request, sha256 } from './support.ts';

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

test('A6: a query that was ordered in the log is canceled, too, so that later entries are applied', async () => {
  const { order, advance, resources } = await setUp();
  const result = order();
  await advance(limits.queryMsMax);
  expect(readErrorCode((await result) ?? new Uint8Array())).toBe('query-timeout');
  expect(resources()).toBe(0);
});

test('A6: what later commands may read does not depend on how far a canceled query came', async () => {
  const resultsAfter = async (reads: number) => {
    const { machine, advance } = await setUp(async (_, state) => {
      for (let n = 0; n < reads; n++) state.get('a');
      await NEVER;
    });
    const raw = Array.from(
      { length: limits.entryReadsMax / limits.commandStepsMax + 1 },
      () => QUERY,
    );
    const applied = applyNext(machine, request({ first: 2n, raw }));
    for (const _ of raw) await advance(limits.queryMsMax);
    return (await applied)[0]?.results?.map((result) => readErrorCode(result));
  };
  const early = await resultsAfter(1);
  expect([early?.[0], early]).toEqual([
    'query-timeout',
    await resultsAfter(limits.commandStepsMax),
  ]);
});

test('A6: a slow disk does not change the result of an ordered query', async () => {
  const { database, order, advance, timers } = await setUp(async (_, state) => {
    for await (const [, value] of state.scan('')) return value;
    return '';
  });
  const iterator = database.iterator.bind(database);
  vi.spyOn(database, 'iterator').mockImplementation((options) => {
    const rows = iterator(options);
    const nextv = rows.nextv.bind(rows);
    rows.nextv = (size: number) => advance(10 * limits.queryMsMax).then(() => nextv(size));
    return rows;
  });
  expect((await order())?.at(-1)).toBe(utf8('1')[0]);
  expect(timers.size).toBe(0);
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
