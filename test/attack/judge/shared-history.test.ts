/** Gives the check of shared keys histories with each kind of harm, and honest ones. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import type { LoadAnswer } from '../../../scripts/attack/load/history.ts';
import {
  checkSharedHistory,
  type SharedOperation,
} from '../../../scripts/attack/load/shared-history.ts';
import { KeyValueModel } from '../../../scripts/sim/simulator/checkers/model.ts';
import { prefixRange, utf8 } from '../../../src/base/bytes.ts';
import { resultToAnswer } from '../../../src/client/answers.ts';
import type {
  KeyValueCommand,
  KeyValueOperation,
  TransactionCompare,
} from '../../../src/key-value/command.ts';

const put = (key: string, value: string) =>
  ({ type: 'put', key: utf8(key), value: utf8(value) }) as const;
const get = (key: string) => ({ type: 'get', key: utf8(key) }) as const;
const increment = { type: 'increment', key: utf8('count'), by: 1n } as const;
const scan = { type: 'scan', ...prefixRange(utf8('')), limit: 8 } as const;
const transact = (
  compares: TransactionCompare[],
  ...then: KeyValueOperation[]
): KeyValueCommand => ({
  type: 'transaction',
  compares,
  then: [put('place', ''), ...then],
  else: [put('place', '')],
});
const acquire = (who: string) =>
  transact([{ type: 'exists', key: utf8('lock'), exists: false }], put('lock', who));
const release = transact([], { type: 'delete', key: utf8('lock') });

/** The answer to the last of these commands, if they are executed in entries up to `index`. */
function answerAfter(index: number, ...commands: readonly KeyValueCommand[]): LoadAnswer {
  const model = new KeyValueModel();
  const results = commands.map((command, at) =>
    model.execute(command, { index: index - commands.length + 1 + at, order: 0, nowMs: 0 }),
  );
  const provenance = { index: BigInt(index), verified: false, node: null };
  return resultToAnswer(commands.at(-1)!.type, results.at(-1)!, provenance)!;
}

/** An operation between two moments. Its answer is that after the `earlier` commands, in entries from 1. */
function op(
  [sent, answered]: [number, number],
  command: KeyValueCommand,
  ...earlier: readonly KeyValueCommand[]
): SharedOperation {
  const answer = answerAfter(earlier.length + 1, ...earlier, command);
  return { caller: 'ana', command, answer, sent, answered };
}

const [ONE, TWO] = [put('a', 'one'), put('a', 'two')];
const OTHER = put('other', '');
const BOTH = transact([], put('a', 'both'), put('b', 'both'));
const [FIRST, SECOND] = [op([0, 1], ONE), op([2, 3], TWO, ONE)];

test.for<[harm: string, SharedOperation[], RegExp]>([
  [
    'a stale read',
    [FIRST, SECOND, op([4, 5], get('a'), ONE)],
    /^get "a" of ana: value is "one", not "two"$/u,
  ],
  ['a stale scan', [FIRST, op([2, 3], scan)], /items has 0 elements, not 1/u],
  [
    'a read of a later write',
    [FIRST, op([2, 3], get('a'), ONE, TWO), op([4, 5], TWO, ONE)],
    /value is "two", not "one"/u,
  ],
  [
    'a value that nobody wrote',
    [FIRST, op([2, 9], TWO, ONE), op([4, 5], get('a'), put('a', 'false'))],
    /no concurrent write explains it/u,
  ],
  [
    'a read that goes back while a write is in flight',
    [FIRST, op([2, 9], TWO, ONE), op([3, 4], get('a'), ONE, TWO), op([5, 6], get('a'), ONE)],
    /value is "one", not "two"/u,
  ],
  ['a lost update', [op([0, 2], increment), op([1, 3], increment, OTHER)], /value is 1, not 2/u],
  [
    'an increment that is executed twice',
    [op([0, 1], increment), op([2, 3], increment, increment, increment)],
    /value is 3, not 2/u,
  ],
  [
    'two winners',
    [op([0, 2], acquire('ana')), op([1, 3], acquire('ben'), OTHER)],
    /elements|succeeded is true, not false/u,
  ],
  [
    'a false loser',
    [op([0, 1], acquire('ana'), acquire('nobody'))],
    /elements|succeeded is false, not true/u,
  ],
  [
    'a hidden deletion',
    [
      op([0, 1], acquire('ana')),
      op([2, 3], release, acquire('ana')),
      op([4, 5], scan, acquire('ana')),
    ],
    /items has 2 elements, not 1/u,
  ],
  [
    'half a transaction',
    [op([0, 3], BOTH), op([1, 2], scan, transact([], put('a', 'both')))],
    /items has 2 elements/u,
  ],
  [
    'writes against real time',
    [op([0, 1], TWO, ONE), op([2, 3], ONE)],
    /revision 1\.0 is not above one that clients had seen/u,
  ],
])('%s is a false answer', ([, history, reason]) => {
  expect(checkSharedHistory(history, Infinity).wrong).toEqual([expect.stringMatching(reason)]);
});

test('an answer may show a write whose outcome is unknown, but a false answer before that write still counts', () => {
  const shows = [FIRST, op([5, 6], get('a'), ONE, TWO)];
  expect(checkSharedHistory(shows, 4)).toMatchObject({ checked: 1, wrong: [] });
  expect(checkSharedHistory([...shows, op([2, 3], get('a'))], 4).wrong).toHaveLength(1);
});

const COMMANDS = [ONE, TWO, BOTH, increment, acquire('ana'), release, get('a'), get('lock'), scan];

test('no honest history has a false answer, however its operations overlap, and whichever get no answer', async () => {
  const step = fc.record({
    command: fc.constantFrom(...COMMANDS),
    before: fc.nat(40),
    after: fc.nat(40),
    isUnanswered: fc.nat(15).map((drawn) => drawn === 7),
  });
  await fc.assert(
    fc.property(fc.array(step, { maxLength: 20, size: 'max' }), (steps) => {
      const all = steps.map(({ command, before, after, isUnanswered }, at) => {
        const earlier = steps.slice(0, at).map((one) => one.command);
        return {
          ...op([10 * at - before - 1, 10 * at + after + 1], command, ...earlier),
          isUnanswered,
        };
      });
      const unknownFrom = Math.min(
        ...all.filter((one) => one.isUnanswered).map(({ sent }) => sent),
      );
      const answered = all.filter((one) => !one.isUnanswered);
      expect(checkSharedHistory(answered, unknownFrom).wrong).toEqual([]);
    }),
  );
});
