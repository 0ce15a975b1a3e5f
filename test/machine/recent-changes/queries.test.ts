/** C16, C17: tests what an executor answers about its recent changes. */
import { expect, test, vi } from 'vitest';
import { fromUtf8, prefixRange, toHex, utf8 } from '../../../src/base/bytes.ts';
import { limits } from '../../../src/base/limits.ts';
import type { KeyValueCommand, KeyValueOperation } from '../../../src/key-value/command.ts';
import {
  decodeRecentChangesAnswer,
  encodeRecentChangesQuery,
  type ChangesQuery,
  type RecentChangesQuery,
} from '../../../src/key-value/recent-changes-query.ts';
import { itemRecordCodec } from '../../../src/key-value/items.ts';
import { keyValueMachine } from '../../../src/key-value/machine.ts';
import {
  decodeBuiltInQueryResult,
  encodeBuiltInQuery,
} from '../../../src/machine/built-in-query.ts';
import { readErrorCode } from '../../../src/machine/error-result.ts';
import { openExecutor } from '../../../src/machine/executor.ts';
import type { RecentChangesSizes } from '../../../src/machine/recent-changes/table.ts';
import * as fixture from '../../../scripts/lib/fixtures/machine.ts';
import { ROOMY_RECENT_CHANGES } from '../../../scripts/sim/simulator/recent-changes-sizes.ts';

const { put, remove, runCommands, timeOf } = fixture;
const READER = { id: fixture.ALICE, role: 'reader' };
const CHANGES: ChangesQuery = {
  type: 'changes',
  ...prefixRange(utf8('m/')),
  after: 0,
  replacedOf: null,
  skip: 0,
  bytesMax: 2 ** 32 - 1,
};

const expiring = (name: string, expiresAtMs: number) =>
  ({ ...put(name, 'brief'), expiresAtMs }) as KeyValueOperation;

async function openNode(sizes: Partial<RecentChangesSizes> = {}) {
  const clock = { wallMs: 0, monotonicMs: 0 };
  const database = fixture.memoryDatabase();
  const machine = await openExecutor({
    database,
    digest: fixture.sha256,
    machine: keyValueMachine(),
    queryLimit: undefined,
    wallMs: () => clock.wallMs,
    recentChanges: {
      sizes: { ...ROOMY_RECENT_CHANGES, ...sizes },
      monotonicMs: () => clock.monotonicMs,
    },
  });
  const ask = async (more: Partial<RecentChangesQuery> = {}, client = READER) => {
    const query = encodeRecentChangesQuery({ ...CHANGES, ...more });
    const { result } = await machine.query(query, client);
    return decodeRecentChangesAnswer(result) ?? readErrorCode(result);
  };
  /** The changes as lines, or the error. */
  const lines = async (...asked: Parameters<typeof ask>) => {
    const answer = await ask(...asked);
    if (typeof answer !== 'object' || answer?.type !== 'changes') return answer;
    return answer.changes.map(({ index, type, key, record }) => {
      const { value } = record.length > 0 ? itemRecordCodec.decode(key, record) : { value: null };
      return `${index} ${type} ${fromUtf8(key)} ${value ? fromUtf8(value as Uint8Array) : '-'}`;
    });
  };
  const run = (...commands: KeyValueCommand[]) => runCommands(machine, ...commands);
  return { machine, database, clock, ask, lines, run };
}

test('C16: the node has each write that took effect, and tells expiry from deletion', async () => {
  const { run, lines } = await openNode();
  await run(put('m/a', '1'), put('n/a', 'other'), put('m/a', '2'), expiring('m/b', timeOf(3)));
  const failing = [put('m/c', 'undone'), fixture.increment('m/a')];
  await run(remove('m/none'), { type: 'transaction', compares: [], then: failing, else: [] });
  await run(remove('m/a'));
  const right = [
    '1 put m/a 1',
    '1 put m/a 2',
    '1 put m/b brief',
    '3 expire m/b -',
    '3 delete m/a -',
  ];
  expect(await lines()).toEqual(right);
  expect(await lines({ after: 1 })).toEqual(right.slice(3));
  expect(await lines({ after: null })).toEqual([]);
  expect(await lines({ after: 4 })).toBe('history-lost');
});

test('C16: a speculative entry adds nothing, and a reopened state has no history', async () => {
  const { machine, lines, run } = await openNode();
  await machine.execute(
    fixture.entryAt(1, [fixture.request({ first: 1n, commands: [put('m/a', 'early')] })]),
  );
  await machine.apply({ ...fixture.entryAt(1, []), hash: 'ab'.repeat(32) });
  await run(put('m/b', '1'));
  expect(await lines()).toEqual(['2 put m/b 1']);
  machine.reopen();
  expect([await lines({ after: 1 }), await lines({ after: 2 })]).toEqual(['history-lost', []]);
});

test('C17: no entry executes a query of the recent changes, and the role must cover its range', async () => {
  const { machine, lines } = await openNode();
  const raw = [encodeRecentChangesQuery(CHANGES)];
  const outcome = await fixture.applyRequest(machine, fixture.request({ first: 1n, raw }));
  expect(fixture.firstResultKind(outcome)).toBe('invalid-command');
  expect(await lines({}, { ...READER, role: 'reader:m/x' })).toBe('forbidden');
  const formerRoles = [{ client: READER.id, role: 'reader:n/' }];
  await machine.apply({ ...fixture.entryAt(2, []), formerRoles });
  expect([await lines({ after: 1 }), await lines({ after: 2 })]).toEqual(['history-lost', []]);
});

test('C17: an answer names the entry of the first change that did not fit, and skip continues it', async () => {
  const { run, ask, lines } = await openNode({ answerChangesMax: 2 });
  await run(put('m/a', '1'), put('m/b', '2'), put('m/c', '3'));
  expect(await ask()).toMatchObject({ more: 1, changes: { length: 2 } });
  expect(await lines({ skip: 2 })).toEqual(['1 put m/c 3']);
  expect(await ask({ bytesMax: 0 })).toMatchObject({ more: 1, changes: [] });
  expect(await ask({ skip: 2 ** 32 - 1 })).toMatchObject({ more: null, changes: [] });
});

test('C17: the largest change fits into an answer', async () => {
  const { run, ask } = await openNode();
  const largest = expiring('m/'.padEnd(limits.keyBytesMax, 'k'), 2 ** 40);
  await run({ ...largest, value: new Uint8Array(limits.valueBytesMax) } as KeyValueOperation);
  expect(await ask()).toMatchObject({ more: null, changes: { length: 1 } });
});

test('C17: only a dropped record of its own range loses a query', async () => {
  const { run, lines } = await openNode({ largeBytes: 40_000 });
  await run(put('m/a', 'small'));
  for (const name of ['n/1', 'n/2', 'n/3']) await run(put(name, 'x'.repeat(17_000)));
  expect(await lines()).toEqual(['1 put m/a small']);
  expect(await lines(prefixRange(utf8('n/')))).toBe('history-lost');
});

test('C16: a node keeps replaced records for a minute after a query for them, up to a limit for each entry', async () => {
  const { run, lines, clock } = await openNode({ replacedBytesMax: 100 });
  await run(put('m/a', 'old'), put('m/b', 'old'), put('m/c', 'x'.repeat(100)), put('m/d', 'old'));
  await run(put('m/b', 'unread'));
  expect(await lines({ after: 1, replacedOf: 1 })).toBe('history-lost');
  clock.monotonicMs += 59_000;
  await run(put('m/a', 'new'), remove('m/a'), put('m/b', 'new'), put('m/e', 'new'));
  expect(await lines({ after: 2, replacedOf: 1 })).toEqual(['3 put m/a old']);
  expect(await lines({ after: 2, replacedOf: 2 })).toEqual(['3 put m/a old', '3 put m/b unread']);
  await run(remove('m/c'), remove('m/d'));
  expect(await lines({ after: 3, replacedOf: 1 })).toBe('history-lost');
  clock.monotonicMs += 60_000;
  await run(put('m/e', 'unread'));
  expect(await lines({ after: 4, replacedOf: 4 })).toBe('history-lost');
});

test('C16, X3: an entry that leaves expired records is listed, and nobody gets one as replaced', async () => {
  const { run, ask, lines } = await openNode();
  for (let entry = 0; entry < 5; entry++)
    await run(...Array.from({ length: 220 }, (_, at) => expiring(`a/${entry}/${at}`, timeOf(7))));
  await run(expiring('m/secret', timeOf(7)));
  await ask({ replacedOf: 0 });
  await run(put('m/secret', 'new'));
  expect(await lines({ after: 6, replacedOf: 6 })).toEqual([]);
  expect(await ask({ after: 6 })).toMatchObject({ backlogs: [{ index: 7, timestamp: timeOf(7) }] });
  // The node's clock is behind the log's time.
  expect(await ask({ after: 7, ...prefixRange(utf8('a/')) })).toMatchObject({ isDue: true });
});

test('C17, X3: queries share one read of the due keys, and only their range is due', async () => {
  const { run, ask, clock, database } = await openNode();
  await run(expiring('m/a', 5_000), expiring('n/a', 6_000));
  const iterator = vi.spyOn(database, 'iterator');
  const due = (): Promise<unknown[]> =>
    Promise.all(
      ['m/', 'n/', 'm/'].map(async (prefix) => {
        const answer = await ask({ type: 'peek', after: 1, ...prefixRange(utf8(prefix)) });
        return (answer as { hasChanges: boolean }).hasChanges;
      }),
    );
  expect([await due(), iterator.mock.calls.length]).toEqual([[false, false, false], 0]);
  clock.wallMs = 5_000;
  await due();
  expect([await due(), iterator.mock.calls.length]).toEqual([[true, false, true], 1]);
  clock.wallMs = 6_000;
  expect([await due(), iterator.mock.calls.length]).toEqual([[true, true, true], 2]);
  expect(await ask({ after: 1, replacedOf: 1 })).toMatchObject({ isDue: false });
});

test('C17, L2: a round is charged for its slots, and its queries get busy once it has examined a table', async () => {
  const { machine, run } = await openNode({ changes: 256, blockChanges: 256 });
  await run(...Array.from({ length: 200 }, (_, at) => put(`a/${at}`, '')));
  const queries = Array.from({ length: 3 }, () => encodeRecentChangesQuery(CHANGES));
  const { result, work } = await machine.query(
    encodeBuiltInQuery({ type: 'all', queries }),
    READER,
  );
  const { value } = decodeBuiltInQueryResult(result) as {
    value: { results: readonly Uint8Array[] };
  };
  expect(value.results.map(readErrorCode)).toEqual([null, null, 'busy']);
  expect(work).toBeGreaterThan(10);
});

test('C17: the queries and answers keep their bytes', async () => {
  const { machine, run } = await openNode();
  await run(put('m/a', 'v'));
  const queries = [CHANGES, { ...CHANGES, type: 'peek', replacedOf: 1 } as const];
  const bytes = queries.map(encodeRecentChangesQuery);
  for (const query of [...bytes]) bytes.push((await machine.query(query, READER)).result);
  expect(bytes.map(toHex)).toMatchInlineSnapshot(`
    [
      "0900026d2f0100026d300100000000000000000000000000ffffffff",
      "0a00026d2f0100026d30010000000000000000010000000000000001",
      "09000000000100000000000000010000036d2f610000000e00000000000000010000000000760000000000",
      "0a01",
    ]
  `);
});

/** A scan of the state after entry 1, whose one replaced record the table has lost to writes of another key. */
async function openNodeWithScan() {
  const node = await openNode({ changes: 16, smallBytes: 256 });
  const scan = { after: 1, replacedOf: 1 };
  await node.run(put('m/a', 'old'));
  await node.ask(scan);
  await node.run(put('m/a', 'new'));
  for (let count = 0; count < 20; count++) await node.run(put('other', 'x'.repeat(50)));
  return { ...node, scan };
}

test('C16: a running scan keeps its replaced records, but no other client gets them', async () => {
  const { lines, scan } = await openNodeWithScan();
  expect(await lines(scan)).toEqual(['2 put m/a old']);
  expect(await lines({ after: 1 })).toBe('history-lost');
  expect(await lines(scan, { id: fixture.BOB, role: 'reader' })).toBe('history-lost');
  expect(await lines({ ...scan, start: utf8('a') })).toBe('history-lost');
  expect(await lines(scan, { ...READER, role: 'reader:n/' })).toBe('forbidden');
});

test('C16: a scan that has not asked for a minute loses its records, also without an entry', async () => {
  const { machine, clock, lines, scan } = await openNodeWithScan();
  const linesAt = (monotonicMs: number) => {
    clock.monotonicMs = monotonicMs;
    machine.recentChanges!.tick();
    return lines(scan);
  };
  expect(await linesAt(59_999)).toEqual(['2 put m/a old']);
  expect(await linesAt(119_998)).toEqual(['2 put m/a old']);
  expect(await linesAt(179_998)).toBe('history-lost');
});

test('P2: a client gets no held record from a time when its role did not cover the range', async () => {
  const { machine, run, lines, scan } = await openNodeWithScan();
  const endRole = (role: string) =>
    machine.apply({
      ...fixture.entryAt(machine.applied.index + 1, []),
      formerRoles: [{ client: READER.id, role }],
    });
  await endRole('reader');
  await run(put('m/a', 'secret'));
  await endRole('reader:n/');
  expect(await lines(scan)).toBe('history-lost');
});
