/** Tests the limits of the cost of one request and one entry. */
import { beforeEach, describe, expect, test } from 'vitest';
import { ByteWriter } from '../../src/base/writer.ts';
import { limits } from '../../src/base/limits.ts';
import {
  RequestBudget,
  EntryExecutionBudget,
  SMALL_RESULT_BYTES_MAX,
} from '../../src/machine/budget.ts';
import type { KeyValueCommand, KeyValueOperation } from '../../src/key-value/command.ts';
import type { ReplicatedStateMachine } from '../../src/machine/machine.ts';
import { encodeResult } from '../../src/key-value/result.ts';
import { RESULT_CODES } from '../../src/machine/error-result.ts';
import { SCAN_OPEN_COST_IN_READS } from '../../src/machine/context.ts';
import { ClientSessions } from '../../src/machine/client-sessions.ts';
import { ClientSession } from '../../src/machine/session.ts';
import { SessionCache } from '../../src/machine/session-cache.ts';
import { WriteOverlay } from '../../src/machine/overlay.ts';
import {
  sessionDbKey,
  SESSION_REQUEST_LAYOUT,
  sessionSlotDbKey,
} from '../../src/machine/layout.ts';
import { COUNTER_MIN } from '../../src/key-value/value.ts';
import {
  applyNext,
  get,
  increment,
  key,
  memoryDatabase,
  open,
  put,
  repeatedOutcome,
  request,
  resultsOf,
  runCommands,
  scan,
  resultKind,
} from '../../scripts/lib/fixtures/machine.ts';

let machine: ReplicatedStateMachine;
beforeEach(async () => {
  machine = await open(memoryDatabase());
});

const big = (name: string): KeyValueOperation => {
  return { type: 'put', key: key(name), value: new Uint8Array(limits.valueBytesMax).fill(3) };
};
const clientOf = (number: number): string => number.toString(16).padStart(64, '0');

/** The first requests of a number of clients, all with the same commands. */
const crowd = (count: number, ...commands: readonly KeyValueCommand[]) =>
  Array.from({ length: count }, (_, i) => request({ first: 1n, client: clientOf(i), commands }));
const list = (...then: readonly KeyValueOperation[]): KeyValueCommand => {
  return { type: 'transaction', compares: [], then, else: [] };
};

describe('a request', () => {
  test('returns at most one large value, and clients must request the others separately', async () => {
    await runCommands(machine, big('a'));
    const results = await runCommands(machine, get('a'), get('a'), increment('n'));
    expect(results.map(resultKind)).toEqual(['get', 'result-too-large', 'increment']);
  });

  test('never returns more than its limit', async () => {
    for (let i = 0; i < 40; i++) await runCommands(machine, put(`k${i}`, 'v'.repeat(4_000)));
    const gets = Array.from({ length: 100 }, (_, i) => get(`k${i % 40}`));
    const kinds = [scan('k', null, 100), list(...gets), get('k1')];
    const commands = Array.from({ length: 256 }, (_, i) => kinds[i % 3]!);
    const [outcome] = await applyNext(machine, ...crowd(1, ...commands));
    const bytes = (outcome?.results ?? []).reduce((sum, result) => sum + result.length, 0);
    expect(outcome?.results).toHaveLength(256);
    expect(bytes).toBeLessThanOrEqual(limits.resultBytesMax);
    expect(bytes).toBeGreaterThan(limits.resultBytesMax / 2);
  });

  test('a transaction with a too large answer is undone as a whole', async () => {
    await runCommands(machine, big('a'));
    const results = await runCommands(machine, list(put('b', 1n), get('a'), get('a')), get('b'));
    expect(results[0]).toEqual({ type: 'error', code: 'result-too-large', operation: 2 });
    expect(results[1]).toMatchObject({ found: null });
  });

  test('runs a limited number of operations', async () => {
    const long = list(...Array.from({ length: 127 }, () => get('a')));
    const results = await runCommands(machine, ...Array.from({ length: 40 }, () => long), get('a'));
    const fitting = limits.operationsPerRequestMax / 128;
    expect(results.slice(0, fitting).every(({ type }) => type === 'transaction')).toBe(true);
    expect(results.slice(fitting).map(resultKind)).toEqual(
      Array(41 - fitting).fill('too-many-operations'),
    );
  });
});

describe('an entry', () => {
  test('limits its reads and answers: further reads get `busy`, and writes continue', async () => {
    await runCommands(machine, big('a'));
    const last = request({ first: 1n, client: clientOf(99), commands: [put('b', 1n), get('b')] });
    const outcomes = await applyNext(machine, ...crowd(20, get('a')), last);
    const verdicts = outcomes.map((outcome) => resultsOf(outcome).map(resultKind).join());
    const fitting = Math.floor(limits.entryResultBytesMax / limits.valueBytesMax);
    expect(verdicts.filter((text) => text === 'get').length).toBe(fitting - 1);
    expect(verdicts.filter((text) => text === 'busy').length).toBe(20 - fitting + 1);
    expect(verdicts.at(-1)).toBe('put,get');
  });

  test('makes a limited number of reads', async () => {
    const scans = Array.from({ length: 256 }, () => scan('', null, 1));
    const outcomes = await applyNext(machine, ...crowd(40, ...scans));
    const verdicts = outcomes.flatMap((outcome) => resultsOf(outcome).map(resultKind));
    expect(verdicts.filter((text) => text === 'scan').length).toBeLessThanOrEqual(
      limits.entryReadsMax / SCAN_OPEN_COST_IN_READS,
    );
    expect(verdicts.at(-1)).toBe('busy');
    expect(await runCommands(machine, get('a'))).toHaveLength(1);
  });

  test('loads only some results of large repeated requests into memory; lookup returns the others', async () => {
    await runCommands(machine, big('a'));
    const sent = crowd(20, get('a'));
    for (const one of sent) await applyNext(machine, one);
    const outcomes = await applyNext(machine, ...sent);
    const unread = outcomes.findIndex(({ results }) => results === null);
    expect(unread).toBe(15);
    expect(outcomes[unread]?.index).toBe(17);
    const [asked] = sent.slice(unread);
    const known = asked && (await machine.lookup({ ...asked, count: 1 }));
    expect(known).toMatchObject({ type: 'known', index: 17 });
    expect(known?.type === 'known' && known.results()?.[0]?.length).toBeGreaterThan(
      limits.valueBytesMax,
    );
  });
});

test('every small result fits into the space that is reserved for it', () => {
  const revision = { index: Number.MAX_SAFE_INTEGER, order: 0xffff_ffff };
  const small = [
    encodeResult({ type: 'put', revision }),
    encodeResult({ type: 'delete', existed: true }),
    encodeResult({ type: 'increment', value: COUNTER_MIN, revision }),
    ...RESULT_CODES.map((code) => encodeResult({ type: 'error', code, operation: 127 })),
  ];
  for (const bytes of small) expect(bytes.length).toBeLessThanOrEqual(SMALL_RESULT_BYTES_MAX);
  const budget = new RequestBudget(new EntryExecutionBudget(), limits.commandsPerRequestMax);
  expect(budget.refuses(19 + limits.valueBytesMax)).toBeNull();
  expect(budget.room()).toBeGreaterThan(4_104 + 19 + limits.keyBytesMax + limits.valueBytesMax);
});

test('a command may use all the space except that for the commands after it', () => {
  const budget = new RequestBudget(new EntryExecutionBudget(), 3);
  const whole = limits.resultBytesMax;
  expect(budget.room()).toBe(whole - 2 * SMALL_RESULT_BYTES_MAX);
  budget.end(100);
  expect(budget.room()).toBe(whole - 100 - SMALL_RESULT_BYTES_MAX);
  budget.end(100);
  expect(budget.room()).toBe(whole - 200);
});

test('a slot that a later request has taken has no results of the earlier one', () => {
  const own = new ClientSession(sessionDbKey(clientOf(1)), { floor: 0n, highest: 0n });
  const sessions = new ClientSessions(clientOf(1), own);
  const writes = new WriteOverlay(memoryDatabase(), 2, new ByteWriter());
  const early = { first: 1n, last: 1n, digest: clientOf(7), index: 1 };
  const late = { first: 257n, last: 257n, digest: clientOf(8), index: 2 };
  const result = Uint8Array.of(1);
  const slot = SESSION_REQUEST_LAYOUT.encode(writes.arena, { request: late, results: [result] });
  writes.put(sessionSlotDbKey(own.key, 257n), slot);
  expect(sessions.resultsOf(undefined, late, writes)).toEqual([result]);
  expect(sessions.resultsOf(undefined, early, writes)).toBeNull();
});

test('C2: looking up other sessions at the same time does not lose one that an entry changed', async () => {
  const sent = crowd(limits.sessionsInMemoryMax + 10, increment('n'));
  let done = false;
  const applying = applyNext(machine, ...sent, ...sent.slice(0, 1)).finally(() => (done = true));
  for (let i = 0; !done; i++)
    await machine.lookup({
      client: clientOf(10_000 + i),
      first: 1n,
      count: 1,
      digest: clientOf(i),
    });
  const outcomes = await applying;
  expect(outcomes.at(-1)).toEqual(repeatedOutcome(outcomes[0]!));
  expect(resultsOf(outcomes.at(-2))).toMatchObject([{ value: BigInt(sent.length) }]);
});

test('sessions in memory have a limit, and the most recently used ones stay', async () => {
  const sessions = new SessionCache(memoryDatabase());
  const clients = Array.from({ length: limits.sessionsInMemoryMax + 10 }, (_, i) => clientOf(i));
  const read = clients.map((client) => sessions.get(client));
  await Promise.all([...read, sessions.get(clientOf(0))]);
  sessions.trim();
  const kept = clients.map((client, i) => sessions.get(client) === read[i]);
  expect(kept.filter(Boolean)).toHaveLength(limits.sessionsInMemoryMax);
  expect([kept[0], kept[1], kept.at(-1)]).toEqual([true, false, true]);
});
