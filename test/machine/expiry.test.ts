/** X1 to X3: values that expire. `model.test.ts` compares random histories of them with a model. */
import { beforeEach, describe, expect, test } from 'vitest';
import { utf8 } from '../../src/base/bytes.ts';
import type { SpaceLimit } from '../../src/base/space-limit.ts';
import type { KeyValueCommand, PutCommand } from '../../src/key-value/command.ts';
import { keyValueMachine } from '../../src/key-value/machine.ts';
import { decodeResult, type KeyValueResult } from '../../src/key-value/result.ts';
import type { ValueWithTtl } from '../../src/key-value/value.ts';
import { openExecutor } from '../../src/machine/executor.ts';
import { EXPIRY_INDEX_RANGE } from '../../src/machine/layout.ts';
import type { ReplicatedStateMachine } from '../../src/machine/machine.ts';
import { decodeBuiltInQueryResult, encodeBuiltInQuery } from '../../src/machine/built-in-query.ts';
import { encodeQuery } from '../../scripts/lib/protocol/queries.ts';
import {
  ALICE,
  entryAt,
  get,
  increment,
  memoryDatabase,
  open,
  remove,
  request,
  resultsOf,
  scan,
  sha256,
  valueOf,
  resultKind,
  type MemoryDatabase,
} from '../../scripts/lib/fixtures/machine.ts';

const put = (
  name: string,
  value: string | bigint,
  expiry: Omit<ValueWithTtl, 'value'> = {},
): PutCommand => {
  return { type: 'put', key: utf8(name), value: valueOf(value), ...expiry };
};
const keysIn = (result: KeyValueResult | undefined): readonly string[] =>
  result?.type === 'scan' ? result.items.map(({ key }) => Buffer.from(key).toString()) : [];

let database: MemoryDatabase;
let machine: ReplicatedStateMachine;
beforeEach(async () => {
  database = memoryDatabase();
  machine = await open(database);
});

let first = 0n;
/** Executes commands in an entry with this timestamp. */
async function at(
  timestamp: number,
  commands: readonly KeyValueCommand[],
  limits: readonly SpaceLimit[] = [],
): Promise<readonly KeyValueResult[]> {
  first += 300n;
  const asked = request({ first, acknowledged: first - 1n, commands });
  const entry = { ...entryAt(machine.applied.index + 1, [asked]), timestamp, limits };
  const [outcome] = await machine.apply(entry);
  return resultsOf(outcome);
}

/** The number of records that remain in the expiry index. */
async function indexed(): Promise<number> {
  return (await database.iterator(EXPIRY_INDEX_RANGE).all()).length;
}

describe('X1: a value', () => {
  test("exists for every command until the log's time reaches its expiry", async () => {
    await at(100, [
      put('a', '1', { ttlMs: 50 }),
      put('b', 'x', { expiresAtMs: 150 }),
      put('c', 'y'),
    ]);
    const exists = { type: 'exists', key: utf8('a'), exists: true } as const;
    const all: readonly KeyValueCommand[] = [
      get('a'),
      scan('', null, 9),
      { type: 'transaction', compares: [exists], then: [get('b')], else: [] },
      remove('b'),
    ];
    const before = await at(149, all);
    expect(before[0]).toMatchObject({ found: { value: utf8('1'), expiresAtMs: 150 } });
    expect(keysIn(before[1])).toEqual(['a', 'b', 'c']);
    expect(before.slice(2)).toMatchObject([{ succeeded: true }, { existed: true }]);
    await at(149, [put('b', 'x', { ttlMs: 1 })]);
    const after = await at(150, all);
    expect(after[0]).toMatchObject({ found: null });
    expect(keysIn(after[1])).toEqual(['c']);
    expect(after.slice(2)).toMatchObject([{ succeeded: false }, { existed: false }]);
  });

  test('never expires after a put without an expiry, and an increment keeps its expiry', async () => {
    const short = { ttlMs: 10 };
    await at(100, [put('a', 1n, short), put('b', 1n, short), put('c', 1n, short)]);
    await at(105, [put('a', 2n), increment('b'), put('c', 3n, short)]);
    expect(await at(110, [get('a'), increment('b'), get('c')])).toMatchObject([
      { found: { value: 2n } },
      { value: 1n },
      { found: { value: 3n, expiresAtMs: 115 } },
    ]);
    // The increment after the expiry has created a new counter, which never expires.
    expect(await at(999, [get('b'), get('c')])).toMatchObject([{ found: {} }, { found: null }]);
    expect(await indexed()).toBe(0);
  });

  test('with an expiry in the past is gone at once', async () => {
    const results = await at(100, [put('a', '1', { expiresAtMs: 100 }), get('a')]);
    expect(results).toMatchObject([{ type: 'put' }, { found: null }]);
    expect(await indexed()).toBe(0);
  });

  test('cannot expire in format version 1, whose nodes refuse the command as earlier releases do', async () => {
    machine = await open(database, keyValueMachine(1));
    const expiring = put('a', '1', { ttlMs: 10 });
    const both = { type: 'transaction', compares: [], then: [put('b', ''), expiring], else: [] };
    const results = await at(100, [expiring, both as KeyValueCommand, scan('', null, 9)]);
    expect(results.map(resultKind)).toEqual(['invalid-command', 'invalid-command', 'scan']);
    expect(keysIn(results[2])).toEqual([]);
  });
});

describe('X2: an entry', () => {
  const many = (count: number, from = 0): readonly KeyValueCommand[] =>
    Array.from({ length: count }, (_, i) => put(`k${from + i}`, 'v', { expiresAtMs: 200 }));

  test('deletes 1,024 expired records first, and two for each of its writes', async () => {
    for (let i = 0; i < 10; i++) await at(100, many(200, 200 * i));
    expect(await indexed()).toBe(2_000);
    await at(200, []);
    expect(await indexed()).toBe(976);
    // Expired records that are not deleted yet are invisible, too.
    expect(keysIn((await at(200, [scan('k', null, 2_000)]))[0])).toEqual([]);
    expect(await indexed()).toBe(0);
    for (let i = 0; i < 10; i++) await at(100, many(200, 200 * i));
    await at(200, [put('a', ''), put('b', '')]);
    // A request also writes its session, which counts.
    expect(await indexed()).toBeLessThanOrEqual(972);
  });

  test('frees the space of expired records before its commands need it (Q2)', async () => {
    const limits = [{ prefix: '', bytes: 1_000 }];
    const large = 'x'.repeat(700);
    expect((await at(100, [put('a', large, { ttlMs: 10 })], limits)).map(resultKind)).toEqual([
      'put',
    ]);
    expect((await at(109, [put('b', large)], limits)).map(resultKind)).toEqual(['no-space']);
    expect((await at(110, [put('b', large)], limits)).map(resultKind)).toEqual(['put']);
    expect((await at(111, [remove('b')], limits)).map(resultKind)).toEqual(['delete']);
    expect(machine.usedSpace).toMatchObject([{ used: 0 }]);
  });

  test('reports no expired record as used space, also if no entry follows', async () => {
    const executor = await openExecutor({
      database,
      digest: sha256,
      machine: keyValueMachine(),
      queryLimit: undefined,
    });
    machine = executor;
    const limits = ['', 'a/'].map((prefix) => ({ prefix, bytes: 100_000 }));
    await at(100, [put('a/stays', 'v'), put('b/late', 'v', { ttlMs: 51 })], limits);
    const [live, digest] = [machine.usedSpace, () => machine.stateDigest];
    const brief = Array.from({ length: 99 }, (_, i) =>
      put(`${'ab'[i % 2]}/${i}`, 'v', { ttlMs: 50 }),
    );
    await at(100, brief, limits);
    const before = [machine.usedSpace, digest()];
    await executor.discountExpired(149);
    expect(machine.usedSpace).toEqual(before[0]);
    for (const nowMs of [150, 150, 120]) await executor.discountExpired(nowMs);
    expect([machine.usedSpace, digest()]).toEqual([live, before[1]]);
    await at(150, [], limits);
    await executor.discountExpired(150);
    expect(machine.usedSpace).toEqual(live);
  });

  test('counts the key of an expiring value twice, because the index has it, too', async () => {
    const limits = [{ prefix: '', bytes: 1_000 }];
    await at(100, [put('abcd', 'v')], limits);
    const [{ used } = { used: 0 }] = machine.usedSpace;
    await at(100, [put('abcd', 'v', { ttlMs: 50 })], limits);
    expect(machine.usedSpace).toMatchObject([{ used: used + 4 + 8 }]);
  });

  test('notifies listeners that a key is gone, also when nobody writes (C9)', async () => {
    await at(100, [put('a', '1', { ttlMs: 10 })]);
    const written: string[] = [];
    machine.onItem((key) => written.push(Buffer.from(key).toString()));
    await at(110, []);
    expect(written).toEqual(['a']);
  });

  test('that was executed, and then replaced by another one, deletes nothing', async () => {
    await at(100, [put('a', '1', { ttlMs: 10 })]);
    const index = machine.applied.index + 1;
    await machine.execute({ ...entryAt(index, []), hash: 'ab'.repeat(32), timestamp: 300 });
    const other = { ...entryAt(index, []), timestamp: 105 };
    await machine.apply(other);
    expect(await at(109, [get('a')])).toMatchObject([{ found: { value: utf8('1') } }]);
    expect(await at(110, [get('a')])).toMatchObject([{ found: null }]);
    expect(await indexed()).toBe(0);
  });
});

describe('X3: a read without the log', () => {
  let wallMs = 0;
  const client = { id: ALICE, role: 'reader' };
  const query = encodeQuery(get('a'));
  beforeEach(async () => {
    wallMs = 0;
    const deps = { database, digest: sha256, machine: keyValueMachine(), wallMs: () => wallMs };
    machine = await openExecutor({ ...deps, queryLimit: undefined });
  });

  /** The answer that a client compares with those of other nodes. */
  async function polled(): Promise<KeyValueResult> {
    const { result } = await machine.query(
      encodeBuiltInQuery({ type: 'all', queries: [query] }),
      client,
    );
    const decoded = decodeBuiltInQueryResult(result);
    const [one] = decoded.ok && decoded.value.type === 'all' ? decoded.value.results : [];
    const read = decodeResult(one ?? new Uint8Array());
    if (!read.ok) throw new Error(read.reason);
    return read.value;
  }

  async function local(): Promise<unknown> {
    const { result, holdsMs } = await machine.query(query, client);
    const read = decodeResult(result);
    return { found: read.ok && read.value.type === 'get' && read.value.found !== null, holdsMs };
  }

  test('is ordered in the log once the value has expired by the clock of the node alone', async () => {
    await at(100, [put('a', '1', { ttlMs: 10 })]);
    wallMs = 107;
    expect(await polled()).toMatchObject({ type: 'get', found: { value: utf8('1') } });
    expect(await local()).toEqual({ found: true, holdsMs: 3 });
    wallMs = 110;
    expect(await polled()).toMatchObject({ type: 'error', code: 'expiring' });
    expect(await local()).toEqual({ found: false, holdsMs: 10_000 });
    expect(await at(110, [get('a')])).toMatchObject([{ found: null }]);
    expect(await polled()).toMatchObject({ type: 'get', found: null });
  });

  test('never shows a value that has expired in the log, although the clock is late and the record remains', async () => {
    const names = Array.from({ length: 1_200 }, (_, i) => `0${i}`);
    for (let i = 0; i < 6; i++)
      await at(
        100,
        names.slice(200 * i, 200 * (i + 1)).map((name) => put(name, '', { ttlMs: 9 })),
      );
    await at(100, [put('a', '1', { ttlMs: 10 })]);
    await at(110, []);
    expect(await indexed()).toBeGreaterThan(0);
    wallMs = 50;
    expect(await polled()).toMatchObject({ code: 'expiring' });
    expect(await local()).toMatchObject({ found: false });
    // The same holds after a restart.
    machine = await openExecutor({
      database,
      digest: sha256,
      machine: keyValueMachine(),
      queryLimit: undefined,
    });
    expect(await local()).toMatchObject({ found: false });
    await at(111, []);
    expect(await indexed()).toBe(0);
    expect(await polled()).toMatchObject({ found: null });
  });
});
