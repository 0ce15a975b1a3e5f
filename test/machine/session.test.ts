/** C2: tests special cases of sequence numbers. `model.test.ts` tests the whole rule. */
import { beforeEach, expect, test } from 'vitest';
import type { RequestToExecute, ReplicatedStateMachine } from '../../src/machine/machine.ts';
import {
  applyNext,
  queryMachine,
  BOB,
  increment,
  memoryDatabase,
  applyRequest,
  open,
  reopen,
  repeatedOutcome,
  request,
  firstResultKind,
  type MemoryDatabase,
} from '../../scripts/lib/fixtures/machine.ts';

let database: MemoryDatabase;
let machine: ReplicatedStateMachine;
beforeEach(async () => {
  database = memoryDatabase();
  machine = await open(database);
});

function counting(first: bigint, acknowledged = 0n, count = 1): RequestToExecute {
  const commands = Array.from({ length: count }, () => increment('n'));
  return request({ first, acknowledged, commands });
}

const LAST = (1n << 64n) - 1n;

test.each([
  [0n, 0n, 1, 'too-old'],
  [1n, 0n, 0, 'invalid-request'],
  [256n, 0n, 1, 'increment'],
  [257n, 0n, 1, 'invalid-request'],
  [256n, 0n, 2, 'invalid-request'],
  [1n, 0n, 256, 'increment'],
  [1n, 0n, 257, 'invalid-request'],
  [LAST, LAST - 1n, 1, 'increment'],
  [LAST, LAST - 1n, 2, 'invalid-request'],
])('from number %s, above %s, %i commands: %s', async (first, acknowledged, count, expected) => {
  expect(firstResultKind(await applyRequest(machine, counting(first, acknowledged, count)))).toBe(
    expected,
  );
});

test('in a full window, used in any order, a number replaces the one 256 below it', async () => {
  const all = Array.from({ length: 256 }, (_, i) => counting(BigInt(((i * 101) % 256) + 1)));
  const outcomes = await applyNext(machine, ...all);
  machine = await reopen(database);
  expect(await applyNext(machine, ...all)).toEqual(outcomes.map(repeatedOutcome));
  const next = await applyRequest(machine, counting(257n, 1n));
  machine = await reopen(database);
  expect(await applyRequest(machine, counting(257n, 1n))).toEqual(repeatedOutcome(next));
  expect(firstResultKind(await applyRequest(machine, counting(1n)))).toBe('too-old');
  expect((await applyRequest(machine, counting(2n))).index).toBe(1);
  expect(await queryMachine(machine, { type: 'get', key: increment('n').key })).toMatchObject({
    found: { value: 257n },
  });
});

test('a lookup knows executed and void requests, even after a restart, but not new ones', async () => {
  const lookup = (sent: RequestToExecute) =>
    machine.lookup({ ...sent, count: sent.commands.length });
  const sent = counting(11n, 10n, 2);
  expect(await lookup(sent)).toEqual({ type: 'new' });
  const { results } = await applyRequest(machine, sent);
  for (const restarted of [false, true]) {
    if (restarted) machine = await reopen(database);
    const known = await lookup(sent);
    expect(known).toMatchObject({ type: 'known', index: 1 });
    expect(known.type === 'known' && known.results()).toEqual(results);
    expect(await lookup(counting(13n))).toEqual({ type: 'new' });
    // Requests that are too old, that reuse a number, or that have its digest but another number.
    const reused = { ...counting(12n, 10n), digest: sent.digest };
    for (const other of [counting(10n), counting(11n, 10n), reused])
      expect(await lookup(other)).toMatchObject({ type: 'known', index: 0 });
  }
});

test('the session query returns the number above which a new process may begin', async () => {
  const session = (id?: string) => queryMachine(machine, { type: 'session' }, { id });
  expect(await session()).toEqual({ type: 'session', acknowledged: 0n, executed: 0n });
  await applyRequest(machine, counting(9n, 4n, 2));
  await applyRequest(machine, counting(7n, 3n));
  for (const restarted of [false, true]) {
    if (restarted) machine = await reopen(database);
    expect(await session()).toEqual({ type: 'session', acknowledged: 4n, executed: 10n });
    expect(await session(BOB)).toEqual({ type: 'session', acknowledged: 0n, executed: 0n });
  }
});
