/** C2: tests processes that share one client key, each with its own session. */
import * as fc from 'fast-check';
import { beforeEach, expect, test } from 'vitest';
import { limits } from '../../src/base/limits.ts';
import { FIRST_PROCESS_SESSION_KEY } from '../../src/machine/layout.ts';
import type { ReplicatedStateMachine } from '../../src/machine/machine.ts';
import {
  ALICE,
  applyNext,
  queryMachine,
  BOB,
  entryAt,
  increment,
  key,
  memoryDatabase,
  applyRequest,
  open,
  reopen,
  repeatedOutcome,
  request,
  firstResultKind,
  type MemoryDatabase,
  type RequestParts,
} from '../../scripts/lib/fixtures/machine.ts';

const [ONE, TWO] = ['11'.repeat(8), '22'.repeat(8)];

let database: MemoryDatabase;
let machine: ReplicatedStateMachine;

beforeEach(async () => {
  database = memoryDatabase();
  machine = await open(database);
});

function of(session: string | undefined, first: bigint, more: Partial<RequestParts> = {}) {
  return request({ session, first, commands: [increment('n')], ...more });
}

async function counter(): Promise<unknown> {
  const answer = await queryMachine(machine, { type: 'get', key: key('n') });
  return answer.type === 'get' ? (answer.found?.value ?? 0n) : answer;
}

const sessionId = (number: number): string => number.toString(16).padStart(16, '0');

test('processes may use the same numbers, and disturb neither each other nor the session of the key', async () => {
  const sent = [of(ONE, 5n), of(TWO, 5n), of(undefined, 5n), of(ONE, 5n, { client: BOB })];
  const outcomes = await applyNext(machine, ...sent);
  expect(new Set(outcomes.map(firstResultKind))).toEqual(new Set(['increment']));
  machine = await reopen(database);
  expect(await applyNext(machine, ...sent)).toEqual(outcomes.map(repeatedOutcome));
  expect(await counter()).toBe(4n);
});

test('a process may have distant sequence numbers in flight, because they are timestamps', async () => {
  await applyRequest(machine, of(ONE, 1_000n));
  expect(
    firstResultKind(await applyRequest(machine, of(ONE, 9_000_000n, { acknowledged: 1n }))),
  ).toBe('increment');
  expect(firstResultKind(await applyRequest(machine, of(ONE, 5_000n, { acknowledged: 1n })))).toBe(
    'increment',
  );
});

test('a request that acknowledges itself is invalid, because it could never be repeated', async () => {
  expect(firstResultKind(await applyRequest(machine, of(ONE, 7n, { acknowledged: 7n })))).toBe(
    'invalid-request',
  );
});

test('C6: the first request of a new process voids all older requests that were not executed, in every session', async () => {
  const [executed, left, unopened] = [of(ONE, 10n), of(ONE, 20n), of(TWO, 30n)];
  const first = await applyRequest(machine, executed);
  const youngest = of(sessionId(3), 41n, { acknowledged: 40n });
  const outcomes = await applyNext(machine, youngest, left, unopened, executed);
  expect(outcomes.map(firstResultKind)).toEqual([
    'increment',
    'superseded',
    'superseded',
    'increment',
  ]);
  expect(outcomes.at(-1)).toEqual(repeatedOutcome(first));
  machine = await reopen(database);
  expect(firstResultKind(await applyRequest(machine, left))).toBe('superseded');
  // A process that still runs signs its commands again.
  expect(firstResultKind(await applyRequest(machine, of(ONE, 42n, { acknowledged: 10n })))).toBe(
    'increment',
  );
  expect(await counter()).toBe(3n);
});

test('nodes remember a limited number of requests of a process, those with the highest numbers', async () => {
  const sent = Array.from({ length: limits.processRequestsMax + 1 }, (_, i) =>
    of(ONE, BigInt(10 + i)),
  );
  for (const each of sent) await applyRequest(machine, each);
  const again = await applyNext(machine, ...sent);
  const codes = again.map(firstResultKind);
  expect([codes[0], ...new Set(codes.slice(1))]).toEqual(['too-old', 'increment']);
  expect(await counter()).toBe(BigInt(sent.length));
});

test('nodes remember a limited number of requests of a key, and forget the least recently used sessions', async () => {
  const max = limits.clientRequestsMax;
  const sent = Array.from({ length: max + 2 }, (_, i) => of(sessionId(i), BigInt(10 + i)));
  for (const each of sent) await applyRequest(machine, each);
  const records = async (): Promise<number> => (await database.keys().all()).length;
  const kept = await records();
  expect(firstResultKind(await applyRequest(machine, sent[0]!))).toBe('too-old');
  expect(firstResultKind(await applyRequest(machine, sent[1]!))).toBe('too-old');
  expect(firstResultKind(await applyRequest(machine, sent[2]!))).toBe('increment');
  expect(await counter()).toBe(BigInt(max + 2));
  for (let i = 0; i < 20; i++)
    await applyRequest(machine, of(sessionId(1_000 + i), BigInt(9_000 + i)));
  expect(await records()).toBe(kept);
});

test('a forgotten session continues above all forgotten numbers', async () => {
  const last = BigInt(limits.clientRequestsMax + 50);
  await applyRequest(machine, of(ONE, 1n));
  for (let i = 2n; i < last; i++) await applyRequest(machine, of(sessionId(Number(i)), i));
  expect(firstResultKind(await applyRequest(machine, of(ONE, 2n, { acknowledged: 1n })))).toBe(
    'too-old',
  );
  expect(firstResultKind(await applyRequest(machine, of(ONE, last, { acknowledged: 1n })))).toBe(
    'increment',
  );
  expect(firstResultKind(await applyRequest(machine, of(ONE, 2n, { acknowledged: 1n })))).toBe(
    'too-old',
  );
});

test('C1: the entry that removes a client deletes all its sessions', async () => {
  const empty = await open(memoryDatabase());
  await applyRequest(machine, of(ONE, 5n, { commands: [] }));
  await applyNext(empty, of(ONE, 5n, { commands: [] }));
  await applyNext(machine, of(ONE, 5n), of(TWO, 6n, { acknowledged: 5n }), of(undefined, 1n));
  await machine.apply(entryAt(machine.applied.index + 1, [], [ALICE]));
  const left = (await database.keys().all()).map(([space]) => space);
  // Only three records remain: the applied position, the counter, and the index at which the log first had a session of
  // a process.
  expect(left).toEqual([0, 2, 3]);
});

test('the state marks the first entry with a session of a process, because stored digests cover that record', async () => {
  await applyRequest(machine, of(undefined, 1n));
  expect(database.getSync(FIRST_PROCESS_SESSION_KEY)).toBeUndefined();
  await applyRequest(machine, of(ONE, 1n));
  const mark = database.getSync(FIRST_PROCESS_SESSION_KEY);
  expect(mark).toBeDefined();
  await applyRequest(await reopen(database), of(ONE, 2n));
  expect(database.getSync(FIRST_PROCESS_SESSION_KEY)).toEqual(mark);
});

test('every request is executed once, whichever is repeated, at any time', async () => {
  const processes = 2 * limits.clientRequestsMax;
  const steps = fc.array(fc.tuple(fc.nat(processes - 1), fc.nat(7), fc.nat(3)), {
    maxLength: 1_500,
  });
  await fc.assert(
    fc.property(steps, async (all) => {
      database = memoryDatabase();
      machine = await open(database);
      const executed = new Set<string>();
      for (let at = 0; at < all.length; at += 30) {
        const sent = all.slice(at, at + 30).map(([process, number, back]) => {
          const first = BigInt(10 * number + (process % 7) + 2);
          return of(sessionId(process), first, { acknowledged: first - 1n - BigInt(back % 2) });
        });
        for (const { index, digest } of await applyNext(machine, ...sent))
          if (index === machine.applied.index) executed.add(digest);
        if (at % 4 === 0) machine = await reopen(database);
      }
      expect(await counter()).toBe(BigInt(executed.size));
    }),
    { numRuns: 12 },
  );
});
